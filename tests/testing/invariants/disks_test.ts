/**
 * What is held against disks: promises, beliefs, writes and majorities.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import { type HardState, ofVoters, type Persist } from "../../../core/mod.ts";
import type { DurableState } from "../../../effects/runtime/host/durable_state.ts";
import {
  demandDurableCommit,
  demandDurableLog,
  demandDurablePromise,
  demandDurableVotes,
  demandSoundWrite,
} from "../../../effects/replay/invariants/disks.ts";
import { ack, assertObjects, entry, follower, leader, logOf, vote } from "./history.ts";

function hard(term: number, vote = 0, commit = 0): HardState {
  return { term, vote: vote === 0 ? O.none : O.some(vote), commit };
}

function disk(hardState: HardState | null, terms: readonly number[] = []): DurableState {
  return { hardState, log: logOf(terms), snapshot: null };
}

function write(hardState: HardState, ...entries: Persist["entries"]): Persist {
  return { type: "Persist", hardState: O.some(hardState), entries, snapshot: O.none, sync: true, then: [] };
}

Deno.test("Promises are durable before they are made", async (t) => {
  await t.step("a vote is on the disk, or the node is in a later term", () => {
    demandDurablePromise(vote(1, 2, 3), disk(hard(3, 2)));
    demandDurablePromise(vote(1, 2, 3), disk(hard(4)));
    demandDurablePromise(vote(1, 2, 3, false), disk(null));
    const tell = (state: DurableState): () => void => () => demandDurablePromise(vote(1, 2, 3), state);
    assertObjects(tell(disk(null)), "1 has voted for 2 in term 3, and its disk does not know");
    assertObjects(tell(disk(hard(3, 3))), "1 has voted for 2 in term 3, and its disk has a vote for 3");
  });

  await t.step("an acknowledged log is on the disk, and so is the term", () => {
    demandDurablePromise(ack(1, 2, 3, 2), disk(hard(3), [1, 3]));
    assertObjects(
      () => demandDurablePromise(ack(1, 2, 3, 2), disk(hard(3), [1])),
      "1 acknowledges 2 and its disk holds the log up to 1/1",
    );
    assertObjects(
      () => demandDurablePromise(ack(1, 2, 3, 2), disk(hard(2), [1, 3])),
      "1 acknowledges 2 in term 3, and its disk does not know the term",
    );
  });
});

Deno.test("What a node takes to be durable is durable", async (t) => {
  await t.step("or it is objected to", () => {
    const before = follower(1, { log: logOf([1, 2]) });
    demandDurableLog(before, { ...before, stable: 2 }, disk(null, [1, 2]));
    assertObjects(
      () => demandDurableLog(before, { ...before, stable: 2 }, disk(null, [1])),
      "1 takes 2/2 normal [34] to be durable, its disk has nothing",
    );
    assertObjects(
      () => demandDurableLog(before, { ...before, stable: 2 }, disk(null, [1, 1])),
      "1 takes 2/2 normal [34] to be durable, its disk has 2/1 normal [33]",
    );
  });
});

Deno.test("A write", async (t) => {
  await t.step("takes no term and no vote back, and leaves no gap", () => {
    const before = disk(hard(2, 3), [1]);
    demandSoundWrite(1, before, write(hard(2, 3), entry(2, 2)));
    demandSoundWrite(1, before, write(hard(3)));
    assertObjects(() => demandSoundWrite(1, before, write(hard(1))), "1 writes term 1 over 2");
    assertObjects(() => demandSoundWrite(1, before, write(hard(2))), "in term 2, 1 writes no vote over its vote for 3");
    assertObjects(
      () => demandSoundWrite(1, before, write(hard(2, 1))),
      "in term 2, 1 writes a vote for 1 over its vote for 3",
    );
    assertObjects(
      () => demandSoundWrite(1, before, write(hard(2, 3), entry(3, 2))),
      "1 writes 3/2 normal [50], and its log ends at 1",
    );
  });
});

Deno.test("Elections and commits have durable majorities", async (t) => {
  const disks = [disk(hard(2, 1), [1]), disk(hard(2, 3), [1]), disk(hard(1), [])];
  const diskOf = (id: number): DurableState | undefined => disks[id - 1];

  await t.step("of votes", () => {
    assertObjects(
      () => demandDurableVotes(leader(1, { term: 2 }), diskOf),
      "1 leads term 2 without the votes of a majority of 1,2,3, only of 1",
    );
    demandDurableVotes(leader(1, { term: 1 }), diskOf); // two are in a later term
  });

  await t.step("of logs, and a node that does not exist has none", () => {
    demandDurableCommit(1, ofVoters(1, 2, 3), entry(1, 1), diskOf);
    assertObjects(
      () => demandDurableCommit(1, ofVoters(1, 3, 4), entry(1, 1), diskOf),
      "1 commits 1/1 normal [17], which is not on the disks of a majority of 1,3,4, only of 1",
    );
  });
});
