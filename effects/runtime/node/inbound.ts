/**
 * Handles inbound peer traffic: Raft messages, requests and snapshots.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import type { Bytes, NodeId, Proposal } from "../../../core/entry.ts";
import type { InstallSnapshot, PeerMessage } from "../../../core/message.ts";
import { decodeEnvelope } from "../session/envelope.ts";
import type { OpenStorage, SnapshotReceiver } from "../storage/storage.ts";
import type { PeerIdentity, TransportHandler } from "../transport/transport.ts";
import type { ClusterGuard } from "./admission.ts";
import type { CloseConnection, EventLoop } from "./event_loop.ts";
import { stopReason } from "./failures.ts";
import { type Integrity, isRepairSnapshot } from "./integrity.ts";
import { isForwarded, type RoundPeers } from "./peer_network.ts";
import { decodeRequest, encodeResponse, type LeaderRequest, type LeaderResponse, SeenRequests } from "./peer_rpc.ts";
import type { WhyRejected } from "./raft_node.ts";

/** Dependencies of {@linkcode PeerHandler}. */
export interface PeerHandlerParts {
  readonly engine: EventLoop;
  readonly cluster: ClusterGuard;
  readonly integrity: () => Integrity;
  /** Notified of heartbeat responses. */
  readonly rounds: Pick<RoundPeers, "answered">;
  /** Stores received snapshots. */
  readonly storage: OpenStorage;
  /** Executes a peer's request. */
  readonly serve: (
    request: Exclude<LeaderRequest, { type: "Profile" }>,
  ) => Promise<Either<WhyRejected, LeaderResponse>>;
}

/** The transport handler of a running node. */
export class PeerHandler implements TransportHandler {
  readonly #parts: PeerHandlerParts;
  #timeoutNow: PeerMessage | null = null;
  readonly #seen = new SeenRequests();
  readonly counters = { violations: 0 };

  constructor(parts: PeerHandlerParts) {
    this.#parts = parts;
  }

  admit(peer: PeerIdentity): Either<string, void> {
    return this.#parts.cluster.admit(peer);
  }

  /** Passes messages to the reducer. A message that no correct peer sends closes the connection. */
  receive(from: NodeId, messages: readonly PeerMessage[], violation: CloseConnection): void {
    const { cluster, engine, rounds } = this.#parts;
    const refusal = cluster.received(from);
    if (refusal !== null) return violation(refusal);
    if (!cluster.isConfirmed(from)) return;
    const wrong = messages.find(isProtocolViolation);
    if (wrong !== undefined) {
      this.counters.violations++;
      return violation(`Unexpected ${wrong.type} message with term ${wrong.term}.`);
    }
    for (const message of messages) if (message.type === "HeartbeatResponse") rounds.answered(message);
    const ignored = (message: PeerMessage): boolean =>
      isForwarded(message) || !cluster.allows(message) || !this.#parts.integrity().allows(message);
    engine.receive(messages.some(ignored) ? messages.filter((message) => !ignored(message)) : messages, violation);
    const timeoutNow = messages.find(({ type }) => type === "TimeoutNow");
    if (timeoutNow === undefined) return;
    this.#timeoutNow = timeoutNow;
    this.#retryTransfer();
  }

  /** Call after a configuration change has been applied. */
  reconfigured(): void {
    if (this.#timeoutNow !== null) queueMicrotask(() => this.#retryTransfer());
  }

  /**
   * The reducer ignores `TimeoutNow` while a committed configuration change is unapplied, and the leader sends it only
   * once. Without a retry, a leadership transfer right after a change would time out.
   */
  #retryTransfer(): void {
    const { engine } = this.#parts;
    const [message, { applied, commit, term }] = [this.#timeoutNow, engine.node];
    if (message?.term !== term || applied >= commit) this.#timeoutNow = null;
    if (message?.term === term) engine.receive([message], () => {}); // `deliver` would skip the vote guard.
  }

  /** Answers a request. A duplicate gets no response. */
  async request(from: NodeId, payload: Bytes): Promise<Bytes> {
    const response = this.#parts.cluster.received(from) === null
      ? this.#parts.integrity().respond(from, payload)
      : null;
    if (response !== null) return response;
    const decoded = decodeRequest(payload);
    if (E.isLeft(decoded)) throw new Error(decoded.left);
    const [id, request] = decoded.right;
    if (!this.#seen.isFirst(from, id)) return await new Promise(() => {});
    if (request.type === "Profile") {
      this.#parts.cluster.profileChanged(from, request.profile);
      return encodeResponse(E.right({ index: 0, term: 0 }));
    }
    if (this.#parts.cluster.received(from) !== null) return encodeResponse(E.left("Aborted"));
    if (request.type === "Propose" && !request.proposals.every(isReadable)) {
      throw new Error("A forwarded entry is malformed.");
    }
    if (request.type === "Propose" && this.#seen.isOvertaken(from, id)) return encodeResponse(E.left("Aborted"));
    return encodeResponse(await this.#parts.serve(request));
  }

  /** Accepts a snapshot if it is ahead of the commit index and its term is not stale. */
  offerSnapshot(from: NodeId, message: InstallSnapshot, size: number): Either<string, SnapshotReceiver> {
    const { node } = this.#parts.engine;
    const { index, term } = message.snapshot;
    const refusal = this.#parts.cluster.received(from);
    if (refusal !== null) return E.left(refusal);
    if (isRepairSnapshot(message)) {
      const accepted = this.#stopOnFailure(() => this.#parts.integrity().repair.offer(from, message.snapshot, size));
      return E.isLeft(accepted) ? accepted : E.right(this.#guarded(accepted.right));
    }
    if (message.term < node.term) return E.left(`The snapshot's leader is stale: the current term is ${node.term}.`);
    if (index <= node.commit) {
      // The leader would resend it forever. The reducer replies with the commit index without needing the data.
      this.snapshotReceived(from, message);
      return E.left(`Entries up to index ${node.commit} are already committed here.`);
    }
    return E.right(
      this.#stopOnFailure(() => this.#guarded(this.#parts.storage.receiveSnapshot(from, { index, term }, size))),
    );
  }

  /** Wraps `receiver` so that a disk failure stops the node, which the transport cannot do. */
  #guarded(receiver: SnapshotReceiver): SnapshotReceiver {
    return {
      offset: receiver.offset,
      write: (bytes) => this.#stopOnFailure(() => receiver.write(bytes)),
      finish: async () => {
        try {
          return await receiver.finish();
        } catch (error) {
          this.#parts.engine.stop(stopReason(error, "Failed"));
          throw error;
        }
      },
      pause: () => receiver.pause(),
    };
  }

  #stopOnFailure<A>(work: () => A): A {
    try {
      return work();
    } catch (error) {
      this.#parts.engine.stop(stopReason(error, "Failed"));
      throw error;
    }
  }

  /** The reducer sees `InstallSnapshot` only after the file is durable. */
  snapshotReceived(from: NodeId, message: InstallSnapshot): void {
    if (this.#parts.cluster.received(from) !== null) return;
    if (isRepairSnapshot(message)) return this.#parts.integrity().repair.received(message.snapshot);
    this.#parts.engine.receive([message], () => {});
  }

  /** Pipelined appends to the peer may have been lost. */
  unreachable(peer: NodeId): void {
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

function isReadable({ type, data }: Proposal): boolean {
  return type === "normal" && E.isRight(decodeEnvelope(data));
}
