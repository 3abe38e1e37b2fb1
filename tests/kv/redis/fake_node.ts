// A fake node: a real state machine without Raft, with injectable delays and failures.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Either } from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import { ofVoters } from "../../../core/configuration.ts";
import type { NodeId } from "../../../core/entry.ts";
import type { KvCommand, KvReply } from "../../../effects/kv/machine/command.ts";
import type { KvAnswer, KvQuery } from "../../../effects/kv/machine/query.ts";
import { kvStateMachine, memoryStore } from "../../../effects/kv/mod.ts";
import type { Clock } from "../../../effects/runtime/clock/clock.ts";
import type { RespNode } from "../../../effects/kv/redis/mod.ts";
import type {
  MemberChanges,
  ProposalRejected,
  ProposeError,
  ReadError,
  ReadOptions,
  Status,
  WatchEvent,
  WatchOptions,
  WhyRejected,
} from "../../../effects/runtime/node/contract/raft_node.ts";

export function rejection(reason: WhyRejected, leader: ProposalRejected["leader"] = O.none): ProposalRejected {
  return { type: "Rejected", reason, leader };
}

/** A clock that never asks work to pause. */
const IMMEDIATE: Clock = {
  now: () => 0,
  soon: queueMicrotask,
  after: () => () => {},
};

/** Records its proposals and queries. */
export class FakeNode implements RespNode {
  readonly #store = memoryStore({ clock: IMMEDIATE });
  readonly #machine = kvStateMachine(this.#store);
  readonly id = 1;
  #applied = 0;
  time = 0;
  /** Everything that was proposed and read, in order. */
  readonly asked: (KvCommand | KvQuery)[] = [];
  /** The consistency of each read. */
  readonly consistencies: string[] = [];
  /** The requested membership changes. */
  readonly changes: MemberChanges[] = [];
  /** Targets of transfers. */
  readonly transfers: (NodeId | undefined)[] = [];
  /** If set, every request fails with this error. */
  failure: Option<ProposeError> = O.none;
  /** Throws from every request while it is true. */
  broken = false;
  /** Overrides parts of the status. */
  about: Partial<Status> = {};
  /** While it is true, requests wait for `release`. */
  held = false;
  #waiting: (() => void)[] = [];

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

  async propose(command: KvCommand): Promise<Either<ProposeError, KvReply>> {
    this.asked.push(command);
    await this.#turn();
    return O.isSome(this.failure) ? E.left(this.failure.value) : E.right(await this.#apply(command));
  }

  async read(query: KvQuery, options: ReadOptions = {}): Promise<Either<ReadError, KvAnswer>> {
    // A query without calls only probes the store.
    if (query.type === "Read" && query.calls.length === 0) return E.right(await this.#answer(query));
    this.asked.push(query);
    this.consistencies.push(options.consistency ?? "linearizable");
    await this.#turn();
    return O.isSome(this.failure) ? E.left(this.failure.value) : E.right(await this.#answer(query));
  }

  status(): Status {
    return {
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
      clusterVersion: 3,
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
      ...this.about,
    };
  }

  async transferLeadership(to?: NodeId): Promise<Either<ProposeError, NodeId>> {
    this.transfers.push(to);
    await this.#turn();
    return O.isSome(this.failure) ? E.left(this.failure.value) : E.right(to ?? 2);
  }

  async changeMembers(changes: MemberChanges): Promise<Either<ProposeError, Status["configuration"]>> {
    this.changes.push(changes);
    await this.#turn();
    return O.isSome(this.failure) ? E.left(this.failure.value) : E.right(this.status().configuration);
  }

  async compact(): Promise<number> {
    await this.#turn();
    return 10;
  }

  async #turn(): Promise<void> {
    if (this.held) await new Promise<void>((resolve) => this.#waiting.push(resolve));
    if (this.broken) throw new Error("broken");
  }

  /** The number of active watches. */
  watchers = 0;
  readonly #events: WatchEvent<KvCommand, KvReply>[] = [];
  readonly #sleeping: (() => void)[] = [];

  /** Sends an event to all watchers. */
  emit(event: WatchEvent<KvCommand, KvReply>): void {
    this.#events.push(event);
    this.#wake();
  }

  #wake(): void {
    for (const resolve of this.#sleeping.splice(0)) resolve();
  }

  watch({ signal }: WatchOptions = {}): AsyncIterable<WatchEvent<KvCommand, KvReply>> {
    return this.#eventsFrom(this.#events.length, signal);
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
