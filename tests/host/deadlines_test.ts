// The timeouts and signals of the requests of `startHost`.
import { assertEquals } from "@std/assert";
import { stub } from "@std/testing/mock";
import { getEventListeners } from "node:events";
import { systemClock } from "../../effects/base/clock/clock.ts";
import { SimulatedClock } from "../../effects/base/clock/simulated_clock.ts";
import { alone, failureOf } from "./sole_host.ts";

Deno.test("startHost: requests share their signal's listener, and those made together share their timers", async () => {
  const clock = new SimulatedClock();
  let timers = 0;
  using _after = stub(systemClock, "after", (ms, callback) => (timers++, clock.after(ms, callback)));
  using _date = stub(Date, "now", () => clock.now());
  const { host } = await alone({ clock: undefined });
  const controller = new AbortController();
  const { signal } = controller;
  const waiting = [];
  timers = 0;
  for (let group = 0; group < 20; group++) {
    waiting.push(...Array.from({ length: 50 }, () => host.waitForLeader({ signal })));
    await clock.advance(0);
  }
  assertEquals([timers, getEventListeners(signal, "abort").length], [1 + 2 * 20, 1]);
  controller.abort();
  assertEquals((await Promise.all(waiting)).map(failureOf), Array(1_000).fill(["Aborted", false]));
  assertEquals(getEventListeners(signal, "abort"), []);
});

Deno.test("startHost: a request that shares a timer waits for its whole timeout, and keeps its own limits", async () => {
  const clock = new SimulatedClock();
  let blockedMs = 0;
  using _after = stub(systemClock, "after", (ms, callback) => clock.after(ms + blockedMs, callback));
  using _date = stub(Date, "now", () => clock.now() + blockedMs);
  const { host } = await alone({ clock: undefined });
  const endOf = (timeoutMs: number) => host.waitForLeader({ timeoutMs }).then(() => clock.now());
  host.waitForLeader(); // only concurrent requests share timers
  const first = endOf(100);
  blockedMs = 90; // the caller works between its requests, or advances fake timers
  assertEquals(await clock.waitFor(Promise.all([first, endOf(100), endOf(300)])), [100, 190, 390]);
});

Deno.test("startHost: with a clock of the user's, each request has its own timer", async () => {
  const timers: (() => void)[] = [];
  const { host } = await alone({ clock: { after: (_, callback) => (timers.push(callback), () => {}) } });
  const requests = [host.waitForLeader(), host.waitForLeader()];
  timers[1]();
  await host.close();
  assertEquals((await Promise.all(requests)).map(failureOf), [["Timeout", false], ["Stopped", false]]);
});

Deno.test("startHost: a proxy of a signal aborts a request", async () => {
  const controller = new AbortController();
  const signal = new Proxy(controller.signal, {
    get: (target, key) => Reflect.get(target, key)?.bind?.(target) ?? Reflect.get(target, key),
  });
  const request = (await alone()).host.waitForLeader({ signal });
  controller.abort();
  assertEquals(failureOf(await request), ["Aborted", false]);
});

Deno.test("startHost: a request waits for its whole timeout if timers are mocked, but the date is not", async () => {
  const timers = new Set<{ at: number; callback: () => void }>();
  let now = 0;
  using _date = stub(Date, "now", () => 0);
  using _after = stub(systemClock, "after", (ms, callback) => {
    const timer = { at: now + ms, callback };
    timers.add(timer);
    return () => timers.delete(timer);
  });
  const advance = (ms: number) => {
    now += ms;
    for (const timer of [...timers]) if (timer.at <= now && timers.delete(timer)) timer.callback();
  };
  const { host } = await alone({ clock: undefined });
  host.waitForLeader(); // only concurrent requests share timers
  const first = host.waitForLeader({ timeoutMs: 50 });
  advance(1);
  const second = host.waitForLeader({ timeoutMs: 50 });
  advance(49);
  await host.close();
  assertEquals([failureOf(await first), failureOf(await second), timers.size], [
    ["Timeout", false],
    ["Stopped", false],
    0,
  ]);
});
