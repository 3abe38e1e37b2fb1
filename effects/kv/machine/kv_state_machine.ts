// RaftKV as a replicated state machine.
import type { Bytes } from "../../../core/entry.ts";
import { type Cancel, type Clock, systemClock, turnTime } from "../../base/clock/clock.ts";
import { digestOf } from "../../runtime/node/replica/digest.ts";
import { IS_UNLINKED, isUnlinked } from "../../base/disk/unlinked.ts";
import { DISCARD_STATE, discardOf, DISK_USE } from "../../runtime/node/contract/disk_reserve.ts";
import { BORROWED_BYTES, borrowedBytes, OBSTACLE, obstacleOf } from "../../runtime/node/contract/obstacle.ts";
import { notifyStart, ON_START, type StartPhase } from "../../runtime/node/contract/start_phase.ts";
import type { Batch, QueriedAt, StateMachine, WatchHooks } from "../../machine/state_machine.ts";
import { isInstance } from "../../base/realm.ts";
import { HAS_FIXED_RULES } from "../../runtime/node/replica/mark_hashes.ts";
import { CommandEngine } from "../engine/engine.ts";
import { awaited, isSteps, Scheduler, type Steps, type Work } from "../engine/steps.ts";
import type { KvStore } from "../store/store.ts";
import { answerQuery } from "./answer_query.ts";
import type { KvCommand, KvReply } from "./command.ts";
import { kvCommandCodec, kvReplyCodec } from "./command_codec.ts";
import { execute, executeLimited, transact } from "./execute.ts";
import { diskUseOf, mayGrow } from "./growth.ts";
import { toWatchers, watchedBytes, withoutDetails } from "./key_changes.ts";
import { KeySpace } from "./key_space.ts";
import { kvMerging } from "./merging.ts";
import type { Expired, KvAnswer, KvQuery } from "./query.ts";

/** The minimum number of keys that are kept. */
const MIN_KEPT = 10_000;

/** How often an idle leader appends a timestamp while deleted collections are being reclaimed. */
const GARBAGE_INTERVAL_MS = 50;

const AMPLIFYING: ReadonlySet<string> = new Set(["Run", "Transaction", "Copy", "AppendValue", "SetRange", "SetBit"]);

/** Whether a command's writes or reply can be much larger than the command itself. */
function mayAmplify(command: KvCommand): boolean {
  return "returnOld" in command ? command.returnOld : command.type === "Take" || AMPLIFYING.has(command.type);
}

const KEY_SPACES = new WeakMap<KvStore, KeySpace>();

/** Whether the state machine of `store` has stored a key since its creation, even one that is gone now. */
export function hasStoredKey(store: KvStore): boolean {
  return KEY_SPACES.get(store)?.hasStoredKey ?? false;
}

/** Creates the RaftKV state machine. It needs exclusive use of `store`. */
export function kvStateMachine(
  store: KvStore,
): StateMachine<KvCommand, KvReply, KvQuery, KvAnswer> & WatchHooks<KvReply> {
  const { clock = systemClock, durability } = store;
  const discard = discardOf(durability);
  const space = new KeySpace(store);
  KEY_SPACES.set(store, space);
  const engine = new CommandEngine(space);
  const scheduler = new Scheduler(clock);
  const reads = new ReadThrottle(clock);
  const expired = new ExpiredKeys();
  const allPages = [space.elements, space.registries.pages];
  let appliedTime = 0;
  let swept: readonly Bytes[] = [];
  /** For the last batch, the replies that watchers need more of than the proposer got. */
  const detailed = new Map<KvReply, KvReply>();
  let hasGarbage = false;

  function* applyBatch(batch: Batch<KvCommand, KvReply>): Steps<readonly KvReply[] | Promise<readonly KvReply[]>> {
    const { commands, index, time = appliedTime, stamped = time !== appliedTime } = batch;
    space.time = time;
    appliedTime = time;
    // Batch boundaries differ between replicas, but a timestamp starts a batch on all of them.
    swept = stamped ? yield* space.sweep() : [];
    for (const key of swept) expired.add(key);
    const replies: KvReply[] = [];
    if (detailed.size > 0) detailed.clear();
    for (const command of commands) {
      let work: Work<KvReply>;
      if (command.type === "Run") work = engine.apply(command);
      else if (command.type === "Transaction") work = transact(space, command);
      else work = mayAmplify(command) ? executeLimited(space, command) : execute(space, command);
      const full = isSteps(work) ? yield* work : work;
      const reply = withoutDetails(full);
      if (reply !== full) detailed.set(reply, full);
      replies.push(reply);
      if (replies.length < commands.length) yield;
    }
    for (const pages of allPages) if (pages.isDirty) yield* pages.flush();
    hasGarbage = allPages.some((pages) => pages.hasGarbage);
    const records = batch.records(replies);
    return store.commit(index, durability === undefined ? [] : records)?.then(() => replies) ?? replies;
  }

  function* answer(query: KvQuery, at: QueriedAt | undefined): Steps<KvAnswer> {
    space.time = at?.time ?? appliedTime;
    if (query.type === "GetExpired") return expired.after(query.after);
    return yield* query.type === "Read" ? engine.read(query) : answerQuery(space, query);
  }

  function* replaceState(replace: () => Promise<void>): Steps<void> {
    yield* awaited(replace());
    space.reset();
  }

  /** Starts `work` between two batches, without holding up the next one. */
  function* between<A>(work: () => A): Steps<readonly [A]> {
    yield;
    return [work()];
  }

  return {
    codec: { command: kvCommandCodec, reply: kvReplyCodec },
    merging: kvMerging,
    mayGrow,
    ...{ [DISK_USE]: diskUseOf },
    endsBatch: mayAmplify,
    apply(batch) {
      const replies = scheduler.run(applyBatch(batch));
      return isInstance(replies, Promise) ? replies.then((ready) => ready) : replies;
    },
    query(query, at) {
      const now = reads.now();
      if (!reads.hasTime(now)) return reads.run(() => scheduler.run(answer(query, at)));
      const result = scheduler.run(answer(query, at));
      reads.ended(now);
      return result;
    },
    due() {
      const next = Math.min(space.nextDeadline, hasGarbage ? appliedTime + GARBAGE_INTERVAL_MS : Infinity);
      return next < Infinity ? next : null;
    },
    toWatchers: (command, reply) => toWatchers(command, detailed.get(reply) ?? reply),
    watchedBytes,
    expiredToWatchers: () =>
      swept.length === 0
        ? undefined
        : { type: "Ran", replies: [], changes: swept.map((key) => ({ type: "Deleted", cf: "default", key })) },
    ...{ [HAS_FIXED_RULES]: true },
    digest: () => digestOf(store.snapshot()),
    snapshot: () => store.snapshot(),
    restore: async (chunks, at) => await scheduler.run(replaceState(() => store.restore(chunks, at))),
    durability: durability === undefined ? undefined : {
      index: durability.index,
      records: durability.records,
      wasCorrupt: durability.wasCorrupt,
      notices: durability.notices,
      durable: () => durability.durable(),
      size: durability.size?.bind(durability),
      sync: async () => (await scheduler.run(between(() => durability.sync())))[0],
      ...{ [IS_UNLINKED]: () => isUnlinked(durability) },
      ...{ [OBSTACLE]: () => obstacleOf(durability), [BORROWED_BYTES]: () => borrowedBytes(durability) },
      ...{ [ON_START]: (phase: StartPhase) => notifyStart(durability, phase) },
      ...discard && { [DISCARD_STATE]: async () => await scheduler.run(replaceState(discard)) },
    },
  };
}

class ExpiredKeys {
  #keys: Bytes[] = [];
  #count = 0;

  add(key: Bytes): void {
    this.#count++;
    this.#keys.push(key);
    if (this.#keys.length >= 2 * MIN_KEPT) this.#keys = this.#keys.slice(MIN_KEPT);
  }

  /** The keys that expired after the first `count`. */
  after(count: number): Expired {
    const added = this.#count - count;
    return { type: "Expired", keys: added > 0 ? this.#keys.slice(-added) : [], count: this.#count };
  }
}

// Spreads bursts of reads over several event-loop turns. Many clients may read large values at once, on the thread that
// also sends heartbeats.

/** The time budget for back-to-back reads. */
const BURST_MS = 4;

/** A longer gap between two reads means that other work has run. */
const PAUSE_MS = 0.5;

export class ReadThrottle {
  readonly #clock: Clock;
  readonly #turn: Pick<Clock, "now">;
  /** The time spent in the current burst. */
  #ms = 0;
  #endedAt = 0;
  /** Reads deferred to a later turn, in order. */
  #waiting: (() => void)[] = [];
  #cancelPause: Cancel | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#turn = turnTime(clock);
  }

  /** Estimates the current time without reading the clock. */
  now(): number {
    return Math.max(this.#turn.now(), this.#endedAt);
  }

  /** Whether a read may start at `now`. Call `ended` after the read. */
  hasTime(now: number): boolean {
    if (this.#waiting.length === 0 && now - this.#endedAt > PAUSE_MS) this.#ms = 0;
    return this.#ms < BURST_MS;
  }

  /** Accounts for a read that started at `began`. */
  ended(began: number): void {
    this.#endedAt = this.#clock.now();
    this.#ms += this.#endedAt - began;
    if (this.#waiting.length === 0 || this.#ms >= BURST_MS) return;
    this.#waiting.shift()?.();
    // A timer that outlasts the last read would count as a leak in a program's tests.
    if (this.#waiting.length === 0) this.#cancelPause?.();
  }

  /** Runs `read` as soon as the budget allows. */
  async run<A>(read: () => A | Promise<A>): Promise<A> {
    if (!this.hasTime(this.#clock.now())) {
      await new Promise<void>((resolve) => {
        this.#waiting.push(resolve);
        if (this.#waiting.length === 1) this.#pause();
      });
    }
    const began = this.#clock.now();
    try {
      return read(); // Only the synchronous part counts.
    } finally {
      this.ended(began);
    }
  }

  /** `soon` is not enough: while immediates are pending, Deno polls sockets only every 61 turns. */
  #pause(): void {
    this.#cancelPause = this.#clock.after(1, () => {
      this.#ms = 0;
      this.#waiting.shift()?.();
      if (this.#waiting.length > 0) this.#pause();
    });
  }
}
