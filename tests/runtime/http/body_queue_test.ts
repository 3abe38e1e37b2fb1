import { assertEquals } from "@std/assert";
import { SimulatedClock } from "../../../effects/base/clock/simulated_clock.ts";
import { BodyQueue, type Slot } from "../../../effects/runtime/http/body_queue.ts";

/** `count` bodies of `bytes`, in a queue that allows 40 kB while it is long, and otherwise 4 MB. */
async function queueOf(count: number, bytes: number) {
  const clock = new SimulatedClock();
  const queue = new BodyQueue(40_000, { maxBufferedSize: 4_000_000, bodyTimeoutMs: 30_000 }, clock);
  const slots: Slot[] = [];
  for (let i = 0; i < count; i++) queue.enter(bytes)!.then((slot) => slots[i] = slot);
  await clock.advance(0);
  return { queue, slots, after: (ms: number) => clock.advance(ms).then(() => slots.length) };
}

Deno.test("64 large bodies do not wait, and behind a long queue only a few are handled at once", async () => {
  const { after, queue, slots } = await queueOf(200, 10_000);
  assertEquals([slots.length, queue.enter(8_192), queue.enter(-1)], [64, null, null]);
  for (const slot of slots.slice(0, 60)) slot.end();
  assertEquals(await after(0), 64);
  slots[60].end();
  slots[60].end();
  assertEquals(await after(0), 65);
});

Deno.test("a client that sends its body slowly loses its slot, and one that waits for the node keeps it", async () => {
  const { after, slots } = await queueOf(6, 1_000_000);
  for (const slot of slots.slice(1)) slot.received();
  assertEquals([await after(999), await after(1)], [4, 5]);
  slots[4].received();
  assertEquals([await after(28_999), await after(1)], [5, 6]);
});

Deno.test("uploads that have all paused hold up the queue only briefly", async () => {
  const { after } = await queueOf(6, 1_000_000);
  assertEquals([await after(99), await after(1)], [4, 6]);
});
