/** Tracing proposals from the client to the log and back. */
import { assert, assertEquals, assertExists, assertMatch, assertStringIncludes } from "@std/assert";
import type { ConfChange } from "../../../core/mod.ts";
import { explainIndex, explainStep, linesOfSentences } from "../../../effects/debugger/public.ts";
import type { Timeline } from "../../../effects/debugger/timeline/timeline.ts";
import type { Action } from "../../core/properties/action.ts";
import { LEADER_ELECTED, LEADER_PARTITIONED, runsIn, settle, timelineIn } from "../stories/stories.ts";
import { timelineOf } from "../stories/chaos.ts";

const NO_ANSWER = "Its host is not notified and waits until it times out.";

Deno.test("a proposal without a leader: reports who rejected it and why", async () => {
  const timeline = await timelineIn([{ type: "propose", node: 1, count: 2 }, ...LEADER_ELECTED]);
  assertEquals(outcomeSection(timeline, "Propose"), [
    "The proposal contains a command of 3 bytes; a command of 4 bytes.",
    "Outcome of the proposal:",
    "  Node 1 rejected it in step 1, because no leader is known. Its host is notified immediately and may retry.",
  ]);
});

Deno.test("a forwarded proposal that was lost, or sent to a stopped node", async () => {
  const cut = await timelineIn([
    ...LEADER_ELECTED,
    { type: "partition", mask: 4, lossy: true },
    { type: "propose", node: 3, count: 1 },
    settle(3),
    { type: "heal" },
    settle(3, true),
  ]);
  assertEquals(
    (outcomeSection(cut, "Propose")).at(-1),
    `  Node 3 forwarded it to node 1 in step 20, but it never arrived. ${NO_ANSWER}`,
  );
  const down = await timelineIn([
    ...LEADER_ELECTED,
    { type: "crash", node: 1, restart: false },
    { type: "partition", mask: 1, lossy: true },
    { type: "propose", node: 3, count: 1 },
    { type: "heal" },
    { type: "restart", node: 1 },
    settle(3, true),
  ]);
  assertEquals(
    (outcomeSection(down, "Propose")).at(-1),
    `  Node 3 forwarded it to node 1 in step 20, but node 1 was down. ${NO_ANSWER}`,
  );
});

Deno.test("a rejected forwarded proposal has the same explanation on sender and receiver", async () => {
  const timeline = await timelineIn([
    ...LEADER_ELECTED,
    { type: "transfer", node: 1, transferee: 2 },
    { type: "propose", node: 3, count: 1 },
    { type: "deliver", to: 1, nth: 0 },
    settle(6),
  ]);
  const end =
    `  Node 3 forwarded it to node 1, which rejected it in step 24, because a leadership transfer is in progress. ${NO_ANSWER}`;
  assertEquals((outcomeSection(timeline, "Propose")).at(-1), end);
  const got = outcomeSection(timeline, "ForwardedPropose");
  assertEquals(got[0], "The host of node 3 submitted the request in step 21, with ticket 2.");
  assertEquals(got.at(-1), end);
});

Deno.test("a batch of entries that was forwarded twice", async () => {
  const timeline = await timelineIn([
    ...LEADER_ELECTED,
    { type: "partition", mask: 4, lossy: false },
    { type: "campaign", node: 2 },
    settle(8),
    { type: "heal" },
    { type: "propose", node: 3, count: 4 },
    { type: "deliver", to: 1, nth: 0 },
    settle(8),
  ]);
  const explanation = outcomeSection(timeline, "Propose");
  assertEquals(
    explanation[0],
    "The proposal contains a command of 3 bytes; a command of 4 bytes; a command of 2 bytes; and 1 more.",
  );
  assertStringIncludes(
    explanation[2],
    "  Node 3 forwarded it to node 1, which forwarded it in step 36 to leader 2, which appended it in step 40 (at 02:00:00.040) as entries 3 to 6 of term 2.",
  );
  assertEquals(explanation[3], "    Entry 3 (use --index for the others):");
  assert(explanation[4].startsWith("      Leader 2 itself persisted it in step "), explanation[4]);
  assertStringIncludes(
    lines(explainIndex(timeline, 5)),
    "The host of node 3 proposed it in step 34, with ticket 1, as one of 4 entries, 3 to 6; node 3 forwarded it to node 1, which forwarded it in step 36 to leader 2, which appended it in step 40",
  );
});

Deno.test("--step and --index agree on a proposal's outcome", async () => {
  const timeline = await timelineIn(LEADER_PARTITIONED);
  const explanation = outcomeSection(timeline, "Propose");
  assertEquals(explanation.slice(0, 3), [
    "The proposal contains a command of 3 bytes.",
    "Outcome of the proposal:",
    "  Leader 1 appended it in step 20 (at 02:00:00.020) as entry 2 of term 1.",
  ]);
  const index = linesOfSentences(explainIndex(timeline, 2));
  assertEquals(explanation.slice(3).map((line) => line.trimStart()), index.slice(2).map((line) => line.trimStart()));
  assertEquals(
    explanation.at(-1),
    "    The host of node 1 could answer its client: ticket 1 was assigned to entry 2/1, which its node reported as applied in step 31.",
  );
});

Deno.test("a host cannot reply if it stopped or has not applied the entry", async () => {
  const crashed = await timelineIn([
    ...LEADER_ELECTED,
    { type: "propose", node: 1, count: 1 },
    { type: "flush", node: 1, count: 9 },
    { type: "crash", node: 1, restart: true },
    settle(12, true),
  ]);
  assertStringIncludes(lines(explainIndex(crashed, 2)), "before it could answer its client.");
  const waiting = await timelineIn([
    ...LEADER_ELECTED,
    { type: "partition", mask: 1, lossy: true },
    { type: "propose", node: 1, count: 1 },
    settle(2),
    { type: "crash", node: 1, restart: false },
  ]);
  assertMatch(
    lines(explainIndex(waiting, 2)),
    /The host of node 1 could not answer its client in these recordings: its node did not report the entry as applied\.$/,
  );
});

Deno.test("the host is not notified when a forwarded proposal's entry is overwritten", async () => {
  const timeline = await timelineIn([
    ...LEADER_ELECTED,
    { type: "propose", node: 3, count: 1 },
    { type: "deliver", to: 1, nth: 2 },
    { type: "drop", to: 2, nth: 0 },
    { type: "drop", to: 3, nth: 0 },
    { type: "partition", mask: 1, lossy: true },
    settle(3),
    { type: "campaign", node: 2 },
    settle(8),
    { type: "heal" },
    settle(8, true),
  ]);
  const [explanation] = explainIndex(timeline, 2).filter(({ text }) => text.includes("is not notified"));
  assertEquals(
    explanation?.text,
    "The host of node 3 is not notified that the entry was discarded. Forwarded proposals carry no ticket, so the request times out.",
  );
});

Deno.test("describes accepted and rejected configuration changes", async () => {
  const change = (changes: ConfChange["changes"]): Action => ({
    type: "proposeConfChange",
    node: 1,
    change: { transition: "auto", changes, context: new Uint8Array(0) },
  });
  const timeline = await timelineIn([
    ...LEADER_ELECTED,
    change([{ type: "addLearnerNode", id: 3 }]),
    change([{ type: "removeNode", id: 2 }]),
    settle(6),
    change([{ type: "addNode", id: 3 }]),
    settle(6),
  ]);
  const [first, second, third] = [2, 3, 4].map((index) => lines(explainIndex(timeline, index)));
  assertStringIncludes(first, "Entry 2 of term 1: a configuration change that makes voter 3 a learner.");
  assertStringIncludes(
    second,
    "It replaces a configuration change that removes node 2, which was rejected: another configuration change may be pending.",
  );
  assert(
    second.endsWith(
      "The host of node 1 was notified in step 21 (ticket 2) that its configuration change was rejected.",
    ),
    second,
  );
  assertStringIncludes(third, "a configuration change that makes learner 3 a voter.");
  assertStringIncludes(third, "\n    The resulting configuration is: voters 1, 2 and 3.");
});

Deno.test("a duplicated forwarding message yields two entries", async () => {
  const runs = new Map(runsIn(LEADER_PARTITIONED));
  const [led] = runs.get(1) ?? [];
  assertExists(led);
  const at = led.inputs.findIndex(({ message }) => message.type === "ForwardedPropose");
  runs.set(1, [{ ...led, inputs: led.inputs.slice(0, at + 1).concat(led.inputs[at]), ended: false }]);
  const timeline = await timelineOf(runs);
  const explanation = outcomeSection(timeline, "ForwardedPropose").join("\n");
  assert(/as entry 3 of term 1\.\n/.test(explanation), explanation);
  assert(/as entry 4 of term 1, since the message was duplicated\.(\n|$)/.test(explanation), explanation);
  assert(
    /The message that forwarded it was duplicated: its content is at 4\/1 too, since step \d+\./.test(
      lines(explainIndex(timeline, 3)),
    ),
    lines(explainIndex(timeline, 3)),
  );
});

Deno.test("an empty proposal is refused", async () => {
  const timeline = await timelineIn([...LEADER_ELECTED, { type: "propose", node: 1, count: 0 }]);
  assertEquals(outcomeSection(timeline, "Propose"), [
    "Outcome of the proposal:",
    "  Node 1 refused it in step 20: empty proposal.",
  ]);
});

Deno.test("without the leader's recording, a forwarded proposal's outcome is unknown", async () => {
  const runs = runsIn(LEADER_PARTITIONED).get(3) ?? [];
  const timeline = await timelineOf(new Map([[3, runs]]));
  assertEquals(
    (outcomeSection(timeline, "Propose")).at(-1),
    `  Node 3 forwarded it to node 1 in step 10, but the recording of node 1 is missing. The outcome is unknown.`,
  );
});

/** The unindented outcome section for the first step with a message of this type. */
function outcomeSection(timeline: Timeline, type: string): readonly string[] {
  for (let number = 1; number <= timeline.length; number++) {
    if (timeline.step(number).message.type !== type) continue;
    const explanation = linesOfSentences(explainStep(timeline, number)).map((line) => line.slice(2));
    const from = explanation.findIndex((line) => line.startsWith("Outcome of the proposal"));
    const before = explanation.slice(0, from).filter((line) => /^The proposal contains|^The host/.test(line));
    return [...before, ...explanation.slice(from)];
  }
  throw new Error(`There is no ${type}.`);
}

function lines(sentences: ReturnType<typeof explainIndex>): string {
  return linesOfSentences(sentences).join("\n");
}
