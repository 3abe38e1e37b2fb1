// Counts wasted commands for core/host/forwarding/overload.ts, and refuses those that it finds late.
import * as E from "fp-ts/lib/Either.js";
import {
  afterRefusal,
  afterRound,
  afterTick,
  isLate,
  NEW_ROUND,
  NO_OVERLOAD,
  type Overload,
  type Round,
} from "../../../../core/host/forwarding/overload.ts";
import { FAILURES, type Outcome } from "../failures.ts";
import type { Batch, Request, Requests } from "../requests.ts";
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

  /** Call when a command that was sent has ended. */
  count({ limits, madeAt }: Request, outcome: Outcome<unknown>): void {
    const round = this.#round;
    if (E.isRight(outcome)) {
      if (limits.signal !== undefined) this.#round = { ...round, succeededWithSignal: round.succeededWithSignal + 1 };
    } else if (outcome.left.type === "Timeout") {
      this.#round = { ...round, timedOut: round.timedOut + 1 };
    } else if (outcome.left.type === "Aborted") {
      const abortedAge = Math.max(round.abortedAge, this.#requests.ticks - madeAt);
      this.#round = { ...round, aborted: round.aborted + 1, abortedAge };
    }
  }

  /** Call before a batch is sent. It replaces the late commands by later ones, and may leave none. */
  prepare(batch: Batch): void {
    if (this.#hasBacklog(batch)) this.#overload = afterRound(this.#overload, this.#round);
    this.#round = NEW_ROUND;
    if (batch.wait !== "proposals sendable") return;
    // The iterator also visits the commands that join the batch meanwhile.
    for (const request of batch.requests) {
      if (this.#hasBacklog(batch) && this.#isLate(request)) {
        request.finish(FAILURES.Overloaded);
        this.#overload = afterRefusal(this.#overload);
      }
      this.#requests.refill(batch);
    }
  }

  /** Whether a full batch waits behind this one. The last batch is still filling. Refusing more would leave the link idle. */
  #hasBacklog({ wait }: Batch): boolean {
    return wait === "proposals sendable" && this.#requests.countWaiting(wait) > 2;
  }

  #isLate({ limits: { signal, timeoutMs }, madeAt }: Request): boolean {
    const { raft, tickMs } = this.#settings;
    const queued = { age: this.#requests.ticks - madeAt, timeout: timeoutMs / tickMs, hasSignal: signal !== undefined };
    return isLate(this.#overload, queued, raft.electionTick);
  }
}
