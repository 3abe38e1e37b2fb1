// The read-only view of a running node that the forming state machine (`core/forming`) decides on. `View` documents the
// fields. This file gathers them from the node's parts.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { isJoint, isVoter } from "../../../../core/configuration.ts";
import { type Bytes, isConfChange, type NodeId } from "../../../../core/entry.ts";
import type { MemberView, View } from "../../../../core/forming/observation.ts";
import type { Roster } from "../../../../core/forming/probe.ts";
import { randomName } from "../../../base/random/random.ts";
import type { Address, Incarnation } from "../../storage/storage.ts";
import type { PeerAdmission } from "../peers/admission.ts";
import type { StateReader } from "../peers/record_updates.ts";
import type { PeerNetwork } from "../peers/peer_network.ts";
import { commandIn } from "../requests/change_history.ts";
import { removedIn } from "../state/cluster_record.ts";
import { supports } from "../state/cluster_versions.ts";
import { leaderOf, type NodeContext } from "../state/engine.ts";
import type { Persistence } from "../state/persistence.ts";
import type { Membership } from "./membership.ts";

/** What an entry point knows about the commands in its log. */
export interface CommandReader extends StateReader {
  /** Whether a command changes the program's state. Undefined if that cannot be known yet. */
  isChange(command: Bytes, isApplied: boolean, index: number): boolean | undefined;
  /** How many of the program's requests these commands hold, none of which is a change. */
  countRequests(commands: readonly Bytes[]): number;
}

/** For a state machine that raftfold does not know. */
export const OPAQUE_COMMANDS: CommandReader = { isChange: () => true, countRequests: ({ length }) => length };

export interface NodeViewParts extends NodeContext {
  readonly cluster: PeerAdmission;
  readonly commands: CommandReader;
  readonly membership: Pick<Membership<unknown>, "isPromotable">;
  readonly network: PeerNetwork;
  readonly persistence: Persistence;
}

/** Each field is computed when it is read, because most steps read only a few, and some are expensive. */
export class NodeView implements View {
  readonly id: NodeId;
  readonly founders: View["founders"];
  readonly incarnation: Incarnation;
  readonly cluster: string;
  roster: Roster;
  readonly #parts: NodeViewParts;
  readonly #startedAt: number;
  #successor: Incarnation | undefined;
  #members: readonly MemberView[] | undefined;
  /** No applied entry up to this index is a change. */
  #unchangedUpTo = 0;

  constructor(parts: NodeViewParts) {
    this.#parts = parts;
    this.#startedAt = parts.clock.now();
    this.id = parts.identity.id;
    this.cluster = parts.identity.cluster;
    this.incarnation = parts.identity.incarnation;
    this.founders = parts.identity.members;
    this.roster = this.#currentRoster();
  }

  /** Call before each step. */
  refreshed(): View {
    this.#members = undefined;
    return this;
  }

  /**
   * Call when the members have changed. The commit index is not synced by itself, and if a power failure took it back,
   * the old quorum would be needed again.
   */
  syncRoster(): void {
    const roster = this.#currentRoster();
    const { cluster, persistence } = this.#parts;
    persistence.wantSync(() => {
      const hasLeavers = this.roster.members.some((id) => cluster.presenceOf(id)?.isLeaving);
      this.roster = roster;
      if (hasLeavers) cluster.sendProfiles();
    });
  }

  get startToken(): string {
    return this.#parts.cluster.local.metadata.startTokens[0];
  }

  get successor(): Incarnation {
    return this.#successor ??= randomName(this.#parts.settings.random);
  }

  get clusterId(): Option<string> {
    return O.fromNullable(this.#parts.cluster.local.metadata.lineage.id);
  }

  get foundedAt(): number {
    return this.#parts.cluster.local.metadata.foundedAt ?? 0;
  }

  get restoredAt(): number {
    return this.#parts.cluster.epoch;
  }

  get boundAddress(): Address {
    return this.#parts.network.transport?.address ?? "";
  }

  /** A handshake may precede the end of `open`. The built-in TCP transport resolves names. */
  get canResolve(): boolean {
    const { transport } = this.#parts.network;
    return transport === null || transport.resolve !== undefined;
  }

  get sawCluster(): boolean {
    return this.#parts.cluster.local.metadata.sawCluster;
  }

  get isEmpty(): boolean {
    return this.#parts.cluster.local.isEmpty;
  }

  get isOldCopy(): boolean {
    return this.#parts.cluster.local.metadata.rolledBack;
  }

  get isRemoved(): boolean {
    return this.#parts.cluster.local.isRemoved;
  }

  get hadTerms(): boolean {
    return this.#parts.engine.node.term > 0;
  }

  get terms(): View["terms"] {
    return { current: this.#parts.engine.node.term, min: this.#parts.cluster.local.metadata.minTerm ?? 0 };
  }

  get leader(): Option<NodeId> {
    return leaderOf(this.#parts.engine.node);
  }

  get isCurrent(): boolean {
    const { applied, log } = this.#parts.engine.node;
    return O.isSome(this.leader) && applied > 0 && applied === log.last.index;
  }

  get isChangingMembers(): boolean {
    const { node } = this.#parts.engine;
    return node.role === "leader" && node.own.pendingConfIndex > node.applied;
  }

  get isJoint(): boolean {
    return isJoint(this.#parts.engine.node.configuration);
  }

  get awaitsPromotion(): boolean {
    return this.#parts.system.cluster.promised.has(this.id);
  }

  get uptimeMs(): number {
    return this.#parts.clock.now() - this.#startedAt;
  }

  get canReadState(): boolean {
    const { commands, journal, system } = this.#parts;
    // The alarm saves running a failing migration on every tick.
    return system.addresses.has(this.id) && !journal.alarms().some(({ code }) => code === "UnreadableState") &&
      commands.canReadState?.() !== false;
  }

  get isEstablished(): boolean {
    return this.#parts.cluster.local.metadata.isEstablished === true;
  }

  get content(): View["content"] {
    const { commands, engine: { node: { applied, log } } } = this.#parts;
    if (log.snapshot.index > 0) return "Changed";
    for (let index = this.#unchangedUpTo + 1; index <= log.last.index; index++) {
      const command = this.#commandAt(index);
      const isChange = command !== null && commands.isChange(command, index <= applied, index);
      if (isChange !== false) return isChange ? "Changed" : "Unknown";
      if (index <= applied) this.#unchangedUpTo = index;
    }
    return "Unchanged";
  }

  get requestCount(): number {
    const { commands, engine: { node: { log } } } = this.#parts;
    const all = Array.from({ length: log.last.index - log.snapshot.index }, (_, i) => this.#commandAt(log.first + i));
    return commands.countRequests(all.filter((command) => command !== null));
  }

  get members(): readonly MemberView[] {
    if (this.#members !== undefined) return this.#members;
    const { clock, cluster, engine: { node: { configuration } }, membership, network, system } = this.#parts;
    const now = clock.now();
    const links = network.transport?.counters();
    this.#members = [...system.addresses].map(([id, address]) => {
      const isSelf = id === this.id;
      return {
        id,
        address,
        isVoter: isVoter(configuration, id),
        isConnected: isSelf || links?.get(id)?.connected === true,
        silentMs: isSelf ? 0 : now - cluster.heardAt(id),
        isPromotable: membership.isPromotable(id),
        missesFounders: cluster.missesFounders(id),
        presence: O.fromNullable(cluster.presenceOf(id)),
        ephemeralExpect: system.cluster.ephemeral?.get(id) ?? 0,
      };
    });
    return this.#members;
  }

  get incarnations(): View["incarnations"] {
    return new Map([...this.#parts.cluster.local.metadata.peers].map(([id, { incarnation }]) => [id, incarnation]));
  }

  get declarations(): View["declarations"] {
    const peers = [...this.#parts.cluster.local.metadata.peers.values()];
    return peers
      .filter(({ ephemeralExpect }) => ephemeralExpect)
      .map(({ appVersion, ephemeralExpect, incarnation, version }) => ({
        appVersion,
        ephemeralExpect,
        incarnation,
        version,
      }));
  }

  get removed(): View["removed"] {
    return removedIn(this.#parts.system.cluster);
  }

  get highestId(): NodeId {
    const { ids, upTo } = this.removed;
    return Math.max(upTo, ...ids, ...this.founders.keys(), ...this.#parts.system.addresses.keys());
  }

  get minVersion(): number {
    return this.#parts.cluster.local.view.minVersion;
  }

  get minAppVersion(): number {
    return this.#parts.cluster.local.view.minAppVersion;
  }

  get supports(): View["supports"] {
    const { version } = this.#parts.cluster;
    return {
      ephemeralMembers: supports(version, "ephemeralMembers"),
      presence: supports(version, "presence"),
    };
  }

  #commandAt(index: number): Bytes | null {
    const entry = this.#parts.engine.node.log.at(index);
    return isConfChange(entry) ? null : commandIn(entry.data);
  }

  #currentRoster(): Roster {
    const { addresses, configuration: { voters } } = this.#parts.system;
    return { from: this.id, voters, members: [...addresses.keys()], highestId: this.highestId };
  }
}
