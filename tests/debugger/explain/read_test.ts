/** Tracing ReadIndex requests. */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { explainStep, linesOfSentences } from "../../../effects/debugger/public.ts";
import type { Timeline } from "../../../effects/debugger/timeline/timeline.ts";
import type { Action } from "../../core/properties/action.ts";
import { PLAIN } from "../../core/properties/setup.ts";
import { runsOf, timelineOf } from "../stories/chaos.ts";
import { singleNodeTimeline } from "../stories/single_node.ts";
import { LEADER_ELECTED, settle, timelineIn } from "../stories/stories.ts";

const ELLIPSIS: Action = { type: "partition", mask: 1, lossy: true };
const NO_ANSWER = "Its host is not notified and waits until it times out.";

Deno.test("a read on the leader: reports the heartbeat round and the read index", async () => {
  const timeline = await timelineIn([...LEADER_ELECTED, { type: "read", node: 1 }, settle(4)]);
  assertEquals(outcomeSection(timeline, "ReadIndex"), [
    "Outcome of the read:",
    "  Leader 1 sent heartbeats to nodes 2 and 3 in step 20 (at 02:00:00.020) to confirm its leadership.",
    "    Node 2 confirmed the leadership (received in step 25).",
    "  Leader 1 answered in step 25 (at 02:00:00.025): a majority confirmed its leadership, and the read may be served once index 1 is applied.",
    "  The host of node 1 could answer the read with ticket 1 immediately: index 1 was already applied.",
  ]);
});

Deno.test("a forwarded read has the same explanation in all three of its steps", async () => {
  const timeline = await timelineIn([
    ...LEADER_ELECTED,
    { type: "propose", node: 1, count: 1 },
    settle(3),
    { type: "crash", node: 3, restart: true },
    { type: "beat", node: 1 },
    { type: "deliver", to: 3, nth: 0 },
    { type: "read", node: 3 },
    settle(8),
  ]);
  const explanation = outcomeSection(timeline, "ReadIndex");
  assert(
    /^ {2}Node 3 forwarded it to node 1, which received it in step \d+\.$/.test(explanation[1]),
    explanation.join("\n"),
  );
  assert(explanation.some((line) => /^ {2}Node 3 got the answer in step \d+\.$/.test(line)), explanation.join("\n"));
  assert(
    /^ {2}The host of node 3 could answer the read with ticket 2 /.test(explanation.at(-1) ?? ""),
    explanation.join("\n"),
  );
  for (const type of ["ForwardedReadIndex", "ReadIndexResponse"]) {
    const [asked, ...rest] = outcomeSection(timeline, type);
    assert(/^The host of node 3 submitted the request in step \d+, with ticket 2\.$/.test(asked), asked);
    assertEquals(rest, explanation);
  }
});

Deno.test("an unconfirmed read: reports the lost heartbeats and the leader stepping down", async () => {
  const cut = outcomeSection(
    await timelineIn([...LEADER_ELECTED, ELLIPSIS, { type: "read", node: 1 }, settle(2), { type: "heal" }, settle(1)]),
    "ReadIndex",
  );
  assertEquals(cut.slice(2), [
    "    Node 2 did not respond: the heartbeat never arrived (sent in step 20).",
    "    Node 3 did not respond: the heartbeat never arrived (sent in step 20).",
    "  There is no answer in these recordings.",
  ]);
  const runs = runsOf({ ...PLAIN, options: { electionTick: 3, checkQuorum: true } }, [
    ...LEADER_ELECTED,
    ELLIPSIS,
    { type: "read", node: 1 },
    settle(14, true),
  ]);
  const explanation = outcomeSection(await timelineOf(runs), "ReadIndex");
  assertStringIncludes(explanation[2], "Node 2 did not respond: none of 6 heartbeats arrived (sent in steps 20, ");
  assertEquals(
    explanation.at(-1),
    "  Node 1 rejected it in step 41, because the leader has stepped down. Its host may retry.",
  );
});

Deno.test("a leader that steps down drops a forwarded read without a response", async () => {
  const timeline = await timelineIn([
    ...LEADER_ELECTED,
    { type: "read", node: 3 },
    { type: "deliver", to: 1, nth: 0 },
    { type: "deliver", to: 1, nth: 0 },
    ELLIPSIS,
    { type: "campaign", node: 2 },
    settle(6),
    { type: "heal" },
    settle(6, true),
  ]);
  const explanation = outcomeSection(timeline, "ReadIndex");
  assertEquals(explanation.at(-1), `  Leader 1 stepped down in step 39 and dropped the read. ${NO_ANSWER}`);
});

Deno.test("a read waits for the leader's first commit", async () => {
  const flush = (node: number): Action => ({ type: "flush", node, count: 9 });
  const deliver = (to: number): Action => ({ type: "deliver", to, nth: 0 });
  const timeline = await timelineIn([
    { type: "campaign", node: 1 },
    ...[flush(1), deliver(2), flush(2), deliver(1), flush(1), deliver(1)],
    { type: "read", node: 1 },
    settle(8),
  ]);
  assertEquals(outcomeSection(timeline, "ReadIndex").slice(1, 3), [
    "  Leader 1 had not yet committed an entry from its own term, and deferred the read (§8), until step 13.",
    "  Leader 1 sent heartbeats to nodes 2 and 3 in step 13 (at 02:00:00.013) to confirm its leadership.",
  ]);
});

Deno.test("a read with a lost request, a lost response or no leader", async () => {
  const there = await timelineIn([
    ...LEADER_ELECTED,
    { type: "partition", mask: 4, lossy: true },
    { type: "read", node: 3 },
    { type: "heal" },
    settle(3, true),
  ]);
  assertEquals(
    outcomeSection(there, "ReadIndex").at(-1),
    `  Node 3 forwarded it to node 1 in step 20, but it never arrived. ${NO_ANSWER}`,
  );
  const back = await timelineIn([
    ...LEADER_ELECTED,
    { type: "read", node: 3 },
    settle(2),
    { type: "partition", mask: 4, lossy: true },
    settle(3),
    { type: "heal" },
    settle(3, true),
  ]);
  assertEquals(outcomeSection(back, "ReadIndex").at(-1), `  Node 3 got no answer: it never arrived. ${NO_ANSWER}`);
  assertEquals(
    outcomeSection(await timelineIn([{ type: "read", node: 2 }]), "ReadIndex").at(-1),
    "  Node 2 rejected it in step 1, because no leader is known. Its host may retry.",
  );
});

Deno.test("a single voter or a lease holder answers a read immediately", async () => {
  const context = new Uint8Array([1]);
  const alone = await singleNodeTimeline([{ type: "Campaign" }, { type: "ReadIndex", ticket: 3, context }]);
  assertStringIncludes(
    outcomeSection(alone, "ReadIndex").join("\n"),
    "Leader 1 answered in step 7: it is the only voter, and the read",
  );
  const runs = runsOf({ ...PLAIN, options: { electionTick: 3, checkQuorum: true, readOnlyOption: "leaseBased" } }, [
    ...LEADER_ELECTED,
    { type: "read", node: 1 },
  ]);
  assertStringIncludes(
    outcomeSection(await timelineOf(runs), "ReadIndex").join("\n"),
    "it has a lease (leaseBased), and the read",
  );
});

/** The unindented outcome section for the first step with a message of this type. */
function outcomeSection(timeline: Timeline, type: string): readonly string[] {
  for (let number = 1; number <= timeline.length; number++) {
    if (timeline.step(number).message.type !== type) continue;
    const explanation = linesOfSentences(explainStep(timeline, number)).map((line) => line.slice(2));
    const from = explanation.findIndex((line) => line.startsWith("Outcome of the read"));
    return [...explanation.slice(0, from).filter((line) => line.startsWith("The host")), ...explanation.slice(from)];
  }
  throw new Error(`There is no ${type}.`);
}
