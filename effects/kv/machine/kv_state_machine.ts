// RaftKV as a replicated state machine. `executor.ts` does the work, as generators that may pause. This file runs all
// of them through one scheduler, so that a query never sees half of a batch.
import { ABILITIES } from "../../base/abilities.ts";
import { systemClock } from "../../base/clock/clock.ts";
import { type StateAbilities, stateAbilities } from "../../machine/abilities.ts";
import { digestOf } from "../../runtime/node/replica/digest.ts";
import type { StateMachine, WatchHooks } from "../../machine/state_machine.ts";
import { isInstance } from "../../base/realm.ts";
import { Scheduler, type Steps } from "../engine/steps.ts";
import type { KvStore } from "../store/store.ts";
import type { KvCommand, KvReply } from "./command.ts";
import { kvCommandCodec } from "./command_codec.ts";
import { diskUseOf, mayGrow } from "./growth.ts";
import { toWatchers, watchedBytes } from "./watched_replies.ts";
import { KeySpace } from "./key_space.ts";
import { kvMerging } from "./merging.ts";
import type { KvAnswer, KvQuery } from "./query.ts";
import { ReadThrottle } from "./read_throttle.ts";
import { kvReplyCodec } from "./reply_codec.ts";
import { KvExecutor, mayAmplify } from "./executor.ts";

/** `StateMachine` is public and has no place for the key space, but `hasStoredKey` needs that of a store. */
const KEY_SPACES = new WeakMap<KvStore, KeySpace>();

/** Whether the state machine of `store` has stored a key since its creation, even one that is gone now. */
export function hasStoredKey(store: KvStore): boolean {
  return KEY_SPACES.get(store)?.hasStoredKey ?? false;
}

type Durability = NonNullable<KvStore["durability"]>;

/** Creates the RaftKV state machine. It needs exclusive use of `store`. */
export function kvStateMachine(
  store: KvStore,
): StateMachine<KvCommand, KvReply, KvQuery, KvAnswer> & WatchHooks<KvReply> {
  const { clock = systemClock, durability } = store;
  const space = new KeySpace(store);
  KEY_SPACES.set(store, space);
  const executor = new KvExecutor(store, space);
  const scheduler = new Scheduler(clock);
  const reads = new ReadThrottle(clock);

  return {
    [ABILITIES]: {
      of: "machine",
      managed: null,
      hasFixedRules: true,
      hasOwnDigest: true,
      queriesAtPresent: false,
      diskUseOf,
    },
    codec: { command: kvCommandCodec, reply: kvReplyCodec },
    merging: kvMerging,
    mayGrow,
    endsBatch: mayAmplify,
    apply(batch) {
      const replies = scheduler.run(executor.apply(batch));
      // `then` only flattens the type, which has one promise for the scheduler and one for the store.
      return isInstance(replies, Promise) ? replies.then((ready) => ready) : replies;
    },
    query(query, at) {
      const now = reads.now();
      if (!reads.hasTime(now)) return reads.run(() => scheduler.run(executor.answer(query, at)));
      const result = scheduler.run(executor.answer(query, at));
      reads.ended(now);
      return result;
    },
    due: () => executor.nextDue(),
    toWatchers: (command, reply) => toWatchers(command, executor.withDetails(reply)),
    watchedBytes,
    expiredToWatchers: () => executor.expiryOfLastBatch(),
    digest: () => digestOf(store.snapshot()),
    snapshot: () => store.snapshot(),
    restore: async (chunks, at) => await scheduler.run(executor.replaceState(() => store.restore(chunks, at))),
    durability: durability && scheduledDurability(durability, scheduler, executor),
  };
}

/** The store's durability, changed so that a sync or a discard of the state never begins in the middle of a batch. */
function scheduledDurability(durability: Durability, scheduler: Scheduler, executor: KvExecutor): Durability {
  const ofStore = stateAbilities(durability);
  const { discard } = ofStore;
  const abilities: StateAbilities = {
    ...ofStore,
    discard: discard && (async () => await scheduler.run(executor.replaceState(discard))),
  };
  return {
    index: durability.index,
    records: durability.records,
    wasCorrupt: durability.wasCorrupt,
    notices: durability.notices,
    durable: () => durability.durable(),
    size: durability.size?.bind(durability),
    async sync() {
      const { result } = await scheduler.run(betweenBatches(() => durability.sync()));
      return result;
    },
    ...{ [ABILITIES]: abilities }, // The public type has no such field.
  };
}

/** Starts `work` between two batches. Its result is wrapped, so that the next batch does not wait for a promise. */
function* betweenBatches<A>(work: () => A): Steps<{ readonly result: A }> {
  yield;
  return { result: work() };
}
