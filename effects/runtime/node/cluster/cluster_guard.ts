/**
 * Executes the cluster policies in a running node: admits peers (`admission.ts`), exchanges profiles with them, and on
 * the leader proposes updates of the cluster record (`record_plan.ts`).
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { proposeConfChange } from "../../../../core/conf_change_bytes.ts";
import { isJoint, positionOf } from "../../../../core/configuration.ts";
import type { NodeId, Proposal } from "../../../../core/entry.ts";
import type { PeerMessage } from "../../../../core/message.ts";
import type { Clock } from "../../clock/clock.ts";
import type { Journal } from "../../diagnosis/journal.ts";
import { type Random, randomName } from "../../random/random.ts";
import type { PeerIdentity } from "../../transport/transport.ts";
import { REPLACE_NODE_ADVICE } from "../describe_stop.ts";
import type { LeaderClient } from "../leader/leader_client.ts";
import { memberChange } from "../members/member_change.ts";
import type { PeerNetwork } from "../peer_network.ts";
import type { NodeEvent } from "../raft_node.ts";
import { admit, adoptLineage, observe } from "./admission.ts";
import { LocalState, type LocalStateParts } from "./local_state.ts";
import { decodePeer, type Peer, startsOf, versionOf } from "./profile.ts";
import { planUpdate, raisesVersion, type SeenMember } from "./record_plan.ts";
import { LOG_TIME_VERSION, RECORD_VERSION, SUPPORTED_VERSION } from "./version.ts";

/** Dependencies of {@linkcode ClusterGuard}. */
export interface ClusterGuardParts extends LocalStateParts {
  readonly settings: LocalStateParts["settings"] & {
    readonly clock: Clock;
    readonly electionMs: number;
    readonly random: Random;
  };
  readonly network: PeerNetwork;
  readonly client: Pick<LeaderClient, "ask">;
  readonly journal: Pick<Journal, "recordOngoing">;
  readonly emit: (event: NodeEvent) => void;
  /** Appends an entry to this leader's log. */
  readonly append: (entry: Proposal) => void;
  /** Called for each admitted connection. */
  readonly connected: (id: NodeId, session: string, starts: number) => void;
}

/** A peer that was admitted at its last handshake. */
interface Contact {
  peer: Peer;
  /** Why the peer has become unacceptable since, or null. */
  refusal: string | null;
  /** Whether admission must be decided again before the peer's next message. */
  needsReview: boolean;
  /** A summary of the profile that the peer was last sent. */
  sentProfile: string;
  /** When the peer's last message arrived, on the monotonic clock. */
  heardAt: number;
}

/** Keeps a node within one cluster history and one cluster version. */
export class ClusterGuard {
  readonly local: LocalState;
  readonly counters = { peersRefused: 0 };
  readonly #parts: ClusterGuardParts;
  readonly #contacts = new Map<NodeId, Contact>();
  /** Members whose incarnation is written but not yet synced. */
  readonly #unsynced = new Set<NodeId>();
  /** The start tokens of the processes that were refused for a rollback. */
  readonly #refusedTokens = new Map<NodeId, string>();
  /**
   * Restored members start at different terms, and the highest would depose a leader elected below it. Lower campaigns
   * are ignored until that member has had time to campaign itself.
   */
  #highestEpoch = { term: 0, until: 0 };
  #hasReportedRemoval = false;
  /** The last term in which this node proposed an update of the record. */
  #updatedTerm = 0;
  #isVersionDue = false;

  constructor(parts: ClusterGuardParts) {
    this.#parts = parts;
    this.local = new LocalState(parts);
    parts.network.allows = (message) => this.allows(message);
  }

  /** The cluster version that every member supports. */
  get version(): number {
    return this.local.version;
  }

  /**
   * Whether this new leader will raise the cluster version as soon as it has applied the earlier terms' entries. Commands
   * must wait, or a new cluster whose first leader failed would run them without its features.
   */
  get isVersionDue(): boolean {
    return this.#isVersionDue;
  }

  /** 0 until a restore or recovery, and different after each. */
  get epoch(): number {
    return this.local.metadata.lineage.epoch;
  }

  /** The highest cluster version that a node supports, or 0 if it has not connected. */
  versionOf(id: NodeId): number {
    return this.versionsOf(id)?.version ?? 0;
  }

  /** The versions that a node reported at its last handshake. */
  versionsOf(id: NodeId): { readonly version: number; readonly appVersion: number } | undefined {
    const { identity, settings: { appVersion } } = this.#parts;
    if (id === identity.id) return { version: SUPPORTED_VERSION, appVersion };
    const peer = this.#contacts.get(id)?.peer;
    return peer && { version: versionOf(peer), appVersion: peer.profile?.appVersion ?? 0 };
  }

  /** Whether a peer has connected with at least this minor version of the handshake. */
  speaks(id: NodeId, minor: number): boolean {
    return (this.#contacts.get(id)?.peer.minor ?? 0) >= minor;
  }

  /** When the last message from a peer arrived, on the monotonic clock. */
  heardAt(id: NodeId): number {
    return this.#contacts.get(id)?.heardAt ?? -Infinity;
  }

  /** Notes that a member holds the committed log up to `index` durably. */
  holds(id: NodeId, index: number): void {
    this.local.noteDurable(id, index);
  }

  /** Whether the leader may write timestamps. Once this returns true, peers that cannot read them are refused. */
  mayStamp(): boolean {
    if (this.local.view.minVersion >= LOG_TIME_VERSION) return true;
    if (this.#seenMembers().some(({ version }) => version < LOG_TIME_VERSION)) return false;
    this.local.require(LOG_TIME_VERSION);
    this.#reviewAll();
    return true;
  }

  /** The encoded profile for node `to`. */
  profile(to: NodeId): string {
    return JSON.stringify(this.local.profile(to, this.#refusedTokens.get(to)));
  }

  /** Decides on a handshake. Returns the reason for a refusal on the left. */
  admit(identity: PeerIdentity): Either<string, void> {
    const { connected, network, settings: { clock, electionMs } } = this.#parts;
    const { address, id, session = "" } = identity;
    const peer = decodePeer(identity);
    if (peer === undefined) return E.left(`Node ${id} sent a malformed profile.`);
    this.#noteAcknowledged(id);
    const refusal = this.#learnAndDecide(peer);
    if (refusal !== null) return E.left(refusal);
    // The profile may have changed while the handshake was in flight, so the next tick sends it again.
    this.#contacts.set(id, { peer, refusal, needsReview: false, sentProfile: "", heardAt: this.heardAt(id) });
    const term = peer.profile?.lineage.epoch ?? 0;
    if (term > this.#highestEpoch.term) this.#highestEpoch = { term, until: clock.now() + 2 * electionMs };
    connected(id, session, startsOf(peer));
    network.connected(id);
    if (O.isSome(address)) network.announced(id, address.value);
    return E.right(undefined);
  }

  /** Learns from a peer that this node dialed and that refused it. */
  refusedBy(identity: PeerIdentity): void {
    const peer = decodePeer(identity);
    if (peer !== undefined) this.#observe(peer);
  }

  /** Handles a profile that a connected peer sent after its handshake. */
  profileChanged(id: NodeId, profile: string): void {
    const contact = this.#contacts.get(id);
    const peer = contact && decodePeer({ ...contact.peer, profile });
    if (contact === undefined || peer === undefined) return;
    contact.peer = peer;
    contact.refusal = this.#learnAndDecide(peer);
  }

  /** Call for everything that arrives from a peer. Returns the reason to close its connection, or null. */
  received(from: NodeId): string | null {
    const contact = this.#contacts.get(from);
    if (contact === undefined) return null;
    if (contact.needsReview) this.#review(contact);
    if (contact.refusal === null) contact.heardAt = this.#parts.settings.clock.now();
    return contact.refusal;
  }

  /** Whether a peer's messages may count. Its vote must not count until this node would notice a wiped disk. */
  isConfirmed(id: NodeId): boolean {
    return !this.#unsynced.has(id);
  }

  /** Whether a message may pass in either direction. Once a cluster exists, empty nodes must not elect each other. */
  allows(message: PeerMessage): boolean {
    if (this.#contacts.get(message.to)?.refusal) return false;
    if (message.type !== "RequestVote" && message.type !== "RequestPreVote") return true;
    if (message.term <= this.#highestEpoch.term && this.#parts.settings.clock.now() < this.#highestEpoch.until) {
      return false;
    }
    return message.last.index > 0 || !this.local.metadata.sawCluster;
  }

  /** Call after a configuration change or a snapshot has been applied. */
  recordChanged(): void {
    const before = this.local.metadata.peers;
    this.local.applyRecord();
    for (const id of before.keys()) if (!this.local.metadata.peers.has(id)) this.#parts.network.forget(id);
    this.#reviewAll();
  }

  /** Call on every tick. */
  tick(): void {
    this.#stopIfBootstrappingAlone();
    this.updateRecord();
    const { isEmpty, isRecorded, lineage, rolledBack } = this.local.profile(0);
    const summary = `${isEmpty} ${isRecorded} ${lineage.id} ${lineage.origin} ${rolledBack}`;
    for (const contact of this.#contacts.values()) {
      if (contact.sentProfile !== summary) void this.#sendProfile(contact, summary);
    }
  }

  /** On a leader, proposes any update that is due. Call on election too, so that the record precedes the first command. */
  updateRecord(): void {
    const { append, engine: { node }, settings: { random }, system } = this.#parts;
    this.#isVersionDue = false;
    if (node.role !== "leader" || isJoint(node.configuration)) return;
    const { origin } = this.local.metadata.lineage;
    const newLineage = () => ({ id: randomName(random), origin, epoch: origin === "" ? 0 : node.term });
    const members = this.#seenMembers();
    if (node.own.pendingConfIndex > node.applied) {
      this.#isVersionDue = this.#updatedTerm < node.term && raisesVersion(system.cluster, members);
      return;
    }
    const update = planUpdate(system.cluster, members, newLineage);
    if (update === null) return;
    this.#updatedTerm = node.term;
    const version = update.version ?? system.cluster.version;
    this.local.require(version, update.appVersion);
    append(proposeConfChange(memberChange([{ type: "updateNode", id: node.id }], update, version)));
  }

  #seenMembers(): readonly SeenMember[] {
    const { engine: { node }, identity } = this.#parts;
    return node.configuration.members.flatMap((id) => {
      const known = id === node.id ? identity : this.local.metadata.peers.get(id);
      return known ? [{ id, version: 0, appVersion: 0, ...known, ...this.versionsOf(id) }] : [];
    });
  }

  #learnAndDecide(peer: Peer): string | null {
    this.#observe(peer);
    const before = this.local.metadata.lineage;
    this.local.save(adoptLineage(this.local.view, peer));
    if (this.local.metadata.lineage !== before) this.#reviewAll(peer.id);
    return this.#decide(peer);
  }

  #observe(peer: Peer): void {
    const { view } = this.local;
    this.local.save(observe(view, peer));
    if (this.local.metadata.rolledBack && !view.metadata.rolledBack) this.#reviewAll();
    this.#stopIfBootstrappingAlone();
    if (peer.profile?.recipientRemoved && peer.profile.applied >= view.applied && !this.#hasReportedRemoval) {
      this.#hasReportedRemoval = true;
      const message = "This node's id was removed from the cluster. It serves no requests until it is added again.";
      this.#parts.settings.logger.log("warn", message, { reportedBy: peer.id });
    }
  }

  #decide(peer: Peer): string | null {
    const { id, profile } = peer;
    const { metadata, refusal } = admit(this.local.view, peer);
    const isNew = metadata.peers.get(id)?.incarnation !== this.local.metadata.peers.get(id)?.incarnation;
    if (isNew) this.#unsynced.add(id);
    this.local.save(metadata, () => isNew && this.#unsynced.delete(id));
    if (refusal === null) return null;
    if (refusal.type === "RolledBack") {
      this.#parts.journal.recordOngoing({ type: "OldData", peer: id });
      if (profile !== undefined) this.#refusedTokens.set(id, profile.startTokens[0]);
    }
    this.counters.peersRefused++;
    this.#parts.emit({ type: "PeerRefused", peer: id, message: refusal.message });
    return refusal.message;
  }

  /** A disconnected peer may have been replaced since its handshake, so its review waits for a sign of life. */
  #reviewAll(except?: NodeId): void {
    for (const [id, contact] of this.#contacts) {
      contact.needsReview = true;
      if (id !== except && this.#parts.network.isConnected(id)) this.#review(contact);
    }
  }

  #review(contact: Contact): void {
    contact.needsReview = false;
    contact.refusal = this.#decide(contact.peer);
  }

  #noteAcknowledged(id: NodeId): void {
    const { node } = this.#parts.engine;
    const position = positionOf(node.configuration, id);
    if (node.role !== "leader" || position < 0) return;
    this.holds(id, Math.min(node.own.progress[position].match, node.commit));
  }

  /** A sole voter elects itself without sending a message, so withholding votes cannot stop it. */
  #stopIfBootstrappingAlone(): void {
    const { engine, identity: { id, members } } = this.#parts;
    if (members.size > 1 || !members.has(id) || !this.local.metadata.sawCluster || !this.local.view.isEmpty) return;
    engine.stop({
      type: "Failed",
      message: `Node ${id} has lost its data, but its cluster still exists: ${REPLACE_NODE_ADVICE}`,
    });
  }

  async #sendProfile(contact: Contact, summary: string): Promise<void> {
    const { client, network } = this.#parts;
    const { id } = contact.peer;
    if (versionOf(contact.peer) < RECORD_VERSION || !network.isConnected(id)) return;
    contact.sentProfile = summary;
    const response = await client.ask(id, { type: "Profile", profile: this.profile(id) });
    if (O.isNone(response) || E.isLeft(response.value)) contact.sentProfile = "";
  }
}
