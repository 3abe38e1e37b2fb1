import { assertEquals } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import * as O from "fp-ts/lib/Option.js";
import { hastenSplitVote } from "../../core/timeout.ts";
import { after, candidate, EARLY, follower, outputs, preCandidate } from "./nodes.ts";

describe("The election timer", () => {
  const TICK = { type: "Tick", random: 0 } as const;
  const EXPIRING = { timeout: O.some(12), electionElapsed: 11 };

  it("refuses a random number outside [0, 1)", () => {
    for (const random of [-0.1, 1, NaN]) assertEquals(outputs(follower(), { ...TICK, random }), ["RandomOutOfRange"]);
  });

  it("only a candidate that was denied a vote retries sooner, and never later", () => {
    const split = [{ from: 2, granted: true }, { from: 1, granted: false }];
    const nodes = [
      candidate({ electionElapsed: 7 }, split),
      candidate({ electionElapsed: 8 }, split),
      candidate({}, split.slice(0, 1)),
      preCandidate({}, split),
    ];
    assertEquals(nodes.map((node) => O.toNullable(hastenSplitVote(node).timeout)), [10, null, null, null]);
  });

  it("a timeout that may have been shortened is drawn again", () => {
    const nodes = [
      candidate(EXPIRING),
      follower(EXPIRING),
      candidate({ ...EXPIRING, options: { retrySplitVote: false } }),
    ];
    assertEquals(nodes.map((node) => O.toNullable(after(node, TICK).timeout)), [null, 12, 12]);
  });

  it("a stalled node waits for four more timeouts", () => {
    const stalled = [50, 51].map((electionElapsed) =>
      follower({ ...EXPIRING, electionElapsed, status: { stalled: true } })
    );
    assertEquals(stalled.map((node) => after(node, TICK).role), ["follower", "preCandidate"]);
  });

  it("a node campaigns for the term after an announced one", () => {
    const node = follower({ ...EXPIRING, election: { announced: O.some({ term: 2, remainingMs: 1 }) } });
    assertEquals(after(node, TICK).role, "preCandidate");
  });

  it("an early pre-vote is repeated from the second tick until one timeout has passed", () => {
    const requests = (ticks: number) =>
      outputs(preCandidate({ election: { early: { ...EARLY, ticks } } }), TICK).filter((type) =>
        type === "RequestPreVote"
      );
    assertEquals([0, 1, 8, 9].map((ticks) => requests(ticks).length), [0, 2, 2, 0]);
  });

  it("an early election does not age while a promise delays it", () => {
    assertEquals(after(follower({ election: { early: EARLY, promisedMs: 1 } }), TICK).election.early, EARLY);
  });
});
