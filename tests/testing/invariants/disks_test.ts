import { describe, it } from "@std/testing/bdd";
import * as O from "fp-ts/lib/Option.js";
import { type HardState, ofVoters, type Persist } from "../../../core/mod.ts";
import type { DurableState } from "../../../effects/host/pure_host.ts";
import {
  assertDurableCommit,
  assertDurableLog,
  assertDurablePromise,
  assertValidWrite,
} from "../../../effects/checks/invariants/disks.ts";
import { assertDurableVotes } from "../../core/properties/checks/disks.ts";
import { ack, assertViolation, entry, follower, leader, logOf, vote } from "./history.ts";

function hard(term: number, vote = 0, commit = 0): HardState {
  return { term, vote: vote === 0 ? O.none : O.some(vote), commit };
}

function disk(hardState: HardState | null, terms: readonly number[] = []): DurableState {
  return { hardState, log: logOf(terms), snapshot: null };
}

function write(hardState: HardState, ...entries: Persist["entries"]): Persist {
  return { type: "Persist", hardState: O.some(hardState), entries, snapshot: O.none, sync: true, then: [] };
}

describe("Promises are durable before they are made", () => {
  it("a vote is on the disk, or the node is in a later term", () => {
    assertDurablePromise(vote(1, 2, 3), disk(hard(3, 2)));
    assertDurablePromise(vote(1, 2, 3), disk(hard(4)));
    assertDurablePromise(vote(1, 2, 3, false), disk(null));
    const run = (state: DurableState): () => void => () => assertDurablePromise(vote(1, 2, 3), state);
    assertViolation(run(disk(null)), "node 1 voted for node 2 in term 3, but its disk has no vote");
    assertViolation(run(disk(hard(3, 3))), "node 1 voted for node 2 in term 3, but its disk has a vote for node 3");
  });

  it("an acknowledged log is on the disk, and so is the term", () => {
    assertDurablePromise(ack(1, 2, 3, 2), disk(hard(3), [1, 3]));
    assertViolation(
      () => assertDurablePromise(ack(1, 2, 3, 2), disk(hard(3), [1])),
      "node 1 acknowledged index 2, but its log on disk ends at 1/1",
    );
    assertViolation(
      () => assertDurablePromise(ack(1, 2, 3, 2), disk(hard(2), [1, 3])),
      "node 1 acknowledged index 2 in term 3 before persisting that term",
    );
  });
});

describe("The stable index", () => {
  it("must point to an entry that is on disk", () => {
    const before = follower(1, { log: logOf([1, 2]) });
    assertDurableLog(before, { ...before, stable: 2 }, disk(null, [1, 2]));
    assertViolation(
      () => assertDurableLog(before, { ...before, stable: 2 }, disk(null, [1])),
      "node 1 considers entry 2/2 normal [34] durable, but its disk has nothing",
    );
    assertViolation(
      () => assertDurableLog(before, { ...before, stable: 2 }, disk(null, [1, 1])),
      "node 1 considers entry 2/2 normal [34] durable, but its disk has 2/1 normal [33]",
    );
  });
});

describe("A write", () => {
  it("must not lower the term, change the vote or leave a gap", () => {
    const before = disk(hard(2, 3), [1]);
    assertValidWrite(1, before, write(hard(2, 3), entry(2, 2)));
    assertValidWrite(1, before, write(hard(3)));
    assertViolation(() => assertValidWrite(1, before, write(hard(1))), "node 1 overwrote term 2 with term 1");
    assertViolation(
      () => assertValidWrite(1, before, write(hard(2))),
      "in term 2, node 1 overwrote its vote for node 3 with no vote",
    );
    assertViolation(
      () => assertValidWrite(1, before, write(hard(2, 1))),
      "in term 2, node 1 overwrote its vote for node 3 with a vote for node 1",
    );
    assertViolation(
      () => assertValidWrite(1, before, write(hard(2, 3), entry(3, 2))),
      "node 1 wrote entry 3/2 normal [50], but its log ends at index 1",
    );
  });
});

describe("Elections and commits have durable majorities", () => {
  const disks = [disk(hard(2, 1), [1]), disk(hard(2, 3), [1]), disk(hard(1), [])];
  const diskOf = (id: number): DurableState | undefined => disks[id - 1];

  it("an election needs durable votes", () => {
    assertViolation(
      () => assertDurableVotes(leader(1, { term: 2 }), diskOf),
      "node 1 leads term 2 without durable votes from a majority of nodes 1,2,3 (only [1])",
    );
    assertDurableVotes(leader(1, { term: 1 }), diskOf); // two are in a later term
  });

  it("a commit needs durable logs, and unknown nodes do not count", () => {
    assertDurableCommit(1, ofVoters(1, 2, 3), entry(1, 1), diskOf);
    assertViolation(
      () => assertDurableCommit(1, ofVoters(1, 3, 4), entry(1, 1), diskOf),
      "node 1 committed entry 1/1 normal [17], which is not on the disks of a majority of nodes 1,3,4 (only [1])",
    );
  });
});
