/**
 * Proposals that have not been submitted yet: admission limits, merging and order.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { type Bytes, type Proposal, proposal } from "../../../../core/entry.ts";
import type { Clock } from "../../clock/clock.ts";
import { encodeEnvelope } from "../../session/envelope.ts";
import type { NodeTracer, ProposalTrace } from "../../telemetry/trace.ts";
import type { EntryOutcome } from "../machine/entry_outcome.ts";
import type { ProposalRejected, ProposeError, RequestOptions, WhyRejected } from "../raft_node.ts";
import type { PendingProposal } from "./appended_proposals.ts";
import { type CommandMerging, Merger, type OutcomeWaiter } from "./merging.ts";
import { deadlineOf, Waiter } from "./waiter.ts";

/** Derives a client's result from an entry's outcome. */
export type ReplyOf<Reply, A> = (outcome: EntryOutcome<Reply>) => Either<ProposeError, A>;

export interface ProposalQueueParts<Command, Reply> {
  readonly clock: Pick<Clock, "now">;
  /** Called for each admitted proposal. */
  readonly wake: () => void;
  /** Validates and encodes a command. */
  readonly encode: (command: Command) => Either<ProposeError, Bytes>;
  readonly merging?: CommandMerging<Command, Reply>;
  readonly rejected: (reason: WhyRejected) => ProposalRejected;
  /** Called with every error returned to a client. */
  readonly failed?: (error: ProposeError) => void;
  readonly tracer?: NodeTracer;
  /** The maximum number of unsettled proposals, queued or submitted. */
  readonly maxPending: number;
  /** The maximum total size of queued proposals. */
  readonly maxBytes: number;
  readonly timeoutMs: () => number;
}

export class ProposalQueue<Command, Reply> {
  readonly #parts: ProposalQueueParts<Command, Reply>;
  readonly #merger: Merger<Command, Reply> | null;
  #entries: PendingProposal<Reply>[] = [];
  #bytes = 0;
  #lastOrder = 0;
  #pendingCount = 0;
  #isClosed = false;
  readonly #settled = (): void => void this.#pendingCount--;

  constructor(parts: ProposalQueueParts<Command, Reply>) {
    const { merging } = this.#parts = parts;
    this.#merger = merging === undefined ? null : new Merger({
      merging,
      encode: (command) => this.#encode(command),
      emit: (data, waiter) => void this.#push(proposal(data), waiter),
    });
  }

  /** The number of unsettled proposals, including those already taken from the queue. */
  get pendingCount(): number {
    return this.#pendingCount;
  }

  get isEmpty(): boolean {
    return this.#entries.length === 0 && (this.#merger?.isEmpty ?? true);
  }

  /** Queues a command, to be merged with its neighbors if the state machine allows it. */
  addCommand(
    command: Command,
    options: RequestOptions,
    replyOf: ReplyOf<Reply, Reply>,
  ): Promise<Either<ProposeError, Reply>> {
    const { failed, merging, rejected, tracer } = this.#parts;
    const [merger, key] = [this.#merger, options.idempotencyKey];
    // A trace follows one entry, so traced commands get their own.
    const bytes = key === undefined && tracer === undefined ? merging?.sizeOf(command) ?? null : null;
    if (merger === null || bytes === null) {
      const data = this.#encode(command, key);
      return E.isLeft(data) ? Promise.resolve(data) : this.add(proposal(data.right), options, replyOf);
    }
    if (options.signal?.aborted) return Promise.resolve(E.left(rejected("Aborted")));
    const waiter = this.#waiter(options, replyOf, failed);
    waiter.abortWith(options, () => merger.holds(waiter) ? rejected("Aborted") : { type: "Timeout" });
    if (this.#admit(waiter, bytes)) merger.add(command, bytes, waiter);
    return waiter.answered;
  }

  /** Queues an encoded entry. */
  add<A>(entry: Proposal, options: RequestOptions, replyOf: ReplyOf<Reply, A>): Promise<Either<ProposeError, A>> {
    const { failed, rejected, tracer } = this.#parts;
    // Configuration changes do not count as failed client writes.
    const waiter = this.#waiter(options, replyOf, entry.type === "normal" ? failed : undefined);
    let pending: PendingProposal<Reply> | null = null;
    waiter.abortWith(options, () => pending !== null && pending.term > 0 ? { type: "Timeout" } : rejected("Aborted"));
    if (!this.#admit(waiter, entry.data.length)) return waiter.answered;
    const trace = tracer?.proposal();
    if (trace !== undefined) void waiter.answered.then((result) => endTrace(trace, result));
    this.#merger?.seal();
    pending = this.#push(entry, waiter, trace);
    return waiter.answered;
  }

  /** Dequeues up to `maxBytes` of proposals, but at least one, for submission in `term`. */
  take(term: number, maxBytes = Infinity): readonly PendingProposal<Reply>[] {
    this.#merger?.seal();
    const waiting = this.#entries.filter(({ waiter }) => waiter.waits);
    let bytes = 0;
    const end = waiting.findIndex(({ proposal }, i) => (bytes += proposal.data.length) > maxBytes && i > 0);
    this.#replace(end < 0 ? [] : waiting.splice(end));
    for (const pending of waiting) pending.term = term;
    return waiting;
  }

  /** Returns proposals to the front of the queue. */
  putBack(proposals: readonly PendingProposal<Reply>[]): void {
    this.#replace([...proposals, ...this.#entries]);
  }

  /** Rejects the proposals whose deadline is at or before `now`. */
  expire(now: number, reason: WhyRejected): void {
    this.#merger?.seal();
    for (const { waiter } of this.#entries) if (waiter.deadline <= now) waiter.reject(this.#parts.rejected(reason));
    this.#replace(this.#entries.filter(({ waiter }) => waiter.waits));
  }

  close(): void {
    this.#isClosed = true;
    this.expire(Infinity, "Aborted");
  }

  #waiter<A>(
    options: RequestOptions,
    replyOf: ReplyOf<Reply, A>,
    failed?: (error: ProposeError) => void,
  ): Waiter<EntryOutcome<Reply>, A> {
    return new Waiter(deadlineOf(this.#parts.clock, options, this.#parts.timeoutMs()), replyOf, failed);
  }

  /** Counts a new proposal, or rejects it and returns false. */
  #admit<A>(waiter: Waiter<EntryOutcome<Reply>, A>, bytes: number): boolean {
    const { maxBytes, maxPending, rejected, wake } = this.#parts;
    if (this.#isClosed) waiter.reject(rejected("Aborted"));
    else if (this.#pendingCount >= maxPending || this.#bytes + bytes > maxBytes) waiter.reject(rejected("Overloaded"));
    if (!waiter.waits) return false;
    this.#pendingCount++;
    waiter.whenSettled(this.#settled);
    wake();
    return true;
  }

  #encode(command: Command, key?: string): Either<ProposeError, Bytes> {
    const encoded = this.#parts.encode(command);
    if (E.isLeft(encoded)) return encoded;
    return E.right(encodeEnvelope(
      key === undefined
        ? { type: "Plain", command: encoded.right }
        : { type: "Keyed", key: checkedKey(key), command: encoded.right },
    ));
  }

  #push(entry: Proposal, waiter: OutcomeWaiter<Reply>, trace?: ProposalTrace): PendingProposal<Reply> {
    const pending = { order: ++this.#lastOrder, proposal: entry, waiter, trace, term: 0 };
    this.#entries.push(pending);
    this.#bytes += entry.data.length;
    return pending;
  }

  #replace(entries: PendingProposal<Reply>[]): void {
    this.#entries = entries;
    this.#bytes = entries.reduce((sum, { proposal }) => sum + proposal.data.length, 0);
  }
}

/** Validates an idempotency key. Distinct malformed keys could otherwise encode to the same bytes. */
function checkedKey(key: string): string {
  if (typeof key === "string" && key !== "" && key.length <= 128 && key.isWellFormed()) return key;
  throw new TypeError("`idempotencyKey` must be a well-formed string of 1 to 128 characters.");
}

function endTrace(trace: ProposalTrace, result: Either<ProposeError, unknown>): void {
  if (E.isRight(result)) trace.applied();
  else trace.failed(result.left.type === "Rejected" ? result.left.reason : result.left.type);
}
