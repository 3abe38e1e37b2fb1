import { assert, assertEquals, assertGreater, assertStringIncludes } from "@std/assert";
import fc from "fast-check";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { entryAt, NO_BYTES } from "../../core/entry.ts";
import { DEFAULT_OPTIONS, ofVoters, proposal, start } from "../../core/mod.ts";
import { foldPersists, Persist } from "../../effects/host/mod.ts";
import type { Check } from "../core/properties/check.ts";
import { assertAlways, budget } from "../core/properties/run.ts";
import { anySchedule, PROFILES, schedules } from "../core/properties/schedule.ts";
import { setups } from "../core/properties/setups.ts";
import { World } from "../core/properties/world.ts";
import { right } from "../support/either.ts";
import { LANDING } from "../support/tiers.ts";
import { describe, it } from "../support/bdd.ts";

type Position = readonly [index: number, term: number];

interface Write {
  readonly state?: readonly [term: number, vote: number | null, commit: number];
  readonly entries?: readonly Position[];
  readonly snapshot?: Position;
}

function persist({ entries = [], snapshot, state }: Write): Persist {
  const configuration = ofVoters(1, 2, 3, 4);
  return {
    type: "Persist",
    hardState: state ? O.some({ term: state[0], vote: O.fromNullable(state[1]), commit: state[2] }) : O.none,
    entries: entries.map(([index, term]) => entryAt(proposal(NO_BYTES), index, term)),
    snapshot: snapshot ? O.some({ index: snapshot[0], term: snapshot[1], configuration, data: NO_BYTES }) : O.none,
    sync: true,
    then: [],
  };
}

const fold = (...writes: Write[]) => foldPersists([1, 2, 3], writes.map(persist));
const THREE: Write = { state: [2, 1, 2], entries: [[1, 1], [2, 2], [3, 2]] };

describe("foldPersists()", () => {
  it("gives a new node the first voters", () => {
    const { applied, configuration, hardState, log } = right(fold());
    assertEquals([applied, configuration.voters, hardState, log.lastIndex], [0, [1, 2, 3], O.none, 0]);
  });

  it("overwrites entries", () => {
    const { log } = right(fold(THREE, { entries: [[4, 2]] }, { state: [3, null, 2], entries: [[3, 3]] }));
    assertEquals(log.last, { index: 3, term: 3 });
  });

  it("continues after a compaction, whether or not the earlier writes are gone", () => {
    const compaction: Write = { state: [2, 1, 2], snapshot: [2, 2], entries: [[3, 2]] };
    for (const earlier of [[], [THREE]]) {
      const durable = right(fold(...earlier, compaction, { state: [2, 1, 3], entries: [[4, 2]] }));
      const [node, outbox] = right(start({ id: 1, options: DEFAULT_OPTIONS }, durable));
      assertEquals([node.applied, node.log.first, node.log.lastIndex, node.configuration.voters], [2, 3, 4, [
        1,
        2,
        3,
        4,
      ]]);
      assertEquals(outbox, [{ type: "Apply", entries: [node.log.at(3)] }]);
    }
  });

  const inconsistent: Record<string, readonly Write[]> = {
    "it starts at entry 5, but the log before it ends at 3": [THREE, { entries: [[5, 2]] }],
    "entry 5 is missing from it": [THREE, { entries: [[4, 2], [6, 2]] }],
    "entry 4 has a lower term than the one before it": [THREE, { entries: [[4, 1]] }],
    "entry 2 is not after the snapshot at index 2": [THREE, { snapshot: [2, 2], entries: [[2, 2]] }],
    "it replaces entry 2, which is committed": [THREE, { state: [3, null, 2], entries: [[2, 3]] }],
    "it replaces entry 1, which is committed": [THREE, { snapshot: [1, 2] }],
    "its snapshot at index 1 follows one at index 2": [THREE, { snapshot: [2, 2] }, { snapshot: [1, 1] }],
    "it lowers the term from 2 to 1": [THREE, { state: [1, 1, 2] }],
    "it lowers the commit index from 2 to 0": [THREE, { state: [3, null, 0] }],
    "it changes the vote of term 2": [THREE, { state: [2, null, 2] }],
    "no hard state is stored, so the node may have lost a vote": [{ snapshot: [2, 2], entries: [[3, 2]] }],
    "the log reaches term 3, but the hard state has term 2": [THREE, { entries: [[4, 3]] }],
    "the commit index is 2, but the log ends at 1": [THREE, { snapshot: [1, 1] }],
  };
  for (const [why, writes] of Object.entries(inconsistent)) {
    it(`refuses a write if ${why}`, () => {
      const folded = fold(...writes);
      assert(E.isLeft(folded), "the writes were accepted");
      assertStringIncludes(folded.left.message, why);
      assertEquals(folded.left.position, writes.length - 1);
    });
  }

  it("recovers the state after every write of a correct node, and the codec keeps each write whole", LANDING, () => {
    let snapshots = 0;
    const lagging = schedules(PROFILES.find(({ name }) => name.startsWith("snapshots"))!, 120);
    // Without crashes, each requested write is eventually stored.
    const uncrashed = fc.oneof(anySchedule(60), lagging).map((all) => all.filter(({ type }) => type !== "crash"));
    assertAlways(uncrashed, budget(400, 80), (setup, actions) => {
      const stored = new Map<number, Persist[]>();
      const recovers: Check = {
        name: "recovers",
        stepped({ after: { commit, id, log, term, vote }, outbox }) {
          const write = outbox.find(({ type }) => type === "Persist");
          if (write?.type !== "Persist") return;
          assertEquals(right(Persist.decode(JSON.parse(JSON.stringify(Persist.encode(write))))), write);
          stored.set(id, [...stored.get(id) ?? [], write]);
          if (O.isSome(write.snapshot)) snapshots++;
          const [node] = right(start({ id, options: DEFAULT_OPTIONS }, right(foldPersists([1], stored.get(id)!))));
          assertEquals([node.term, node.vote, node.commit], [term, vote, commit]);
          assertEquals(node.log.slice(log.first, node.log.lastIndex), log.slice(log.first, log.lastIndex));
        },
      };
      const world = new World(setup, [recovers]);
      for (const action of actions) world.act(action);
    }, setups.map((setup) => ({ ...setup, genesis: 0 })));
    assertGreater(snapshots, 0);
  });
});
