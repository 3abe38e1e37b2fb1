// Admits or refuses each peer of a running node. Peers exchange profiles, which describe their cluster, their versions
// and the history of their data directories: first in the handshake, and again whenever they change.
// `core/forming/admission.ts` decides. This file keeps the profiles, stores what was learned, and decides again when
// this node's own state changes.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { positionOf } from "../../../../core/configuration.ts";
import type { NodeId } from "../../../../core/entry.ts";
import {
  admit,
  adoptedLineage,
  hasCluster,
  reportedRemoval,
  reportsOldCopy,
  strangerOf,
} from "../../../../core/forming/admission.ts";
import type { MachineDeclaration, Presence, Profile } from "../../../../core/forming/handshake.ts";
import type { NodeEvent } from "../../../../core/forming/observation.ts";
import type { RunawayDeclaration } from "../../../../core/runaways/verdict.ts";
import { encodeRefusal } from "../../transport/refusal.ts";
import type { PeerIdentity } from "../../transport/transport.ts";
import { isFormerMember } from "../state/cluster_record.ts";
import type { SeenMember } from "../state/planned_update.ts";
import { MIN_LOGGED_VERSION, SUPPORTED_VERSION, supports } from "../state/cluster_versions.ts";
import { decodePeer, type Peer } from "../state/profile.ts";
import type { PeerNetwork } from "./peer_network.ts";
import type { PeerClient } from "./peer_rpc.ts";
import { describeRefusal } from "./refusals.ts";
import { LocalState, type LocalStateParts } from "./local_state.ts";

/** How long a former member is remembered after its last message. */
const FORMER_CONTACT_MS = 60_000;

interface PeerAdmissionParts extends LocalStateParts {
  readonly network: PeerNetwork;
  readonly rpc: PeerClient;
}

/** Forming, as far as handshakes concern it. */
export interface HandshakeObserver {
  /** The `expect` that this node declares if it is ephemeral, and otherwise 0. */
  readonly ephemeralExpect: number;
  /** Whether this node waits for the other founders. */
  readonly isFounding: boolean;
  /** What forming adds to the profile for a peer. */
  declarationTo(id: NodeId): Pick<Profile, "missesFounders" | "presence" | "roster">;
  observe(event: NodeEvent): unknown;
  /** Call when a peer has been admitted, or has sent a new profile. */
  peerChanged(): void;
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
export class PeerAdmission {
  readonly local: LocalState;
  readonly counters = { peersRefused: 0 };
  /** Set before the transport opens. */
  observer: HandshakeObserver | undefined;
  /** Whether this node exchanges marks with its peers. `Marks` sets it before the transport opens. */
  hasMarks = false;
  /** `Releases` keeps it current. */
  machine: MachineDeclaration | undefined;
  /** Called when a connected peer has sent a new profile. */
  onProfileChanged = (): void => {};
  /** What the admitted peers have last declared about runaway commands. It is usually empty. */
  readonly peerRunaways = new Map<NodeId, RunawayDeclaration>();
  #runaways: RunawayDeclaration | undefined;
  readonly #parts: PeerAdmissionParts;
  readonly #contacts = new Map<NodeId, Contact>();
  /** Members whose incarnation is written but not yet synced. */
  readonly #unsynced = new Set<NodeId>();
  /** The start tokens of the processes that were refused for a rollback. */
  readonly #refusedTokens = new Map<NodeId, string>();
  /** The highest first term of a restored peer that was reported to the reducer. */
  #highestEpoch = 0;

  constructor(parts: PeerAdmissionParts) {
    this.#parts = parts;
    parts.network.track(this.#contacts, this.#refusedTokens, this.peerRunaways);
    this.local = new LocalState(parts);
  }

  /** The cluster version that every member supports. */
  get version(): number {
    return this.local.version;
  }

  /** 0 until a restore or recovery, and different after each. */
  get epoch(): number {
    return this.local.metadata.lineage.epoch;
  }

  /** Whether a peer has been admitted since this node started. It may be disconnected now. */
  hasConnected(id: NodeId): boolean {
    return this.#contacts.has(id);
  }

  /** The versions that a node reported at its last handshake. */
  versionsOf(id: NodeId): { readonly version: number; readonly appVersion: number } | undefined {
    const { identity, settings: { appVersion } } = this.#parts;
    if (id === identity.id) return { version: SUPPORTED_VERSION, appVersion };
    const peer = this.#contacts.get(id)?.peer;
    return peer && { version: peer.version, appVersion: peer.profile?.appVersion ?? 0 };
  }

  /** The latest declaration of an ephemeral peer. It outlasts the connection. */
  presenceOf(id: NodeId): Presence | undefined {
    return this.#contacts.get(id)?.peer.profile?.presence;
  }

  machineOf(id: NodeId): MachineDeclaration | undefined {
    return id === this.#parts.identity.id ? this.machine : this.#contacts.get(id)?.peer.profile?.machine;
  }

  /** Whether a peer has announced that it exchanges marks. */
  peerHasMarks(id: NodeId): boolean {
    return this.#contacts.get(id)?.peer.profile?.hasMarks === true;
  }

  /** Whether a peer has last reported that it waits for an absent founder. */
  missesFounders(id: NodeId): boolean {
    return this.#contacts.get(id)?.peer.profile?.missesFounders === true;
  }

  /** Stores the directories of the peers that were admitted while this node was founding. */
  rememberFounders(): void {
    for (const contact of this.#contacts.values()) this.#review(contact);
  }

  /** When the last message from a peer arrived, on the monotonic clock. */
  heardAt(id: NodeId): number {
    return this.#contacts.get(id)?.heardAt ?? -Infinity;
  }

  /** Notes that a member holds the committed log up to `index` durably. */
  holds(id: NodeId, index: number): void {
    this.local.noteDurable(id, index);
  }

  /** Whether this node may propose commands. They must follow the record, which says how they are written and applied. */
  get mayPropose(): boolean {
    return this.local.loggedVersion >= MIN_LOGGED_VERSION;
  }

  profile(to: NodeId): string {
    const ephemeralExpect = this.observer?.ephemeralExpect || undefined;
    return JSON.stringify({
      ...this.local.profile(to, this.#refusedTokens.get(to)),
      ephemeralExpect,
      hasMarks: this.hasMarks || undefined,
      machine: this.machine,
      runaways: this.#runaways,
      ...this.observer?.declarationTo(to),
    });
  }

  /** Call at each tick. A declaration is sent until each peer has it, even if the node is at rest. */
  declareRunaways(declaration: RunawayDeclaration | undefined): void {
    const isRelevant = (declaration ?? this.#runaways) !== undefined;
    this.#runaways = declaration;
    if (isRelevant) this.sendProfiles();
  }

  #noteDeclaration({ id, profile }: Peer): void {
    if (profile?.runaways === undefined) this.peerRunaways.delete(id);
    else this.peerRunaways.set(id, profile.runaways);
    this.observer?.peerChanged();
    this.#parts.network.setLeaving(id, profile?.presence?.isLeaving === true);
    if (profile?.presence ?? profile?.roster) {
      this.observer?.observe({ type: "Declared", roster: O.fromNullable(profile.roster) });
    }
  }

  /** Decides on a handshake. Returns the admitted peer, or the reason for a refusal. */
  admit(identity: PeerIdentity): Either<string, Peer> {
    const { engine, settings: { electionMs } } = this.#parts;
    const { id } = identity;
    const peer = decodePeer(identity);
    if (peer === undefined) return E.left(`Node ${id} sent a malformed profile.`);
    this.#noteAcknowledged(id);
    const refusal = this.#learnAndDecide(peer);
    if (refusal !== null) {
      this.#noteStranger(peer);
      return E.left(refusal);
    }

    // The profile may have changed while the handshake was in flight, so the next tick sends it again.
    this.#contacts.set(id, { peer, refusal, needsReview: false, sentProfile: "", heardAt: this.heardAt(id) });
    const term = peer.profile?.lineage.epoch ?? 0;
    // Two timeouts are the longest that the peer's election timer can run.
    if (term > this.#highestEpoch) engine.step({ type: "TermAnnounced", term, ms: 2 * electionMs });
    this.#highestEpoch = Math.max(this.#highestEpoch, term);
    this.#noteDeclaration(peer);
    return E.right(peer);
  }

  /** Learns from a peer that this node dialed and that refused it. */
  refusedBy(identity: PeerIdentity): void {
    const peer = decodePeer(identity);
    if (peer === undefined) return;
    this.#observe(peer);
    this.#noteStranger(peer);
  }

  /** Handles a profile that a connected peer sent after its handshake. */
  profileChanged(id: NodeId, profile: string): void {
    const contact = this.#contacts.get(id);
    const peer = contact && decodePeer({ ...contact.peer, profile });
    if (contact === undefined || peer === undefined) return;
    contact.peer = peer;
    contact.refusal = this.#learnAndDecide(peer);
    if (contact.refusal === null) this.#noteDeclaration(peer);
    this.onProfileChanged();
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

  /** Whether a connected peer has become unacceptable. No message passes in either direction then. */
  isRefused(id: NodeId): boolean {
    return (this.#contacts.get(id)?.refusal ?? null) !== null;
  }

  /** Call after a configuration change or a snapshot has been applied. */
  recordChanged(): void {
    const before = this.local.metadata.peers;
    this.local.applyRecord();
    this.#parts.engine.wake(); // writes may be waiting for `mayPropose`
    for (const id of before.keys()) if (!this.local.metadata.peers.has(id)) this.#parts.network.forget(id);
    const { clock, network, system } = this.#parts;
    for (const [id, { heardAt, refusal }] of this.#contacts) {
      const isGone = isFormerMember(system.cluster, id) && clock.now() - heardAt > FORMER_CONTACT_MS;
      // A connected node may be added again without another handshake.
      if (isGone && refusal === null && !network.isConnected(id)) network.purge(id);
    }
    this.#reviewAll();
  }

  /** Sends the profile to each peer for which it has changed. Call on every tick. */
  sendProfiles(): void {
    const { isEmpty, isRecorded, metadata: { lineage, rolledBack } } = this.local;
    const common = `${isEmpty} ${isRecorded} ${lineage.id} ${lineage.origin} ${rolledBack} ` +
      JSON.stringify([this.machine, this.#runaways]);
    for (const [id, contact] of this.#contacts) {
      const summary = `${common} ${JSON.stringify(this.observer?.declarationTo(id))}`;
      if (contact.sentProfile !== summary) void this.#sendProfile(contact, summary);
    }
  }

  /** Sends the profile to every peer again, because a delayed handshake may have overtaken the latest one. */
  resendProfiles(): void {
    for (const contact of this.#contacts.values()) contact.sentProfile = "";
    this.sendProfiles();
  }

  /**
   * The `ephemeralExpect` that a member declares. It is undefined for a silent member, which may have restarted with
   * other options since its last handshake here. Only the first record of ephemeral members includes silent founders,
   * because they may never connect.
   */
  expectOf(id: NodeId): number | undefined {
    const { clock, identity, settings, system } = this.#parts;
    if (id === identity.id) return this.observer?.ephemeralExpect;
    const contact = this.#contacts.get(id);
    const latest = contact && (contact.peer.profile?.ephemeralExpect ?? 0);
    if (clock.now() - this.heardAt(id) < settings.electionMs) return latest;
    const atFounding = this.local.metadata.peers.get(id)?.ephemeralExpect;
    return atFounding && !supports(system.cluster.version, "ephemeralMembers") ? latest ?? atFounding : undefined;
  }

  /** The members whose data directories this node knows, with what they last declared. */
  seenMembers(): readonly SeenMember[] {
    const { engine: { node }, identity } = this.#parts;
    return node.configuration.members.flatMap((id) => {
      const known = id === node.id ? identity : this.local.metadata.peers.get(id);
      if (!known) return [];
      return [{ id, version: 0, appVersion: 0, ...known, ...this.versionsOf(id), ephemeralExpect: this.expectOf(id) }];
    });
  }

  /**
   * Takes in what a profile reveals about this node and its cluster, and then decides. Returns the reason for a
   * refusal.
   */
  #learnAndDecide(peer: Peer): string | null {
    this.#observe(peer);
    const before = this.local.metadata.lineage;
    this.local.save({ ...this.local.metadata, ...O.toUndefined(adoptedLineage(this.local.view, peer)) });
    if (this.local.metadata.lineage !== before) {
      // An empty node cannot recognize its cluster, so an earlier report may have come from another one.
      this.local.removedAt = 0;
      this.local.removalReporters.clear();
      this.#noteRemoval(peer);
      this.#reviewAll(peer.id);
    }
    return this.#decide(peer);
  }

  /** Even a refused peer can show that this node is an old copy, has been removed, or that a cluster exists. */
  #observe(peer: Peer): void {
    const { isRemoved: wasRemoved, metadata } = this.local;
    const isOldCopy = !metadata.rolledBack && reportsOldCopy(this.local.view, peer);
    if (isOldCopy) {
      this.local.save({ ...metadata, rolledBack: true });
      this.#reviewAll();
    }
    if (hasCluster(peer)) this.observer?.observe({ type: "MetCluster", address: peer.address });
    this.#noteRemoval(peer);
    if (isOldCopy || this.local.isRemoved !== wasRemoved) this.observer?.observe({ type: "Tick", elapsedMs: 0 });
  }

  #noteRemoval(peer: Peer): void {
    const isRemoved = O.toUndefined(reportedRemoval(this.local.view, peer, this.local.removedAt));
    if (isRemoved === undefined) return;
    if (isRemoved && !this.local.isRemoved && !this.observer?.ephemeralExpect) {
      const message = "This node's id was removed from the cluster. It serves no requests until it is added again.";
      this.#parts.settings.logger.log("warn", message, { reportedBy: peer.id });
    }
    this.local.removedAt = isRemoved ? peer.profile?.applied ?? 0 : 0;
    if (isRemoved) this.local.removalReporters.add(peer.id);
    else this.local.removalReporters.clear();
  }

  /** Tells forming about a peer with which the handshake has failed. It may belong to a second cluster. */
  #noteStranger(peer: Peer): void {
    const { address, profile } = peer;
    if (profile?.cluster === this.local.name) {
      this.observer?.observe({ type: "MetRefusedTerm", term: profile.term });
    }
    const stranger = strangerOf(this.local.view, peer);
    if (O.isNone(address) || O.isNone(stranger)) return;
    this.observer?.observe({ type: "MetStranger", address: address.value, ...stranger.value });
  }

  #decide(peer: Peer): string | null {
    const { id, profile } = peer;
    const admission = admit(this.local.view, peer, this.observer?.isFounding);
    const metadata = { ...this.local.metadata, ...admission.learned };
    const refusal = O.toNullable(admission.refusal);
    const isNew = metadata.peers.get(id)?.incarnation !== this.local.metadata.peers.get(id)?.incarnation;
    if (isNew) this.#unsynced.add(id);
    this.local.save(metadata, () => {
      if (isNew) this.#unsynced.delete(id);
    });
    if (refusal === null) return null;

    if (refusal.code === "RolledBack" && refusal.node === id) {
      this.#parts.journal.recordOngoing({ type: "OldData", peer: id });
      if (profile !== undefined) this.#refusedTokens.set(id, profile.startTokens[0]);
    }
    this.counters.peersRefused++;
    const { identity, system } = this.#parts;
    const message = describeRefusal(refusal, identity.id, isFormerMember(system.cluster, id));
    this.#parts.events.emit({ type: "PeerRefused", peer: id, message });
    return encodeRefusal({ ...refusal, message });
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

  /** A leader knows how much of the log a member has stored, and so can notice if the member returns with less. */
  #noteAcknowledged(id: NodeId): void {
    const { node } = this.#parts.engine;
    const position = positionOf(node.configuration, id);
    if (node.role !== "leader" || position < 0) return;
    this.holds(id, Math.min(node.own.progress[position].match, node.commit));
  }

  async #sendProfile(contact: Contact, summary: string): Promise<void> {
    const { network, rpc } = this.#parts;
    const { id } = contact.peer;
    if (!network.isConnected(id)) return;
    contact.sentProfile = summary;
    const response = await rpc.ask(id, { type: "Profile", profile: this.profile(id) });
    if (O.isNone(response) || E.isLeft(response.value)) contact.sentProfile = "";
  }
}
