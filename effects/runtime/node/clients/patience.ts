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

export interface PatienceParts {
  readonly engine: Engine;
  readonly clock: Clock;
  readonly timeoutMs: number;
  readonly electionMs: number;
}

/** The typical length of an election in election timeouts, allowing for one failed round. */
const ELECTION = 2;

export class Patience {
  readonly #parts: PatienceParts;
  #ledAt: number;

  constructor(parts: PatienceParts) {
    this.#parts = parts;
    this.#ledAt = parts.clock.now();
  }

  /** The timeout for a request that starts now. */
  get ms(): number {
    const { clock, electionMs, engine, timeoutMs } = this.#parts;
    const isHopeless = O.isNone(leaderOf(engine.node)) && clock.now() - this.#ledAt > timeoutMs;
    return isHopeless ? Math.min(timeoutMs, ELECTION * electionMs) : timeoutMs;
  }

  tick(): void {
    if (O.isSome(leaderOf(this.#parts.engine.node))) this.#ledAt = this.#parts.clock.now();
  }
}
