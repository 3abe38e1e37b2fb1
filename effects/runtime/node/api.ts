// Implements `RaftNode`, the application's handle on a running node. Writes and reads go straight to their queues.
// Administrative requests are routed to the leader here.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import type { ConfigurationIds } from "../../../core/configuration.ts";
import { type NodeId, proposal } from "../../../core/entry.ts";
import { bindContext } from "../async_context.ts";
import { wait } from "../clock/clock.ts";
import type { Journal } from "../diagnosis/journal.ts";
import { reasonOf } from "../problem.ts";
import { isInstance } from "../realm.ts";
import { encodeEnvelope } from "../session/envelope.ts";
import { MAY_STREAM } from "./replica/snapshots.ts";
import type { SnapshotFile } from "../storage/storage.ts";
import { QueryTimeout } from "./replica/apply.ts";
import { ClientSession } from "./requests/client_session.ts";
import { supports } from "./state/cluster_record.ts";
import { deadlineOf, extendTimeout, leaderOf } from "./state/engine.ts";
import type { JobRecord } from "./leadership/job_record.ts";
import { Respite } from "./respite.ts";
import type { LeadershipEvent } from "../../../core/leadership/view.ts";
import { transferBefore } from "../../../core/leadership/member_change.ts";
import type { PlannedReason } from "../../../core/leadership/reasons.ts";
import { configurationAfter, explainRejection, validateChanges } from "./forming/membership.ts";
import { closeGracefully, type PendingWork } from "./graceful_close.ts";
import type { RunningNode } from "./node.ts";
import type { PeerRequest, PeerResponses } from "./peers/peer_rpc.ts";
import type {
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
import type { NodeForming } from "./forming/node_forming.ts";
import { statusOf } from "./status.ts";
import { watch } from "./requests/watch.ts";

export class NodeHandle<Command, Reply, Query, Answer> implements RaftNode<Command, Reply, Query, Answer> {
  readonly id: NodeId;
  readonly stopped: Promise<StopReason>;
  readonly #node: RunningNode<Command, Reply, Query, Answer>;
  readonly #hasProgramQuery: boolean;

  constructor(node: RunningNode<Command, Reply, Query, Answer>, hasProgramQuery = false) {
    this.#hasProgramQuery = hasProgramQuery;
    this.id = node.context.identity.id;
    this.stopped = node.stopped;
    this.#node = node;
  }

  /** Read by `doctor` and the status page. It is not part of `RaftNode`. */
  get journal(): Journal {
    return this.#node.context.journal;
  }

  /** Whether `status().lead` is set, without building the status. It is not part of `RaftNode`. */
  get hasLeader(): boolean {
    return O.isSome(leaderOf(this.#node.node));
  }

  /** For the entry points that close or restart their node. It is not part of `RaftNode`. */
  get forming(): Pick<NodeForming, "delayMs" | "outage" | "restarts" | "view" | "whyLeaderless"> {
    return this.#node.forming;
  }

  /** Declares that this process has a job, and returns the record of its runs. It is not part of `RaftNode`. */
  recordJob(): JobRecord {
    this.#node.job.enable();
    return this.#node.job;
  }

  /** Aborts when the leadership under which work last started ends. It is not part of `RaftNode`. */
  tenure(): AbortSignal {
    return this.#node.leaderWork.tenure;
  }

  /** Creates the pauses between the blocking steps of a job. It is not part of `RaftNode`. */
  newRespite(): Respite {
    const { context, forming, pauses } = this.#node;
    return new Respite({ ...context, forming, pauses });
  }

  /** Reports the end of a write that may have taken several entries. It is not part of `RaftNode`. */
  writeEnded(beganAt: number): void {
    this.#node.selfWatch.writeEnded(beganAt);
  }

  /** Reports a job's progress, and resolves when any resulting transfer has ended. It is not part of `RaftNode`. */
  notifyLeadership(event: LeadershipEvent): Promise<unknown> {
    return this.#node.leadership.notify(event);
  }

  /**
   * Resolves when the entries that are known to be committed have been applied. It is not part of `RaftNode`. It runs the
   * turns itself, because a simulated clock may not advance until the start has been awaited.
   */
  async replayed(): Promise<void> {
    const { applier, context: { clock, signal }, node: { commit } } = this.#node;
    while (applier.index < commit && applier.corruption === null && !signal.aborted) {
      const { index } = applier;
      this.#node.runNow();
      await new Promise<void>((resolve) => applier.whenAtRest(resolve));
      if (applier.index === index) await wait(1, clock, signal);
    }
  }

  propose(command: Command, options: RequestOptions = {}): Promise<Either<ProposeError, Reply>> {
    const { writeQueue, requests } = this.#node;
    try {
      return writeQueue.addCommand(command, this.#afterListening(options), requests.reply);
    } catch (error) {
      return Promise.resolve(E.left(requests.rejected("InvalidRequest", reasonOf(error))));
    }
  }

  read(query: Query, options: ReadOptions = {}): Promise<Either<ReadError, Answer>> {
    const { applier, reads, requests, settings: { stateMachine } } = this.#node;
    const ask = (): Answer | Promise<Answer> => stateMachine.query(query, { time: applier.time });
    try {
      if (options?.consistency === "stale") return Promise.resolve(this.#query(ask, options));
      const askLater = this.#hasProgramQuery ? bindContext(ask) : ask;
      return reads.whenReady(this.#afterListening(options), () => this.#query(askLater, options));
    } catch (error) {
      return Promise.resolve(E.left(requests.rejected("InvalidRequest", reasonOf(error))));
    }
  }

  barrier(options: Omit<ReadOptions, "consistency"> = {}): Promise<Either<ReadError, number>> {
    const { applier, reads } = this.#node;
    return this.#answered(
      pipe(
        () => reads.ready(this.#afterListening(options)),
        TE.filterOrElseW(
          () => applier.corruption === null,
          (): ReadError => ({ type: "Unknown", message: "This node's state is corrupt and awaits repair." }),
        ),
        TE.map(() => applier.index),
      ),
    );
  }

  openSession(options: RequestOptions = {}): Promise<Either<ProposeError, Session<Command, Reply>>> {
    const { context, requests, settings, writeQueue } = this.#node;
    const { clock, random, requestTimeoutMs, tickMs } = settings;
    const open = (options: RequestOptions): Promise<Either<ProposeError, number>> =>
      writeQueue.add(proposal(encodeEnvelope({ type: "Open", nonce: random.bytes(8) })), options, requests.session);
    return pipe(
      () => this.#answered(() => open(this.#afterListening(options))),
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
    return this.#node.leaderWork.run(work, options.signal);
  }

  now(): number {
    return this.#node.time.best();
  }

  resetTime(options: RequestOptions = {}): Promise<Either<ProposeError, number>> {
    return this.#answered(() => this.#resetTime(options)());
  }

  status(): Status {
    return statusOf(this.#node);
  }

  events(): AsyncIterable<NodeEvent> {
    return this.#node.context.events.listen();
  }

  watch(options: WatchOptions = {}): AsyncIterable<WatchEvent<Command, Reply>> {
    const { cluster, context: { clock, logger, signal }, history, reads, snapshots } = this.#node;
    const parts = { history, snapshots, reads, clock, cluster, logger, stopping: signal };
    return watch(parts, options);
  }

  setLeaderPriority(priority: number): void {
    if (!Number.isSafeInteger(priority) || priority < 0) {
      throw new RangeError(`priority must be a non-negative integer, got ${priority}`);
    }
    void this.#node.leadership.notify({ type: "PrioritySet", priority });
  }

  transferLeadership(to?: NodeId, options: RequestOptions = {}): Promise<Either<ProposeError, NodeId>> {
    return this.#transfer(to, "Requested", this.#afterListening(options));
  }

  #transfer(
    to: NodeId | undefined,
    reason: PlannedReason,
    options: RequestOptions,
    removed: readonly NodeId[] = [],
  ): Promise<Either<ProposeError, NodeId>> {
    const { leadership } = this.#node;
    const request = { to: O.fromNullable(to), reason, removed };
    return this.#answered(pipe(
      this.#findLeader(options),
      TE.flatMap((leader) =>
        leader === this.id
          ? () => leadership.transfer(request, options)
          : this.#askLeader(leader, leadership.requestFor(leader, request), options)
      ),
    ));
  }

  changeMembers(changes: MemberChanges, options: RequestOptions = {}): Promise<Either<ProposeError, ConfigurationIds>> {
    return this.#answered(this.#changeMembers(changes, this.#afterListening(options)));
  }

  compact(): Promise<number> {
    return this.#node.compaction.compact();
  }

  backup(options: RequestOptions = {}): Promise<Either<ReadError, SnapshotFile>> {
    const { reads, snapshots } = this.#node;
    return pipe(
      () => this.#answered(() => reads.ready(this.#afterListening(options))),
      TE.flatMap(() => async () =>
        E.fromOption((): ReadError => ({
          type: "Unknown",
          message: "Cannot create a snapshot. See the log for the cause.",
        }))(
          await (MAY_STREAM in options ? snapshots.file() : snapshots.seekableFile()),
        )
      ),
    )();
  }

  async repairFrom(donor: NodeId): Promise<Either<ProposalRejected, void>> {
    const refusal = await this.#node.integrity.repairFrom(donor);
    return refusal === null ? E.right(undefined) : E.left(this.#node.requests.rejected("InvalidRequest", refusal));
  }

  async close(
    { handOver = true, transferLeadership = handOver }: {
      readonly handOver?: boolean;
      readonly transferLeadership?: boolean;
    } = {},
  ): Promise<void> {
    if (transferLeadership) return await closeGracefully(this.#node, {});
    this.#node.stop({ type: "Closed" });
    await this.stopped;
  }

  /** `close` for a program's member. It is not part of `RaftNode`. */
  closeAfter(work: PendingWork): Promise<void> {
    return closeGracefully(this.#node, work);
  }

  /** Extends a request's timeout by the time for which this founder still listens. */
  #afterListening<Options extends RequestOptions>(options: Options): Options {
    const { forming: { delayMs }, settings } = this.#node;
    return delayMs === 0 ? options : extendTimeout(options, settings.requestTimeoutMs, delayMs);
  }

  /** Queries the state machine, without allocating a promise if it answers synchronously. */
  #query(
    ask: () => Answer | Promise<Answer>,
    options: ReadOptions,
  ): Either<ReadError, Answer> | Promise<Either<ReadError, Answer>> {
    const { applier, requests, settings: { clock, requestTimeoutMs } } = this.#node;
    const failed = (error: unknown): Either<ReadError, never> =>
      E.left(error instanceof QueryTimeout ? { type: "Timeout" } : requests.rejected("QueryFailed", reasonOf(error)));
    try {
      const answer = applier.isolated(ask, deadlineOf(clock, options, requestTimeoutMs));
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
      return E.left(this.#node.requests.rejected("InvalidRequest", reasonOf(error)));
    }
  }

  // ---- Requests that only the leader can execute ----

  /** Waits until a leader is known, which may be this node. Fails with `NoLeader` at the deadline. */
  #findLeader(options: RequestOptions): TaskEither<ProposeError, NodeId> {
    const { context: { clock, engine, signal }, requests, settings: { requestTimeoutMs, tickMs } } = this.#node;
    return async () => {
      const deadline = deadlineOf(clock, options, requestTimeoutMs);
      while (O.isNone(engine.node.lead)) {
        const gaveUp = signal.aborted || options.signal?.aborted || clock.now() >= deadline;
        if (gaveUp) return E.left(requests.rejected("NoLeader"));
        await wait(tickMs, clock, signal);
      }
      return signal.aborted ? E.left(requests.rejected("Aborted")) : E.right(engine.node.lead.value);
    };
  }

  /** Sends a request to a remote leader, retrying until the deadline while it is unreachable. */
  #askLeader<T extends PeerRequest["type"]>(
    leader: NodeId,
    request: PeerRequest & { readonly type: T },
    options: RequestOptions,
    { retryUnanswered = false }: { readonly retryUnanswered?: boolean } = {},
  ): TaskEither<ProposeError, PeerResponses[T]> {
    const { context: { clock, signal }, requests, rpc, settings: { requestTimeoutMs, tickMs } } = this.#node;
    return async () => {
      const deadline = deadlineOf(clock, options, requestTimeoutMs);
      for (let wasUnanswered = false;;) {
        const response = await rpc.ask<T>(leader, request, options);
        wasUnanswered ||= O.isNone(response);
        const mayRetry = O.isNone(response)
          ? retryUnanswered
          : E.isLeft(response.value) && response.value.left === "NoLeader";
        if (!mayRetry || clock.now() + tickMs >= deadline || options.signal?.aborted || signal.aborted) {
          // The rejection of a retry says nothing about an earlier attempt.
          if (O.isNone(response) || (wasUnanswered && E.isLeft(response.value))) {
            return E.left({ type: "Unknown", message: "The leader did not answer." });
          }
          return pipe(response.value, E.mapLeft(requests.rejected));
        }
        await wait(tickMs, clock, signal);
      }
    };
  }

  #changeMembers(changes: MemberChanges, options: RequestOptions): TaskEither<ProposeError, ConfigurationIds> {
    const { cluster, confirmation, context: { clock, engine }, membership, network, reads, requests, settings } =
      this.#node;
    const deadline = deadlineOf(clock, options, settings.requestTimeoutMs);
    const isRemoved = (id: NodeId): boolean => changes.remove?.includes(id) ?? false;
    const target = (): ConfigurationIds => configurationAfter(engine.node.configuration, changes);
    // A removed leader cannot confirm a change by a retry, but this node may have applied the change itself.
    const isCommitted = (leader: NodeId): boolean =>
      isRemoved(leader) && isRemoved(this.id) &&
      engine.node.configuration.voters.toSorted().join() === target().voters.toSorted().join();
    const forward = (leader: NodeId): TaskEither<ProposeError, ConfigurationIds> => {
      // An older leader has no quorum check and cannot decode the flag.
      const force = changes.force === true && supports(cluster.versionOf(leader), "forcedChange");
      // The leader disconnects a node that it removes, so the response may be lost. A retry confirms the removal.
      const retryUnanswered = isRemoved(this.id);
      return pipe(
        this.#askLeader(leader, { type: "Members", changes: { ...changes, force } }, options, { retryUnanswered }),
        TE.orElseW((error) => error.type === "Unknown" && isCommitted(leader) ? TE.right(null) : TE.left(error)),
        TE.flatMap(() =>
          isRemoved(this.id)
            ? TE.right(target()) // a removed node receives no more entries
            : pipe(() => reads.ready(options), TE.map((): ConfigurationIds => engine.node.configuration))
        ),
      );
    };
    return pipe(
      TE.fromIO(() => validateChanges(changes, network.transport?.address ?? "", this.status().members)),
      TE.flatMapEither((error) => error === null ? E.right(null) : E.left(requests.rejected("InvalidRequest", error))),
      TE.flatMap(() => this.#findLeader(options)),
      TE.flatMap((leader) => this.#leaderFor(changes, leader, options)),
      TE.flatMap((leader) =>
        pipe(
          leader === this.id ? () => membership.change(changes, options) : forward(leader),
          TE.tap(({ voters }) =>
            isRemoved(leader) && isRemoved(this.id) ? this.#removalIsKnown(voters, deadline, options) : TE.right(null)
          ),
          TE.tapTask(() => () => confirmation.confirm(leader, deadline, options.signal)),
        )
      ),
      TE.mapLeft((error) => explainRejection(error, engine.node.configuration, changes)),
    );
  }

  /** The node that executes `changes`: a successor if `leader` loses its vote, or `leader` itself if the transfer fails. */
  #leaderFor(changes: MemberChanges, leader: NodeId, options: RequestOptions): TaskEither<ProposeError, NodeId> {
    const { context: { engine }, membership } = this.#node;
    const transfer = transferBefore({
      leader,
      voters: engine.node.configuration.voters,
      removed: changes.remove ?? [],
      demoted: [...changes.learners?.keys() ?? []],
    });
    if (O.isNone(transfer)) return TE.right(leader);
    const { avoid, isDemotion } = transfer.value;
    const successor = pipe(
      () => this.#transfer(undefined, "Removal", options, avoid),
      TE.orElse(() => TE.right(leader)),
    );
    if (!isDemotion || leader !== this.id) return successor;
    // Programs rely on a leader demoting itself within their own timeout, and with `force` even without a quorum.
    return pipe(
      () => membership.prepareForSuccessor(changes, options),
      TE.flatMap((hasQuorum) => hasQuorum ? successor : TE.right(leader)),
    );
  }

  /**
   * Waits until one of the remaining `voters` reports that this node is removed. If the leader was removed too, they need
   * its vote until one of them has learned of the change, so the caller must not stop it earlier.
   */
  #removalIsKnown(
    voters: readonly NodeId[],
    deadline: number,
    options: RequestOptions,
  ): TaskEither<ProposeError, null> {
    const { cluster, context: { clock, signal, system }, settings } = this.#node;
    return async () => {
      // Older releases do not report removals.
      while (
        supports(system.cluster.version, "record") && !voters.some((id) => cluster.local.removalReporters.has(id))
      ) {
        if (clock.now() >= deadline || signal.aborted || options.signal?.aborted) return E.left({ type: "Timeout" });
        await wait(settings.tickMs, clock, signal);
      }
      return E.right(null);
    };
  }

  /** Asks the leader to reset log time, and resolves with the new time once this node has applied the reset. */
  #resetTime(options: RequestOptions): TaskEither<ProposeError, number> {
    const { context: { clock, signal, system }, reads, requests, settings, stamping } = this.#node;
    const deadline = deadlineOf(clock, options, settings.requestTimeoutMs);
    const remaining = (): RequestOptions => ({ ...options, timeoutMs: deadline - clock.now() });
    const submit = (leader: NodeId): TaskEither<ProposeError, unknown> =>
      leader === this.id
        ? pipe(() => stamping.reset(), TE.mapLeft(requests.rejected))
        : this.#askLeader(leader, { type: "ResetTime" }, remaining());
    const applied = (resetsBefore: number): TaskEither<ProposeError, number> => async () => {
      while (system.time.resets === resetsBefore) {
        if (clock.now() >= deadline || signal.aborted || options.signal?.aborted) return E.left({ type: "Timeout" });
        await wait(settings.tickMs, clock, signal);
      }
      return E.right(system.time.now);
    };
    return pipe(
      () => reads.ready(options),
      TE.filterOrElseW(
        () => stamping.canReset,
        () => requests.rejected("InvalidRequest", "Upgrade every member before resetting log time."),
      ),
      TE.map(() => system.time.resets),
      TE.tap(() => pipe(this.#findLeader(remaining()), TE.flatMap(submit))),
      TE.flatMap(applied),
    );
  }
}
