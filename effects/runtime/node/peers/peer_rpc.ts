// Requests between nodes outside the Raft protocol. Unlike Raft messages, they have responses, and are executed at most
// once. `PeerClient` sends them and enforces their timeouts, and `SeenRequests` lets the receiver drop duplicates.
// `peer_requests.ts` defines the requests, and `peer_codec.ts` encodes them.
import * as E from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { type NodeId, payloadSize } from "../../../../core/entry.ts";
import { randomName } from "../../../base/random/random.ts";
import type { WhyUnsent } from "../../transport/transport.ts";
import { deadlineOf, type NodeContext } from "../state/engine.ts";
import { encodeRequest } from "./peer_codec.ts";
import { decodeResponse } from "./response_codec.ts";
import type { PeerNetwork } from "./peer_network.ts";
import type { RequestOptions, WhyRejected } from "../contract/raft_node.ts";
import type { PeerRequest, PeerResult, RequestId } from "./peer_requests.ts";

interface PeerClientParts extends NodeContext {
  readonly network: PeerNetwork;
}

/** Sends requests to peers, usually the leader, and enforces their timeouts. */
export class PeerClient {
  /** A random name for this process. Together with a counter it makes request ids unique across restarts. */
  readonly run: string;
  readonly #parts: PeerClientParts;
  readonly #waiting = new Map<AbortController, number>();
  #counter = 0;

  constructor(parts: PeerClientParts) {
    this.#parts = parts;
    this.run = randomName(parts.settings.random);
    parts.signal.addEventListener("abort", () => {
      for (const controller of this.#waiting.keys()) controller.abort();
    }, { once: true });
  }

  newId(): RequestId {
    return { run: this.run, counter: ++this.#counter };
  }

  /**
   * Sends a request once. None means that no response arrived and the request may have been executed. A request that
   * was never sent is rejected, and is safe to retry. A peer's process executes at most one request with a given `id`.
   */
  async ask<T extends PeerRequest["type"]>(
    peer: NodeId,
    request: PeerRequest & { readonly type: T },
    options: RequestOptions = {},
    id: RequestId = this.newId(),
  ): Promise<Option<PeerResult<T>>> {
    const { clock, network, settings, signal } = this.#parts;
    const open = network.transport;
    if (open === null || signal.aborted) return O.some(E.left("Aborted"));
    const controller = new AbortController();
    this.#waiting.set(controller, deadlineOf(clock, options, settings.requestTimeoutMs));
    const payload = encodeRequest(id, request);
    const sent: PeerRequest = request;
    if (sent.type === "Propose") network.countSent(peer, payloadSize(sent.proposals));
    if (sent.type === "SpeedTest") network.countSent(peer, sent.bytes);
    const rejections: WhyRejected[] = [];
    const response = await open.request(
      peer,
      payload,
      controller.signal,
      (why) => void rejections.push(REJECTIONS[why]),
    );
    this.#waiting.delete(controller);
    if (rejections.length > 0) return O.some(E.left(rejections[0]));
    return pipe(response, O.chain((bytes) => O.fromEither(decodeResponse<T>(request.type, bytes))));
  }

  /** Aborts overdue requests. */
  expire(now: number): void {
    for (const [controller, deadline] of this.#waiting) if (deadline <= now) controller.abort();
  }
}

const REJECTIONS: Readonly<Record<WhyUnsent, WhyRejected>> = {
  NoConnection: "NoLeader",
  QueueFull: "Overloaded",
  TooLarge: "TooLarge",
};

/** How many recent requests are tracked per peer process. Older ones count as duplicates. */
const WINDOW = 4096;

/** How many processes of each peer are tracked. A duplicate may arrive after its sender has restarted. */
const MAX_RUNS = 16;

/** The request counters seen from one peer process. */
interface ProcessRequests {
  highest: number;
  /** The counter of the latest `Propose` request. */
  lastProposals: number;
  /** Bit `n` is set if the request `highest - n` has arrived. */
  seen: bigint;
}

/** Deduplicates peer requests, which the network may deliver more than once. */
export class SeenRequests {
  /** Each peer's processes, oldest first. */
  readonly byPeer: Map<NodeId, Map<string, ProcessRequests>> = new Map();

  /**
   * Whether a later batch from the same sender has already arrived. Appending this one would reorder a client's writes.
   * Dropping it is safe: a node sends the next batch only after giving up on the previous one.
   */
  isOvertaken(from: NodeId, { run, counter }: RequestId): boolean {
    const window = this.#window(from, run);
    if (counter < window.lastProposals) return true;
    window.lastProposals = counter;
    return false;
  }

  /** Whether the request is seen for the first time. Very old ones count as seen. */
  isFirst(from: NodeId, { run, counter }: RequestId): boolean {
    const window = this.#window(from, run);
    if (counter <= window.highest - WINDOW) return false;
    if (counter > window.highest) {
      window.seen = BigInt.asUintN(WINDOW, window.seen << BigInt(Math.min(counter - window.highest, WINDOW)));
      window.highest = counter;
    }
    const bit = 1n << BigInt(window.highest - counter);
    if ((window.seen & bit) !== 0n) return false;
    window.seen |= bit;
    return true;
  }

  #window(from: NodeId, run: string): ProcessRequests {
    const runs = this.byPeer.get(from) ?? new Map<string, ProcessRequests>();
    let window = runs.get(run);
    if (window === undefined) {
      window = { highest: 0, lastProposals: 0, seen: 0n };
      this.byPeer.set(from, runs.set(run, window));
      const [oldest] = runs.keys();
      if (runs.size > MAX_RUNS) runs.delete(oldest);
    }
    return window;
  }
}
