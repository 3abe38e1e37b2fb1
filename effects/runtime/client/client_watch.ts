// A client's watch. If a connection breaks or goes silent, it resumes on another node after the last event received.
import { formatEventId } from "../http/event_id.ts";
import type { WatchOptions } from "../node/contract/raft_node.ts";
import { abortable } from "../../base/abortable.ts";
import type { ClientRejected } from "./attempt.ts";
import { NodeSelector } from "./node_selector.ts";
import { backOff, type SenderParts } from "./retrying_sender.ts";
import { positionOf } from "./watch_events.ts";
import { type ClientWatchEvent, type ClientWatchParts, connectWatch, type Received } from "./watch_connection.ts";

/** If failed connections delay the start for longer than this, the watch begins with a gap event. */
const MAX_START_DELAY_MS = 1_000;

/** A watch that has found no healthy node for this long is stalled. */
const STALL_MS = 30_000;
const STALLED = `A watch is stalled: no node has served it for ${STALL_MS / 1_000} seconds. ` +
  "Check that the nodes are reachable and have a quorum.";

/** A node without a quorum accepts a watch but ends it within 10 seconds, so only a later keep-alive proves health. */
const HEALTHY_AFTER_MS = 12_000;

export class ClientWatch<Command, Reply> implements AsyncIterable<ClientWatchEvent<Command, Reply>> {
  /** Resolves when the start position is fixed, so that every later command will be delivered. */
  readonly started: Promise<void>;
  readonly #parts: ClientWatchParts<Command, Reply>;
  readonly #options: WatchOptions;
  /** Not shared with requests: watches need not follow the leader. */
  readonly #selector: NodeSelector;
  readonly #cancelStart = new AbortController();
  /** The id of the event after which the watch begins. */
  #startId: string | undefined;
  /** The stall that ended the watch before it had a start position. */
  #startFailure: ClientRejected | undefined;
  /** Whether any connection has ended. */
  #hasFailed = false;
  /** Whether the watch may have missed commands before its start position was fixed. */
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
    const outage = new Outage(clock);
    let lastId = this.#startId;
    // The connections that have ended since the last event. A round is one connection to each node.
    let failures = 0;
    while (!signal.aborted) {
      const url = this.#selector.current;
      const round = Math.floor(failures / urls.all.length);
      const connectedAt = clock.now();
      try {
        for await (const received of connectWatch(this.#parts, this.#options, { url, lastId, round }, signal)) {
          if (signal.aborted) return;
          lastId = received.id ?? lastId;
          if (received.event !== null) failures = 0;
          if (received.event !== null || clock.now() - connectedAt > HEALTHY_AFTER_MS) outage.end();
          yield received;
          if (received.event?.type === "Rejected") return;
        }
      } catch {
        // The connection broke. Resume on the next node.
      }

      this.#hasFailed = true;
      this.#selector.markFailed(url);
      const hasJustStalled = outage.recordFailure(urls.all.length);
      if (hasJustStalled && !signal.aborted) {
        if (this.#options.failOnStall) {
          return yield { event: { type: "Rejected", reason: "Unreachable", message: STALLED } };
        }
        logger.log("error", STALLED);
      }
      failures++;
      const hasTriedAllNodes = failures % urls.all.length === 0;
      if (hasTriedAllNodes) await backOff(this.#parts, round, signal);
    }
  }
}

/** A period in which no node serves a watch. */
class Outage {
  readonly #clock: SenderParts["clock"];
  /** Undefined while the watch is served. */
  #since: number | undefined;
  #failures = 0;
  #isStalled = false;

  constructor(clock: SenderParts["clock"]) {
    this.#clock = clock;
  }

  /** Returns true once per outage: when it has lasted `STALL_MS`, and all `nodeCount` nodes have been tried. */
  recordFailure(nodeCount: number): boolean {
    this.#since ??= this.#clock.now();
    this.#failures++;
    if (this.#isStalled) return false;
    this.#isStalled = this.#failures >= nodeCount && this.#clock.now() - this.#since >= STALL_MS;
    return this.#isStalled;
  }

  end(): void {
    this.#since = undefined;
    this.#failures = 0;
    this.#isStalled = false;
  }
}
