// RaftKV as a replicated state machine. This file connects the parts: typed commands go to `execute.ts`, typed queries
// to `answer_query.ts`, and Redis requests to the engine. All of them run through one scheduler, so that a query never
// sees half of a batch, even if the batch pauses.
import type { Bytes } from "../../../core/entry.ts";
import { systemClock } from "../../base/clock/clock.ts";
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
import { kvCommandCodec } from "./command_codec.ts";
import { execute, executeLimited, transact } from "./execute.ts";
import { diskUseOf, mayGrow } from "./growth.ts";
import { toWatchers, watchedBytes, withoutDetails } from "./key_changes.ts";
import { KeySpace } from "./key_space.ts";
import { kvMerging } from "./merging.ts";
import type { KvAnswer, KvQuery } from "./query.ts";
import { ReadThrottle } from "./read_throttle.ts";
import { kvReplyCodec } from "./reply_codec.ts";
import { ExpiredKeys } from "./expired_keys.ts";

/** How often an idle leader appends a timestamp while deleted collections are being reclaimed. */
const GARBAGE_INTERVAL_MS = 50;

const AMPLIFYING: ReadonlySet<string> = new Set(["Run", "Transaction", "Copy", "AppendValue", "SetRange", "SetBit"]);

/** Whether a command's writes or reply can be much larger than the command itself. */
function mayAmplify(command: KvCommand): boolean {
  return "returnOld" in command ? command.returnOld : command.type === "Take" || AMPLIFYING.has(command.type);
}

/** `StateMachine` is public and has no place for the key space, but `hasStoredKey` needs that of a store. */
const KEY_SPACES = new WeakMap<KvStore, KeySpace>();

/** Whether the state machine of `store` has stored a key since its creation, even one that is gone now. */
export function hasStoredKey(store: KvStore): boolean {
  return KEY_SPACES.get(store)?.hasStoredKey ?? false;
}

/** Passes the node's internal hooks on to the store. */
function hooksOf(durability: NonNullable<KvStore["durability"]>): object {
  return {
    [IS_UNLINKED]: () => isUnlinked(durability),
    [OBSTACLE]: () => obstacleOf(durability),
    [BORROWED_BYTES]: () => borrowedBytes(durability),
    [ON_START]: (phase: StartPhase) => notifyStart(durability, phase),
  };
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
  // What the last batch has left: its log time, the keys that expired at its start, and whether pages wait to be freed.
  let appliedTime = 0;
  let hasGarbage = false;
  let sweptKeys: readonly Bytes[] = [];
  /** Maps the last batch's replies to their forms with the details that watchers need, where the two differ. */
  const detailedReplies = new Map<KvReply, KvReply>();

  function start(command: KvCommand): Work<KvReply> {
    if (command.type === "Run") return engine.apply(command);
    if (command.type === "Transaction") return transact(space, command);
    return mayAmplify(command) ? executeLimited(space, command) : execute(space, command);
  }

  /** The result is a promise if the store commits asynchronously. The scheduler need not wait for that. */
  function* applyBatch(batch: Batch<KvCommand, KvReply>): Steps<readonly KvReply[] | Promise<readonly KvReply[]>> {
    const { commands, index, time = appliedTime, stamped = time !== appliedTime } = batch;
    space.time = time;
    appliedTime = time;
    // Batch boundaries differ between replicas, but a timestamp starts a batch on all of them.
    sweptKeys = stamped ? yield* space.sweep() : [];
    for (const key of sweptKeys) expired.add(key);
    const replies: KvReply[] = [];
    if (detailedReplies.size > 0) detailedReplies.clear();
    for (const command of commands) {
      const work = start(command);
      const detailedReply = isSteps(work) ? yield* work : work;
      const reply = withoutDetails(detailedReply);
      if (reply !== detailedReply) detailedReplies.set(reply, detailedReply);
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

  /** Starts `work` between two batches. Its result is wrapped, so that the next batch does not wait for a promise. */
  function* betweenBatches<A>(work: () => A): Steps<readonly [A]> {
    yield;
    return [work()];
  }

  // The fields with a symbol as their key are internal hooks of the node, which the public types do not list.
  const hooks = { [DISK_USE]: diskUseOf, [HAS_FIXED_RULES]: true };

  return {
    ...hooks,
    codec: { command: kvCommandCodec, reply: kvReplyCodec },
    merging: kvMerging,
    mayGrow,
    endsBatch: mayAmplify,
    apply(batch) {
      const replies = scheduler.run(applyBatch(batch));
      // `then` only flattens the type, which has one promise for the scheduler and one for the store.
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
    toWatchers: (command, reply) => toWatchers(command, detailedReplies.get(reply) ?? reply),
    watchedBytes,
    expiredToWatchers: () =>
      sweptKeys.length === 0
        ? undefined
        : { type: "Ran", replies: [], changes: sweptKeys.map((key) => ({ type: "Deleted", cf: "default", key })) },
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
      sync: async () => (await scheduler.run(betweenBatches(() => durability.sync())))[0],
      ...hooksOf(durability),
      ...discard && { [DISCARD_STATE]: async () => await scheduler.run(replaceState(discard)) },
    },
  };
}
