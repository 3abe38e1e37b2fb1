import { assertEquals } from "@std/assert";
import { SimulatedClock } from "../../../effects/base/clock/simulated_clock.ts";
import { BodyLine, type Turn } from "../../../effects/runtime/http/body_line.ts";

/** `count` bodies of `bytes`, in a line that allows 40 kB while it is long, and otherwise 4 MB. */
async function lineOf(count: number, bytes: number) {
  const clock = new SimulatedClock();
  const line = new BodyLine(40_000, { maxBufferedSize: 4_000_000, bodyTimeoutMs: 30_000 }, clock);
  const turns: Turn[] = [];
  for (let i = 0; i < count; i++) line.enter(bytes)!.then((turn) => turns[i] = turn);
  await clock.advance(0);
  return { line, turns, after: (ms: number) => clock.advance(ms).then(() => turns.length) };
}

Deno.test("64 large bodies do not wait, and behind a long line only a few are handled at once", async () => {
  const { after, line, turns } = await lineOf(200, 10_000);
  assertEquals([turns.length, line.enter(8_192), line.enter(-1)], [64, null, null]);
  for (const turn of turns.slice(0, 60)) turn.end();
  assertEquals(await after(0), 64);
  turns[60].end();
  turns[60].end();
  assertEquals(await after(0), 65);
});

Deno.test("a client that sends its body slowly loses its turn, and one that waits for the node keeps it", async () => {
  const { after, turns } = await lineOf(6, 1_000_000);
  for (const turn of turns.slice(1)) turn.received();
  assertEquals([await after(999), await after(1)], [4, 5]);
  turns[4].received();
  assertEquals([await after(28_999), await after(1)], [5, 6]);
});

Deno.test("uploads that have all paused hold up the line only briefly", async () => {
  const { after } = await lineOf(6, 1_000_000);
  assertEquals([await after(99), await after(1)], [4, 6]);
});
