/**
 * The leader's side of a lease (`policy/lease.ts`). The heartbeats of read rounds renew it, because their responses
 * identify the round.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import { isSingleton } from "../../../../core/configuration.ts";
import type { NodeId } from "../../../../core/entry.ts";
import type { HeartbeatResponse, PeerMessage } from "../../../../core/message.ts";
import type { Clock } from "../../clock/clock.ts";
import type { Engine } from "../engine.ts";
import { type Grant, leaseExpiry } from "../policy/lease.ts";

/** If the date jumps this far ahead of the monotonic clock, the machine may have been suspended. */
const SUSPEND_THRESHOLD_MS = 20;

/** Acknowledgements of rounds older than this many are ignored. */
const MAX_ROUNDS = 64;

export interface LeaseParts {
  readonly engine: Pick<Engine, "node">;
  readonly clock: Pick<Clock, "now" | "date">;
  /** The length of a peer's promise, or 0 while it is unknown. */
  readonly promiseMs: (peer: NodeId) => number;
}

/** The period in which no other node can be elected. */
export class Lease {
  readonly #parts: LeaseParts;
  #term = 0;
  /** When each recent round's first heartbeat was sent, as a ring indexed by read position. */
  #rounds: ({ readonly position: number; readonly sentAt: number } | undefined)[] = [];
  readonly #grants = new Map<NodeId, Grant>();
  #revokedTerm = 0;
  #suspendedMs = 0;
  /** The date minus the monotonic time, at the last reading. */
  #dateOffset = Infinity;

  constructor(parts: LeaseParts) {
    this.#parts = parts;
  }

  /**
   * Whether this term can have no more leases. Once `TimeoutNow` is sent, its receiver can be elected at any moment, even
   * after the transfer has timed out, because the message may only be delayed.
   */
  get isRevoked(): boolean {
    const { configuration, term } = this.#parts.engine.node;
    return term === this.#revokedTerm && !isSingleton(configuration);
  }

  /** Call with each outgoing message, before it is sent. */
  sent(message: PeerMessage): void {
    if (message.type === "TimeoutNow") this.#revokedTerm = message.term;
    if (message.type !== "Heartbeat" || O.isNone(message.read)) return;
    this.#enterTerm(message.term);
    const position = message.read.value;
    if (this.#rounds[position % MAX_ROUNDS]?.position === position) return;
    this.#rounds[position % MAX_ROUNDS] = { position, sentAt: this.#now() };
  }

  acknowledged({ from, read, term }: HeartbeatResponse): void {
    if (term !== this.#term || O.isNone(read)) return;
    const round = this.#rounds[read.value % MAX_ROUNDS];
    if (round?.position !== read.value || round.sentAt < (this.#grants.get(from)?.sentAt ?? -Infinity)) return;
    const promiseMs = this.#parts.promiseMs(from);
    if (promiseMs > 0) this.#grants.set(from, { sentAt: round.sentAt, promiseMs });
  }

  /** The time left in the first `share` of the lease, or 0 if this node holds none. */
  remainingMs(share = 1): number {
    const { node } = this.#parts.engine;
    if (node.role !== "leader" || O.isSome(node.own.transfer) || this.isRevoked) return 0;
    this.#enterTerm(node.term);
    return Math.max(0, leaseExpiry(node, this.#grants, share) - this.#now());
  }

  /** How often the lease must be renewed to stay ahead of the shortest promise. */
  get renewalMs(): number {
    return Math.min(...Array.from(this.#grants.values(), ({ promiseMs }) => promiseMs / 4));
  }

  #enterTerm(term: number): void {
    if (term === this.#term) return;
    this.#term = term;
    this.#rounds = [];
    this.#grants.clear();
  }

  /**
   * Monotonic clocks stop while a machine is suspended, so forward jumps of the date count as elapsed time. If the date
   * was merely adjusted, the lease ends early, which is safe.
   */
  #now(): number {
    const { clock } = this.#parts;
    const now = clock.now();
    const offset = (clock.date?.() ?? now) - now;
    if (offset - this.#dateOffset > SUSPEND_THRESHOLD_MS) this.#suspendedMs += offset - this.#dateOffset;
    this.#dateOffset = offset;
    return now + this.#suspendedMs;
  }
}
