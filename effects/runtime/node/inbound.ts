// Everything that arrives from peers: handshakes, Raft messages, requests and snapshots.
//
// Every Raft message passes one gate, {@linkcode Inbound.gate}. What it keeps back is recorded as `MessageIgnored`, so
// that `explain` does not blame the network.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import { type Bytes, NO_BYTES, type NodeId, type Proposal } from "../../../core/entry.ts";
import { maxRedialMs } from "../../../core/forming/start.ts";
import type { IgnoreReason, InstallSnapshot, MessageIgnored, PeerMessage } from "../../../core/message.ts";
import { dateOf } from "../../base/clock/clock.ts";
import { decodeEnvelope } from "../session/envelope.ts";
import type { SnapshotReceiver } from "../storage/storage.ts";
import {
  type ConnectionWatcher,
  MAX_REDIAL_MS,
  MIN_SILENCE_MS,
  WATCH_CONNECTIONS,
  type WatchingHandler,
} from "../transport/connection_watcher.ts";
import type { PeerIdentity } from "../transport/transport.ts";
import { isForwarded } from "../../wire/message_table.ts";
import type { ChangeRequests } from "./admin/change_requests.ts";
import type { ClusterGuard } from "./peers/admission.ts";
import type { ApplyProgress } from "./replica/apply.ts";
import type { ClientDirectory } from "./peers/client_directory.ts";
import type { Connections } from "./leadership/connections.ts";
import type { CloseConnection, NodeContext } from "./state/engine.ts";
import type { DiskWatch } from "./replica/disk_space.ts";
import { type Integrity, isRepairSnapshot } from "./replica/integrity.ts";
import { receiveNote } from "./replica/reply_check.ts";
import type { JobRecord } from "./leadership/job_record.ts";
import type { LeaderWork } from "./leadership/leader_work.ts";
import type { Leadership } from "./leadership/leadership.ts";
import type { Moves } from "./leadership/moves.ts";
import { asksForConfirmation, type Confirmation } from "./forming/confirmation.ts";
import type { Membership } from "./forming/membership.ts";
import type { PeerNetwork } from "./peers/peer_network.ts";
import type { PeerProbes } from "./peers/peer_probes.ts";
import { decodeRequest, encodeResponse } from "./peers/peer_codec.ts";
import type { PeerRequest, ProbeResponse } from "./peers/peer_requests.ts";
import type { ProbeReport } from "./peers/probe_report.ts";
import { SeenRequests } from "./peers/peer_rpc.ts";
import type { ProposeError, WhyRejected } from "./contract/raft_node.ts";
import type { ReadIndexResult, ReadRounds } from "./requests/read_rounds.ts";
import type { ContainedSelfWatch } from "./leadership/self_watch.ts";
import type { AnyMachineSnapshots } from "./replica/snapshots.ts";
import type { Stamping } from "./requests/stamping.ts";
import type { Writes } from "./requests/writes.ts";

interface InboundParts extends NodeContext {
  readonly applier: ApplyProgress;
  readonly changeRequests: Pick<ChangeRequests, "serve">;
  readonly clients: ClientDirectory;
  readonly cluster: ClusterGuard;
  readonly confirmation: Pick<Confirmation, "commitEntry">;
  readonly connections: Connections;
  readonly disk: DiskWatch;
  readonly leadership: Leadership;
  readonly integrity: Integrity;
  readonly job: JobRecord;
  readonly leaderWork: Pick<LeaderWork, "hasHadWork">;
  readonly membership: Pick<Membership<never>, "move">;
  readonly moves: Moves;
  readonly network: PeerNetwork;
  readonly probes: PeerProbes;
  readonly readRounds: ReadRounds;
  readonly releases: { readonly isRehearsing: boolean } | undefined;
  readonly selfWatch: ContainedSelfWatch;
  readonly snapshots: Pick<
    AnyMachineSnapshots,
    "deleteUnlessInstalled" | "has" | "receive" | "room"
  >;
  readonly stamping: Stamping;
  readonly writes: Pick<Writes<never, never>, "receive">;
}

export class Inbound implements WatchingHandler {
  readonly #parts: InboundParts;
  readonly #seen = new SeenRequests();
  /** The messages that came on a snapshot connection. Any other `InstallSnapshot` has no file. */
  readonly #storedSnapshots = new WeakSet<InstallSnapshot>();
  readonly counters = { violations: 0 };

  constructor(parts: InboundParts) {
    this.#parts = parts;
    parts.network.track(this.#seen.byPeer);
  }

  [WATCH_CONNECTIONS](): ConnectionWatcher | undefined {
    return this.#parts.connections.watch();
  }

  [MAX_REDIAL_MS](peer: NodeId): number {
    const { identity, system } = this.#parts;
    return maxRedialMs(identity.members, peer, system.addresses.get(peer));
  }

  get [MIN_SILENCE_MS](): number {
    return this.#parts.settings.waits.minSilenceMs;
  }

  admit(identity: PeerIdentity): Either<string, void> {
    const { clients, cluster, connections, network, probes, selfWatch } = this.#parts;
    const { address, id, session = "" } = identity;
    const peer = cluster.admit(identity);
    if (E.isLeft(peer)) return peer;
    selfWatch.connected(id, session, peer.right.starts);
    clients.connected(id);
    probes.connected(id);
    network.connected(id);
    connections.admitted(id);
    if (O.isSome(address)) network.announced(id, address.value);
    return E.right(undefined);
  }

  /** Passes messages to the reducer. A message that no correct peer sends closes the connection. */
  receive(from: NodeId, received: readonly PeerMessage[], violation: CloseConnection): void {
    const { cluster, connections, engine, integrity: { replies }, network: { rounds }, probes } = this.#parts;
    connections.heard(from);
    const refusal = cluster.received(from);
    const messages = received.filter((one) => one.type !== "ForwardedReadIndex" || !receiveNote(replies, from, one));
    if (messages.length === 0 && refusal === null) return;
    const wrong = messages.findIndex(isProtocolViolation);
    for (const message of messages) {
      if (message.type === "HeartbeatResponse") rounds.answered(message);
      else if (message.type === "Heartbeat") probes.heartbeatReceived(from);
    }
    engine.receive(wrong < 0 ? messages : messages.slice(0, wrong + 1), violation);
    if (refusal !== null) return violation(refusal);
    if (wrong < 0) return;
    this.counters.violations++;
    violation(`Unexpected ${messages[wrong].type} message with term ${messages[wrong].term}.`);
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
    const { applier, cluster, settings } = this.#parts;
    if (cluster.isRefused(message.from)) return "PeerRefused";
    if (message.type === "InstallSnapshot") return this.#isStored(message) ? null : "Unexpected";
    if (!cluster.isConfirmed(message.from)) return "PeerUnconfirmed";
    if (isForwarded(message) || isProtocolViolation(message)) return "Unexpected";
    if (message.type === "Append" && this.#parts.disk.postpones(message)) return "DiskFull";
    // The leader resends these entries. A repair, however, needs the log to advance.
    const isBacklogged = applier.backlogBytes > settings.maxBacklogBytes && applier.corruption === null;
    return isBacklogged && message.type === "Append" && message.entries.length > 0 ? "Backlog" : null;
  }

  /** Two leaders can send the same snapshot at once. Its file is deleted if the first message is ignored. */
  #isStored(message: InstallSnapshot): boolean {
    const { engine, snapshots } = this.#parts;
    const { snapshot } = message;
    return this.#storedSnapshots.has(message) && (snapshot.index <= engine.node.commit || snapshots.has(snapshot));
  }

  /** Answers a request. A duplicate gets no response. */
  async request(from: NodeId, payload: Bytes): Promise<Bytes> {
    this.#parts.connections.heard(from);
    const response = this.#parts.cluster.received(from) === null ? this.#parts.integrity.respond(from, payload) : null;
    if (response !== null) return response;
    const decoded = decodeRequest(payload);
    if (E.isLeft(decoded)) throw new Error(decoded.left);
    const [id, request] = decoded.right;
    if (!this.#seen.isFirst(from, id)) return await new Promise(() => {});
    if (request.type === "Profile") {
      this.#parts.cluster.profileChanged(from, request.profile);
      return encodeResponse(request.type, E.right(null));
    }
    if (this.#parts.cluster.received(from) !== null) return encodeResponse(request.type, E.left("Aborted"));
    if (request.type === "Propose" && !request.proposals.every(isReadable)) {
      throw new Error("A forwarded entry is malformed.");
    }
    if (request.type === "Propose" && this.#seen.isOvertaken(from, id)) {
      return encodeResponse(request.type, E.left("Aborted"));
    }
    return await this.#serve(request);
  }

  /** Resolves with the encoded response. Rejects if the outcome is unknown, so that the peer receives none. */
  async #serve(request: Exclude<PeerRequest, { type: "Profile" }>): Promise<Bytes> {
    const { applier, clients, membership, network, readRounds, stamping, writes } = this.#parts;
    switch (request.type) {
      case "Propose":
        network.timing.requestForwarded();
        return encodeResponse(request.type, await writes.receive(request.proposals, request.term));
      case "ReadPoint": {
        network.timing.requestForwarded();
        const { type, witness } = request;
        return encodeResponse(
          type,
          await new Promise<ReadIndexResult>((settle) => readRounds.request({ witness, settle })),
        );
      }
      case "AdvanceTime":
        stamping.advanceTo(request.time);
        return encodeResponse(request.type, E.right(null));
      case "SpeedTest":
        return encodeResponse(request.type, E.right(request.bytes));
      case "IgnoreLeader":
        void this.#parts.leadership.notify({
          type: "IgnoreRequested",
          term: request.term,
          reason: request.reason ?? "SlowToMajority",
        });
        return encodeResponse(request.type, E.right(null));
      case "Move":
        this.#parts.moves.expect(request);
        return encodeResponse(request.type, E.right(null));
      case "Transfer":
        return encodeResponse(
          request.type,
          pipe(await this.#parts.leadership.transfer(request, {}), E.mapLeft(whyRejected)),
        );
      case "Members":
      case "Moved": {
        if (request.type === "Members" && asksForConfirmation(request.changes)) {
          const { clock, confirmation, settings, signal } = this.#parts;
          const failure = await confirmation.commitEntry(clock.now() + settings.requestTimeoutMs, signal);
          return encodeResponse(request.type, failure === null ? E.right(applier.index) : E.left(failure));
        }
        const changed = request.type === "Members"
          ? await this.#parts.changeRequests.serve(request.changes)
          : await membership.move(request.id, request.address);
        return encodeResponse(request.type, pipe(changed, E.bimap(whyRejected, () => applier.index)));
      }
      case "Date":
      case "Probe":
        return encodeResponse(request.type, E.right(this.#probeResponse(request.type === "Probe")));
      case "ResetTime":
        return encodeResponse(request.type, await stamping.reset());
      case "Clients":
        clients.learn(request.id, request.addresses);
        return encodeResponse(request.type, E.right(null));
    }
  }

  #probeResponse(withReport: boolean): ProbeResponse {
    const { applier, clock, disk: { own: disk }, engine: { node }, leadership: { isEligible, priority, stalled } } =
      this.#parts;
    const { waitsForRoom } = this.#parts.snapshots.room;
    const isApplying = node.log.snapshot.index <= applier.index && applier.index < node.commit;
    // A successor would not have to rehearse a migration, so that pause counts against a leader.
    const isPaused = isApplying && applier.isHeld && this.#parts.releases?.isRehearsing !== true;
    const report: ProbeReport = {
      promiseMs: node.options.promiseMs ?? 0,
      priority,
      isEligible: isEligible && !waitsForRoom,
      ...waitsForRoom && { waitsForRoom: true },
      stalled,
      applied: applier.index,
      disk,
      links: this.#parts.probes.links(),
      hasLeaderWork: this.#parts.leaderWork.hasHadWork,
      work: this.#parts.leadership.work,
      job: this.#parts.job.report(),
      sinceBlockMs: this.#parts.probes.sinceBlockMs(),
      ...isApplying && { isApplying },
      ...isPaused && { isPaused },
    };
    // Only committed entries are claimed, since a later leader may truncate the others. A received snapshot
    // counts as stable before it is durable, and a crash would then look like a rollback.
    const durableIndex = O.isSome(node.pendingSnapshot) ? 0 : Math.min(node.stable, node.commit);
    return { date: dateOf(clock), durableIndex, ...withReport && { report } };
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
    return this.#receiveSnapshot(from, message, size);
  }

  #receiveSnapshot(from: NodeId, message: InstallSnapshot, size: number): Either<string, SnapshotReceiver> {
    const { integrity, snapshots } = this.#parts;
    const { index, term } = message.snapshot;
    return snapshots.receive(from, { index, term }, size, {
      isRepair: isRepairSnapshot(message),
      beforeFinish: () => integrity.check.copying(index),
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
    snapshots.deleteUnlessInstalled(message.snapshot);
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

function isReadable({ type, data }: Proposal): boolean {
  return type === "normal" && E.isRight(decodeEnvelope(data));
}

/** Only rejections can be encoded. For other errors the request fails, which the peer treats as an unknown outcome. */
function whyRejected(error: ProposeError): WhyRejected {
  if (error.type === "Rejected") return error.reason;
  throw new Error(`The outcome is not known: ${error.type}.`);
}
