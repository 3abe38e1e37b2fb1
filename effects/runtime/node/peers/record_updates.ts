// Keeps the cluster record (`cluster_record.ts`) current: the leader proposes the versions and data directories that the
// members have declared in their handshakes.
import { proposeConfChange } from "../../../../core/conf_change_bytes.ts";
import { isJoint } from "../../../../core/configuration.ts";
import { heldVersions, type VersionHold, withJoiner } from "../../../../core/forming/versions.ts";
import { randomName } from "../../../base/random/random.ts";
import { adapterHooksOf } from "../../../machine/adapter_hooks.ts";
import {
  isRedeclared,
  memberChange,
  MIN_PEER_VERSION,
  planUpdate,
  SUPPORTED_VERSION,
} from "../state/cluster_record.ts";
import type { NodeContext } from "../state/engine.ts";
import type { ClusterGuard } from "./admission.ts";

export interface StateReader {
  /** Whether this release can read the applied state. Unless the leader's can, the previous release stays admitted. */
  readonly canReadState?: () => boolean;
}

interface RecordUpdatesParts extends NodeContext {
  readonly cluster: ClusterGuard;
  readonly commands: StateReader;
  readonly machine: object;
}

export class RecordUpdates {
  readonly #parts: RecordUpdatesParts;
  /** The version to which this node raises the cluster, once every member supports it. */
  readonly #maxVersion: number;
  /** The `appVersion` of a machine with versions rises only with a switch (`releases/releases.ts`). */
  readonly #hasVersions: boolean;
  #versionHolds: readonly VersionHold[] = [];
  #appVersionHolds: readonly VersionHold[] = [];

  constructor(parts: RecordUpdatesParts) {
    this.#parts = parts;
    // Other clusters need nothing newer, and the workers of a job must be able to share a directory with those of 0.15.0.
    this.#maxVersion = adapterHooksOf(parts.machine) === undefined ? MIN_PEER_VERSION : SUPPORTED_VERSION;
    this.#hasVersions = adapterHooksOf(parts.machine)?.versions !== undefined;
  }

  /**
   * Notes that an empty node with these versions asks to join. If it replaces the last member of such a version, the
   * rollout must not complete between the removal and the addition. Followers note it too, since they may lead by then.
   */
  noteJoiner(joiner: { readonly version?: number; readonly appVersion?: number }): void {
    const { clock } = this.#parts;
    const now = clock.now();
    const { appVersion, version } = joiner;
    this.#versionHolds = withJoiner(this.#versionHolds, version, now);
    this.#appVersionHolds = withJoiner(this.#appVersionHolds, appVersion, now);
  }

  get joiningAppVersions(): readonly number[] {
    return heldVersions(this.#appVersionHolds, this.#parts.clock.now());
  }

  /**
   * On a leader, proposes any update that is due. Call on every tick, and on election so that the record precedes the
   * first command.
   */
  proposeIfDue(): void {
    const { clock, cluster, commands, engine, settings: { random }, system } = this.#parts;
    const { node } = engine;
    if (node.role !== "leader" || this.#isRecordComplete() || isJoint(node.configuration)) return;
    if (node.own.pendingConfIndex > node.applied) return;
    const { origin } = cluster.local.metadata.lineage;
    const newLineage = () => ({ id: randomName(random), origin, epoch: origin === "" ? 0 : node.term });
    const maxVersion = Math.min(this.#maxVersion, ...heldVersions(this.#versionHolds, clock.now()));
    const members = cluster.seenMembers().map((member) => ({
      ...member,
      version: Math.min(member.version, maxVersion),
    }));
    const { appVersion } = system.cluster;
    const isUnreadable = members.every((one) => one.appVersion > appVersion) && commands.canReadState?.() === false;
    const heldAppVersions = isUnreadable || this.#hasVersions ? [appVersion] : this.joiningAppVersions;
    const update = planUpdate(system.cluster, members, newLineage, heldAppVersions);
    if (update === null) return;
    cluster.local.require(update.version ?? system.cluster.version, update.appVersion);
    engine.append([proposeConfChange(memberChange([{ type: "updateNode", id: node.id }], update))]);
  }

  /** Whether no peer could make an update due. A version never rises above that of the leader, if it is a member. */
  #isRecordComplete(): boolean {
    const { engine: { node: { configuration: { members }, id } }, settings, system: { cluster } } = this.#parts;
    return cluster.version >= this.#maxVersion && cluster.appVersion >= settings.appVersion &&
      cluster.lineage.id !== null && members.includes(id) &&
      members.every((member) =>
        cluster.incarnations.has(member) && !isRedeclared(cluster, member, this.#parts.cluster.expectOf(member))
      );
  }
}
