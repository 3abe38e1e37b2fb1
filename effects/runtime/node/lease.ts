/**
 * The rules for leader leases (thesis §6.4.1), as pure functions.
 *
 * A node that hears from a leader promises not to help elect another for a fixed time. The leader holds a lease while a
 * quorum's promises are running. Each promise has the length that its own node reports, so nodes may use different
 * timeouts.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import { isSingleton } from "../../../core/configuration.ts";
import type { NodeId } from "../../../core/entry.ts";
import type { HeartbeatResponse, PeerMessage } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import { quorumMatch } from "../../../core/quorum.ts";
import { isLeased } from "../../../core/term.ts";
import type { Clock } from "../clock/clock.ts";
import type { LocalState } from "./admission.ts";
import type { Engine, NodeContext } from "./engine.ts";
import type { Integrity } from "./integrity.ts";
import type { PeerProbes } from "./peer_probes.ts";
import { promiseMsOf } from "./settings.ts";

/** The largest tolerated difference between the rates of two clocks. */
const MAX_DRIFT = 0.1;

/** The share of a lease in which leader work runs. The rest lets aborted work finish, and absorbs late timers. */
export const WORK_SHARE = 0.75;

/** A follower's promise, as its leader sees it. */
export interface Grant {
  /** When the acknowledged heartbeat was sent. The promise cannot have started earlier. */
  readonly sentAt: number;
  readonly promiseMs: number;
}

/** When the lease ends if only `share` of each promise is used. -Infinity if no quorum has granted one. */
export function leaseExpiry(
  { configuration, id }: Pick<Node, "configuration" | "id">,
  grants: ReadonlyMap<NodeId, Grant>,
  share: number,
): number {
  const expiryOf = (member: NodeId): number => {
    if (member === id) return Infinity; // a leader steps down before it votes
    const grant = grants.get(member);
    return grant === undefined ? -Infinity : grant.sentAt + grant.promiseMs * (1 - MAX_DRIFT) * share;
  };
  return quorumMatch(configuration, configuration.members.map((member) => ({ match: expiryOf(member) })), -Infinity);
}

/** Whether handling `message` could help elect a new leader without the current leader's consent. */
export function breaksPromise(message: PeerMessage): boolean {
  if (message.type === "RequestVote" || message.type === "RequestPreVote") return !message.transfer;
  return message.type === "RequestPreVoteResponse" && message.granted;
}

/** Whether handling `message` could make this node a candidate. */
export function startsCandidacy(message: PeerMessage): boolean {
  return message.type === "TimeoutNow" || (message.type === "RequestPreVoteResponse" && message.granted);
}

// ---- The leader's lease ----
// The leader's side of a lease. The heartbeats of read rounds renew it, because their responses
// identify the round.

/** If the date jumps this far ahead of the monotonic clock, the machine may have been suspended. */
const SUSPEND_THRESHOLD_MS = 20;

/** Acknowledgements of rounds older than this many are ignored. */
const MAX_ROUNDS = 64;

export interface LeaseParts {
  readonly engine: Pick<Engine, "node">;
  readonly clock: Pick<Clock, "now" | "date">;
  readonly probes: Pick<PeerProbes, "promiseMs">;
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
    const promiseMs = this.#parts.probes.promiseMs(from);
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

// ---- The follower's promise ----
// The follower's side of a lease. The reducer also ignores campaigns while it has a leader, but it
// counts ticks, which arrive in bursts after a pause, and it forgets the leader on a restart or a term change.

export interface VoteGuardParts {
  readonly engine: Pick<Engine, "node">;
  readonly clock: Pick<Clock, "now">;
  readonly settings: Pick<NodeContext["settings"], "electionMs" | "electionTick" | "tickMs">;
  /** Its `electionMs` is the longest promise that this node may have made before it restarted. */
  readonly local: Pick<LocalState, "metadata" | "save">;
  readonly integrity: Pick<Integrity, "mayLead">;
}

/** Drops election messages while a promise is running. Raft treats them as lost. */
export class VoteGuard {
  readonly #parts: VoteGuardParts;
  #promisedUntil: number;
  #inheritedUntil: number;

  constructor(parts: VoteGuardParts) {
    this.#parts = parts;
    this.#promisedUntil = parts.clock.now() + (parts.engine.node.term > 0 ? parts.local.metadata.electionMs : 0);
    this.#inheritedUntil = this.#promisedUntil;
  }

  tick(): void {
    if (this.#parts.clock.now() < this.#inheritedUntil) return;
    this.#inheritedUntil = Infinity;
    const { local, settings: { electionMs } } = this.#parts;
    if (local.metadata.electionMs > electionMs) local.save({ ...local.metadata, electionMs });
  }

  /** Whether the reducer may see `message`, received at `now`. A leader's heartbeat renews the promise. */
  accepts(message: PeerMessage, now: number): boolean {
    const { engine, integrity, settings } = this.#parts;
    if (message.type === "Heartbeat" && message.term >= engine.node.term) {
      this.#promisedUntil = Math.max(this.#promisedUntil, now + promiseMsOf(settings));
    }
    if (now < this.#promisedUntil && breaksPromise(message)) {
      // A request that the reducer ignores anyway is passed on, because recordings would otherwise show it as lost.
      return message.term > engine.node.term && isLeased(engine.node, message);
    }
    return !startsCandidacy(message) || integrity.mayLead;
  }
}
