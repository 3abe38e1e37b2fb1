import { assertEquals } from "@std/assert";
import { decideWaits, type Wait, type WaitObservation, type WaitOutcome } from "../../../core/writes/waiting.ts";

const forLeader: Wait = { reason: "leader", isPaused: false, lacksSpaceSince: null, deadline: 5_000 };
const forSpace: Wait = { ...forLeader, reason: "space", lacksSpaceSince: 0 };
const paused = (wait: Wait): Wait => ({ ...wait, isPaused: true });

const ROWS: Record<string, readonly [readonly Wait[], Partial<WaitObservation>, WaitOutcome]> = {
  "a write that waits for a leader holds up later ones": [[paused(forLeader)], { hasNewWrites: true }, "wait"],
  "it does so on a new leader too": [[paused(forLeader)], { isLeader: true }, "wait"],
  "it is repeated whatever room the leader has": [[forLeader], { leaderHasRoom: false }, "submit"],
  "it is repeated up to its deadline": [[forLeader], { now: 4_999, hasNewWrites: true }, "submit"],
  "a follower repeats a write once the leader has room": [[forSpace], {}, "submit"],
  "it does not repeat it before that": [[forSpace], { leaderHasRoom: false }, "wait"],
  "it does not repeat it within the same tick": [[paused(forSpace)], {}, "wait"],
  "the write gives way to a new one": [[paused(forSpace)], { hasNewWrites: true }, "giveWay"],
  "it gives way to one that has waited for a leader": [[forSpace, forLeader], {}, "giveWay"],
  "it gives up halfway to its deadline": [[forSpace], { now: 2_500 }, "giveWay"],
  "it still gives way after a transfer": [[{ ...forSpace, reason: "leader" }], { hasNewWrites: true }, "giveWay"],
  "a leader tries again with every batch": [[paused(forSpace)], { isLeader: true, hasNewWrites: true }, "submit"],
};

Deno.test("what becomes of waiting writes depends on their reasons", () => {
  for (const [name, [waits, changes, expected]] of Object.entries(ROWS)) {
    const seen = { now: 2_499, isLeader: false, hasNewWrites: false, leaderHasRoom: true, ...changes };
    assertEquals(decideWaits(waits, seen), expected, name);
  }
});
