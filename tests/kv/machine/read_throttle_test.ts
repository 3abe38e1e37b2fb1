// The throttling of read bursts.
import { assertEquals, assertRejects } from "@std/assert";
import type { Clock } from "../../../effects/base/clock/clock.ts";
import { ReadThrottle } from "../../../effects/kv/machine/read_throttle.ts";

/** A clock whose time and timers the test controls. */
class Turns implements Clock {
  time = 0;
  #next: (() => void)[] = [];
  now = (): number => this.time;
  after = (_: number, callback: () => void): () => void => {
    this.#next.push(callback);
    return () => void (this.#next = this.#next.filter((other) => other !== callback));
  };
  get timers(): number {
    return this.#next.length;
  }
  soon = (callback: () => void): void => void this.#next.push(callback);
  async turn(): Promise<void> {
    for (const callback of this.#next.splice(0)) callback();
    for (let i = 0; i < 50; i++) await Promise.resolve(); // Drains the microtasks.
  }
}

Deno.test("a burst of reads is spread over turns in order, but spaced reads are not delayed", async () => {
  const clock = new Turns();
  const reads = new ReadThrottle(clock);
  const done: number[] = [];
  const read = (i: number, ms: number): number | Promise<number> =>
    reads.run(() => {
      clock.time += ms;
      return done.push(i);
    });
  for (let i = 0; i < 1_000; i++) {
    read(i, 1);
    clock.time += 1;
  }
  assertEquals(done.splice(0).length, 1_000);
  const all = Array.from({ length: 10 }, (_, i) => read(i, 2));
  for (const expected of [2, 4, 6, 8, 10]) {
    assertEquals(done, Array.from({ length: expected }, (_, i) => i));
    await clock.turn();
  }
  assertEquals(await Promise.all(all), [1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
  clock.time += 1;
  read(10, 100); // A single read always runs.
  assertEquals(done.length, 11);
});

Deno.test("a deferred read that fails rejects its caller and does not block the next", async () => {
  const clock = new Turns();
  const reads = new ReadThrottle(clock);
  reads.run(() => clock.time += 5);
  const failing = reads.run(() => {
    throw new Error("broken");
  });
  const next = reads.run(() => "next");
  const failed = assertRejects(() => Promise.resolve(failing), Error, "broken");
  await clock.turn();
  await failed;
  assertEquals(await next, "next");
});

Deno.test("no timer outlasts the last deferred read", async () => {
  for (const ms of [0, 1, 2, 5]) {
    for (let count = 1; count <= 6; count++) {
      const clock = new Turns();
      const reads = new ReadThrottle(clock);
      let done = 0;
      reads.run(() => clock.time += 5);
      for (let i = 0; i < count; i++) reads.run(() => clock.time += ms).then(() => done++);
      for (let turn = 0; turn < count && done < count; turn++) await clock.turn();
      assertEquals([done, clock.timers], [count, 0], `${count} reads of ${ms} ms`);
    }
  }
});
