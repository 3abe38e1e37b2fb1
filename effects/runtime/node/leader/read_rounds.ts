/**
 * The leader's side of linearizable reads (thesis §6.4). A deposed leader may not know that it is deposed, so it
 * confirms its leadership with a round of heartbeats, or holds a lease, before it names a read index. Requests that
 * arrive during a round share the next one, since a round only vouches for what was committed when it started.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { isSingleton, isVoter } from "../../../../core/configuration.ts";
import type { Ticket } from "../../../../core/message.ts";
import type { Node } from "../../../../core/node.ts";
import type { ReadReady, Rejected } from "../../../../core/outbox.ts";
import type { Random } from "../../random/random.ts";
import type { Engine } from "../engine.ts";
import { confirmsLeader, type TermWitness } from "../policy/read_quorum.ts";
import type { WhyRejected } from "../raft_node.ts";
import type { ExpiryBarrier } from "./expiry_barrier.ts";

/** The index that a node must apply before it serves a read, or why the leader gave none. */
export type ReadIndexResult = Either<WhyRejected, number>;

/** A request for a read index, on behalf of a batch of reads. */
export interface ReadIndexRequest {
  readonly settle: (result: ReadIndexResult) => void;
  /** Called during the round if the local state is already recent enough, so that queries overlap the round trip. */
  readonly prepare?: () => void;
  /** The number of reads in the batch, for metrics. Default: 1. */
  readonly count?: number;
  readonly witness?: TermWitness;
}

export interface ReadRoundsParts {
  readonly engine: Engine;
  readonly random: Random;
  readonly ticket: () => Ticket;
  readonly applied: () => number;
  /** Whether a lease makes the round unnecessary. */
  readonly mayUseLease: () => boolean;
  readonly expiry: Pick<ExpiryBarrier, "requiredTime" | "hold" | "fail">;
}

interface Round {
  readonly ticket: Ticket;
  readonly term: number;
  readonly requests: readonly ReadIndexRequest[];
  readonly requiredTime: number;
  isPrepared: boolean;
}

export class ReadRounds {
  readonly #parts: ReadRoundsParts;
  readonly #queue: ReadIndexRequest[] = [];
  #round: Round | null = null;
  #wantsRenewal = false;
  readonly counters = { readRounds: 0, leaseReads: 0 };

  constructor(parts: ReadRoundsParts) {
    this.#parts = parts;
  }

  get isInFlight(): boolean {
    return this.#round !== null;
  }

  get hasQueued(): boolean {
    return this.#queue.length > 0 || this.#wantsRenewal;
  }

  request(request: ReadIndexRequest): void {
    const { engine, expiry } = this.#parts;
    const { node } = engine;
    if (
      request.witness !== undefined && node.role === "leader" && mayServeReads(node) &&
      confirmsLeader(node, request.witness)
    ) {
      const requiredTime = expiry.requiredTime();
      if (requiredTime !== null) return expiry.hold(node.commit, requiredTime, request.settle);
    }
    this.#queue.push(request);
    if (this.#round === null) engine.wake();
  }

  /** Requests a round even if nobody reads. */
  renewLease(): void {
    this.#wantsRenewal = true;
    this.flush();
  }

  /** Starts a round for the queued requests, unless one is in flight. */
  flush(): void {
    const { engine, expiry, mayUseLease, random } = this.#parts;
    const { node } = engine;
    // The reducer drops a pending read silently when the leader steps down.
    if (node.role !== "leader") return this.fail("NoLeader");
    if (this.#round !== null && this.#round.term !== node.term) this.fail("SteppedDown");
    if (this.#round !== null || !this.hasQueued || !mayServeReads(node)) return;
    const requiredTime = this.#queue.length === 0 ? 0 : expiry.requiredTime();
    if (requiredTime === null) return;
    const requests = this.#queue.splice(0);
    if (!this.#wantsRenewal && mayUseLease()) {
      for (const { count = 1 } of requests) this.counters.leaseReads += count;
      return expiry.hold(node.commit, requiredTime, (result) => settleAll(requests, result));
    }
    this.#wantsRenewal = false;
    this.counters.readRounds++;
    const ticket = this.#parts.ticket();
    this.#round = { ticket, term: node.term, requests, requiredTime, isPrepared: false };
    engine.deliver({ type: "ReadIndex", ticket, context: random.bytes(16) });
  }

  /** Call after the turn's messages are sent. */
  prepare(): void {
    const round = this.#round;
    if (round === null || round.isPrepared || round.requiredTime > 0) return;
    if (this.#parts.applied() < this.#parts.engine.node.commit) return;
    round.isPrepared = true;
    for (const request of round.requests) request.prepare?.();
  }

  /** Handles the reducer's `ReadReady` effect. */
  confirmed({ index, ticket }: ReadReady): void {
    const round = this.#round;
    if (round?.ticket !== ticket) return;
    this.#round = null;
    this.#parts.expiry.hold(index, round.requiredTime, (result) => settleAll(round.requests, result));
    this.#parts.engine.wake();
  }

  /** Handles a `Rejected` effect. Returns whether its ticket belongs to the round. */
  reject({ reason, ticket }: Rejected): boolean {
    if (O.isNone(ticket) || ticket.value !== this.#round?.ticket) return false;
    this.fail(reason);
    return true;
  }

  /** Fails every request. Their nodes retry with the next leader. */
  fail(reason: WhyRejected): void {
    this.#parts.expiry.fail(reason);
    if (this.#round === null && !this.hasQueued) return;
    const requests = [...this.#round?.requests ?? [], ...this.#queue.splice(0)];
    this.#round = null;
    this.#wantsRenewal = false;
    settleAll(requests, E.left(reason));
  }
}

function settleAll(requests: readonly ReadIndexRequest[], result: ReadIndexResult): void {
  for (const { settle } of requests) settle(result);
}

/**
 * A leader knows the commit index only after committing an entry of its own term. The reducer enforces this, except with
 * a single voter, where it answers immediately. That answer is only valid if this node is that voter.
 */
function mayServeReads(node: Node): boolean {
  if (node.log.termAt(node.commit) !== node.term) return false;
  return !isSingleton(node.configuration) || isVoter(node.configuration, node.id);
}
