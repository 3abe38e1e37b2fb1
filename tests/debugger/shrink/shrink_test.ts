import {
  assert,
  assertEquals,
  assertExists,
  assertLessOrEqual,
  assertNotEquals,
  assertStringIncludes,
} from "@std/assert";
import { step } from "../../../core/mod.ts";
import { testOf } from "../../../effects/debugger/edit/test_file.ts";
import { runOf } from "../../../effects/recording/run.ts";
import { type Script, scriptOf, scriptOfTimeline } from "../../../effects/debugger/edit/script.ts";
import { play, runsOfScript } from "../../../effects/debugger/edit/play_script.ts";
import { shrink } from "../../../effects/debugger/edit/shrink.ts";
import { objectionTo, type Property } from "../../../effects/debugger/edit/property.ts";
import { placedRecordsOf, replayRecords } from "../../recording/records.ts";
import { type Check, violated } from "../../../effects/checks/invariants/check.ts";
import { singleNodeRun } from "../../recording/node_runs.ts";
import { PLAIN } from "../../core/properties/setup.ts";
import { chaos, runsOf, timelineOf } from "../stories/chaos.ts";
import { FAULTS } from "../stories/faults.ts";
import { LEADER_PARTITIONED, timelineIn } from "../stories/stories.ts";
import { landingTest } from "../../support/tiers.ts";

const NODE_RUN = singleNodeRun({ commands: 500 });
const RUN = runOf(NODE_RUN.first, NODE_RUN.steps.map(({ message }) => message));

/** A deliberately false property with a small counterexample: nothing after index 3 is committed. */
const COMMIT_AT_MOST_3: Property = () => ({ after }) => after.commit > 3 ? `index ${after.commit} is committed` : null;

Deno.test("shrinking returns null if the property holds", () => {
  assertEquals(shrink(scriptOf(RUN), () => () => null), null);
});

Deno.test("a check of each step that returns nothing has no objection", () => {
  assertEquals(objectionTo(scriptOf(RUN), (() => () => {}) as unknown as Property), null);
});

Deno.test("the shrunk script is small, playable, and violates the property in its last line", () => {
  const shrunk = shrink(scriptOf(RUN), COMMIT_AT_MOST_3);
  assertExists(shrunk);
  const { lines } = shrunk.script;
  assert(lines.length <= 16, `${lines.length} lines`);
  assertEquals([...play(shrunk.script)].length, lines.length);
  assertEquals(objectionTo(shrunk.script, COMMIT_AT_MOST_3)?.lines.length, lines.length);
  assertEquals(shrunk.objection.sentence, "index 4 is committed");
  for (let i = 0; i < lines.length; i++) {
    const shorter = { ...shrunk.script, lines: lines.toSpliced(i, 1) };
    assertEquals(objectionTo(shorter, COMMIT_AT_MOST_3), null, `line ${i + 1} is not needed`);
  }
  const data = lines.flatMap((line) =>
    line.type === "told" && line.message.type === "Propose" ? line.message.entries : []
  );
  assertEquals(data.filter((entry) => entry.data.length !== 0), []);
});

Deno.test("the best script so far is returned at the attempt limit", () => {
  const shrunk = shrink(scriptOf(RUN), COMMIT_AT_MOST_3, { tries: 10 });
  assertExists(shrunk);
  assertLessOrEqual(shrunk.tries, 10);
  assertExists(objectionTo(shrunk.script, COMMIT_AT_MOST_3));
});

Deno.test("without simplifying, lines stay as they were recorded", () => {
  const shrunk = shrink(scriptOf(RUN), COMMIT_AT_MOST_3, { simplify: false });
  assertExists(shrunk);
  for (const line of shrunk.script.lines) {
    assert(line.type === "told" && RUN.inputs.some(({ message }) => message === line.message), JSON.stringify(line));
  }
});

landingTest("a long script of one node may begin in the middle", () => {
  const long = runOf(NODE_RUN.first, singleNodeRun({ commands: 2_000 }).steps.map(({ message }) => message));
  const property: Property = () => ({ after }) => after.commit === 1_800 ? "it is" : null;
  const shrunk = shrink(scriptOf(long), property, { tries: 500 });
  assert(shrunk !== null && shrunk.script.lines.length <= 16, `${shrunk?.script.lines.length}`);
});

Deno.test("playing skips unsent messages and unrequested disk completions", async () => {
  const timeline = await timelineIn(LEADER_PARTITIONED);
  const script = scriptOfTimeline(timeline);
  assertEquals([...play(script)].length, timeline.length);
  const silent = (node: number): Script => ({ ...script, lines: script.lines.filter((line) => line.node !== node) });
  for (const happened of play(silent(2))) {
    if ("outbox" in happened && "from" in happened.line.message) assertNotEquals(happened.line.message.from, 2);
  }
  const withoutProposals = script.lines.filter((line) => line.type !== "told" || line.message.type !== "Propose");
  for (const happened of play({ ...script, lines: withoutProposals })) {
    if (!("outbox" in happened) || happened.line.message.type !== "Persisted") continue;
    assertLessOrEqual(happened.line.message.last.index, 2);
  }
});

/** Two nodes never lead the same term. */
const ONE_LEADER: Property = (): Check => {
  const leaders = new Map<number, number>();
  return {
    name: "one leader",
    stepped({ host, after }) {
      if (after.role !== "leader") return;
      const other = leaders.get(after.term) ?? host.id;
      if (other !== host.id) violated("one leader", `${other} and ${host.id} both lead term ${after.term}`);
      leaders.set(after.term, host.id);
    },
  };
};

Deno.test("shrinks a cluster-wide violation across all nodes: a double vote elects two leaders", async () => {
  const twice = FAULTS.find(({ name }) => name === "a second vote in the same term");
  assertExists(twice);
  const others = { slow: 0, idle: 0, shuffle: 0, ticking: false };
  const runs = runsOf({ ...PLAIN, voters: 5 }, [
    { type: "settle", rounds: 2, ...others, ticking: true },
    { type: "propose", node: 4, count: 1 },
    { type: "campaign", node: 1 },
    { type: "campaign", node: 2 },
    { type: "settle", rounds: 6, ...others },
    { type: "propose", node: 1, count: 1 },
    { type: "settle", rounds: 6, ...others, ticking: true },
  ], twice.step);
  const script = scriptOfTimeline(await timelineOf(runs, twice.step));
  assertEquals(objectionTo(script, ONE_LEADER), null); // under the sound reducer
  const shrunk = shrink(script, ONE_LEADER, { step: twice.step, tries: 3_000 });
  assertExists(shrunk);
  assertStringIncludes(shrunk.objection.sentence, "both lead term 1");
  // Two campaigns, two self-votes, four requests, and the four responses that make two majorities of five.
  assertEquals(shrunk.script.lines.length, 12);
});

Deno.test("a shrunk script exports as replayable recordings, with one run per restart", async () => {
  const timeline = await timelineOf(chaos(1, 2));
  const script = scriptOfTimeline(timeline);
  for (const some of runsOfScript(script).values()) {
    if (some.every(({ inputs }) => inputs.length === 0)) continue;
    const { differences, summary } = await replayRecords([placedRecordsOf(some, "run")]);
    assertEquals([differences, summary.runs], [[], some.length]);
  }
});

Deno.test("the generated test has the script and only the imports that it needs", () => {
  const shrunk = shrink(scriptOf(RUN), COMMIT_AT_MOST_3, { tries: 300 });
  assertExists(shrunk);
  const file = {
    name: "it commits */ little",
    core: "core",
    reducer: "mine",
    property: "./check.ts",
    debugger: "tools",
  };
  const text = testOf(shrunk.script, { ...file, form: "step" });
  for (
    const part of ['from "core";', 'import { step } from "mine";', 'import property from "./check.ts";', "Deno.test("]
  ) {
    assertStringIncludes(text, part);
  }
  assertStringIncludes(text, "/** it commits * / little */");
  assert(!text.includes("doesTheSame"), text);
  assertStringIncludes(
    testOf(shrunk.script, { ...file, form: "same" }),
    'import { doesTheSame, objectionTo, type Script } from "tools";',
  );
  assertStringIncludes(testOf(shrunk.script, { ...file, form: "check" }), "objectionTo(script, () => property, step)");
  assertStringIncludes(testOf(shrunk.script, { ...file, form: "factory" }), "objectionTo(script, property, step)");
  assertEquals(step(RUN.node, { type: "Campaign" })[0].role, "candidate");
});

Deno.test("a restart in a handwritten script may have fields of its own", () => {
  const { nodes, lines } = scriptOf(RUN);
  const restartWith = (fields: object) => {
    const restart = { ...fields, type: "started", node: nodes[0].id, state: nodes[0] } as const;
    const last = [...play({ nodes, lines: [...lines.slice(0, 40), restart] })].at(-1);
    return last && "node" in last ? last.node : null;
  };
  assertExists(restartWith({}));
  assertEquals(restartWith({ origin: "restart" }), restartWith({}));
});
