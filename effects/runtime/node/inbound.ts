// Everything that arrives from peers: handshakes, Raft messages, snapshots, and requests, which `peer_service.ts` answers.
//
// Every Raft message passes one gate, {@linkcode Inbound.gate}. What it keeps back is recorded as `MessageIgnored`, so
// that `explain` does not blame the network.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { type Bytes, NO_BYTES, type NodeId, type Proposal } from "../../../core/entry.ts";
import { maxRedialMs } from "../../../core/forming/start.ts";
import type {
  ForwardedReadIndex,
  IgnoreReason,
  InstallSnapshot,
  MessageIgnored,
  PeerMessage,
} from "../../../core/message.ts";
import { ABILITIES } from "../../base/abilities.ts";
import type { SnapshotReceiver } from "../storage/storage.ts";
import type { ConnectionAbilities, DeclaringHandler } from "../transport/abilities.ts";
import type { PeerIdentity } from "../transport/transport.ts";
import { isForwarded } from "../../wire/message_table.ts";
import type { CloseConnection } from "./state/engine.ts";
import { decodeBallot } from "./replica/ballots.ts";
import { isRepairSnapshot } from "./replica/integrity.ts";
import { receiveNote } from "./replica/reply_check.ts";
import type { ContainedSelfWatch } from "./leadership/self_watch.ts";
import type { AnyMachineSnapshots } from "./replica/snapshots.ts";
import { PeerService, type PeerServiceParts } from "./peer_service.ts";

interface InboundParts extends PeerServiceParts {
  readonly selfWatch: ContainedSelfWatch;
  readonly snapshots: Pick<AnyMachineSnapshots, "has" | "incoming" | "room">;
}

export class Inbound implements DeclaringHandler {
  readonly [ABILITIES]: ConnectionAbilities;
  readonly #parts: InboundParts;
  readonly #service: PeerService;
  /** The messages that came on a snapshot connection. Any other `InstallSnapshot` has no file. */
  readonly #storedSnapshots = new WeakSet<InstallSnapshot>();
  readonly counters = { violations: 0 };

  constructor(parts: InboundParts) {
    this.#parts = parts;
    this.#service = new PeerService(parts);
    const { connections, identity, settings, system } = parts;
    this[ABILITIES] = {
      of: "connections",
      watch: () => connections.watch(),
      maxRedialMs: (peer) => maxRedialMs(identity.members, peer, system.addresses.get(peer)),
      minSilenceMs: settings.waits.minSilenceMs,
    };
  }

  admit(identity: PeerIdentity): Either<string, void> {
    const { clients, cluster, connections, integrity, network, probes, selfWatch } = this.#parts;
    const { address, id, session = "" } = identity;
    const peer = cluster.admit(identity);
    if (E.isLeft(peer)) return peer;
    selfWatch.connected(id, session, peer.right.starts);
    clients.connected(id);
    probes.connected(id);
    network.connected(id);
    connections.admitted(id);
    integrity.results?.connected(id);
    if (O.isSome(address)) network.announced(id, address.value);
    return E.right(undefined);
  }

  /** Passes messages to the reducer. A message that no correct peer sends closes the connection. */
  receive(from: NodeId, received: readonly PeerMessage[], violation: CloseConnection): void {
    const { cluster, connections, engine, network: { rounds }, probes } = this.#parts;
    connections.heard(from);
    const refusal = cluster.received(from);
    // Notes and ballots are disguised as `ForwardedReadIndex`, and do not reach the reducer.
    const messages = received.filter((one) => one.type !== "ForwardedReadIndex" || !this.#receiveDisguised(from, one));
    if (messages.length === 0 && refusal === null) return;
    for (const message of messages) {
      if (message.type === "HeartbeatResponse") rounds.answered(message);
      else if (message.type === "Heartbeat") probes.heartbeatReceived(from);
    }
    // A violation is the last message that is passed on, so that the gate records it.
    const wrong = messages.find(isProtocolViolation);
    engine.receive(wrong === undefined ? messages : messages.slice(0, messages.indexOf(wrong) + 1), violation);
    if (refusal !== null) return violation(refusal);
    if (wrong === undefined) return;
    this.counters.violations++;
    violation(`Unexpected ${wrong.type} message with term ${wrong.term}.`);
  }

  /** Returns false if the message is neither a ballot nor a note. */
  #receiveDisguised(from: NodeId, message: ForwardedReadIndex): boolean {
    const { replies, results } = this.#parts.integrity;
    const ballot = results === null ? null : decodeBallot(message.context);
    if (ballot !== null) results?.hear(from, ballot);
    return ballot !== null || receiveNote(replies, from, message);
  }

  /** Returns a peer's message, or a record in its place if the reducer must not act on it. Call just before stepping it. */
  gate(message: PeerMessage): PeerMessage | MessageIgnored {
    const moveReason = this.#parts.leadership.whyIgnored(message);
    if (O.isSome(moveReason)) return { ...ignored(message, "PeerRefused"), moveReason: moveReason.value };
    const reason = this.#whyIgnored(message);
    if (reason !== null) return ignored(message, reason);
    return message.type === "Append" ? this.#parts.disk.directory.acceptable(message) : message;
  }

  #whyIgnored(message: PeerMessage): IgnoreReason | null {
    const { applier, cluster, integrity, settings } = this.#parts;
    if (cluster.isRefused(message.from)) return "PeerRefused";
    if (message.type === "InstallSnapshot") return this.#isStored(message) ? null : "Unexpected";
    if (!cluster.isConfirmed(message.from)) return "PeerUnconfirmed";
    if (isForwarded(message) || isProtocolViolation(message)) return "Unexpected";
    if (message.type === "Append" && this.#parts.disk.postpones(message)) return "DiskFull";
    // The leader resends these entries. A repair, however, needs the log to advance.
    const awaitsRepair = applier.corruption !== null && !integrity.results?.hasGivenUp;
    const isBacklogged = applier.backlogBytes > settings.maxBacklogBytes && !awaitsRepair;
    return isBacklogged && message.type === "Append" && message.entries.length > 0 ? "Backlog" : null;
  }

  /** Two leaders can send the same snapshot at once. Its file is deleted if the first message is ignored. */
  #isStored(message: InstallSnapshot): boolean {
    const { engine, integrity, snapshots } = this.#parts;
    const { from, snapshot } = message;
    if (!this.#storedSnapshots.has(message)) return false;
    // The node may have voted again during the transfer.
    return snapshot.index <= engine.node.commit || (snapshots.has(snapshot) && integrity.mayCopyFrom(from));
  }

  request(from: NodeId, payload: Bytes): Promise<Bytes> {
    return this.#service.request(from, payload);
  }

  /** Accepts a snapshot if it is ahead of the commit index and its term is not stale. */
  offerSnapshot(from: NodeId, message: InstallSnapshot, size: number): Either<string, SnapshotReceiver> {
    const { node } = this.#parts.engine;
    const { index } = message.snapshot;
    const refusal = this.#parts.cluster.received(from);
    if (refusal !== null) return E.left(refusal);
    if (isRepairSnapshot(message)) {
      const unusable = this.#parts.integrity.repair.whyUnusable(from, message.snapshot);
      return unusable === null ? this.#receiveSnapshot(from, message, size) : E.left(unusable);
    }
    if (message.term < node.term) return E.left(`The snapshot's leader is stale: the current term is ${node.term}.`);
    if (index <= node.commit) {
      // The leader would resend it forever. The reducer replies with the commit index without needing the data.
      this.snapshotReceived(from, message);
      return E.left(`Entries up to index ${node.commit} are already committed here.`);
    }
    if (!this.#parts.integrity.mayCopyFrom(from)) {
      return E.left("The leader has yet to confirm this node's last result.");
    }
    return this.#receiveSnapshot(from, message, size);
  }

  #receiveSnapshot(from: NodeId, message: InstallSnapshot, size: number): Either<string, SnapshotReceiver> {
    const { cluster, engine: { node }, integrity, snapshots } = this.#parts;
    const { index, term } = message.snapshot;
    const isRepair = isRepairSnapshot(message);
    // After a restore, only the backup has a term before the epoch. This node has restored the same one, so it copies no fault.
    const isOwnBackup = !isRepair && term === node.log.snapshot.term && term < cluster.local.metadata.lineage.epoch;
    return snapshots.incoming.receive(from, { index, term }, size, {
      isRepair,
      beforeFinish: () => isOwnBackup ? Promise.resolve() : integrity.check.copying(index),
    });
  }

  /** The reducer sees `InstallSnapshot` only after the file is durable. */
  snapshotReceived(from: NodeId, message: InstallSnapshot): void {
    const { cluster, engine, integrity, snapshots } = this.#parts;
    if (cluster.received(from) === null) {
      if (isRepairSnapshot(message)) return integrity.repair.received(from, message.snapshot);
      this.#storedSnapshots.add(message);
      engine.receive([message], () => {}); // This runs a whole turn.
    }
    snapshots.incoming.deleteUnlessInstalled(message.snapshot);
  }

  /** Pipelined appends to the peer may have been lost. */
  unreachable(peer: NodeId): void {
    this.#parts.selfWatch.unreachable(peer);
    this.#parts.engine.deliver({ type: "Unreachable", peer });
  }
}

/**
 * Whether no correct peer sends this message. Terms start at 1, except on forwarded requests, which older versions sent
 * when they lost leadership and which are ignored.
 */
function isProtocolViolation(message: PeerMessage): boolean {
  switch (message.type) {
    case "ReadIndexResponse":
    case "InstallSnapshot": // arrives on a snapshot connection instead
      return true;
  }
  return message.term === 0 && !isForwarded(message);
}

/** The record of the gate's decision. It omits the entries' data, which a recording may not be allowed to keep. */
function ignored(message: PeerMessage, reason: IgnoreReason): MessageIgnored {
  const withoutData = <M extends { readonly entries: readonly Proposal[] }>(one: M): M => ({
    ...one,
    entries: one.entries.map((entry) => ({ ...entry, data: NO_BYTES })),
  });
  const stripped = "entries" in message ? withoutData(message) : message;
  return { type: "MessageIgnored", message: stripped, reason };
}
