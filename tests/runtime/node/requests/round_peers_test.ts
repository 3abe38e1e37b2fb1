import { assertEquals } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import { RoundPeers } from "../../../../effects/runtime/node/peers/flush_timing.ts";

/** Which of peers 2 to 5 get an urgent heartbeat in the round at position `read`. */
function asked(rounds: RoundPeers, read: number): readonly NodeId[] {
  return [2, 3, 4, 5].filter((to) =>
    rounds.isUrgent({ type: "Heartbeat", from: 1, to, term: 1, commit: 0, read: O.some(read) })
  );
}

function answer(rounds: RoundPeers, read: number, ...peers: readonly NodeId[]): void {
  for (const from of peers) rounds.answered({ type: "HeartbeatResponse", from, to: 1, term: 1, read: O.some(read) });
}

Deno.test("a round prefers the followers of the previous quorum", () => {
  const rounds = new RoundPeers();
  assertEquals(asked(rounds, 1), [2, 3, 4, 5]);
  answer(rounds, 1, 5, 3);
  rounds.confirmed();
  answer(rounds, 1, 2); // too late
  assertEquals(asked(rounds, 2), [3, 5]);
});

Deno.test("a preferred follower that does not respond is replaced", () => {
  const rounds = new RoundPeers();
  asked(rounds, 1);
  answer(rounds, 1, 2, 3);
  rounds.confirmed();
  asked(rounds, 2);
  answer(rounds, 2, 3, 4);
  rounds.confirmed();
  answer(rounds, 2, 2); // a late response does not restore it
  assertEquals(asked(rounds, 3), [3, 4]);
});

Deno.test("responses to earlier rounds are ignored, and plain heartbeats are always urgent", () => {
  const rounds = new RoundPeers();
  asked(rounds, 1);
  asked(rounds, 2);
  answer(rounds, 1, 4);
  answer(rounds, 2, 5);
  rounds.confirmed();
  assertEquals(asked(rounds, 3), [5]);
  assertEquals(rounds.isUrgent({ type: "Heartbeat", from: 1, to: 2, term: 1, commit: 0, read: O.none }), true);
});
