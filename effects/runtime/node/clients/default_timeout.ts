/**
 * The default request timeout. Requests normally wait through an election. After a whole timeout without a leader the
 * quorum is probably lost, so requests fail sooner and clients can try another node.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import type { Clock } from "../../clock/clock.ts";
import type { Engine } from "../engine.ts";
import { leaderOf } from "../leader/leader_of.ts";

export interface DefaultTimeoutParts {
  readonly engine: Engine;
  readonly clock: Clock;
  readonly timeoutMs: number;
  readonly electionMs: number;
}

/** The typical length of an election in election timeouts, allowing for one failed round. */
const TIMEOUTS_PER_ELECTION = 2;

export class DefaultTimeout {
  readonly #parts: DefaultTimeoutParts;
  #leaderSeenAt: number;

  constructor(parts: DefaultTimeoutParts) {
    this.#parts = parts;
    this.#leaderSeenAt = parts.clock.now();
  }

  /** The timeout for a request that starts now. */
  get ms(): number {
    const { clock, electionMs, engine, timeoutMs } = this.#parts;
    const isQuorumLost = O.isNone(leaderOf(engine.node)) && clock.now() - this.#leaderSeenAt > timeoutMs;
    return isQuorumLost ? Math.min(timeoutMs, TIMEOUTS_PER_ELECTION * electionMs) : timeoutMs;
  }

  tick(): void {
    if (O.isSome(leaderOf(this.#parts.engine.node))) this.#leaderSeenAt = this.#parts.clock.now();
  }
}
