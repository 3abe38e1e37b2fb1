// Slows writers down before the server has to refuse them. A body is copied several times on its way into the log, so when many
// clients write, only a few large bodies are handled at once. The others wait in line, unread. The line itself refuses nothing.
import type { Clock } from "../../base/clock/clock.ts";
import { Deadlines } from "./deadlines.ts";
import type { RequestLimits } from "./limits.ts";

/** Smaller bodies, and those of unknown length, do not wait. */
const MAX_SMALL_BYTES = 8_192;
/** A body that takes longer to arrive loses its turn, and continues without one. So a slow client does not hold up the line. */
const MAX_RECEIVE_MS = 1_000;
/** The same time while no body has arrived. The server is then idle, so it is not the cause of the delay. */
const MAX_IDLE_RECEIVE_MS = 100;
/** A line up to this length is short. As many bodies are then handled at once, so a usual load does not wait. */
const MAX_SHORT_LINE = 64;

type Limits = Pick<RequestLimits, "bodyTimeoutMs" | "maxBufferedSize">;

export interface Turn {
  /** Call when the body has arrived. */
  received(): void;
  /** Call when the request has ended. */
  end(): void;
}

export class BodyLine {
  readonly #maxBytes: number;
  readonly #limits: Limits;
  readonly #waits: Deadlines;
  readonly #receipts: Deadlines;
  readonly #idleReceipts: Deadlines;
  /** Oldest first. */
  readonly #waiting = new Set<{ readonly bytes: number; begin(): void }>();
  /** The bodies that have a turn, and those of them that have arrived. arrivedCount <= activeCount. */
  #activeCount = 0;
  #arrivedCount = 0;
  #activeBytes = 0;

  /**
   * While the line is long, the bodies that are handled have at most `maxBytes`. After `bodyTimeoutMs`, a body leaves the line
   * although there is no room, so that an outage does not hold requests for good.
   */
  constructor(maxBytes: number, limits: Limits, clock: Pick<Clock, "now" | "after">) {
    this.#maxBytes = maxBytes;
    this.#limits = limits;
    this.#waits = new Deadlines(clock, limits.bodyTimeoutMs);
    this.#receipts = new Deadlines(clock, MAX_RECEIVE_MS);
    this.#idleReceipts = new Deadlines(clock, MAX_IDLE_RECEIVE_MS);
  }

  /** Resolves when a body of `bytes` may be read. Returns null if it needs no turn. */
  enter(bytes: number): Promise<Turn> | null {
    if (bytes <= MAX_SMALL_BYTES || this.#maxBytes === Infinity) return null;
    return new Promise((resolve) => {
      const begin = (): void => {
        cancel();
        this.#waiting.delete(waiter);
        resolve(this.#begin(bytes));
      };
      const waiter = { bytes, begin };
      const cancel = this.#waits.start(begin);
      this.#waiting.add(waiter);
      this.#advance();
    });
  }

  close(): void {
    this.#waits.close();
    this.#receipts.close();
    this.#idleReceipts.close();
  }

  #begin(bytes: number): Turn {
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
    const timers = [this.#receipts.start(end), this.#idleReceipts.start(() => this.#arrivedCount === 0 && end())];
    this.#activeCount++;
    this.#activeBytes += bytes;
    return { received, end };
  }

  #hasRoom(bytes: number): boolean {
    const isShort = this.#waiting.size <= MAX_SHORT_LINE && this.#activeCount < MAX_SHORT_LINE;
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
