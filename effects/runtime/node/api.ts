// Implements `RaftNode`, the application's handle on a running node. Writes and reads go straight to their queues.
// Administrative requests reach the leader through `admin/`.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import type { ConfigurationIds } from "../../../core/configuration.ts";
import { type NodeId, proposal } from "../../../core/entry.ts";
import { bindContext } from "../../base/async_context.ts";
import { wait } from "../../base/clock/clock.ts";
import type { Journal } from "../diagnosis/journal.ts";
import { reasonOf } from "../../base/problem.ts";
import { isInstance } from "../../base/realm.ts";
import { QueryNotReleased } from "../../machine/managed.ts";
import { encodeEnvelope } from "../session/envelope.ts";
import { NO_OPTIONS, requestOptions } from "./contract/request_options.ts";
import { MAY_STREAM } from "./replica/snapshots.ts";
import type { SnapshotFile } from "../storage/storage.ts";
import { QueryTimeout } from "./replica/query_gate.ts";
import { ClientSession } from "./requests/client_session.ts";
import { deadlineOf, extendTimeout, leaderOf } from "./state/engine.ts";
import type { Questions } from "./peers/questions.ts";
import type { JobRecord } from "./leadership/job_record.ts";
import { Respite } from "./respite.ts";
import type { LeadershipEvent } from "../../../core/leadership/view.ts";
import { findLeader, isRejected, LeaderCall } from "./admin/leader_call.ts";
import { requestRelease } from "./admin/request_release.ts";
import { requestTransfer, type TransferParts } from "./admin/request_transfer.ts";
import { explainRejection } from "./forming/member_changes.ts";
import { validateChanges } from "./forming/validate_changes.ts";
import type { NodeComponents } from "./components.ts";
import { erase } from "./erasure/erase.ts";
import { closeGracefully, type PendingWork } from "./graceful_close.ts";
import type { RunningNode } from "./node.ts";
import type {
  Erasure,
  MemberChanges,
  NodeEvent,
  ProposalRejected,
  ProposeError,
  RaftNode,
  ReadError,
  ReadOptions,
  RequestOptions,
  Session,
  Status,
  StopReason,
  WatchEvent,
  WatchOptions,
} from "./contract/raft_node.ts";
import { verifiedFile } from "../storage/snapshots/verified_file.ts";
import type { NodeForming } from "./forming/node_forming.ts";
import { statusOf } from "./status.ts";
import { watch } from "./requests/watch.ts";

/** What a node offers the other layers of this package, besides `RaftNode`. */
export interface NodeInternals {
  /** Read by `doctor` and the status page. */
  readonly journal: Journal;
  /** Whether `status().lead` is set, without building the status. */
  readonly hasLeader: boolean;
  /** Why this node's state is known to be wrong, or null. */
  readonly stateDefect: string | null;
  /** For the entry points that close or restart their node. */
  readonly forming: Pick<NodeForming, "delayMs" | "isFounding" | "outage" | "restarts" | "whyLeaderless">;
  /** For a server that must ask all members about their own clients. */
  readonly questions: Pick<Questions, "answerers" | "askAll">;
  /** Declares that this process has a job, and returns the record of its runs. */
  recordJob(): JobRecord;
  /** Resolves once the previous leader's run of the job has returned. */
  earlierRunsReturned(signal: AbortSignal): Promise<void>;
  /** Aborts when the leadership under which work last started ends. */
  tenure(): AbortSignal;
  /** Creates the pauses between the blocking steps of a job. */
  newRespite(): Respite;
  /** Reports the end of a write that may have taken several entries. */
  writeEnded(beganAt: number): void;
  /** Reports a job's progress, and resolves when any resulting transfer has ended. */
  notifyLeadership(event: LeadershipEvent): Promise<unknown>;
  /**
   * Resolves when the entries that are known to be committed have been applied. It runs the turns itself, because a
   * simulated clock may not advance until the start has been awaited.
   */
  replayed(): Promise<void>;
  /** `close` for a program's member. */
  closeAfter(work: PendingWork): Promise<void>;
}

export class NodeHandle<Command, Reply, Query, Answer>
  implements RaftNode<Command, Reply, Query, Answer>, NodeInternals {
  readonly id: NodeId;
  readonly stopped: Promise<StopReason>;
  readonly #node: RunningNode<Command, Reply, Query, Answer>;
  readonly #parts: NodeComponents<Command, Reply, Query, Answer>;
  readonly #hasProgramQuery: boolean;

  constructor(node: RunningNode<Command, Reply, Query, Answer>, hasProgramQuery = false) {
    this.#hasProgramQuery = hasProgramQuery;
    this.id = node.context.identity.id;
    this.stopped = node.stopped;
    this.#node = node;
    this.#parts = node.components;
  }

  get journal(): Journal {
    return this.#parts.context.journal;
  }

  get hasLeader(): boolean {
    return O.isSome(leaderOf(this.#node.node));
  }

  get stateDefect(): string | null {
    const { corruption, dispute } = this.#parts.applier;
    return dispute ?? corruption;
  }

  get forming(): Pick<NodeForming, "delayMs" | "isFounding" | "outage" | "restarts" | "whyLeaderless"> {
    return this.#parts.forming;
  }

  get questions(): Pick<Questions, "answerers" | "askAll"> {
    return this.#parts.questions;
  }

  recordJob(): JobRecord {
    this.#parts.job.enable();
    return this.#parts.job;
  }

  earlierRunsReturned(signal: AbortSignal): Promise<void> {
    return this.#parts.earlierRuns.returned(signal);
  }

  /** Like `whileLeader`, but neither waits for earlier runs, nor makes a successor wait. */
  runUnderLease(
    work: (signal: AbortSignal, fence: number, term: number) => Promise<void>,
    signal: AbortSignal,
  ): Promise<Either<ProposalRejected, void>> {
    return this.#parts.leaderWork.runUnderLease(work, signal);
  }

  tenure(): AbortSignal {
    return this.#parts.leaderWork.tenure;
  }

  newRespite(): Respite {
    const { context, forming, pauses } = this.#parts;
    return new Respite({ ...context, forming, pauses });
  }

  writeEnded(beganAt: number): void {
    this.#parts.selfWatch.writeEnded(beganAt);
  }

  notifyLeadership(event: LeadershipEvent): Promise<unknown> {
    return this.#parts.leadership.notify(event);
  }

  async replayed(): Promise<void> {
    const { applier, context: { clock, signal } } = this.#parts;
    const { commit } = this.#node.node;
    while (applier.index < commit && applier.corruption === null && !signal.aborted) {
      const { index } = applier;
      this.#node.runNow();
      await applier.runAtRest(() => {});
      if (applier.index === index) await wait(1, clock, signal);
    }
  }

  propose(command: Command, options: RequestOptions = NO_OPTIONS): Promise<Either<ProposeError, Reply>> {
    const { earlyCommands, releases, requests } = this.#parts;
    try {
      const reply = earlyCommands.propose(command, this.#decode(options));
      return releases?.explain(reply) ?? reply;
    } catch (error) {
      return Promise.resolve(E.left(requests.rejected("InvalidRequest", reasonOf(error))));
    }
  }

  read(query: Query, given: ReadOptions = NO_OPTIONS): Promise<Either<ReadError, Answer>> {
    const { applier, context: { abilities }, gate, reads, releases, requests, time } = this.#parts;
    const { stateMachine } = this.#node.settings;
    const ask = (): Answer | Promise<Answer> =>
      stateMachine.query(query, { time: abilities.machine.queriesAtPresent ? time.best() : applier.time });
    try {
      const options = requestOptions(given);
      if (options.consistency === "stale" && applier.dispute === null) {
        return Promise.resolve(this.#query(ask, options));
      }
      const askLater = this.#hasProgramQuery ? bindContext(ask) : ask;
      const answer = reads.whenReady(this.#afterListening(options), () => {
        const result = this.#query(askLater, options);
        return isInstance(result, Promise) ? result.then((one) => gate.pass(one, options)) : gate.pass(result, options);
      });
      return releases?.explain(answer) ?? answer;
    } catch (error) {
      return Promise.resolve(E.left(requests.rejected("InvalidRequest", reasonOf(error))));
    }
  }

  barrier(options: Omit<ReadOptions, "consistency"> = {}): Promise<Either<ReadError, number>> {
    const { applier, gate, reads } = this.#parts;
    return this.#answered(
      pipe(
        () => reads.ready(this.#decode(options)),
        TE.filterOrElseW(
          () => applier.corruption === null,
          (): ReadError => ({ type: "Unknown", message: "This node's state is corrupt and awaits repair." }),
        ),
        TE.flatMap(() => async () => await gate.pass(E.right(applier.index), options)),
      ),
    );
  }

  openSession(options: RequestOptions = {}): Promise<Either<ProposeError, Session<Command, Reply>>> {
    const { context, requests, writeQueue } = this.#parts;
    const { clock, random, requestTimeoutMs, tickMs } = context.settings;
    const open = (options: RequestOptions): Promise<Either<ProposeError, number>> =>
      writeQueue.add(proposal(encodeEnvelope({ type: "Open", nonce: random.bytes(8) })), options, requests.session);
    return pipe(
      () => this.#answered(() => open(this.#decode(options))),
      TE.map((id) =>
        new ClientSession<Command, Reply>(id, {
          clock,
          stopping: context.signal,
          retryMs: tickMs,
          timeoutMs: requestTimeoutMs,
          rejected: requests.rejected,
          encode: (command) => writeQueue.encodeIfFits(command),
          open,
          propose: (data, options) => writeQueue.add(proposal(data), options, requests.reply),
        })
      ),
    )();
  }

  whileLeader<A>(
    work: (signal: AbortSignal, fence: number) => Promise<A>,
    options: { readonly signal?: AbortSignal } = {},
  ): Promise<Either<ProposalRejected, A>> {
    const checked = E.tryCatch(() => requestOptions(options), reasonOf);
    if (E.isLeft(checked)) {
      return Promise.resolve(E.left(this.#parts.requests.rejected("InvalidRequest", checked.left)));
    }
    return this.#parts.leaderWork.run(work, checked.right.signal);
  }

  now(): number {
    return this.#parts.time.best();
  }

  resetTime(options: RequestOptions = {}): Promise<Either<ProposeError, number>> {
    return this.#answered(() => this.#resetTime(requestOptions(options))());
  }

  status(): Status {
    return statusOf(this.#node);
  }

  events(): AsyncIterable<NodeEvent> {
    return this.#parts.context.events.listen();
  }

  watch(options: WatchOptions = {}): AsyncIterable<WatchEvent<Command, Reply>> {
    const { applier, cluster, context: { clock, logger, signal }, gate, history, reads, snapshots } = this.#parts;
    const parts = { applier, gate, history, snapshots, reads, clock, cluster, logger, stopping: signal };
    return watch(parts, requestOptions(options));
  }

  setLeaderPriority(priority: number): void {
    if (!Number.isSafeInteger(priority) || priority < 0) {
      throw new RangeError(`priority must be a non-negative integer, got ${priority}`);
    }
    void this.#parts.leadership.notify({ type: "PrioritySet", priority });
  }

  transferLeadership(to?: NodeId, options: RequestOptions = {}): Promise<Either<ProposeError, NodeId>> {
    const request = { to: O.fromNullable(to), reason: "Requested", removed: [] };
    return this.#answered(() => requestTransfer(this.#adminParts, request, this.#decode(options)));
  }

  changeMembers(changes: MemberChanges, options: RequestOptions = {}): Promise<Either<ProposeError, ConfigurationIds>> {
    const { changeRequests, context: { engine }, membership, network, requests } = this.#parts;
    return this.#answered(pipe(
      TE.fromIO(() => validateChanges(changes, network.transport?.address ?? "", this.status().members)),
      TE.flatMapEither((error) => error === null ? E.right(null) : E.left(requests.rejected("InvalidRequest", error))),
      TE.flatMap(() => () => changeRequests.change(changes, this.#decode(options))),
      TE.mapLeft((error) =>
        isRejected(error, "InvalidChange")
          ? explainRejection(error, engine.node.configuration, changes, membership.awaitedVoters(changes))
          : error
      ),
    ));
  }

  release(options: RequestOptions = {}): Promise<Either<ProposeError, number>> {
    const { context, reads, releases, requests } = this.#parts;
    return this.#answered(() => requestRelease({ ...context, reads, releases, requests }, this.#decode(options)));
  }

  compact(): Promise<number> {
    return this.#parts.compaction.compact();
  }

  async backup(options: RequestOptions = {}): Promise<Either<ReadError, SnapshotFile>> {
    const { context: { clock }, gate, reads, snapshots } = this.#parts;
    const ready = await this.#answered(() => reads.ready(this.#decode(options)));
    if (E.isLeft(ready)) return ready;
    const confirmed = gate.follow();
    for (let attempt = 0; attempt < 2; attempt++) {
      const file = await (MAY_STREAM in options ? snapshots.file() : snapshots.seekableFile());
      if (O.isNone(file)) break;
      const confirmation = await confirmed(options);
      if (E.isLeft(confirmation)) {
        file.value.close();
        return confirmation;
      }
      const verified = await verifiedFile(file.value, clock);
      if (verified !== null) return E.right(verified);
      await snapshots.scrub(); // logs the corruption, and writes a new file
    }
    return E.left({ type: "Unknown", message: "Cannot create a snapshot. See the log for the cause." });
  }

  erase(options: RequestOptions = {}): Promise<Either<ProposeError, Erasure>> {
    const { context, eraser, reads, requests, writeQueue } = this.#parts;
    return this.#answered(() => erase({ ...context, eraser, reads, requests, writeQueue }, requestOptions(options)));
  }

  async repairFrom(donor: NodeId): Promise<Either<ProposalRejected, void>> {
    const refusal = await this.#parts.integrity.repairFrom(donor);
    return refusal === null ? E.right(undefined) : E.left(this.#parts.requests.rejected("InvalidRequest", refusal));
  }

  async close(options?: { readonly transferLeadership?: boolean }): Promise<void> {
    // The options are not checked, because a shutdown must never be refused.
    if (options?.transferLeadership !== false) return await closeGracefully(this.#node, {});
    const replacing = this.#parts.deletedFiles.beforeClose();
    if (replacing !== undefined) await replacing;
    this.#node.stop({ type: "Closed" });
    await this.stopped;
  }

  closeAfter(work: PendingWork): Promise<void> {
    return closeGracefully(this.#node, work);
  }

  /** Checks a request's options, and extends its timeout. Throws a `TypeError` for an invalid option. */
  #decode<Options extends RequestOptions>(given: Options): Options {
    return this.#afterListening(requestOptions(given));
  }

  /** Extends a request's timeout by the time for which this founder still listens. */
  #afterListening<Options extends RequestOptions>(options: Options): Options {
    const { delayMs } = this.#parts.forming;
    return delayMs === 0 ? options : extendTimeout(options, this.#node.settings.requestTimeoutMs, delayMs);
  }

  /** Queries the state machine, without allocating a promise if it answers synchronously. */
  #query(
    ask: () => Answer | Promise<Answer>,
    options: ReadOptions,
  ): Either<ReadError, Answer> | Promise<Either<ReadError, Answer>> {
    const { applier, releases, requests } = this.#parts;
    const { clock, requestTimeoutMs } = this.#node.settings;
    const failed = (error: unknown): Either<ReadError, never> => {
      if (error instanceof QueryTimeout) return E.left({ type: "Timeout" });
      return E.left(
        requests.rejected(error instanceof QueryNotReleased ? "NotReleased" : "QueryFailed", reasonOf(error)),
      );
    };
    try {
      const deadline = deadlineOf(clock, options, requestTimeoutMs);
      const answer = releases?.beforeQuery(deadline)?.then(() => applier.isolated(ask, deadline)) ??
        applier.isolated(ask, deadline);
      return isInstance(answer, Promise) ? answer.then(E.right<ReadError, Answer>, failed) : E.right(answer);
    } catch (error) {
      return failed(error);
    }
  }

  /** Runs a request, converting an exception caused by invalid arguments into a rejection. */
  async #answered<A>(ask: () => Promise<Either<ProposeError, A>>): Promise<Either<ProposeError, A>> {
    try {
      return await ask();
    } catch (error) {
      return E.left(this.#parts.requests.rejected("InvalidRequest", reasonOf(error)));
    }
  }

  // ---- Requests that only the leader can execute ----

  get #adminParts(): TransferParts {
    const { context, leadership, requests, rpc } = this.#parts;
    return { ...context, leadership, requests, rpc };
  }

  /** Retries only a request that was never sent, because a second reset could not be told from the first. */
  async #forwardReset(leader: NodeId, options: RequestOptions): Promise<Either<ProposeError, unknown>> {
    const call = new LeaderCall(this.#adminParts, options);
    for (;;) {
      const outcome = await call.ask(leader, { type: "ResetTime" }, { isRepeatable: false });
      if (E.isRight(outcome) || !isRejected(outcome.left, "NoLeader") || !await call.pause()) return outcome;
    }
  }

  /** Asks the leader to reset log time, and resolves with the new time once this node has applied the reset. */
  #resetTime(options: RequestOptions): TaskEither<ProposeError, number> {
    const { context: { clock, settings, signal, system }, reads, requests, stamping } = this.#parts;
    const deadline = deadlineOf(clock, options, settings.requestTimeoutMs);
    const remaining = (): RequestOptions => ({ ...options, timeoutMs: deadline - clock.now() });
    const submit = (leader: NodeId): TaskEither<ProposeError, unknown> =>
      leader === this.id
        ? pipe(() => stamping.reset(), TE.mapLeft(requests.rejected))
        : () => this.#forwardReset(leader, remaining());
    const applied = (resetsBefore: number): TaskEither<ProposeError, number> => async () => {
      while (system.time.resets === resetsBefore) {
        if (clock.now() >= deadline || signal.aborted || options.signal?.aborted) return E.left({ type: "Timeout" });
        await wait(settings.tickMs, clock, signal);
      }
      return E.right(system.time.now);
    };
    return pipe(
      () => reads.ready(options),
      TE.map(() => system.time.resets),
      TE.tap(() => pipe(() => findLeader(this.#adminParts, remaining()), TE.flatMap(submit))),
      TE.flatMap(applied),
    );
  }
}
