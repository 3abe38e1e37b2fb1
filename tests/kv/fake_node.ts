// A fake node for tests of the servers: a real state machine without Raft, with injectable delays and failures.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { type ConfigurationIds, NO_MEMBERS, ofVoters } from "../../core/configuration.ts";
import type { Bytes, NodeId } from "../../core/entry.ts";
import type { Snapshot } from "../../core/snapshot.ts";
import type { RespNode } from "../../effects/kv/redis/mod.ts";
import type { Clock } from "../../effects/base/clock/clock.ts";
import { SimulatedClock } from "../../effects/base/clock/simulated_clock.ts";
import { Journal } from "../../effects/runtime/diagnosis/journal.ts";
import type { KvNode } from "../../effects/kv/http/mod.ts";
import type { KvCommand, KvReply } from "../../effects/kv/machine/command.ts";
import { kvCommandCodec } from "../../effects/kv/machine/command_codec.ts";
import type { KvAnswer, KvQuery } from "../../effects/kv/machine/query.ts";
import { asLatin1 } from "../../effects/kv/engine/words.ts";
import { kvStateMachine, memoryStore } from "../../effects/kv/mod.ts";
import type {
  MemberChanges,
  ProposalRejected,
  ProposeError,
  ReadError,
  ReadOptions,
  RequestOptions,
  Status,
  StopReason,
  WatchEvent,
  WatchOptions,
  WhyRejected,
} from "../../effects/runtime/node/contract/raft_node.ts";
import type { SnapshotFile } from "../../effects/runtime/storage/storage.ts";

/** The status of node 1, which leads a cluster of two voters and a learner. */
export const STATUS: Status = {
  cluster: "00112233aabbccdd",
  id: 1,
  incarnation: "0123456789abcdef",
  address: "127.0.0.1:7001",
  role: "leader",
  term: 7,
  vote: O.some(1),
  lead: O.some(1),
  last: 12,
  first: 3,
  stable: 11,
  commit: 10,
  applied: 9,
  snapshot: 2,
  time: 1,
  configuration: { ...NO_MEMBERS, voters: [1, 2], learners: [3] },
  members: [
    { id: 1, address: O.some("127.0.0.1:7001"), part: "voter", match: O.some(12), connected: false },
    { id: 2, address: O.some("127.0.0.1:7002"), part: "voter", match: O.some(10), connected: true, clockAheadMs: 250 },
    { id: 3, address: O.none, part: "learner", match: O.none, connected: false },
  ],
  waiting: 4,
  counters: { syncs: 21, slowSyncs: 1, appliedEntries: 9, somethingElse: 5 },
};

/** The status of node 1, which leads three voters at cluster version 3. */
const THREE_VOTERS: Status = {
  cluster: "0123456789abcdef",
  id: 1,
  incarnation: "fedcba9876543210",
  address: "127.0.0.1:7001",
  role: "leader",
  term: 3,
  vote: O.some(1),
  lead: O.some(1),
  last: 12,
  first: 2,
  stable: 12,
  commit: 11,
  applied: 10,
  snapshot: 1,
  time: 1,
  clusterVersion: 8,
  configuration: ofVoters(1, 2, 3),
  members: [1, 2, 3].map((id) => ({
    id,
    address: O.some(`127.0.0.1:700${id}`),
    part: "voter",
    match: O.some(12 - id),
    connected: id !== 3,
  })),
  waiting: 0,
  counters: { elections: 1 },
};

/** A clock that never asks work to pause. */
const IMMEDIATE: Clock = {
  now: () => 0,
  soon: queueMicrotask,
  after: () => () => {},
};

/** A recorded call to the node. */
export type Asked =
  | { readonly type: "propose"; readonly command: KvCommand; readonly options: RequestOptions }
  | { readonly type: "read"; readonly query: KvQuery; readonly options: ReadOptions }
  | { readonly type: "change"; readonly changes: MemberChanges; readonly options: RequestOptions }
  | { readonly type: "backup"; readonly options: RequestOptions }
  | { readonly type: "transfer"; readonly to: NodeId | undefined; readonly options: RequestOptions };

export class FakeNode implements KvNode, RespNode {
  readonly id = 1;
  readonly journal = new Journal({ clock: new SimulatedClock(), tell: () => {} });
  /** Every request, in order. */
  readonly asked: Asked[] = [];
  readonly stopped: Promise<StopReason>;
  readonly stop: (reason: StopReason) => void;
  /** If set, every request fails with this error. */
  failure: Option<ProposeError> = O.none;
  /** If set, every request calls it to throw an exception. */
  defect: (() => never) | undefined;
  /** If set, requests wait for this promise before they run. */
  gate: Promise<void> | undefined;
  /** While it is true, each request waits for its own `release`. */
  held = false;
  /** Called at the beginning of every proposal. */
  proposing: () => void = () => {};
  /** Commands and replies by idempotency key. An empty command models a key stored by an older release. */
  readonly done = new Map<string, { readonly command: string; readonly reply: KvReply }>();
  /** Overrides parts of the status. */
  about: Partial<Status> = {};
  /** The file that `backup` returns. */
  file: FakeFile = new FakeFile(new Uint8Array(0));
  /** The time of the log. */
  time = 0;
  /** The number of active watches. */
  watchers = 0;
  readonly #status: Status;
  readonly #machine: ReturnType<typeof kvStateMachine>;
  readonly #waiting: (() => void)[] = [];
  readonly #events: WatchEvent<KvCommand, KvReply>[] = [];
  readonly #sleeping: (() => void)[] = [];
  #applied = 0;

  constructor(status: Status = THREE_VOTERS, { keepsCollections = true } = {}) {
    this.#machine = kvStateMachine(Object.assign(memoryStore({ clock: IMMEDIATE }), { keepsCollections }));
    const { promise, resolve } = Promise.withResolvers<StopReason>();
    this.stopped = promise;
    this.stop = resolve;
    this.#status = status;
  }

  /** Everything that was proposed and read, except the entry with which a server shares its memory budget. */
  get operations(): (KvCommand | KvQuery)[] {
    return this.asked.flatMap<KvCommand | KvQuery>((one) =>
      one.type === "propose" ? [one.command] : one.type === "read" ? [one.query] : []
    ).filter((one) =>
      one.type !== "Run" ||
      one.calls[0].requests[0]?.slice(0, 2).map((word) => asLatin1(word)).join() !== "config,budget"
    );
  }

  /** The consistency of each read. */
  get consistencies(): string[] {
    return this.asked.flatMap((one) => one.type === "read" ? [one.options.consistency ?? "linearizable"] : []);
  }

  get changes(): MemberChanges[] {
    return this.asked.flatMap((one) => one.type === "change" ? [one.changes] : []);
  }

  /** The target of each transfer. */
  get transfers(): (NodeId | undefined)[] {
    return this.asked.flatMap((one) => one.type === "transfer" ? [one.to] : []);
  }

  get waiting(): number {
    return this.#waiting.length;
  }

  /** Releases the oldest `count` held requests, or all of them. */
  release(count: number = this.#waiting.length): void {
    for (const go of this.#waiting.splice(0, count)) go();
  }

  /** Releases the newest held request. */
  releaseLast(): void {
    this.#waiting.pop()?.();
  }

  async propose(command: KvCommand, options: RequestOptions = {}): Promise<Either<ProposeError, KvReply>> {
    this.asked.push({ type: "propose", command, options });
    this.proposing();
    await this.#turn();
    if (O.isSome(this.failure)) return E.left(this.failure.value);
    const { idempotencyKey: key } = options;
    if (key === undefined) return E.right(await this.#apply(command));
    const bytes = kvCommandCodec.encode(command).toHex();
    const { command: first, reply } = this.done.get(key) ?? { command: bytes, reply: await this.#apply(command) };
    this.done.set(key, { command: first, reply });
    return first === bytes || first === "" ? E.right(reply) : E.left(rejected("KeyReused"));
  }

  async read(query: KvQuery, options: ReadOptions = {}): Promise<Either<ProposeError, KvAnswer>> {
    // A query without calls only probes the store.
    if (query.type === "Read" && query.calls.length === 0) return E.right(await this.#answer(query));
    this.asked.push({ type: "read", query, options });
    await this.#turn();
    return O.isSome(this.failure) ? E.left(this.failure.value) : E.right(await this.#answer(query));
  }

  async changeMembers(
    changes: MemberChanges,
    options: RequestOptions = {},
  ): Promise<Either<ProposeError, ConfigurationIds>> {
    this.asked.push({ type: "change", changes, options });
    await this.#turn();
    return O.isSome(this.failure) ? E.left(this.failure.value) : E.right({ ...NO_MEMBERS, voters: [1, 2, 4] });
  }

  async transferLeadership(to?: NodeId, options: RequestOptions = {}): Promise<Either<ProposeError, NodeId>> {
    this.asked.push({ type: "transfer", to, options });
    await this.#turn();
    return O.isSome(this.failure) ? E.left(this.failure.value) : E.right(to ?? 2);
  }

  async backup(options: RequestOptions = {}): Promise<Either<ReadError, SnapshotFile>> {
    this.asked.push({ type: "backup", options });
    await this.#turn();
    return O.isSome(this.failure) ? E.left(this.failure.value) : E.right(this.file);
  }

  status(): Status {
    return { ...this.#status, ...this.about };
  }

  async compact(): Promise<number> {
    await this.#turn();
    return 10;
  }

  async #turn(): Promise<void> {
    if (this.held) await new Promise<void>((resolve) => this.#waiting.push(resolve));
    if (this.gate !== undefined) await this.gate;
    this.defect?.();
  }

  /** Sends an event to all watchers. */
  emit(event: WatchEvent<KvCommand, KvReply>): void {
    this.#events.push(event);
    this.#wake();
  }

  #wake(): void {
    for (const resolve of this.#sleeping.splice(0)) resolve();
  }

  watch({ after, signal }: WatchOptions = {}): AsyncIterable<WatchEvent<KvCommand, KvReply>> {
    const past = this.#events.filter(({ index }) => index <= (after ?? Infinity));
    return this.#eventsFrom(past.length, signal);
  }

  async *#eventsFrom(at: number, signal?: AbortSignal): AsyncGenerator<WatchEvent<KvCommand, KvReply>> {
    this.watchers++;
    signal?.addEventListener("abort", () => this.#wake());
    while (signal?.aborted !== true) {
      if (at < this.#events.length) yield this.#events[at++];
      else await new Promise<void>((resolve) => this.#sleeping.push(resolve));
    }
    this.watchers--;
  }

  async #apply(command: KvCommand): Promise<KvReply> {
    const { time } = this;
    const index = ++this.#applied;
    const [reply] = await this.#machine.apply({ commands: [command], index, time, records: () => [] });
    const expired = this.#machine.expiredToWatchers?.();
    if (expired !== undefined) this.emit({ type: "TimePassed", index, time, expired });
    const kept = this.#machine.toWatchers?.(command, reply);
    if (kept !== null) {
      this.emit({ type: "Applied", index, time, command, ...kept === undefined ? {} : { reply: kept } });
    }
    return reply;
  }

  #answer(query: KvQuery): KvAnswer | Promise<KvAnswer> {
    return this.#machine.query(query, { time: this.time });
  }
}

/** A snapshot's file in memory. */
export class FakeFile implements SnapshotFile {
  readonly snapshot: Snapshot;
  readonly size: number;
  /** The number of `close` calls. */
  closed = 0;
  /** The number of readable bytes. Lower it to simulate truncation. */
  readable: number;
  readonly #bytes: Bytes;

  constructor(bytes: Bytes) {
    this.#bytes = bytes;
    this.size = bytes.length;
    this.readable = bytes.length;
    this.snapshot = { index: 9, term: 7, configuration: STATUS.configuration, data: new Uint8Array(0) };
  }

  read(into: Bytes, at: number): number {
    const piece = this.#bytes.subarray(at, Math.min(at + into.length, this.readable));
    into.set(piece);
    return piece.length;
  }

  async *chunks(): AsyncIterable<Bytes> {}

  close(): void {
    this.closed++;
  }
}

/** A rejection that names node 2 as the leader. */
export function rejected(reason: WhyRejected, leader: ProposalRejected["leader"] = LEADER): ProposalRejected {
  return { type: "Rejected", reason, leader };
}

const LEADER: ProposalRejected["leader"] = O.some({ id: 2, address: O.some("127.0.0.1:7002") });

/** A rejection that names no leader by default. */
export function rejection(reason: WhyRejected, leader: ProposalRejected["leader"] = O.none): ProposalRejected {
  return rejected(reason, leader);
}
