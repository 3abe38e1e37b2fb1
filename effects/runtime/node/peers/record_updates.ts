// Keeps the cluster record (`cluster_record.ts`) current: the leader proposes the versions and data directories that the
// members have declared in their handshakes.
import { proposeConfChange } from "../../../../core/conf_change_bytes.ts";
import { isJoint } from "../../../../core/configuration.ts";
import { isConfChange, type NodeId } from "../../../../core/entry.ts";
import type { Log } from "../../../../core/log.ts";
import { heldVersions, type VersionHold, withJoiner } from "../../../../core/forming/versions.ts";
import { dateOf } from "../../../base/clock/clock.ts";
import { randomName } from "../../../base/random/random.ts";
import { tableLimitsOf } from "../../session/limits.ts";
import type { RecordUpdate } from "../state/cluster_record.ts";
import { isRedeclared, planUpdate } from "../state/planned_update.ts";
import { memberChange } from "../state/record_codec.ts";
import { BASE_VERSION, supports } from "../state/cluster_versions.ts";
import type { NodeContext } from "../state/engine.ts";
import { lacksFenceBase, MAX_COUNTED_TERM } from "../state/fences.ts";
import type { PeerAdmission } from "./admission.ts";

export interface StateReader {
  /** Whether this release can read the applied state. Unless the leader's can, the previous release stays admitted. */
  readonly canReadState?: () => boolean;
  /** A cluster version in which an earlier release of this program would misbehave. */
  readonly skippedVersion?: number;
}

interface RecordUpdatesParts extends NodeContext {
  readonly cluster: PeerAdmission;
  readonly commands: StateReader;
  /** The version to which this node raises the cluster, once every member supports it. */
  readonly maxVersion: number;
}

export class RecordUpdates {
  readonly #parts: RecordUpdatesParts;
  /** The `appVersion` of a machine with versions rises only with a switch (`releases/releases.ts`). */
  readonly #hasVersions: boolean;
  #versionHolds: readonly VersionHold[] = [];
  #appVersionHolds: readonly VersionHold[] = [];

  constructor(parts: RecordUpdatesParts) {
    this.#parts = parts;
    this.#hasVersions = (parts.abilities.machine.managed?.versions ?? null) !== null;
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
    const maxVersion = Math.min(this.#parts.maxVersion, ...heldVersions(this.#versionHolds, clock.now()));
    const members = cluster.seenMembers().map((member) => {
      const version = Math.min(member.version, maxVersion);
      return { ...member, version: version === commands.skippedVersion ? version - 1 : version };
    });
    const { appVersion } = system.cluster;
    const isUnreadable = members.every((member) => member.appVersion > appVersion) &&
      commands.canReadState?.() === false;
    const heldAppVersions = isUnreadable || this.#hasVersions ? [appVersion] : this.joiningAppVersions;
    const planned = planUpdate(system.cluster, members, newLineage, heldAppVersions);
    const update = { ...planned, ...this.#rulesAt(planned?.version ?? system.cluster.version) };
    if (Object.keys(update).length === 0) return;

    cluster.local.require(update.version ?? system.cluster.version, update.appVersion);
    engine.append([proposeConfChange(memberChange([{ type: "updateNode", id: node.id }], update))]);
  }

  /** The fields that decide how entries are applied, as far as `version` has them and the record lacks them. */
  #rulesAt(version: number): RecordUpdate {
    const { engine, settings, system: { cluster } } = this.#parts;
    const sessionLimits = tableLimitsOf(settings.sessions);
    const isRecorded = JSON.stringify(sessionLimits) === JSON.stringify(cluster.sessionLimits);
    // A lower date, as of a test's clock, would count as elections, and exceed the fence of a later cluster.
    const date = dateOf(settings.clock);
    const isFounding = cluster.version === BASE_VERSION && hasNoCommands(engine.node.log);
    return {
      ...supports(version, "sessionLimits") && !isRecorded && { sessionLimits },
      ...supports(version, "exactInitial") && isFounding && { hasExactInitial: true },
      ...supports(version, "fenceBase") && isFounding && date > MAX_COUNTED_TERM && { fenceBase: date },
      ...lacksFenceBase({ ...cluster, version }, engine.node.term) && { fenceBase: engine.node.term },
    };
  }

  /** Whether no peer could make an update due. A version never rises above that of the leader, if it is a member. */
  #isRecordComplete(): boolean {
    const { engine: { node }, maxVersion, settings, system: { cluster } } = this.#parts;
    const { members } = node.configuration;
    if (cluster.version < maxVersion || cluster.appVersion < settings.appVersion) return false;
    if (Object.keys(this.#rulesAt(cluster.version)).length > 0 || cluster.lineage.id === null) return false;
    const isRecorded = (id: NodeId): boolean =>
      cluster.incarnations.has(id) && !isRedeclared(cluster, id, this.#parts.cluster.expectOf(id));
    return members.includes(node.id) && members.every(isRecorded);
  }
}

/** The first release kept no record, so a log without one may still have commands. Entry 1 is empty, and is discarded early. */
export function hasNoCommands(log: Log): boolean {
  return log.snapshot.index <= 1 &&
    log.slice(log.first, log.lastIndex).every((entry) => isConfChange(entry) || entry.data.length === 0);
}
