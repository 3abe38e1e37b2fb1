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
import type { Bytes, NodeId } from "../../../core/entry.ts";
import type { Journal } from "../diagnosis/journal.ts";
import { reasonOf } from "../problem.ts";
import { encodeEnvelope } from "../session/envelope.ts";
import type { Address, SnapshotFile } from "../storage/storage.ts";
import type { OpenTransport, TransportHandler } from "../transport/transport.ts";
import { assemble, type NodeParts, type StartedNode } from "./assemble.ts";
import { ClientSession } from "./clients/client_session.ts";
import { encodeReadably } from "./clients/readable.ts";
import { askLeader, findLeader } from "./leader/find_leader.ts";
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
} from "./raft_node.ts";
import { EffectRunner } from "./run_effects.ts";
import { statusOf } from "./status.ts";
import { stopNode } from "./stop_node.ts";
import { stopReason } from "./stop_reason.ts";
import { Ticker } from "./ticker.ts";
import { watch } from "./watch/watch.ts";
import type { WatchEvent, WatchOptions } from "./watch/watch_event.ts";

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
    const { proposals, replies } = this.#parts;
    const encoded = this.#encode(command);
    if (E.isLeft(encoded)) return Promise.resolve(encoded);
    try {
      const { idempotencyKey: key } = options;
      const data = encodeEnvelope(
        key === undefined
          ? { type: "Plain", command: encoded.right }
          : { type: "Keyed", key: checkedKey(key), command: encoded.right },
      );
      return proposals.propose(data, options, replies.reply);
    } catch (error) {
      return Promise.resolve(E.left(replies.rejected("InvalidRequest", reasonOf(error))));
    }
  }

  read(query: Query, options: ReadOptions = {}): Promise<Either<ReadError, Answer>> {
    const { reads, replies } = this.#parts;
    try {
      if (options?.consistency === "stale") return Promise.resolve(this.#query(query));
      return reads.whenReady(options, () => this.#query(query));
    } catch (error) {
      return Promise.resolve(E.left(replies.rejected("InvalidRequest", reasonOf(error))));
    }
  }

  barrier(options: Omit<ReadOptions, "consistency"> = {}): Promise<Either<ReadError, number>> {
    const { applier, reads } = this.#parts;
    return this.#answered(pipe(() => reads.ready(options), TE.map(() => applier.index)));
  }

  openSession(options: RequestOptions = {}): Promise<Either<ProposeError, Session<Command, Reply>>> {
    const { proposals, replies, settings, stopping } = this.#parts;
    const { clock, random, requestTimeoutMs, tickMs } = settings;
    const data = encodeEnvelope({ type: "Open", nonce: random.bytes(8) });
    return pipe(
      () => this.#answered(() => proposals.propose(data, options, replies.session)),
      TE.map((id) =>
        new ClientSession<Command, Reply>(id, {
          clock,
          stopping: stopping.signal,
          retryMs: tickMs,
          timeoutMs: requestTimeoutMs,
          rejected: replies.rejected,
          encode: (command) => this.#encode(command),
          propose: (data, options) => proposals.propose(data, options, replies.reply),
        })
      ),
    )();
  }

  whileLeader<A>(
    work: (signal: AbortSignal, fence: number) => Promise<A>,
    options: { readonly signal?: AbortSignal } = {},
  ): Promise<Either<ProposalRejected, A>> {
    return this.#parts.leadership.whileLeader(work, options.signal);
  }

  status(): Status {
    const {
      cluster,
      applier,
      clients,
      clocks,
      engine,
      identity,
      network,
      peerHandler,
      persistence,
      proposals,
      reads,
      snapshots,
      system,
    } = this.#parts;
    return statusOf({
      node: engine.node,
      cluster,
      identity,
      system,
      applied: applier.index,
      waiting: proposals.size + reads.size,
      transport: network.transport,
      clockAheadMs: (id) => clocks.aheadOf(id),
      clients,
      counters: {
        ...engine.counters,
        ...persistence.counters,
        ...applier.counters,
        ...reads.counters,
        ...snapshots.counters,
        ...cluster.counters,
        ...peerHandler.counters,
      },
    });
  }

  events(): AsyncIterable<NodeEvent> {
    return this.#parts.events.listen();
  }

  watch(options: WatchOptions = {}): AsyncIterable<WatchEvent<Command, Reply>> {
    const { history, reads, settings: { clock }, snapshots, stopping } = this.#parts;
    return watch({ history, snapshots, reads, clock, stopping: stopping.signal }, options);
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
      await leadership.transfer(O.none, { timeoutMs: settings.electionTick * settings.tickMs });
    }
    engine.stop({ type: "Closed" });
    await this.stopped;
  }

  /** Queries the state machine, without allocating a promise if it answers synchronously. */
  #query(query: Query): Either<ReadError, Answer> | Promise<Either<ReadError, Answer>> {
    const { applier, replies, settings: { stateMachine } } = this.#parts;
    const failed = (error: unknown): Either<ReadError, never> =>
      E.left(replies.rejected("QueryFailed", reasonOf(error)));
    try {
      const answer = stateMachine.query(query, { time: applier.time });
      return answer instanceof Promise ? answer.then(E.right<ReadError, Answer>, failed) : E.right(answer);
    } catch (error) {
      return failed(error);
    }
  }

  /** Encodes a command, checking that it decodes again and fits the size limit. */
  #encode(command: Command): Either<ProposeError, Bytes> {
    const { replies, settings: { mostCommandBytes, stateMachine } } = this.#parts;
    const encoded = encodeReadably(stateMachine.codec.command, command);
    if (E.isLeft(encoded)) return E.left(replies.rejected("InvalidRequest", encoded.left));
    return encoded.right.length > mostCommandBytes ? E.left(replies.rejected("TooLarge")) : encoded;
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
    const { addressChanges, compaction, engine, leaderClient, leadership, membership, proposals, reads, settings } =
      this.#parts;
    const now = settings.clock.now();
    this.#parts.standstill.awakeMs();
    this.#parts.persistence.tick();
    this.#parts.splitVote.tick();
    this.#parts.patience.tick();
    proposals.expire(now);
    reads.expire(now);
    leadership.tick(now);
    leaderClient.expire(now);
    compaction.cutIfDue();
    this.#timePasses();
    this.#parts.clocks.tick();
    this.#parts.clients.tick();
    this.#parts.selfWatch.tick();
    this.#parts.failedRequests.tick();
    this.#parts.journal.tick();
    void addressChanges.replicate();
    void membership.keepPromises();
    this.#parts.cluster.tick();
    engine.runNow();
  }

  /** It asks the state machine what falls due. */
  #timePasses(): void {
    try {
      this.#parts.stamping.tick();
    } catch (error) {
      this.#parts.engine.stop(stopReason(error, "StateMachineFailed"));
    }
  }

  async #stop(reason: StopReason): Promise<void> {
    this.#ticker?.stop();
    await stopNode(this.#parts, reason);
    this.#resolveStopped(reason);
  }
}

/** Validates an idempotency key. Distinct malformed keys could otherwise encode to the same bytes. */
function checkedKey(key: string): string {
  if (typeof key === "string" && key !== "" && key.length <= 128 && key.isWellFormed()) return key;
  throw new TypeError("`idempotencyKey` must be a well-formed string of 1 to 128 characters.");
}
