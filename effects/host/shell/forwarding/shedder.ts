// Counts wasted commands for core/host/forwarding/overload.ts, and refuses those that it finds late.
import { E } from "../../../../core/fp_ts.ts";
import {
  afterCommand,
  afterEmptyQueue,
  afterRefusal,
  afterRound,
  afterTick,
  isLate,
  NEW_ROUND,
  NO_OVERLOAD,
  type Overload,
  type Round,
  type SignalUse,
} from "../../../../core/host/forwarding/overload.ts";
import type { Limits } from "../deadlines.ts";
import { FAILURES, type Outcome } from "../failures.ts";
import type { Requests } from "../requests.ts";
import type { Batch, Request } from "../batch.ts";
import type { Settings } from "../settings.ts";

export class Shedder {
  readonly #requests: Requests;
  readonly #settings: Settings;
  #overload: Overload = NO_OVERLOAD;
  #round: Round = NEW_ROUND;

  constructor(requests: Requests, settings: Settings) {
    this.#requests = requests;
    this.#settings = settings;
  }

  tick(isBusy: boolean): void {
    this.#overload = afterTick(this.#overload, isBusy, this.#settings.raft.electionTick);
  }

  /** Call when a command that was sent at the tick `sentAt` has ended. */
  count({ limits, madeAt }: Request, result: Outcome<unknown>, sentAt: number): void {
    const outcome = E.isRight(result) ? "Succeeded" : result.left.type;
    if (outcome !== "Succeeded" && outcome !== "Timeout" && outcome !== "Aborted") return;
    const { ticks } = this.#requests;
    this.#round = afterCommand(this.#round, {
      outcome,
      signal: this.#signalOf(limits),
      age: ticks - madeAt,
      ticksInFlight: ticks - sentAt,
    });
  }

  /** Call before a batch is sent. It replaces the late commands by later ones, and may leave none. */
  prepare(batch: Batch): void {
    const hasQueue = this.#countLater(batch) > 0;
    this.#overload = hasQueue ? afterRound(this.#overload, this.#round) : afterEmptyQueue(this.#overload);
    this.#round = NEW_ROUND;
    if (!hasQueue) return;
    // The iterator also visits the commands that join the batch meanwhile.
    for (const request of batch.requests) {
      if (this.#isLate(request)) {
        request.finish(FAILURES.Late);
        this.#overload = afterRefusal(this.#overload);
      }
      this.#requests.refill(batch);
    }
  }

  #signalOf({ hasOnlySignal, signal }: Limits): SignalUse | null {
    return hasOnlySignal && signal !== undefined ? this.#requests.useOf(signal) : null;
  }

  #countLater({ wait }: Batch): number {
    return wait === "proposals sendable" ? this.#requests.countWaiting(wait) - 1 : 0;
  }

  #isLate({ batch, limits, madeAt }: Request): boolean {
    const { raft, tickMs } = this.#settings;
    const queued = {
      age: this.#requests.ticks - madeAt,
      timeout: limits.timeoutMs / tickMs,
      signal: this.#signalOf(limits),
      laterBatches: this.#countLater(batch),
    };
    return isLate(this.#overload, queued, raft.electionTick);
  }
}
