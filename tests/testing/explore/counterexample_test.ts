import { assertEquals, assertGreaterOrEqual, assertThrows } from "@std/assert";
import {
  assertExplored,
  type Bounds,
  ExplorationFailure,
  explore,
  type ExploreOptions,
  type WorldView,
} from "../../../effects/testing/explore/mod.ts";
import { recordTrace } from "../../../effects/testing/explore/explore.ts";
import { memoryDisk } from "../../../effects/base/disk/memory_disk.ts";
import { diskFiles } from "../../../effects/recording/disk_files.ts";
import { readRecording } from "../../../effects/recording/reader.ts";
import { replayRecords } from "../../recording/records.ts";
import { acknowledgesAtOnce, forgetsItsVote, replacesItsLog, votesForShorterLogs, votesTwice } from "./broken.ts";

interface Fault {
  readonly name: string;
  readonly bounds: Bounds;
  readonly options: ExploreOptions;
  readonly check: string;
  readonly story: readonly string[];
}

const FAULTS: readonly Fault[] = [
  {
    name: "a node that votes twice in a term",
    bounds: { terms: 1, proposals: 0 },
    options: { step: votesTwice },
    check: "A node votes once in a term",
    story: [
      "1. The election timeout of node 1 fires: it campaigns in term 1.",
      "2. The RequestVote of node 1 for term 1 reaches node 2: it grants its vote to 1 in term 1 and it is a follower in term 1.",
      "3. The election timeout of node 3 fires: it campaigns in term 1.",
      "4. The RequestVote of node 3 for term 1 reaches node 2.",
      "Then A node votes once in a term: in term 1, node 2 changed its vote from 1 to 3.",
    ],
  },
  {
    name: "a node that forgets its vote when it restarts",
    bounds: { terms: 1, proposals: 0, crashes: 1 },
    options: { start: forgetsItsVote },
    check: "A node votes once in a term",
    story: [
      "1. The election timeout of node 1 fires: it campaigns in term 1.",
      "2. The election timeout of node 2 fires: it campaigns in term 1.",
      "3. Node 2 crashes and restarts: it is a follower in term 1.",
      "4. The RequestVote of node 1 for term 1 reaches node 2.",
      "Then A node votes once in a term: in term 1, node 2 overwrote its vote for node 2 with a vote for node 1.",
    ],
  },
  {
    name: "a node that acknowledges what is not durable",
    bounds: { terms: 1, proposals: 0 },
    options: { step: acknowledgesAtOnce },
    check: "Promises are durable before they are made",
    story: [
      "1. The election timeout of node 1 fires: it campaigns in term 1.",
      "2. The RequestVote of node 1 for term 1 reaches node 2: it grants its vote to 1 in term 1 and it is a follower in term 1.",
      "3. The granted vote of node 2 in term 1 reaches node 1: it is elected in term 1 and its log ends at 1/1.",
      "4. The Append of node 1 in term 1 (1/1 after 0, commit 0) reaches node 3: it is a follower in term 1 and its log ends at 1/1.",
      "Then Promises are durable before they are made: node 3 acknowledged index 1, but its log on disk ends at 0/0.",
    ],
  },
  {
    name: "a node that forgets its log at a heartbeat",
    bounds: { terms: 1, proposals: 0, beats: 1 },
    options: { step: replacesItsLog },
    check: "What is committed stays",
    story: [
      "1. The election timeout of node 1 fires: it campaigns in term 1.",
      "2. The RequestVote of node 1 for term 1 reaches node 2: it grants its vote to 1 in term 1 and it is a follower in term 1.",
      "3. The granted vote of node 2 in term 1 reaches node 1: it is elected in term 1 and its log ends at 1/1.",
      "4. The Append of node 1 in term 1 (1/1 after 0, commit 0) reaches node 3: it acknowledges 1, it is a follower in term 1 and its log ends at 1/1.",
      "5. The acknowledgement of 1 by node 3 in term 1 reaches node 1: it commits up to 1/1.",
      "6. The Append of node 1 in term 1 (nothing after 1, commit 1) reaches node 3: it acknowledges 1 and it commits up to 1/1.",
      "7. Node 1 sends heartbeats.",
      "8. The heartbeat of node 1 in term 1 (commit 1) reaches node 3: its log now ends at 0/0.",
      "Then What is committed stays: node 3 replaced or removed its committed entry 1.",
    ],
  },
  {
    name: "a node that votes for a candidate whose log is behind",
    bounds: { terms: 2, proposals: 0 },
    options: { step: votesForShorterLogs },
    check: "Leader Completeness",
    story: [
      "1. The election timeout of node 1 fires: it campaigns in term 1.",
      "2. The RequestVote of node 1 for term 1 reaches node 2: it grants its vote to 1 in term 1 and it is a follower in term 1.",
      "3. The granted vote of node 2 in term 1 reaches node 1: it is elected in term 1 and its log ends at 1/1.",
      "4. The Append of node 1 in term 1 (1/1 after 0, commit 0) reaches node 3: it acknowledges 1, it is a follower in term 1 and its log ends at 1/1.",
      "5. The acknowledgement of 1 by node 3 in term 1 reaches node 1: it commits up to 1/1.",
      "6. The election timeout of node 2 fires: it campaigns in term 2.",
      "7. The RequestVote of node 2 for term 2 reaches node 3: it grants its vote to 2 in term 2 and it is a follower in term 2.",
      "8. The granted vote of node 3 in term 2 reaches node 2: it is elected in term 2 and its log ends at 1/2.",
      "Then Leader Completeness: the leader of term 2 does not have the entry 1/1 normal [], committed in term 1.",
    ],
  },
];

for (const { name, bounds, options, check, story } of FAULTS) {
  Deno.test(`finds the shortest counterexample for ${name}`, async () => {
    const exploration = await explore(bounds, options);
    assertEquals(exploration.exhausted, false);
    assertEquals(exploration.counterexample?.check, check);
    assertEquals(exploration.counterexample?.story, story);
  });

  Deno.test(`the recordings of ${name} replay with its reducer`, async () => {
    const { counterexample } = await explore(bounds, options);
    if (counterexample === null) throw new Error("There is no counterexample.");
    const disk = memoryDisk();
    await recordTrace(counterexample, disk);
    let steps = 0;
    for (let id = 1; id <= 3; id++) {
      if (counterexample.runs[id - 1].every((run) => run.steps.length === 0)) continue;
      const replayer = await replayRecords(readRecording(diskFiles(disk, `${id}`)), { step: options.step });
      assertEquals(replayer.differences, []);
      steps += counterexample.runs[id - 1].reduce((sum, run) => sum + run.steps.length, 0);
    }
    assertGreaterOrEqual(steps, story.length);
  });
}

Deno.test("with another reducer, the recording of a counterexample differs", async () => {
  const { counterexample } = await explore({ terms: 1, proposals: 0 }, { step: acknowledgesAtOnce });
  if (counterexample === null) throw new Error("There is no counterexample.");
  const disk = memoryDisk();
  await recordTrace(counterexample, disk);
  let differences = 0;
  for (const id of [1, 2, 3]) {
    differences += (await replayRecords(readRecording(diskFiles(disk, `${id}`)))).differences.length;
  }
  assertEquals(differences, 1);
});

Deno.test("assertExplored() throws with the counterexample", async () => {
  const exploration = await explore({ terms: 1, proposals: 0 }, { step: votesTwice });
  const error = assertThrows(() => assertExplored(exploration), ExplorationFailure);
  assertEquals(error.exploration, exploration);
  assertEquals(error.message.split("\n").length, 6);
});

Deno.test("a custom invariant is checked in every state and yields a counterexample", async () => {
  const invariant = ({ nodes }: WorldView): string | null => {
    const leader = nodes.find(({ role, term }) => role === "leader" && term === 2);
    return leader === undefined ? null : `node ${leader.id} leads term 2`;
  };
  const { counterexample } = await explore({ terms: 2, proposals: 0 }, { invariant });
  assertEquals(counterexample?.story.at(-1), "Then The given invariant: node 1 leads term 2.");
  assertEquals(counterexample?.story.length, 5);
});
