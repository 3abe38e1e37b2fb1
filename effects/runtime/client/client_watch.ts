// A client's watch. If a connection breaks or goes silent, it resumes on another node after the last event received.
import * as E from "fp-ts/lib/Either.js";
import { formatEventId } from "../http/event_id.ts";
import type { Logger } from "../../base/logging/logger.ts";
import type { WatchEvent, WatchOptions } from "../node/contract/raft_node.ts";
import { abortable, follow } from "../../base/abortable.ts";
import { type ClientRejected, openEventStream } from "./attempt.ts";
import type { ClientCodec } from "./client_codec.ts";
import { NodeSelector, type NodeUrls } from "./node_selector.ts";
import { readEvents } from "./read_events.ts";
import { backOff, type SenderParts } from "./retrying_sender.ts";
import { acceptedBy, SNAPSHOT_TYPE } from "./value_encoding.ts";
import { positionOf, WatchDecoder } from "./watch_events.ts";

/** An event from a client's `watch`. `Rejected` reports an error and ends the watch. */
export type ClientWatchEvent<Command, Reply> = WatchEvent<Command, Reply> | ClientRejected;

export interface ClientWatchParts<Command, Reply> extends SenderParts {
  readonly urls: NodeUrls;
  readonly codec: Pick<ClientCodec<Command, Reply>, "command" | "reply">;
  /** Called for each connection, because the token may be rotated. */
  readonly headers: () => Headers;
  readonly closed: AbortSignal;
  readonly logger: Logger;
}

/** A connection without events or keep-alives for this long is dead. Older nodes can be quiet for 30 seconds. */
const IDLE_TIMEOUT_MS = 40_000;

/** The time allowed until the first event id. It grows with each failed round, for slow links. */
const CONNECT_TIMEOUT_MS = 3_000;

/** If failed connections delay the start for longer than this, the watch begins with a gap event. */
const MAX_START_DELAY_MS = 1_000;

/** A watch that has found no healthy node for this long is stalled. */
const STALL_MS = 30_000;

/** A node without a quorum accepts a watch but ends it within 10 seconds, so only a later keep-alive proves health. */
const HEALTHY_AFTER_MS = 12_000;

/** An event, or null for a keep-alive, with the id to resume from. */
interface Received<Command, Reply> {
  readonly event: ClientWatchEvent<Command, Reply> | null;
  readonly id?: string;
}

export class ClientWatch<Command, Reply> implements AsyncIterable<ClientWatchEvent<Command, Reply>> {
  /** Resolves when the start position is fixed, so that every later command will be delivered. */
  readonly started: Promise<void>;
  readonly #parts: ClientWatchParts<Command, Reply>;
  readonly #options: WatchOptions;
  /** Not shared with requests: watches need not follow the leader. */
  readonly #selector: NodeSelector;
  readonly #cancelStart = new AbortController();
  #startId: string | undefined;
  /** The stall that ended the watch before it had a start position. */
  #startFailure: ClientRejected | undefined;
  #hasFailed = false;
  #isLate = false;

  constructor(parts: ClientWatchParts<Command, Reply>, options: WatchOptions) {
    this.#parts = parts;
    this.#options = options;
    this.#selector = new NodeSelector(parts.urls, parts.clock, parts.random);
    const { after, epoch } = options;
    if (after !== undefined && epoch !== undefined) this.#startId = formatEventId({ index: after, epoch });
    this.started = after === undefined ? this.#findStart() : Promise.resolve();
  }

  /** Call if a request was sent before `started`. The watch may then miss that command, and begins with `Missed`. */
  markLate(): void {
    this.#isLate = true;
  }

  [Symbol.asyncIterator](): AsyncIterator<ClientWatchEvent<Command, Reply>> {
    return abortable((signal) => {
      signal.addEventListener("abort", () => this.#cancelStart.abort(), { once: true });
      return this.#events(signal);
    }, [this.#parts.closed, this.#options.signal])[Symbol.asyncIterator]();
  }

  /** Disconnects after the first id, so that a watch that is never iterated holds no connection. */
  async #findStart(): Promise<void> {
    const { clock, closed } = this.#parts;
    const calledAt = clock.now();
    const signals = [closed, this.#options.signal, this.#cancelStart.signal];
    for await (const { event, id } of abortable((signal) => this.#receive(signal), signals)) {
      if (event?.type === "Rejected" && event.reason === "Unreachable") this.#startFailure = event;
      this.#startId = id;
      if (id !== undefined) break;
    }
    if (this.#hasFailed && clock.now() - calledAt > MAX_START_DELAY_MS) this.markLate();
  }

  async *#events(signal: AbortSignal): AsyncGenerator<ClientWatchEvent<Command, Reply>, void, void> {
    await this.started;
    if (this.#startFailure !== undefined) return yield this.#startFailure;
    if (this.#isLate && this.#startId !== undefined) yield { type: "Missed", ...positionOf(this.#startId) };
    for await (const { event } of this.#receive(signal)) if (event !== null) yield event;
  }

  /** Reconnects until the signal aborts or an error is permanent. */
  async *#receive(signal: AbortSignal): AsyncGenerator<Received<Command, Reply>, void, void> {
    const { clock, logger, urls } = this.#parts;
    let lastId = this.#startId;
    let outage: { readonly since: number; attempts: number; isLogged: boolean } | undefined;
    for (let failures = 0; !signal.aborted;) {
      const url = this.#selector.current;
      const round = Math.floor(failures / urls.all.length);
      const connectedAt = clock.now();
      try {
        for await (const received of this.#connect(url, lastId, round, signal)) {
          if (signal.aborted) return;
          lastId = received.id ?? lastId;
          if (received.event !== null) failures = 0;
          if (received.event !== null || clock.now() - connectedAt > HEALTHY_AFTER_MS) outage = undefined;
          yield received;
          if (received.event?.type === "Rejected") return;
        }
      } catch {
        // The connection broke. Resume on the next node.
      }

      this.#hasFailed = true;
      this.#selector.markFailed(url);
      outage ??= { since: clock.now(), attempts: 0, isLogged: false };
      outage.attempts++;
      const isStalled = outage.attempts >= urls.all.length && clock.now() - outage.since >= STALL_MS;
      if (isStalled && !outage.isLogged && !signal.aborted) {
        const message = `A watch is stalled: no node has served it for ${STALL_MS / 1_000} seconds. ` +
          "Check that the nodes are reachable and have a quorum.";
        if (this.#options.failOnStall) return yield { event: { type: "Rejected", reason: "Unreachable", message } };
        logger.log("error", message);
        outage.isLogged = true;
      }
      failures++;
      const hasTriedAllNodes = failures % urls.all.length === 0;
      if (hasTriedAllNodes) await backOff(this.#parts, round, signal);
    }
  }

  async *#connect(
    url: string,
    lastId: string | undefined,
    round: number,
    stop: AbortSignal,
  ): AsyncGenerator<Received<Command, Reply>, void, void> {
    const { clock, codec, fetch, urls } = this.#parts;
    const { after, snapshot = true } = this.#options;
    const headers = E.tryCatch(
      this.#parts.headers,
      () => "Cannot watch: the token function threw, or the token is invalid.",
    );
    if (E.isLeft(headers)) {
      return yield { event: { type: "Rejected", reason: "InvalidRequest", message: headers.left } };
    }
    headers.right.set("accept", `text/event-stream, ${SNAPSHOT_TYPE}, ${acceptedBy(codec.command, codec.reply)}`);
    if (lastId !== undefined) headers.right.set("last-event-id", lastId);
    const path = `watch?snapshot=${snapshot}${after === undefined ? "" : `&after=${after}`}`;

    const timeout = new AbortController();
    const { signal } = timeout;
    const release = follow(timeout, [stop]);
    let cancel = clock.after(Math.min(CONNECT_TIMEOUT_MS * (round + 1), IDLE_TIMEOUT_MS), () => timeout.abort());
    try {
      const opened = await openEventStream(url, { fetch, headers: headers.right, path, signal });
      if (E.isLeft(opened)) {
        const { message, reason, retry } = opened.left;
        if (retry === "never") yield { event: { type: "Rejected", reason, message } };
        return;
      }
      urls.learn(url, opened.right.hints.members);
      const decoder = new WatchDecoder(codec);
      for await (const raw of readEvents(opened.right.body, signal)) {
        cancel(); // time spent in the consumer is not idle time
        urls.learn(url, raw.members ?? "");
        const decoded = decoder.decode(raw);
        yield E.isLeft(decoded) ? { event: decodeError(decoded.left) } : { event: decoded.right, id: raw.id };
        cancel = clock.after(IDLE_TIMEOUT_MS, () => timeout.abort());
      }
    } finally {
      cancel();
      release();
    }
  }
}

function decodeError(why: string): ClientRejected {
  const message = `Cannot decode a watch event: ${why}. The client and the nodes must use the same codec.`;
  return { type: "Rejected", reason: "NotServed", message };
}
