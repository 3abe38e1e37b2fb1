// Options that give each unit test its own store in memory, which opens no port. Fake timers, such as those of
// `vi.useFakeTimers()`, would stop the store too, so it gets a clock with the real ones. With Vitest, for example:
//
//   test("the reducer sees the fake time", async () => {
//     vi.useFakeTimers({ now: 0 });
//     const store = await replicate(testOptions(), (_, ttlMs) => Date.now() + ttlMs, 0);
//     vi.advanceTimersByTime(60_000);
//     expect(await store.dispatch(500)).toBe(60_500);
//     vi.useRealTimers();
//     await store.close();
//   });
//
// Without fake timers, `{ id: 1, cluster: ["127.0.0.1:0"], storage: memoryStorage() }` is enough.
//
// In Deno, `mock.timers` of `node:test` stops even the timer functions that are saved here. Use fake timers that replace
// the global functions instead.
import { type Clock, memoryNetwork, memoryStorage, seededRandom } from "@raftfold/raftfold";

// This must run before the timers are faked.
const { clearTimeout, setImmediate, setTimeout } = globalThis;
const clock: Clock = {
  now: performance.now.bind(performance),
  date: Date.now,
  soon: (callback) => void setImmediate(callback),
  after(ms, callback) {
    const timer = setTimeout(callback, Math.ceil(ms));
    return () => clearTimeout(timer);
  },
};

export function testOptions() {
  const transport = memoryNetwork(clock, seededRandom(1)).transport("test:1");
  return { id: 1, cluster: ["test:1"], acceptJoins: false, clock, storage: memoryStorage(), transport };
}
