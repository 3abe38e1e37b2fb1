import { assertEquals, assertRejects } from "@std/assert";
import { getEventListeners } from "node:events";
import { abortable, follow, withAnySignal } from "../../effects/base/abortable.ts";

const listenersOf = (signal: AbortSignal): number => getEventListeners(signal, "abort").length;

Deno.test("followers share one listener, and abort with the reason of the first signal", () => {
  const [first, second] = [new AbortController(), new AbortController()];
  const followers = [1, 2, 3].map(() => new AbortController());
  const [release] = followers.map((follower) => follow(follower, [first.signal, undefined, second.signal]));
  assertEquals(listenersOf(first.signal), 1);
  release();
  second.abort("why");
  assertEquals(followers.map(({ signal }) => signal.reason), [undefined, "why", "why"]);
  assertEquals(listenersOf(first.signal), 0);
});

Deno.test("work leaves nothing on a signal, however it ends", async () => {
  const { signal } = new AbortController();
  assertEquals(
    await withAnySignal([signal, AbortSignal.abort("early")], (any) => Promise.resolve(any.reason)),
    "early",
  );
  await assertRejects(() => withAnySignal([signal], () => Promise.reject(new Error("failed"))), Error, "failed");
  const numbers = (fails: boolean): AsyncIterable<number> =>
    abortable(async function* () {
      yield 1;
      if (fails) throw new Error("failed");
    }, [signal]);
  assertEquals(await Array.fromAsync(numbers(false)), [1]);
  await assertRejects(() => Array.fromAsync(numbers(true)), Error, "failed");
  for await (const _ of numbers(false)) break;
  assertEquals(listenersOf(signal), 0);
});
