/** Explaining elections: ignored vote requests, failed pre-votes and leader crashes. */
import { assert, assertEquals, assertExists, assertStringIncludes } from "@std/assert";
import type { RequestPreVote } from "../../../core/mod.ts";
import { reasonForVote } from "../../../effects/describe/describe_vote.ts";
import { explainOddities } from "../../../effects/debugger/explain/anomalies.ts";
import { describeRunEnd } from "../../../effects/debugger/explain/describe_delivery.ts";
import { explainLeadership, explainTerm, linesOfSentences } from "../../../effects/debugger/public.ts";
import type { Timeline } from "../../../effects/debugger/timeline/timeline.ts";
import { FOLLOWER_REJOINS, LEADER_CRASHED, preVoteTimeline, settle, timelineIn } from "../stories/stories.ts";

Deno.test("explains why a leader and its follower ignore a vote request", async () => {
  const timeline = await preVoteTimeline(FOLLOWER_REJOINS);
  const states = timeline.state(timeline.length);
  const [leader, follower] = [states.get(1), states.get(2)];
  assertExists(leader);
  assertExists(follower);
  const question: RequestPreVote = {
    type: "RequestPreVote",
    from: 3,
    to: 1,
    term: 9,
    last: leader.log.last,
    transfer: false,
  };
  assertEquals(reasonForVote(leader, question), "it is the leader and recently heard from a majority");
  const heard = (electionElapsed: number): string => reasonForVote({ ...follower, electionElapsed }, question);
  assertEquals(heard(0), "it has heard from leader 1 just before, within the election timeout");
  assertEquals(heard(1), "it has heard from leader 1 1 tick before, within the election timeout");
  assertEquals(heard(2), "it has heard from leader 1 2 ticks before, within the election timeout");
  const explanation = text(timeline, 2);
  assert(
    /Node 1 does not answer in step \d+: it is the leader and recently heard from a majority\./.test(explanation),
    explanation,
  );
});

Deno.test("a term with only a failed pre-vote is marked as never entered", async () => {
  const timeline = await preVoteTimeline(FOLLOWER_REJOINS);
  assert(text(timeline, 2).startsWith("Term 2, which no node entered\n"), text(timeline, 2));
  assert(text(timeline, 1).startsWith("Term 1\n"), text(timeline, 1));
  const failed = await timelineIn([{ type: "partition", mask: 1, lossy: true }, { type: "campaign", node: 1 }]);
  assert(text(failed, 1).startsWith("Term 1\n"), text(failed, 1));
});

Deno.test("a term's campaigns and leaders are listed chronologically", async () => {
  const timeline = await preVoteTimeline([
    { type: "partition", mask: 4, lossy: true },
    { type: "campaign", node: 1 },
    settle(8),
    { type: "heal" },
    { type: "tick", node: 3, count: 9, random: 0 },
    settle(3),
  ]);
  const explanation = text(timeline, 1);
  const steps = [...explanation.matchAll(/^ {2}Node \d (?:starts|campaigns|leads).*? step (\d+)/gm)].map(([, step]) =>
    Number(step)
  );
  assert(explanation.indexOf("Node 1 leads term 1") < explanation.indexOf("Node 3 starts a pre-vote"), explanation);
  assertEquals(steps, steps.toSorted((a, b) => a - b));
  assertEquals(steps.length, 4, explanation);
});

Deno.test("a leader that restarts is reported as crashed, with its restart step", async () => {
  const timeline = await timelineIn([...LEADER_CRASHED, { type: "restart", node: 1 }, settle(4, true)]);
  const again = timeline.runs.find(({ node, run }) => node === 1 && run === 2)?.first;
  assertStringIncludes(text(timeline, 1), `: it crashed; it restarted in step ${again}.`);
  const explanation = linesOfSentences(explainLeadership(timeline)).join("\n");
  assertStringIncludes(explanation, `Leader 1 crashed after step 54; it restarted in step ${again}.`);
  assert(!explanation.includes("or its recording ends"), explanation);
});

Deno.test("describes each way a run can end, including a recording gap", async () => {
  const { runs } = await timelineIn(LEADER_CRASHED);
  const [run] = runs;
  const end = (runs: readonly (typeof run)[], changed: Partial<typeof run>): string =>
    describeRunEnd({ runs }, { ...run, last: 9, ...changed }, " after step 9");
  assertEquals(end([], { end: "closed" }), "shut down gracefully after step 9");
  assertEquals(
    end([{ ...run, first: 12 }], { end: "closed" }),
    "shut down gracefully after step 9; it restarted in step 12",
  );
  assertEquals(end([], { end: "cut" }), "stopped abruptly after step 9: it crashed, or its recording ends");
  assertEquals(
    end([], { end: "gap", leftOut: 1 }),
    "has a recording gap after step 9, where its recorder left out 1 step",
  );
});

Deno.test("a repeated pre-vote shows each change in the answers, and counts the rounds without one", async () => {
  const round = [{ type: "campaign", node: 3 }, settle(3)] as const;
  const timeline = await preVoteTimeline([
    { type: "campaign", node: 1 },
    settle(8),
    { type: "partition", mask: 4, lossy: true },
    ...round,
    ...round,
    ...round,
    { type: "heal" },
    ...round,
  ]);
  assertEquals(text(timeline, 2).replace(/steps? \d+( and \d+| \(at .*?\))?/g, "step N").split("\n").slice(2, 7), [
    "    The request never reached nodes 1 and 2.",
    "    It asks 2 more times with the same result (step N).",
    "    It asks again in step N.",
    "    Node 1 does not answer in step N: it is the leader and recently heard from a majority.",
    "    Node 2 does not answer in step N: it has heard from leader 1 just before, within the election timeout.",
  ]);
});

Deno.test("a leader that crashed and was replaced is not reported as a leader at the end", async () => {
  const timeline = await timelineIn([
    { type: "campaign", node: 1 },
    settle(8),
    { type: "partition", mask: 1, lossy: true },
    { type: "campaign", node: 2 },
    settle(8),
    { type: "crash", node: 2, restart: false },
    { type: "heal" },
    { type: "campaign", node: 3 },
    settle(8),
  ]);
  const ending = linesOfSentences(explainOddities(timeline)).filter((line) => line.includes("At the end leader"));
  assertEquals(ending.map((line) => /leader (\d)/.exec(line)?.[1]), ["3"]);
});

function text(timeline: Timeline, term: number): string {
  return linesOfSentences(explainTerm(timeline, term)).join("\n");
}
