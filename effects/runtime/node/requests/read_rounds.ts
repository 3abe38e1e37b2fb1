// The leader's side of linearizable reads (thesis §6.4). The reducer names a read index once it has proof that this
// node still leads (`core/read_index.ts`). The request of a follower or a lease may prove that at once; otherwise it
// takes a round of heartbeats. Requests that arrive during a round share the next one, because a round's read index
// covers only the writes that were committed when the round started.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { LeaseRead, Ticket, WitnessedRead } from "../../../../core/message.ts";
import type { ReadReady, Rejected } from "../../../../core/outbox.ts";
import { mayServeReads } from "../../../../core/read_index.ts";
import type { ApplyProgress } from "../replica/apply.ts";
import type { NodeContext } from "../state/engine.ts";
import type { LeaseClock } from "./lease.ts";
import type { PeerNetwork } from "../peers/peer_network.ts";
import type { ReadPoint, TermWitness } from "../peers/peer_requests.ts";
import type { WhyRejected } from "../contract/raft_node.ts";
import type { ExpiryBarrier } from "./expiry_barrier.ts";

/** What a node must reach before it serves a read, or why the leader named nothing. */
export type ReadIndexResult = Either<WhyRejected, ReadPoint>;

/** A request for a read index, on behalf of a batch of reads. */
export interface ReadIndexRequest {
  readonly settle: (result: ReadIndexResult) => void;
  /** Called during the round if the local state is already recent enough, so that queries overlap the round trip. */
  readonly prepare?: () => void;
  /** The number of reads in the batch, for metrics. Default: 1. */
  readonly count?: number;
  readonly witness?: TermWitness;
}

interface ReadRoundsParts extends NodeContext {
  readonly applier: ApplyProgress;
  readonly expiry: ExpiryBarrier;
  readonly lease: LeaseClock;
  readonly network: PeerNetwork;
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
    const { witness } = request;
    const requiredTime = witness !== undefined && mayServeReads(engine.node) ? expiry.requiredTime() : null;
    if (witness !== undefined && requiredTime !== null) {
      const { id, term } = witness;
      const index = this.#confirmAtOnce({ type: "WitnessedRead", ticket: engine.ticket(), witness: id, term });
      if (index !== null) return request.settle(E.right({ index, time: requiredTime }));
    }
    this.#queue.push(request);
    if (this.#round === null) engine.wake();
  }

  /** Requests a round even if no read is queued, because only a round renews the lease. */
  renewLease(): void {
    this.#wantsRenewal = true;
    this.flush();
  }

  /** Starts a round for the queued requests, unless one is in flight. */
  flush(): void {
    const { engine, expiry, lease, settings: { leaseReads, random } } = this.#parts;
    const { node } = engine;
    // The reducer drops a pending read silently when the leader steps down.
    if (node.role !== "leader") return this.fail("NoLeader");
    if (this.#round !== null && this.#round.term !== node.term) this.fail("SteppedDown");
    if (this.#round !== null || !this.hasQueued || !mayServeReads(node)) return;
    const requiredTime = this.#queue.length === 0 ? 0 : expiry.requiredTime();
    if (requiredTime === null) return;
    const requests = this.#queue.splice(0);
    const index = leaseReads && !this.#wantsRenewal
      ? this.#confirmAtOnce({ type: "LeaseRead", ticket: engine.ticket(), elapsedMs: lease.elapsedMs() })
      : null;
    if (index !== null) {
      for (const { count = 1 } of requests) this.counters.leaseReads += count;
      return settleAll(requests, E.right({ index, time: requiredTime }));
    }
    if (leaseReads || this.#wantsRenewal) lease.report(); // the lease from this round counts from the last report
    this.#wantsRenewal = false;
    this.counters.readRounds++;
    const ticket = engine.ticket();
    this.#round = { ticket, term: node.term, requests, requiredTime, isPrepared: false };
    engine.deliver({ type: "ReadIndex", ticket, context: random.bytes(16) });
  }

  /** The read index, if the reducer can confirm it without a round. */
  #confirmAtOnce(read: LeaseRead | WitnessedRead): number | null {
    const [effect] = this.#parts.engine.step(read);
    return effect?.type === "ReadReady" ? effect.index : null;
  }

  /** Runs the round's queries early, if the local state is recent enough. Call after the turn's messages are sent. */
  prepare(): void {
    const round = this.#round;
    if (round === null || round.isPrepared || round.requiredTime > 0) return;
    if (this.#parts.applier.index < this.#parts.engine.node.commit) return;
    round.isPrepared = true;
    for (const request of round.requests) request.prepare?.();
  }

  /** Handles a `ReadReady` effect, if its ticket belongs to the round. */
  confirmed({ index, ticket }: ReadReady): void {
    const round = this.#round;
    if (round?.ticket !== ticket) return;
    this.#round = null;
    this.#parts.network.rounds.confirmed();
    settleAll(round.requests, E.right({ index, time: round.requiredTime }));
    this.#parts.engine.wake();
  }

  /** Handles a `Rejected` effect, if its ticket belongs to the round. */
  reject({ reason, ticket }: Rejected): void {
    if (O.isSome(ticket) && ticket.value === this.#round?.ticket) this.fail(reason);
  }

  /** Fails every request. Their nodes retry with the next leader. */
  fail(reason: WhyRejected): void {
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
