import {
  assert,
  assertArrayIncludes,
  assertEquals,
  assertExists,
  assertGreater,
  assertLessOrEqual,
  assertMatch,
  assertThrows,
} from "@std/assert";
import type { Message, NodeId } from "../../../core/mod.ts";
import { EditError, forkRun } from "../../../effects/debugger/edit/fork.ts";
import { runsOfFork } from "../../../effects/debugger/edit/fork_runs.ts";
import { forkTimeline } from "../../../effects/debugger/edit/fork_timeline.ts";
import { type Run, runOf, stepsOf } from "../../../effects/recording/run.ts";
import type { Timeline } from "../../../effects/debugger/timeline/timeline.ts";
import { linesOfRuns } from "../../../effects/recording/write_run.ts";
import { placedRecordsOf, replayRecords } from "../../recording/records.ts";
import { singleNodeRun } from "../../recording/node_runs.ts";
import { observable } from "../../wire/round_trip.ts";
import { chaos, timelineOf } from "../stories/chaos.ts";
import { LEADER_CRASHED, LEADER_PARTITIONED, settle, timelineIn } from "../stories/stories.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";

const NODE_RUN = singleNodeRun({ commands: 20 });
const RUN = runOf(NODE_RUN.first, NODE_RUN.steps.map(({ message }) => message));

Deno.test("a forked run keeps its earlier inputs and applies the edits", async () => {
  const beat: Message = { type: "Beat" };
  const fork = forkRun(RUN, { at: 10, drop: [11, 13], insert: [beat], edit: new Map([[12, { type: "Campaign" }]]) });
  const messages = RUN.inputs.map(({ message }) => message);
  assertEquals(fork.inputs.map(({ message }) => message), [
    ...messages.slice(0, 10),
    beat,
    { type: "Campaign" },
    ...messages.slice(13),
  ]);
  const { differences, summary } = await replayRecords([placedRecordsOf([fork], "fork")]);
  assertEquals([differences, summary.steps], [[], fork.inputs.length]);
});

Deno.test("steps before the fork or outside the run cannot be edited", () => {
  const last = RUN.inputs.length;
  for (
    const edits of [{ at: -1 }, { at: last + 1 }, { at: 1.5 }, { at: 10, drop: [10] }, { at: 0, drop: [last + 1] }]
  ) {
    assertThrows(() => forkRun(RUN, edits), EditError);
  }
  assertThrows(
    () => forkRun(RUN, { at: 10, edit: new Map([[3, { type: "Beat" } as const]]) }),
    EditError,
    "after step 10",
  );
});

landingTest("a fork without edits reproduces the recording from any step", async () => {
  const runs = chaos(5, 3);
  const timeline = await timelineOf(runs);
  for (let at = 0; at <= timeline.length; at += Math.ceil(timeline.length / 12)) {
    const fork = forkTimeline(timeline, { at });
    assertEquals([fork.vanished, fork.diverged.size], [[], 0], `from step ${at}`);
    assertEquals(fork.steps.filter(({ recorded }) => recorded !== null).length, timeline.length - at);
    const again = runsOfFork(timeline, fork);
    for (const [id, some] of runs) {
      assertEquals(messagesOf(again.get(id)), messagesOf(some), `node ${id} from step ${at}`);
    }
  }
});

Deno.test("dropping a message removes its consequences and elects a different leader", async () => {
  const timeline = await timelineIn(LEADER_PARTITIONED);
  const vote = stepWith(timeline, ({ type }, node) => type === "RequestVote" && node === 3, 50);
  const fork = forkTimeline(timeline, { at: vote - 1, drop: [vote] });
  assertArrayIncludes(fork.vanished, [vote]);
  assertGreater(fork.vanished.length, 5);
  assertArrayIncludes([...fork.diverged.keys()], [2, 3]);
  const elected = fork.steps.filter(({ before, after }) => before.role !== "leader" && after.role === "leader");
  assert(
    elected.length > 0 && elected.every(({ after }) => after.term > 2),
    `${elected.map(({ after }) => after.term)}`,
  );
});

releaseTest("randomly edited forks can be replayed and explained", async () => {
  for (const [seed, cut] of [[1, 7], [2, 11], [3, 5]] as const) {
    const timeline = await timelineOf(chaos(seed, 3));
    for (let at = 10; at < timeline.length; at += Math.ceil(timeline.length / cut)) {
      const fork = forkTimeline(timeline, {
        at,
        drop: [at + 1, at + 2, at + 5].filter((number) => number <= timeline.length),
        insert: [{ node: timeline.nodes[seed], message: { type: "Campaign" } }],
      });
      const runs = runsOfFork(timeline, fork);
      for (const some of runs.values()) {
        if (messagesOf(some).length === 0) continue;
        const { differences } = await replayRecords([placedRecordsOf(some, "fork")]);
        assertEquals(differences, []);
      }
      const told = await timelineOf(new Map([...runs].filter(([, some]) => messagesOf(some).length > 0)));
      const steps = fork.steps.filter(({ message }) => message !== null);
      assertEquals(told.length, at + steps.length);
      for (const [id, node] of fork.nodes) {
        const end = told.state(told.length).get(id);
        if (end !== undefined && endsWithStep(fork.steps, id)) assertEquals(observable(end), observable(node));
      }
      assertNoFaults(fork.steps);
    }
  }
});

Deno.test("a diverged node restarts from its forked disk", async () => {
  const timeline = await timelineIn([...LEADER_CRASHED, { type: "restart", node: 1 }, settle(4, true)]);
  const before = stepWith(timeline, ({ type }, node) => type === "Propose" && node === 1);
  const propose = timeline.step(before).message;
  const fork = forkTimeline(timeline, { at: before, insert: [{ node: 1, message: propose }] });
  const restart = fork.steps.find(({ origin, node }) => origin === "restart" && node === 1);
  assertExists(restart);
  assertArrayIncludes([...fork.diverged.keys()], [1]);
  assertEquals([restart.after.role, restart.after.term], ["follower", restart.before.term]);
  assertEquals(restart.after.log.last, restart.before.log.last);
  const recorded = timeline.runs.filter(({ node }) => node === 1)[1];
  assertEquals(restart.after.log.last.index, recorded.state.log.last.index + 1);
});

Deno.test("invalid cluster edits are reported", async () => {
  const timeline = await timelineIn(LEADER_CRASHED);
  assertThrows(() => forkTimeline(timeline, { at: timeline.length + 1 }), EditError, "There is no step");
  assertThrows(() => forkTimeline(timeline, { at: 5, drop: [5] }), EditError, "Step 5 cannot be changed");
  const insert = [{ node: 9, message: { type: "Campaign" } as const }];
  assertThrows(() => forkTimeline(timeline, { at: 5, insert }), EditError, "node 9");
});

Deno.test("a fork that would never end stops", async () => {
  const timeline = await timelineIn(LEADER_PARTITIONED);
  const fork = forkTimeline(timeline, { at: 10, insert: [{ node: 2, message: { type: "Campaign" } }] }, {
    maxSteps: 25,
  });
  assertLessOrEqual(fork.steps.length, 25 + 5);
});

Deno.test("a fork exports as a valid recording", () => {
  const lines = linesOfRuns([forkRun(RUN, { at: 3 })]);
  assertEquals(lines[0], '{"recording":{"major":1,"minor":11}}');
  assertMatch(lines.at(-2) ?? "", new RegExp(`^\\{"end":\\{"before":${RUN.inputs.length}\\}`));
  assertMatch(lines.at(-1) ?? "", /^\{"complete":true/);
});

function messagesOf(runs: readonly Run[] | undefined): readonly Message[] {
  return (runs ?? []).flatMap(({ inputs }) => inputs.map(({ message }) => message));
}

function stepWith(timeline: Timeline, isWanted: (message: Message, node: NodeId) => boolean, from = 1): number {
  for (let number = from; number <= timeline.length; number++) {
    const { message, node } = timeline.step(number);
    if (isWanted(message, node)) return number;
  }
  throw new Error("There is no such step.");
}

/** Asserts that no step has a fault, which would mean an impossible input. */
function assertNoFaults(steps: ReturnType<typeof forkTimeline>["steps"]): void {
  for (const { message, outbox } of steps) {
    const fault = outbox.find(({ type }) => type === "Fault");
    assertEquals(fault, undefined, `${message?.type}`);
  }
}

function endsWithStep(steps: ReturnType<typeof forkTimeline>["steps"], id: NodeId): boolean {
  return steps.findLast(({ node }) => node === id)?.message !== null;
}

Deno.test("step numbers continue after the fork", () => {
  const fork = forkRun(RUN, { at: 5, insert: [{ type: "Beat" }] });
  assertEquals([...stepsOf(fork)].map(({ number }) => number), fork.inputs.map((_, i) => i + 1));
});
