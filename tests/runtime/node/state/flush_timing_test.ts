import { assertEquals } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import type { Append, PeerMessage } from "../../../../core/message.ts";
import { SimulatedClock } from "../../../../effects/base/clock/simulated_clock.ts";
import { FlushTiming, RoundPeers } from "../../../../effects/runtime/node/peers/flush_timing.ts";

const ENTRY = { index: 8, term: 1, type: "normal", data: Uint8Array.of(1), size: 1 } as const;

function append(entries: Append["entries"]): Append {
  return { type: "Append", from: 1, to: 2, term: 1, prev: { index: 7, term: 1 }, entries, commit: 7 };
}

function response(index: number, hint = false): PeerMessage {
  return { type: "AppendResponse", from: 2, to: 1, term: 1, index, hint: hint ? O.some({ index, term: 1 }) : O.none };
}

/** Sends one message per turn. Returns the flush count after each turn, and 1 ms later. */
async function flushes(messages: readonly PeerMessage[], begin: (timing: FlushTiming) => void = () => {}) {
  const clock = new SimulatedClock();
  let count = 0;
  const timing = new FlushTiming(clock, new RoundPeers(), () => count++);
  begin(timing);
  const counts: number[] = [];
  for (const message of messages) {
    timing.sent(message);
    timing.endTurn();
    counts.push(count);
  }
  await clock.advance(1);
  return [...counts, count];
}

Deno.test("a commit notification is flushed with the next entries, or after 1 ms", async () => {
  assertEquals(await flushes([append([]), append([ENTRY])]), [0, 1, 1]);
  assertEquals(await flushes([append([])]), [0, 1]);
});

Deno.test("a repeated acknowledgement is delayed, but other responses are not", async () => {
  assertEquals(await flushes([response(7), response(7), response(8)]), [1, 1, 2, 2]);
  assertEquals(await flushes([response(7), response(7, true)]), [1, 2, 2]);
});

Deno.test("a commit notification is flushed immediately while followers have clients", async () => {
  assertEquals(await flushes([append([])], (timing) => timing.requestForwarded()), [1, 1]);
});

Deno.test("read heartbeats are delayed for followers outside the previous quorum", async () => {
  const clock = new SimulatedClock();
  const rounds = new RoundPeers();
  const left: string[] = [];
  const timing = new FlushTiming(clock, rounds, (peers) => left.push([...peers].join()));
  const ask = (read: number): void => {
    for (const to of [2, 3]) timing.sent({ type: "Heartbeat", from: 1, to, term: 1, commit: 7, read: O.some(read) });
    timing.endTurn();
  };
  ask(1);
  rounds.answered({ type: "HeartbeatResponse", from: 3, to: 1, term: 1, read: O.some(1) });
  rounds.confirmed();
  ask(2);
  assertEquals(left, ["2,3", "3"]);
  await clock.advance(4);
  ask(3);
  assertEquals(left, ["2,3", "3", "3"]);
  await clock.advance(1);
  assertEquals(left, ["2,3", "3", "3", "2"]);
});
