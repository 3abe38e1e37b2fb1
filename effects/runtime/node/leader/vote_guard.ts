/**
 * The follower's side of a lease (`policy/lease.ts`). The reducer also ignores campaigns while it has a leader, but it
 * counts ticks, which arrive in bursts after a pause, and it forgets the leader on a restart or a term change.
 *
 * @module
 */
import type { PeerMessage } from "../../../../core/message.ts";
import { isLeased } from "../../../../core/term.ts";
import type { Clock } from "../../clock/clock.ts";
import type { Engine } from "../engine.ts";
import { breaksPromise, startsCandidacy } from "../policy/lease.ts";

export interface VoteGuardParts {
  readonly engine: Pick<Engine, "node">;
  readonly clock: Pick<Clock, "now">;
  readonly promiseMs: number;
  /** The longest promise that this node may have made before it restarted. */
  readonly inheritedPromiseMs: number;
  /** Called once, when that promise no longer needs to be remembered across restarts. */
  readonly inheritedPromiseEnded: () => void;
  readonly mayLead: () => boolean;
}

/** Drops election messages while a promise is running. Raft treats them as lost. */
export class VoteGuard {
  readonly #parts: VoteGuardParts;
  #promisedUntil: number;
  #inheritedUntil: number;

  constructor(parts: VoteGuardParts) {
    this.#parts = parts;
    this.#promisedUntil = parts.clock.now() + (parts.engine.node.term > 0 ? parts.inheritedPromiseMs : 0);
    this.#inheritedUntil = this.#promisedUntil;
  }

  tick(): void {
    if (this.#parts.clock.now() < this.#inheritedUntil) return;
    this.#inheritedUntil = Infinity;
    this.#parts.inheritedPromiseEnded();
  }

  /** Whether the reducer may see `message`, received at `now`. A leader's heartbeat renews the promise. */
  accepts(message: PeerMessage, now: number): boolean {
    const { engine, mayLead, promiseMs } = this.#parts;
    if (message.type === "Heartbeat" && message.term >= engine.node.term) {
      this.#promisedUntil = Math.max(this.#promisedUntil, now + promiseMs);
    }
    if (now < this.#promisedUntil && breaksPromise(message)) {
      // A request that the reducer ignores anyway is passed on, because recordings would otherwise show it as lost.
      return message.term > engine.node.term && isLeased(engine.node, message);
    }
    return !startsCandidacy(message) || mayLead();
  }
}
