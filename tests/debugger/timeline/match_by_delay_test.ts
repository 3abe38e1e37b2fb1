/** Matching identical messages by time. */
import { assertEquals } from "@std/assert";
import { matchByDelay } from "../../../effects/debugger/timeline/match_by_delay.ts";

const TOLERANCE = { early: 50, late: 10_000 };

/** Which of the messages that were sent at the times `sent` arrived at the times `received`. */
function arrived(sent: readonly number[], received: readonly number[]): readonly number[] {
  return [...matchByDelay(received.length, sent.length, (r, s) => received[r] - sent[s], TOLERANCE)];
}

/** Heartbeats, 100 ms apart. */
const SENT = Array.from({ length: 12 }, (_, i) => 100 * i);

Deno.test("messages sent during a partition are the ones that count as lost", () => {
  assertEquals(arrived(SENT, [20, 130, 710, 820, 930, 1_040, 1_120]), [0, 1, 7, 8, 9, 10, 11]);
});

Deno.test("messages sent after the receiver stopped are the ones that count as lost", () => {
  assertEquals(arrived(SENT, [20, 130, 210, 320, 430]), [0, 1, 2, 3, 4]);
});

Deno.test("one inaccurate timestamp does not affect the other matches", () => {
  assertEquals(arrived(SENT, [20, 130, 210, 660, 820, 930]), [0, 1, 2, 6, 8, 9]);
  assertEquals(arrived(SENT, [20, 95, 190, 320]), [0, 1, 2, 3]);
});

Deno.test("a duplicated message is matched to its first receipt", () => {
  const received = [20, 130, 170, 230];
  const pairs = matchByDelay(3, received.length, (s, r) => received[r] - SENT[s], TOLERANCE);
  assertEquals([...pairs], [0, 1, 3]);
});
