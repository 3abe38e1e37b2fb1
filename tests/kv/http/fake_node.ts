// A fake node for HTTP tests: an in-memory state machine with injectable failures.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { type ConfigurationIds, NO_MEMBERS } from "../../../core/configuration.ts";
import type { Bytes, NodeId } from "../../../core/entry.ts";
import type { Snapshot } from "../../../core/snapshot.ts";
import { SimulatedClock } from "../../../effects/runtime/clock/simulated_clock.ts";
import { Journal } from "../../../effects/runtime/diagnosis/journal.ts";
import type { KvNode } from "../../../effects/kv/http/mod.ts";
import type { KvCommand, KvReply } from "../../../effects/kv/machine/command.ts";
import { kvCommandCodec } from "../../../effects/kv/machine/command_codec.ts";
import type { KvAnswer, KvQuery } from "../../../effects/kv/machine/query.ts";
import { kvStateMachine, memoryStore } from "../../../effects/kv/mod.ts";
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
} from "../../../effects/runtime/node/contract/raft_node.ts";
import type { SnapshotFile } from "../../../effects/runtime/storage/storage.ts";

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

/** A recorded call to the node. */
export type Asked =
  | { readonly type: "propose"; readonly command: KvCommand; readonly options: RequestOptions }
  | { readonly type: "read"; readonly query: KvQuery; readonly options: ReadOptions }
  | { readonly type: "change"; readonly changes: MemberChanges; readonly options: RequestOptions }
  | { readonly type: "backup"; readonly options: RequestOptions }
  | { readonly type: "transfer"; readonly to: NodeId | undefined; readonly options: RequestOptions };

export class FakeNode implements KvNode {
  readonly id = 1;
  readonly journal = new Journal({ clock: new SimulatedClock(), tell: () => {} });
  readonly asked: Asked[] = [];
  readonly stopped: Promise<StopReason>;
  readonly stop: (reason: StopReason) => void;
  /** If set, requests fail with this error. */
  outcome: Option<ProposeError> = O.none;
  /** If set, requests wait for this promise before they run. */
  gate: Promise<void> | undefined;
  /** If set, reads and proposals call it to throw an exception. */
  defect: (() => never) | undefined;
  /** Called at the beginning of every proposal. */
  proposing: () => void = () => {};
  /** Commands and replies by idempotency key. An empty command models a key stored by an older release. */
  readonly done = new Map<string, { readonly command: string; readonly reply: KvReply }>();
  current: Status = STATUS;
  /** The file that `backup` returns. */
  file: FakeFile = new FakeFile(new Uint8Array(0));
  /** The events that `watch` yields. */
  readonly watchEvents: WatchEvent<KvCommand, KvReply>[] = [];
  /** The time of the log. */
  time = 0;
  readonly #machine = kvStateMachine(memoryStore());
  #applied = 0;

  constructor() {
    const { promise, resolve } = Promise.withResolvers<StopReason>();
    this.stopped = promise;
    this.stop = resolve;
  }

  async propose(command: KvCommand, options: RequestOptions = {}): Promise<Either<ProposeError, KvReply>> {
    this.asked.push({ type: "propose", command, options });
    this.proposing();
    await this.gate;
    this.defect?.();
    if (O.isSome(this.outcome)) return E.left(this.outcome.value);
    const { idempotencyKey: key } = options;
    if (key === undefined) return E.right(await this.#apply(command));
    const bytes = kvCommandCodec.encode(command).toHex();
    const { command: first, reply } = this.done.get(key) ?? { command: bytes, reply: await this.#apply(command) };
    this.done.set(key, { command: first, reply });
    return first === bytes || first === "" ? E.right(reply) : E.left(rejected("KeyReused"));
  }

  async read(query: KvQuery, options: ReadOptions = {}): Promise<Either<ProposeError, KvAnswer>> {
    this.asked.push({ type: "read", query, options });
    await this.gate;
    this.defect?.();
    return O.isSome(this.outcome)
      ? E.left(this.outcome.value)
      : E.right(await this.#machine.query(query, { time: this.time }));
  }

  async changeMembers(
    changes: MemberChanges,
    options: RequestOptions = {},
  ): Promise<Either<ProposeError, ConfigurationIds>> {
    this.asked.push({ type: "change", changes, options });
    await this.gate;
    return O.isSome(this.outcome) ? E.left(this.outcome.value) : E.right({ ...NO_MEMBERS, voters: [1, 2, 4] });
  }

  async transferLeadership(to?: NodeId, options: RequestOptions = {}): Promise<Either<ProposeError, NodeId>> {
    this.asked.push({ type: "transfer", to, options });
    await this.gate;
    return O.isSome(this.outcome) ? E.left(this.outcome.value) : E.right(to ?? 2);
  }

  async backup(options: RequestOptions = {}): Promise<Either<ReadError, SnapshotFile>> {
    this.asked.push({ type: "backup", options });
    await this.gate;
    return O.isSome(this.outcome) ? E.left(this.outcome.value) : E.right(this.file);
  }

  async *watch({ after = 0, signal }: WatchOptions = {}): AsyncGenerator<WatchEvent<KvCommand, KvReply>> {
    for (const event of this.watchEvents) if (event.index > after) yield event;
    await new Promise((resolve) => signal?.addEventListener("abort", resolve));
  }

  status(): Status {
    return this.current;
  }

  async #apply(command: KvCommand): Promise<KvReply> {
    const { time } = this;
    const [reply] = await this.#machine.apply({ commands: [command], index: ++this.#applied, time, records: () => [] });
    return reply;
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
