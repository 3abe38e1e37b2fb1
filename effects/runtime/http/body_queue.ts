// Backpressure for large request bodies. A body is copied several times on its way into the log, so under heavy load
// only a few large bodies get a slot at once. The others wait in a FIFO queue, unread, which slows their clients down
// before the server has to refuse them. The queue itself never rejects a request.
import type { Clock } from "../../base/clock/clock.ts";
import { Deadlines } from "./deadlines.ts";
import type { RequestLimits } from "./limits.ts";

/** Bodies up to this size, and those of unknown length, bypass the queue. */
const MAX_SMALL_BYTES = 8_192;
/** A body that takes longer to arrive loses its slot and continues without one, so a slow client blocks nobody. */
const MAX_RECEIVE_MS = 1_000;
/** Replaces `MAX_RECEIVE_MS` while no body with a slot has arrived: the server is idle, so the clients are the slow side. */
const MAX_IDLE_RECEIVE_MS = 100;
/** With up to this many bodies waiting or active, the load counts as normal and only `maxBufferedSize` applies. */
const MAX_SHORT_QUEUE = 64;

type Limits = Pick<RequestLimits, "bodyTimeoutMs" | "maxBufferedSize">;

/** The permission to read and handle one large body. */
export interface Slot {
  /** Call when the body has arrived. */
  received(): void;
  /** Call when the request has ended. */
  end(): void;
}

export class BodyQueue {
  readonly #maxBytes: number;
  readonly #limits: Limits;
  readonly #waitDeadlines: Deadlines;
  readonly #receiveDeadlines: Deadlines;
  readonly #idleReceiveDeadlines: Deadlines;
  /** Oldest first. */
  readonly #waiting = new Set<{ readonly bytes: number; begin(): void }>();
  /** The number and total size of the bodies that have a slot. */
  #activeCount = 0;
  #activeBytes = 0;
  /** How many of the active bodies have arrived completely. */
  #arrivedCount = 0;

  /**
   * While the queue is long, the active bodies total at most `maxBytes`. After `bodyTimeoutMs`, a waiting body gets a
   * slot even without room, so that an outage cannot hold requests forever.
   */
  constructor(maxBytes: number, limits: Limits, clock: Pick<Clock, "now" | "after">) {
    this.#maxBytes = maxBytes;
    this.#limits = limits;
    this.#waitDeadlines = new Deadlines(clock, limits.bodyTimeoutMs);
    this.#receiveDeadlines = new Deadlines(clock, MAX_RECEIVE_MS);
    this.#idleReceiveDeadlines = new Deadlines(clock, MAX_IDLE_RECEIVE_MS);
  }

  /** Resolves when a body of `bytes` may be read. Returns null if it needs no slot. */
  enter(bytes: number): Promise<Slot> | null {
    if (bytes <= MAX_SMALL_BYTES || this.#maxBytes === Infinity) return null;
    return new Promise((resolve) => {
      const begin = (): void => {
        cancel();
        this.#waiting.delete(waiter);
        resolve(this.#begin(bytes));
      };
      const waiter = { bytes, begin };
      const cancel = this.#waitDeadlines.start(begin);
      this.#waiting.add(waiter);
      this.#advance();
    });
  }

  close(): void {
    this.#waitDeadlines.close();
    this.#receiveDeadlines.close();
    this.#idleReceiveDeadlines.close();
  }

  #begin(bytes: number): Slot {
    let phase: "receiving" | "arrived" | "ended" = "receiving";
    const end = (): void => {
      if (phase === "ended") return;
      if (phase === "arrived") this.#arrivedCount--;
      phase = "ended";
      for (const cancel of timers) cancel();
      this.#activeCount--;
      this.#activeBytes -= bytes;
      this.#advance();
    };
    const received = (): void => {
      if (phase !== "receiving") return;
      phase = "arrived";
      for (const cancel of timers) cancel();
      this.#arrivedCount++;
    };
    const timers = [
      this.#receiveDeadlines.start(end),
      this.#idleReceiveDeadlines.start(() => this.#arrivedCount === 0 && end()),
    ];
    this.#activeCount++;
    this.#activeBytes += bytes;
    return { received, end };
  }

  #hasRoom(bytes: number): boolean {
    const isShort = this.#waiting.size <= MAX_SHORT_QUEUE && this.#activeCount < MAX_SHORT_QUEUE;
    return this.#activeCount === 0 ||
      this.#activeBytes + bytes <= (isShort ? this.#limits.maxBufferedSize : this.#maxBytes);
  }

  #advance(): void {
    for (const { begin, bytes } of this.#waiting) {
      if (!this.#hasRoom(bytes)) return;
      begin();
    }
  }
}
