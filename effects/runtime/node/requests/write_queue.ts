// The queue of proposals that this node has accepted from its callers, but not yet submitted to a leader.
//
// It encodes each command, and rejects it at once if the node is overloaded or cannot serve it. `writes.ts` takes the queue as
// one batch. Proposals of an earlier batch that must be tried again are in `waiting`, and leave before the new ones.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { type Bytes, type Proposal, proposal } from "../../../../core/entry.ts";
import { lacksSpace } from "../../../../core/writes/waiting.ts";
import { type Clock, turnTime } from "../../../base/clock/clock.ts";
import { describeFutileWork, FutileWorkWatch } from "../../../base/futile_work.ts";
import { encodeEnvelope, type InSession } from "../../session/envelope.ts";
import type { Arrivals, LocalArrival } from "../../session/arrivals.ts";
import type { ProposalTrace } from "../../telemetry/trace.ts";
import type { ApplyProgress } from "../replica/apply.ts";
import type { EntryOutcome } from "../replica/apply_batch.ts";
import type { DiskUse } from "../../../../core/disk/writes.ts";
import { diskUseIn } from "../contract/disk_reserve.ts";
import { deadlineOf, type NodeContext } from "../state/engine.ts";
import type { ProposeError, RequestOptions, WhyRejected } from "../contract/raft_node.ts";
import type { Requests } from "./requests.ts";
import { type Answer, Waiter } from "../state/waiter.ts";
import type { Codec, StateMachine } from "../../../machine/state_machine.ts";
import type { DiskWatch } from "../replica/disk_space.ts";
import { type NextFieldsParts, whyForNextRelease } from "./next_fields.ts";
import { WaitingProposals } from "./waiting_proposals.ts";
import type { CommandCoding } from "../replica/command_coding.ts";
import { Merger, type OutcomeWaiter } from "./merger.ts";

/** Derives a client's result from an entry's outcome. */
export type ReplyOf<Reply, A> = (outcome: EntryOutcome<Reply>) => Either<ProposeError, A>;

/** The key of an internal option, with which `clientHandler` proposes a command in a remote client's session. */
export const IN_SESSION: unique symbol = Symbol("raftfold.inSession");

export interface SessionRequestOptions extends RequestOptions {
  readonly [IN_SESSION]?: Pick<InSession, "session" | "sequence" | "acknowledged">;
}

interface WriteQueueParts<Command, Reply> extends NodeContext {
  readonly applier: Pick<ApplyProgress, "dispute">;
  readonly cluster: NextFieldsParts["cluster"];
  readonly releases: { whyNotReleased(command: unknown): string | null } | undefined;
  readonly machine: Pick<StateMachine<Command, Reply>, "codec" | "mayGrow" | "merging">;
  readonly coding: CommandCoding<Command>;
  readonly arrivals: Arrivals;
  readonly disk: Pick<DiskWatch, "directory" | "fits" | "whyFull">;
  readonly requests: Requests;
  /** Why this node will answer no write for a while, although its peers do, or null. */
  readonly whyPaused?: () => string | null;
}

export class WriteQueue<Command, Reply> {
  readonly waiting = new WaitingProposals<PendingProposal<Reply>>();
  readonly #parts: WriteQueueParts<Command, Reply>;
  readonly #clock: Pick<Clock, "now">;
  readonly #merger: Merger<Command, Reply> | null;
  /** The proposals that were never submitted, and their size. */
  #entries: PendingProposal<Reply>[] = [];
  #bytes = 0;
  #lastOrder = 0;
  #pendingCount = 0;
  #isClosed = false;
  readonly #futileWork = new FutileWorkWatch();
  /** One function for all waiters, which saves a closure for each proposal. */
  readonly #settled = (answer: Answer<unknown>): void => {
    this.#pendingCount--;
    if (!("left" in answer)) this.#futileWork.hasReplied = true;
    else if (answer.left.type === "Timeout") this.#futileWork.givenUp++;
  };

  constructor(parts: WriteQueueParts<Command, Reply>) {
    this.#parts = parts;
    this.#clock = turnTime(parts.clock);
    const { merging } = parts.machine;
    this.#merger = merging === undefined ? null : new Merger({
      merging,
      encode: (command) => this.#envelope(command),
      emit: (data, waiter) => void this.#push(proposal(data), waiter),
    });
  }

  /** The number of unsettled proposals, including those already taken from the queue. */
  get pendingCount(): number {
    return this.#pendingCount;
  }

  /** Whether no proposal may be part of the next batch. */
  get isEmpty(): boolean {
    return !this.hasNew && !this.waiting.hasReady;
  }

  /** Whether a proposal was never submitted. */
  get hasNew(): boolean {
    return this.#entries.length > 0 || !(this.#merger?.isEmpty ?? true);
  }

  /** Encodes a command, checking that it decodes again and fits the size limit. */
  encode(command: Command): Either<ProposeError, Bytes> {
    const { coding, requests: { rejected }, settings } = this.#parts;
    const encoded = coding.encode(command);
    if (E.isLeft(encoded)) return E.left(rejected("InvalidRequest", encoded.left));
    return encoded.right.length > settings.maxCommandBytes ? E.left(rejected("TooLarge")) : encoded;
  }

  /** Like `encode`, for a command that is about to be queued. */
  encodeIfFits(command: Command): Either<ProposeError, Bytes> {
    const encoded = this.encode(command);
    const refusal = E.isRight(encoded) ? this.#checkCommand(command, encoded.right.length) : null;
    return refusal ?? encoded;
  }

  /** Queues a command, to be merged with its neighbors if the state machine allows it. */
  addCommand(
    command: Command,
    options: SessionRequestOptions,
    replyOf: ReplyOf<Reply, Reply>,
  ): Promise<Either<ProposeError, Reply>> {
    const { machine: { merging }, settings: { tracer } } = this.#parts;
    const isInSession = options[IN_SESSION] !== undefined;
    if (options.idempotencyKey !== undefined && !isInSession) {
      return this.#addKeyed(command, options.idempotencyKey, options, replyOf);
    }
    // A session and a trace each follow one entry, so their commands are not merged.
    const mayMerge = !isInSession && tracer === undefined;
    const bytes = mayMerge ? merging?.sizeOf(command) ?? null : null;
    if (this.#merger !== null && bytes !== null) return this.#addMerged(this.#merger, command, bytes, options, replyOf);

    const data = this.#envelope(command, options);
    if (E.isLeft(data)) return Promise.resolve(data);
    const refusal = this.#checkCommand(command, data.right.length);
    return refusal === null ? this.add(proposal(data.right), options, replyOf) : Promise.resolve(refusal);
  }

  #addMerged(
    merger: Merger<Command, Reply>,
    command: Command,
    bytes: number,
    options: RequestOptions,
    replyOf: ReplyOf<Reply, Reply>,
  ): Promise<Either<ProposeError, Reply>> {
    const { rejected, writeFailed } = this.#parts.requests;
    const refusal = this.#checkCommand(command, bytes);
    if (refusal !== null) return Promise.resolve(refusal);
    if (options.signal?.aborted) return Promise.resolve(E.left(rejected("Aborted")));
    const waiter = this.#waiter(options, replyOf, writeFailed);
    waiter.abortWith(options, () => merger.holds(waiter) ? rejected("Aborted") : { type: "Timeout" });
    if (this.#admit(waiter, bytes)) merger.add(command, bytes, waiter);
    return waiter.answered;
  }

  /**
   * Queues a command with an idempotency key. The entry says when the command arrived, and the replicas reject it with
   * `SessionExpired` if it took so long that they could have forgotten an earlier attempt. If the session table still
   * reaches back to that arrival, there was no such attempt, so the command is proposed again with a new arrival.
   */
  #addKeyed(
    command: Command,
    key: string,
    options: RequestOptions,
    replyOf: ReplyOf<Reply, Reply>,
  ): Promise<Either<ProposeError, Reply>> {
    const { arrivals, requests, system } = this.#parts;
    const encoded = this.encodeIfFits(command);
    if (E.isLeft(encoded)) return Promise.resolve(encoded);
    const keyed = { type: "Keyed", key, command: encoded.right } as const;
    const deadline = deadlineOf(this.#clock, options, requests.timeoutMs);
    const attempt = async (arrival: LocalArrival, options: RequestOptions): Promise<Either<ProposeError, Reply>> => {
      const data = encodeEnvelope({ ...keyed, arrival });
      const result = await this.add(proposal(data), options, replyOf);
      const isExpired = E.isLeft(result) && result.left.type === "Rejected" && result.left.reason === "SessionExpired";
      if (!isExpired || !system.sessions.remembersAttemptsOf(arrival.age)) return result;
      const timeoutMs = deadline - this.#clock.now();
      return timeoutMs > 0 ? await attempt(arrivals.now(), { signal: options.signal, timeoutMs }) : result;
    };
    return attempt(arrivals.earliest(), options);
  }

  /** Queues an encoded entry. */
  add<A>(entry: Proposal, options: RequestOptions, replyOf: ReplyOf<Reply, A>): Promise<Either<ProposeError, A>> {
    const { requests: { rejected, writeFailed }, settings: { tracer } } = this.#parts;
    // Configuration changes do not count as failed client writes.
    const waiter = this.#waiter(options, replyOf, entry.type === "normal" ? writeFailed : undefined);
    let pending: PendingProposal<Reply> | null = null;
    // A submitted proposal may still commit, so its outcome is unknown.
    const isSubmitted = (): boolean => pending !== null && pending.term > 0;
    waiter.abortWith(options, () => isSubmitted() ? { type: "Timeout" } : rejected("Aborted"));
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
    const queued = this.waiting.all.length === 0
      ? this.#entries
      : [...this.waiting.all.map(({ pending }) => pending), ...this.#entries];
    const taken = queued.filter(({ waiter }) => waiter.waits);
    const kept = taken.splice(countWithin(taken, maxBytes));
    const firstKept = kept.at(0)?.order ?? Infinity;
    if (queued !== this.#entries) this.waiting.remove(({ pending }) => pending.order < firstKept);
    const isKept = ({ order, waiter }: PendingProposal<Reply>): boolean => order >= firstKept && waiter.waits;
    this.#replace(kept.length === 0 ? [] : this.#entries.filter(isKept));
    for (const pending of taken) pending.term = term;
    return taken;
  }

  /** Rejects the proposals that wait for disk space. */
  giveWay(): void {
    const error = this.#parts.requests.rejected("DiskFull", LOG_IS_FULL);
    for (const { pending } of this.waiting.remove(lacksSpace)) pending.waiter.reject(error);
    this.#replace(this.#entries.filter(({ waiter }) => waiter.waits));
  }

  /** Rejects the proposals whose deadline is at or before `now`. */
  expire(now: number, reason: WhyRejected): void {
    const { rejected } = this.#parts.requests;
    this.#merger?.seal();
    for (const wait of this.waiting.remove(({ deadline }) => deadline <= now)) {
      wait.pending.waiter.reject(lacksSpace(wait) ? rejected("DiskFull", LOG_IS_FULL) : rejected(reason));
    }
    for (const { waiter } of this.#entries) if (waiter.deadline <= now) waiter.reject(rejected(reason));
    this.#replace(this.#entries.filter(({ waiter }) => waiter.waits));
  }

  /** Warns if commands are applied only after their callers have given up. Call at each tick. */
  watchWork(): void {
    const { engine, logger } = this.#parts;
    const maxWaiting = this.#futileWork.tick(engine.node, this.#pendingCount)?.node;
    if (maxWaiting === undefined) return;
    const setting = `maxWaiting (in RaftKV, --max-waiting) to ${maxWaiting}`;
    logger.log("warn", `This node ${describeFutileWork(setting)}`, { maxWaiting });
  }

  close(): void {
    this.#isClosed = true;
    this.expire(Infinity, "Aborted");
  }

  /** Returns the rejection if this node cannot serve, the command comes too early, or the voters have no room for it. */
  #checkCommand(command: Command, bytes: number): Either<ProposeError, never> | null {
    const { applier, disk, machine, releases } = this.#parts;
    if (applier.dispute !== null) return this.#refuse("Aborted", applier.dispute);
    const notReleased = releases?.whyNotReleased(command) ??
      whyForNextRelease(this.#parts, machine.codec.command as Codec<unknown>, command);
    if (notReleased !== null) return this.#refuse("NotReleased", notReleased);
    // Proposals that lack space give way to a command that fits, so they do not count against it.
    const queuedBytes = this.#bytes + this.waiting.bytes - this.waiting.bytesLackingSpace;
    const fits = (use: DiskUse): boolean => disk.fits(use, bytes, queuedBytes);
    if (disk.directory.refusesWrites()) return this.#refuse("DirectoryDeleted", DIRECTORY_REMEDY);
    if (fits("data") || fits(diskUseIn(machine, this.#parts.abilities.machine, command))) return null;
    return this.#refuse("DiskFull", disk.whyFull());
  }

  #refuse(reason: WhyRejected, message: string): Either<ProposeError, never> {
    const { requests } = this.#parts;
    const rejection = requests.rejected(reason, message);
    requests.writeFailed(rejection);
    return E.left(rejection);
  }

  #waiter<A>(
    options: RequestOptions,
    replyOf: ReplyOf<Reply, A>,
    failed?: (error: ProposeError) => void,
  ): Waiter<EntryOutcome<Reply>, A> {
    return new Waiter(deadlineOf(this.#clock, options, this.#parts.requests.timeoutMs), replyOf, failed);
  }

  /** Counts a new proposal, or rejects it and returns false. */
  #admit<A>(waiter: Waiter<EntryOutcome<Reply>, A>, bytes: number): boolean {
    const { engine, requests: { rejected } } = this.#parts;
    if (this.waiting.bytesLackingSpace > 0 && this.#whyOverloaded(bytes) !== null) this.giveWay();
    const overload = this.#whyOverloaded(bytes) ?? this.#parts.whyPaused?.() ?? null;
    if (this.#isClosed) waiter.reject(rejected("Aborted"));
    else if (overload !== null) waiter.reject(rejected("Overloaded", overload));
    if (!waiter.waits) return false;
    this.#pendingCount++;
    waiter.whenSettled(this.#settled);
    engine.wake();
    return true;
  }

  /** Names the limit that one more proposal of this size would exceed, or returns null. */
  #whyOverloaded(bytes: number): string | null {
    const { maxQueuedBytes, maxWaiting } = this.#parts.settings;
    if (this.#pendingCount >= maxWaiting) return `The pending writes are at maxWaiting (${maxWaiting}).`;
    if (this.#bytes + this.waiting.bytes + bytes <= maxQueuedBytes) return null;
    return `The queued writes would exceed their share of the memory budget (${maxQueuedBytes} bytes).`;
  }

  #envelope(
    command: Command,
    { [IN_SESSION]: place }: SessionRequestOptions = {},
  ): Either<ProposeError, Bytes> {
    const encoded = this.encode(command);
    if (E.isLeft(encoded)) return encoded;
    if (place !== undefined) return E.right(encodeEnvelope({ type: "InSession", ...place, command: encoded.right }));
    return E.right(encodeEnvelope({ type: "Plain", command: encoded.right }));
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

/** The number of leading proposals that fit into `maxBytes`. The first one always counts, so that no size blocks the queue. */
function countWithin<Reply>(proposals: readonly PendingProposal<Reply>[], maxBytes: number): number {
  let bytes = 0;
  for (let i = 0; i < proposals.length; i++) {
    bytes += proposals[i].proposal.data.length;
    if (bytes > maxBytes && i > 0) return i;
  }
  return proposals.length;
}

export const DIRECTORY_REMEDY = "Keep the node running, because it may have the only copy of the data. Move its data " +
  "directory back, or take a backup. See docs/guides/troubleshooting.md#the-data-directory-was-deleted.";

/** A leader's response carries only the reason, so the node that holds the request adds this explanation. */
export const LOG_IS_FULL =
  "The leader's log has no room for the request. Free some space on its volume, or enlarge it.";

function endTrace(trace: ProposalTrace, result: Either<ProposeError, unknown>): void {
  if (E.isRight(result)) trace.applied();
  else trace.failed(result.left.type === "Rejected" ? result.left.reason : result.left.type);
}

/** A proposal that a client waits for. */
export interface PendingProposal<Reply> {
  /** The sequence number among this node's proposals. */
  readonly order: number;
  readonly proposal: Proposal;
  readonly waiter: OutcomeWaiter<Reply>;
  readonly trace: ProposalTrace | undefined;
  /** The term in which the proposal was submitted, or 0 while it is queued and can still be rejected safely. */
  term: number;
  /** When the proposal first waited for disk space. */
  lacksSpaceSince?: number;
}
