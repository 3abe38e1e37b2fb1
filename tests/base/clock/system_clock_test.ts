/** `setTimeout` warns about out-of-range delays, so the system clock must not pass any. */
import { assertEquals } from "@std/assert";
import { systemClock } from "../../../effects/base/clock/clock.ts";

/** The delays that `work` passes to `setTimeout`, which is stubbed to fire immediately. */
function timesOf(work: () => void): readonly number[] {
  const original = globalThis.setTimeout;
  const times: number[] = [];
  const due: (() => void)[] = [];
  const stub = (callback: () => void, ms: number): number => {
    times.push(ms);
    return due.push(callback);
  };
  Object.assign(globalThis, { setTimeout: stub });
  try {
    work();
    for (let callback = due.shift(); callback !== undefined; callback = due.shift()) callback();
  } finally {
    Object.assign(globalThis, { setTimeout: original });
  }
  return times;
}

Deno.test("negative and NaN delays count as 0", () => {
  let calls = 0;
  const times = timesOf(() => [-3, 0, NaN, -Infinity, 7].forEach((ms) => systemClock.after(ms, () => calls++)));
  assertEquals(times, [0, 0, 0, 0, 7]);
  assertEquals(calls, 5);
});

Deno.test("a fractional delay is rounded up, so that the timer is not early", () => {
  assertEquals(timesOf(() => [0.2, 99.5].forEach((ms) => systemClock.after(ms, () => {}))), [1, 100]);
});

Deno.test("a delay beyond setTimeout's limit uses several timers", () => {
  let calls = 0;
  const month = 30 * 24 * 60 * 60 * 1_000;
  assertEquals(timesOf(() => systemClock.after(month, () => calls++)), [2 ** 31 - 1, month - 2 ** 31 + 1]);
  assertEquals(calls, 1);
});
