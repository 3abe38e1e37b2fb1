// Proposals that are not submitted: admission limits, merging and order. Those that wait for another attempt come first.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { type Bytes, EMPTY_PROPOSAL, type Proposal, proposal } from "../../../../core/entry.ts";
import { lacksSpace } from "../../../../core/writes/waiting.ts";
import { type Clock, turnTime } from "../../../base/clock/clock.ts";
import { describeFutileWork, FutileWorkWatch } from "../../../base/futile_work.ts";
import { reasonOf } from "../../../base/problem.ts";
import { isInstance } from "../../../base/realm.ts";
import { decodeEnvelope, encodeEnvelope, type InSession } from "../../session/envelope.ts";
import type { Arrivals, LocalArrival } from "../../session/log_time.ts";
import type { ProposalTrace } from "../../telemetry/trace.ts";
import type { ApplyProgress } from "../replica/apply.ts";
import type { EntryOutcome } from "../replica/apply_batch.ts";
import type { DiskUse } from "../../../../core/disk/writes.ts";
import { diskUseIn } from "../contract/disk_reserve.ts";
import { deadlineOf, type NodeContext } from "../state/engine.ts";
import type { ProposeError, RequestOptions, WhyRejected } from "../contract/raft_node.ts";
import { type Answer, type Requests, Waiter, type Waiting } from "./requests.ts";
import type { Codec, CommandMerging, StateMachine } from "../../../machine/state_machine.ts";
import type { DiskWatch } from "../replica/disk_space.ts";
import { WaitingProposals } from "./waiting_proposals.ts";

/** Derives a client's result from an entry's outcome. */
export type ReplyOf<Reply, A> = (outcome: EntryOutcome<Reply>) => Either<ProposeError, A>;

/** The key of an internal option, with which `clientHandler` proposes a command in a remote client's session. */
export const IN_SESSION: unique symbol = Symbol("raftfold.inSession");

export interface SessionRequestOptions extends RequestOptions {
  readonly [IN_SESSION]?: Pick<InSession, "session" | "sequence" | "acknowledged">;
}

interface WriteQueueParts<Command, Reply> extends NodeContext {
  readonly applier: Pick<ApplyProgress, "dispute">;
  readonly releases: { whyNotReleased(command: unknown): string | null } | undefined;
  readonly machine: Pick<StateMachine<Command, Reply>, "codec" | "mayGrow" | "merging">;
  readonly arrivals: Arrivals;
  readonly disk: Pick<DiskWatch, "directory" | "fits" | "whyFull">;
  readonly requests: Requests;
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
    const { machine, requests: { rejected }, settings } = this.#parts;
    const encoded = encodeAndVerify(machine.codec.command, command);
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
    const { machine: { merging }, requests: { rejected, writeFailed }, settings: { tracer } } = this.#parts;
    const merger = this.#merger;
    if (options.idempotencyKey !== undefined && options[IN_SESSION] === undefined) {
      return this.#addKeyed(command, options.idempotencyKey, options, replyOf);
    }
    const isPlain = options[IN_SESSION] === undefined;
    // A trace follows one entry, so traced commands get their own.
    const bytes = isPlain && tracer === undefined ? merging?.sizeOf(command) ?? null : null;
    if (merger === null || bytes === null) {
      const data = this.#envelope(command, options);
      if (E.isLeft(data)) return Promise.resolve(data);
      const refusal = this.#checkCommand(command, data.right.length);
      return refusal === null ? this.add(proposal(data.right), options, replyOf) : Promise.resolve(refusal);
    }
    const refusal = this.#checkCommand(command, bytes);
    if (refusal !== null) return Promise.resolve(refusal);
    if (options.signal?.aborted) return Promise.resolve(E.left(rejected("Aborted")));
    const waiter = this.#waiter(options, replyOf, writeFailed);
    waiter.abortWith(options, () => merger.holds(waiter) ? rejected("Aborted") : { type: "Timeout" });
    if (this.#admit(waiter, bytes)) merger.add(command, bytes, waiter);
    return waiter.answered;
  }

  /**
   * The replicas reject a delayed command if an earlier attempt could have been forgotten. If this node has evicted no
   * key that recent, there was no such attempt, and the command starts over with a new arrival.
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
    const queued = this.waiting.all.length === 0
      ? this.#entries
      : [...this.waiting.all.map(({ pending }) => pending), ...this.#entries];
    const taken = queued.filter(({ waiter }) => waiter.waits);
    let bytes = 0;
    const end = taken.findIndex(({ proposal }, i) => {
      bytes += proposal.data.length;
      return bytes > maxBytes && i > 0;
    });
    const firstKept = end < 0 ? Infinity : taken.splice(end)[0].order;
    if (queued !== this.#entries) this.waiting.remove(({ pending }) => pending.order < firstKept);
    this.#replace(end < 0 ? [] : this.#entries.filter(({ order, waiter }) => order >= firstKept && waiter.waits));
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
    const notReleased = releases?.whyNotReleased(command) ?? null;
    if (notReleased !== null) return this.#refuse("NotReleased", notReleased);
    // Proposals that lack space give way to a command that fits, so they do not count against it.
    const queuedBytes = this.#bytes + this.waiting.bytes - this.waiting.bytesLackingSpace;
    const fits = (use: DiskUse): boolean => disk.fits(use, bytes, queuedBytes);
    if (disk.directory.refusesWrites()) return this.#refuse("DirectoryDeleted", DIRECTORY_REMEDY);
    if (fits("data") || fits(diskUseIn(machine, command))) return null;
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
    const overload = this.#whyOverloaded(bytes);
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

const DIRECTORY_REMEDY = "Keep the node running, because it may have the only copy of the data. Move its data " +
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

// ---- Merging ----
// Merges adjacent queued commands into one log entry, using a hook of the state machine.

const MAX_COMMANDS = 256;
const MAX_BYTES = 65_536;

/** Merged commands share the first one's deadline, so theirs must be this close to it. */
const MAX_DEADLINE_SPREAD_MS = 50;

/** The part of a waiter that a queued entry needs. */
export type OutcomeWaiter<Reply> = Pick<Waiting<EntryOutcome<Reply>>, "deadline" | "waits" | "resolve" | "reject">;

interface MergerParts<Command, Reply> {
  readonly merging: CommandMerging<Command, Reply>;
  /** Encodes a command as the data of an entry. */
  readonly encode: (command: Command) => Either<ProposeError, Bytes>;
  /** Adds an entry to the proposal queue. */
  readonly emit: (data: Bytes, waiter: OutcomeWaiter<Reply>) => void;
}

/** The run of mergeable commands at the end of the proposal queue. */
class Merger<Command, Reply> {
  readonly #parts: MergerParts<Command, Reply>;
  #commands: Command[] = [];
  #waiters: OutcomeWaiter<Reply>[] = [];
  #bytes = 0;

  constructor(parts: MergerParts<Command, Reply>) {
    this.#parts = parts;
  }

  get isEmpty(): boolean {
    return this.#commands.length === 0;
  }

  /** Whether a waiter's command is not yet part of an entry, and can still be withdrawn. */
  holds(waiter: OutcomeWaiter<Reply>): boolean {
    return this.#waiters.includes(waiter);
  }

  add(command: Command, bytes: number, waiter: OutcomeWaiter<Reply>): void {
    const isFull = this.#commands.length === MAX_COMMANDS || this.#bytes + bytes > MAX_BYTES;
    if (!this.isEmpty && (isFull || Math.abs(waiter.deadline - this.#waiters[0].deadline) > MAX_DEADLINE_SPREAD_MS)) {
      this.seal();
    }
    this.#commands.push(command);
    this.#waiters.push(waiter);
    this.#bytes += bytes;
  }

  /** Ends the run and emits it as one entry. If that fails, each command is emitted or rejected on its own. */
  seal(): void {
    if (this.isEmpty) return;
    const { emit, encode, merging } = this.#parts;
    const commands = this.#commands.filter((_, i) => this.#waiters[i].waits);
    const waiters = this.#waiters.filter(({ waits }) => waits);
    this.#commands = [];
    this.#waiters = [];
    this.#bytes = 0;
    if (commands.length > 1) {
      const merged = E.flattenW(E.tryCatch(() => encode(merging.merge(commands)), reasonOf));
      if (E.isRight(merged)) {
        return emit(
          merged.right,
          new MergedWaiter(waiters, (reply) => merging.split(reply, commands)),
        );
      }
    }
    commands.forEach((command, i) => {
      const encoded = encode(command);
      if (E.isLeft(encoded)) waiters[i].reject(encoded.left);
      else emit(encoded.right, waiters[i]);
    });
  }
}

/** Distributes the outcome of a merged entry to its clients. */
class MergedWaiter<Reply> implements OutcomeWaiter<Reply> {
  readonly deadline: number;
  readonly #waiters: readonly OutcomeWaiter<Reply>[];
  readonly #split: (reply: Reply) => readonly Reply[];

  constructor(waiters: readonly OutcomeWaiter<Reply>[], split: (reply: Reply) => readonly Reply[]) {
    this.deadline = waiters[0].deadline;
    this.#waiters = waiters;
    this.#split = split;
  }

  get waits(): boolean {
    return this.#waiters.some(({ waits }) => waits);
  }

  resolve(outcome: EntryOutcome<Reply>): void {
    if (outcome.type !== "Replied") return this.#waiters.forEach((waiter) => waiter.resolve(outcome));
    try {
      const replies = this.#split(outcome.reply);
      if (replies.length !== this.#waiters.length) {
        throw new Error(`it must return ${this.#waiters.length} replies, got ${replies.length}.`);
      }
      this.#waiters.forEach((waiter, i) => waiter.resolve({ type: "Replied", reply: replies[i] }));
    } catch (error) {
      this.reject({
        type: "Unknown",
        message: `The command was applied, but \`merging.split\` failed: ${reasonOf(error)}`,
      });
    }
  }

  reject(error: ProposeError): void {
    for (const waiter of this.#waiters) waiter.reject(error);
  }
}

// ---- Undecodable commands ----
// Keeps undecodable commands out of the log. Such an entry would stop every node, again after each restart, so commands
// are decoded once before they are proposed.

/** Encodes `command` and checks that it decodes. Returns the codec's error otherwise. */
function encodeAndVerify<Command>(codec: Codec<Command>, command: Command): Either<string, Bytes> {
  try {
    const bytes = codec.encode(command);
    if (!isInstance(bytes, Uint8Array)) return E.left("The codec's `encode` must return a Uint8Array.");
    if (codec.readsWhatItWrites) return E.right(bytes);
    const readBack = codec.decode(bytes);
    return E.isLeft(readBack) ? readBack : E.right(bytes);
  } catch (error) {
    return E.left(reasonOf(error));
  }
}

/**
 * Replaces an undecodable forwarded command with an empty entry, so that the rest of its batch keeps the positions that
 * the follower expects.
 */
export function emptyIfUndecodable<Command>(codec: Codec<Command>, forwarded: Proposal): Proposal {
  if (codec.readsWhatItWrites) return forwarded;
  const envelope = decodeEnvelope(forwarded.data);
  if (E.isLeft(envelope) || !("command" in envelope.right)) return forwarded;
  return isDecodable(codec, envelope.right.command) ? forwarded : EMPTY_PROPOSAL;
}

function isDecodable<Command>(codec: Codec<Command>, command: Bytes): boolean {
  try {
    return E.isRight(codec.decode(command));
  } catch {
    return false;
  }
}
