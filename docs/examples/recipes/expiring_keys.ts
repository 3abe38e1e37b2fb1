// Expiring keys and named locks. A store's reducer may read the clock, so a key expires if you store its deadline. A lock
// with a TTL, here called a lease, is an expiring key that only its holder may set again.
//
//   deno run -A expiring_keys.ts
//
// - Each process reads its own clock, so keep the clocks synchronized, and choose a TTL far above their difference.
// - Count a lease's time from before the call, and renew it well before it ends. A paused holder can still outlive it, so
//   send the latest fence to the resource.
// - Each write visits every key. For more than a few thousand, use buckets: docs/reference/replicate.md#a-large-state
import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import { replicate } from "@raftfold/raftfold";

type Entry = { key: string; value: string; expiresAt: number; fence: number };
type State = { entries: Entry[]; fence: number };
type Action = { key: string; value: string; ttlMs: number; isLease?: boolean };

const live = (state: State) => state.entries.filter((entry) => entry.expiresAt > Date.now());
const get = (state: State, key: string) => live(state).find((entry) => entry.key === key);

function reducer(state: State, { key, value, ttlMs, isLease }: Action): State {
  const old = get(state, key);
  if (isLease && old !== undefined && old.value !== value) throw new Error(`${key} is held by ${old.value}`);
  const fence = state.fence + 1;
  const others = live(state).filter((entry) => entry.key !== key); // each write drops the expired keys
  return { entries: [...others, { key, value, expiresAt: Date.now() + ttlMs, fence }], fence };
}

await using store = await replicate({ id: 1, cluster: ["127.0.0.1:7081"] }, reducer, { entries: [], fence: 0 });
const lease = (key: string, holder: string, ttlMs: number) =>
  store.dispatch({ key, value: holder, ttlMs, isLease: true }, { result: (state) => state.fence });

await store.dispatch({ key: "code", value: "4711", ttlMs: 100 });
await delay(200);
assert.equal(get(await store.read(), "code"), undefined);

const fence = await lease("export", "worker-1", 30_000); // call it again to renew
await assert.rejects(lease("export", "worker-2", 30_000), /held by worker-1/);
await lease("export", "worker-1", 0); // releases it
assert.ok(await lease("export", "worker-2", 0) > fence);
