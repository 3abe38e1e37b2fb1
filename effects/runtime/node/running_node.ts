/**
 * Implements `RaftNode` on top of the assembled components.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { ConfigurationIds } from "../../../core/configuration.ts";
import type { NodeId } from "../../../core/entry.ts";
import { dateOf } from "../clock/clock.ts";
import { wait } from "../clock/wait.ts";
import type { Journal } from "../diagnosis/journal.ts";
import { reasonOf } from "../problem.ts";
import { encodeEnvelope } from "../session/envelope.ts";
import type { Address, SnapshotFile } from "../storage/storage.ts";
import type { OpenTransport, TransportHandler } from "../transport/transport.ts";
import { assemble, type NodeParts, type StartedNode } from "./assemble.ts";
import { ClientSession } from "./client_session.ts";
import { deadlineOf } from "./engine.ts";
import { askLeader, findLeader } from "./leader/find_leader.ts";
import { resetTime } from "./leader/reset_time.ts";
import { QueryTimeout } from "./apply.ts";
import { changeMembers } from "./members/change_members.ts";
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
} from "./raft_node.ts";
import { EffectRunner } from "./run_effects.ts";
import { statusOf } from "./status.ts";
import { stopNode } from "./stop_node.ts";
import { stopReason } from "./failures.ts";
import { Ticker } from "./ticker.ts";
import { watch } from "./watch.ts";
import { tickComponents } from "./wiring/tick.ts";

/** How long a closing leader keeps serving after it has transferred leadership. */
const MAX_DRAIN_MS = 100;

export class RunningNode<Command, Reply, Query, Answer> implements RaftNode<Command, Reply, Query, Answer> {
  readonly id: NodeId;
  readonly stopped: Promise<StopReason>;
  readonly #parts: NodeParts<Command, Reply, Query, Answer>;
  #ticker: Ticker | null = null;
  #resolveStopped: (reason: StopReason) => void = () => {};

  /** The node is idle until `run` is called. */
  constructor(started: StartedNode<Command, Reply, Query, Answer>) {
    this.id = started.identity.id;
    this.stopped = new Promise((resolve) => this.#resolveStopped = resolve);
    this.#parts = assemble(started);
  }

  /** The handler for incoming peer traffic. */
  get handler(): TransportHandler {
    return this.#parts.peerHandler;
  }

  /** The components that answer handshakes and probes. */
  get parts(): Pick<NodeParts<Command, Reply, Query, Answer>, "cluster" | "joins"> {
    const { cluster, joins } = this.#parts;
    return { cluster, joins };
  }

  get journal(): Journal {
    return this.#parts.journal;
  }

  /** Records the address that a member announced. */
  met(id: NodeId, address: Address): void {
    this.#parts.network.announced(id, address);
  }

  run(transport: OpenTransport): void {
    const { engine, network, outbox, settings } = this.#parts;
    const { address, clock, peers, random, tickMs } = settings;
    network.open(transport);
    for (const [id, there] of peers) network.announced(id, there);
    if (address !== undefined) network.announced(this.id, address);
    this.#ticker = new Ticker({ engine, clock, random, tickMs, onTick: () => this.#tick() });
    engine.begin(new EffectRunner(this.#parts, (reason) => void this.#stop(reason)), outbox);
  }

  propose(command: Command, options: RequestOptions = {}): Promise<Either<ProposeError, Reply>> {
    const { proposalQueue, replies } = this.#parts;
    try {
      return proposalQueue.addCommand(command, options, replies.reply);
    } catch (error) {
      return Promise.resolve(E.left(replies.rejected("InvalidRequest", reasonOf(error))));
    }
  }

  read(query: Query, options: ReadOptions = {}): Promise<Either<ReadError, Answer>> {
    const { reads, replies } = this.#parts;
    try {
      if (options?.consistency === "stale") return Promise.resolve(this.#query(query, options));
      return reads.whenReady(options, () => this.#query(query, options));
    } catch (error) {
      return Promise.resolve(E.left(replies.rejected("InvalidRequest", reasonOf(error))));
    }
  }

  barrier(options: Omit<ReadOptions, "consistency"> = {}): Promise<Either<ReadError, number>> {
    const { applier, reads } = this.#parts;
    return this.#answered(
      pipe(
        () => reads.ready(options),
        TE.filterOrElseW(
          () => applier.corruption === null,
          (): ReadError => ({ type: "Unknown", message: "This node's state is corrupt and awaits repair." }),
        ),
        TE.map(() => applier.index),
      ),
    );
  }

  openSession(options: RequestOptions = {}): Promise<Either<ProposeError, Session<Command, Reply>>> {
    const { proposals, replies, settings, stopping } = this.#parts;
    const { clock, random, requestTimeoutMs, tickMs } = settings;
    const open = (options: RequestOptions): Promise<Either<ProposeError, number>> =>
      proposals.propose(encodeEnvelope({ type: "Open", nonce: random.bytes(8) }), options, replies.session);
    return pipe(
      () => this.#answered(() => open(options)),
      TE.map((id) =>
        new ClientSession<Command, Reply>(id, {
          clock,
          stopping: stopping.signal,
          retryMs: tickMs,
          timeoutMs: requestTimeoutMs,
          rejected: replies.rejected,
          encode: this.#parts.encode,
          open,
          propose: (data, options) => proposals.propose(data, options, replies.reply),
        })
      ),
    )();
  }

  whileLeader<A>(
    work: (signal: AbortSignal, fence: number) => Promise<A>,
    options: { readonly signal?: AbortSignal } = {},
  ): Promise<Either<ProposalRejected, A>> {
    return this.#parts.leaderWork.run(work, options.signal);
  }

  now(): number {
    const { settings, time } = this.#parts;
    return time.isKnown ? time.now() : Math.max(time.now(), dateOf(settings.clock));
  }

  resetTime(options: RequestOptions = {}): Promise<Either<ProposeError, number>> {
    return this.#answered(() => resetTime(this.#parts, options)());
  }

  status(): Status {
    return statusOf(this.#parts);
  }

  events(): AsyncIterable<NodeEvent> {
    return this.#parts.events.listen();
  }

  watch(options: WatchOptions = {}): AsyncIterable<WatchEvent<Command, Reply>> {
    const { cluster, history, reads, settings: { clock, logger }, snapshots, stopping } = this.#parts;
    const parts = { history, snapshots, reads, clock, cluster, logger, stopping: stopping.signal };
    return watch(parts, options);
  }

  transferLeadership(to?: NodeId, options: RequestOptions = {}): Promise<Either<ProposeError, NodeId>> {
    const target = O.fromNullable(to);
    return this.#answered(pipe(
      findLeader(this.#parts, options),
      TE.flatMap((leader) =>
        leader === this.id ? () => this.#parts.leadership.transfer(target, options) : pipe(
          askLeader(this.#parts, leader, { request: { type: "Transfer", to: target }, options }),
          TE.map(({ index }) => index),
        )
      ),
    ));
  }

  changeMembers(changes: MemberChanges, options: RequestOptions = {}): Promise<Either<ProposeError, ConfigurationIds>> {
    return this.#answered(changeMembers(this, this.#parts, changes, options));
  }

  compact(): Promise<number> {
    return this.#parts.compaction.compact();
  }

  backup(options: RequestOptions = {}): Promise<Either<ReadError, SnapshotFile>> {
    const { reads, snapshots } = this.#parts;
    return pipe(
      () => this.#answered(() => reads.ready(options)),
      TE.flatMap(() => async () =>
        E.fromOption((): ReadError => ({
          type: "Unknown",
          message: "Cannot create a snapshot. See the log for the cause.",
        }))(
          await snapshots.file(),
        )
      ),
    )();
  }

  async close({ handOver = true }: { readonly handOver?: boolean } = {}): Promise<void> {
    const { engine, leadership, settings, stopping } = this.#parts;
    const { node } = engine;
    if (handOver && !stopping.signal.aborted && node.role === "leader" && node.configuration.voters.length > 1) {
      await leadership.transfer(O.none, { timeoutMs: settings.electionMs });
      // Requests forwarded during the transfer need an answer, or their outcome would be unknown.
      await wait(Math.min(settings.tickMs, MAX_DRAIN_MS), settings.clock, stopping.signal);
    }
    engine.stop({ type: "Closed" });
    await this.stopped;
  }

  /** Queries the state machine, without allocating a promise if it answers synchronously. */
  #query(query: Query, options: ReadOptions): Either<ReadError, Answer> | Promise<Either<ReadError, Answer>> {
    const { applier, replies, settings: { clock, requestTimeoutMs, stateMachine } } = this.#parts;
    const failed = (error: unknown): Either<ReadError, never> =>
      E.left(error instanceof QueryTimeout ? { type: "Timeout" } : replies.rejected("QueryFailed", reasonOf(error)));
    try {
      const answer = applier.isolated(
        () => stateMachine.query(query, { time: applier.time }),
        deadlineOf(clock, options, requestTimeoutMs),
      );
      return answer instanceof Promise ? answer.then(E.right<ReadError, Answer>, failed) : E.right(answer);
    } catch (error) {
      return failed(error);
    }
  }

  /** Runs a request, converting an exception caused by invalid arguments into a rejection. */
  async #answered<A>(ask: () => Promise<Either<ProposeError, A>>): Promise<Either<ProposeError, A>> {
    try {
      return await ask();
    } catch (error) {
      return E.left(this.#parts.replies.rejected("InvalidRequest", reasonOf(error)));
    }
  }

  #tick(): void {
    const { engine } = this.#parts;
    try {
      tickComponents(this.#parts);
    } catch (error) {
      engine.stop(stopReason(error, "Failed")); // an exception in a timer would end the whole process
    }
    engine.runNow();
  }

  async #stop(reason: StopReason): Promise<void> {
    this.#ticker?.stop();
    this.#parts.network.timing.stop();
    await stopNode(this.#parts, reason);
    this.#resolveStopped(reason);
  }
}
