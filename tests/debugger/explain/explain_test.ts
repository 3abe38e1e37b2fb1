import {
  assert,
  assertArrayIncludes,
  assertEquals,
  assertExists,
  assertGreater,
  assertStringIncludes,
} from "@std/assert";
import type { Sentence } from "../../../effects/describe/sentence.ts";
import {
  explainIndex,
  explainLeadership,
  explainStep,
  explainTerm,
  linesOfSentences,
} from "../../../effects/debugger/public.ts";
import { explainOddities } from "../../../effects/debugger/explain/anomalies.ts";
import type { Timeline } from "../../../effects/debugger/timeline/timeline.ts";
import type { Action } from "../../core/properties/action.ts";
import { PLAIN } from "../../core/properties/setup.ts";
import { chaos, runsOf, timelineOf } from "../stories/chaos.ts";
import {
  FOLLOWER_REJOINS,
  LEADER_CRASHED,
  LEADER_PARTITIONED,
  preVoteTimeline,
  runsIn,
  settle,
  STALE_CANDIDATE,
  timelineIn,
} from "../stories/stories.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";

Deno.test("a partitioned leader: reports the new election and the stale leader", async () => {
  assertEquals(
    text(explainLeadership(await timelineIn(LEADER_PARTITIONED))),
    `
170 steps of nodes 1, 2 and 3 from 2026-03-01T02:00:00.001Z on: 2 leaders were elected, in 2 elections.
At the end node 2 leads, in term 2.
Term 1
  Node 1 campaigns in step 1 (at 02:00:00.001): its host asked it to campaign. Its log ends at 0/0.
    Nodes 2 and 3 vote for it (received in steps 5 and 6).
      Node 2 agrees in step 3: it has not voted in term 1, and node 1's log (0/0) is at least as up to date as its own (0/0).
      Node 3 agrees in step 4: it has not voted in term 1, and node 1's log (0/0) is at least as up to date as its own (0/0).
  Node 1 leads term 1 from step 5 on (at 02:00:00.005).
  It leads until step 122 (at 02:00:00.122): a Heartbeat from 2 has a higher term.
Term 2
  Node 2 campaigns in step 65 (at 02:00:00.065): its election timer expired. Its log ends at 3/1.
    It had last heard from leader 1 in step 49: 16 steps, 0.016 s before.
    4 messages that leader 1 sent to it meanwhile never arrived (steps 55, 56, 61 and 64).
    Node 3 votes for it (received in step 75).
      Node 3 agrees in step 71: it has not voted in term 2, and node 2's log (3/1) is at least as up to date as its own (3/1).
    The request never reached node 1.
  Node 2 leads term 2 from step 75 on (at 02:00:00.075).
    Node 1 believed that it still led term 1, and did so until step 122.
  It still leads at the end.
`,
  );
});

Deno.test("a crashed leader: reports when it stopped and the time without a leader", async () => {
  const said = text(explainTerm(await timelineIn(LEADER_CRASHED), 2));
  assertEquals(
    said,
    `
Term 2
  Node 2 campaigns in step 59 (at 02:00:00.059): its election timer expired. Its log ends at 3/1.
    It had last heard from leader 1 in step 49: 10 steps, 0.010 s before.
    Leader 1 stopped abruptly after step 54: it crashed, or its recording ends.
    Node 3 votes for it (received in step 67).
      Node 3 agrees in step 64: it has not voted in term 2, and node 2's log (3/1) is at least as up to date as its own (3/1).
    What node 1 said is not known: its recording does not cover that time.
  Node 2 leads term 2 from step 67 on (at 02:00:00.067).
    There had been no leader since step 54, when leader 1 of term 1 stopped leading: 13 steps, 0.013 s.
  It still leads at the end.
`,
  );
});

Deno.test("a rejected candidate: reports who refused and why", async () => {
  const timeline = await timelineIn(STALE_CANDIDATE);
  assertEquals(
    text(explainTerm(timeline, 2)),
    `
Term 2
  Node 3 campaigns in step 31 (at 02:00:00.031): its host asked it to campaign. Its log ends at 1/1.
    Node 1 refuses in step 34: node 3's log (1/1) is less up to date than its own (2/1).
    Node 2 refuses in step 35: node 3's log (1/1) is less up to date than its own (2/1).
    It gives up in step 37: a majority has refused.
  No node led term 2.
`,
  );
  assertStringIncludes(
    text(explainTerm(timeline, 1)),
    "It leads until step 34 (at 02:00:00.034): a RequestVote from 3 has a higher term.",
  );
  assertEquals(
    text(explainTerm(timeline, 7)),
    "\nNo node campaigned for or led term 7 in these recordings. They contain terms 1 and 2.\n",
  );
});

Deno.test("reports vote requests that are ignored while a leader is active", async () => {
  const said = text(explainTerm(await preVoteTimeline(FOLLOWER_REJOINS), 2));
  assert(/Node 3 starts a pre-vote in step \d+/.test(said), said);
  assert(
    /Node 2 does not answer in step \d+: it has heard from leader 1 (just|\d+ ticks) before, within the election timeout\./
      .test(
        said,
      ),
    said,
  );
});

Deno.test("traces an entry from a follower's proposal to every state machine", async () => {
  assertEquals(
    text(explainIndex(await timelineIn(LEADER_PARTITIONED), 3)),
    `
Entry 3 of term 1: a command of 4 bytes.
  The host of node 3 proposed it in step 38, with ticket 2; node 3 forwarded it to leader 1, which appended it in step 39 (at 02:00:00.039).
  Leader 1 itself persisted it in step 41.
  Node 2 got it in step 42 (sent in step 39), persisted it in step 44 and acknowledged it to leader 1, which received that in step 46.
  Node 3 got it in step 43 (sent in step 39), persisted it in step 45 and acknowledged it to leader 1, which received that in step 47.
  The entry is committed: node 1 learns this in step 46 (at 02:00:00.046), because a majority of 3 voters holds the log up to this index: nodes 1 and 2.
    Node 2 learns this in step 49.
    Node 3 learns this in step 50.
  The entry was applied on node 1 (reported in step 48), node 2 (reported in step 51) and node 3 (reported in step 52).
  The host of node 3 could answer its client: its node reported 3/1 as applied in step 52. Forwarded proposals carry no ticket: the host recognizes the entry by its content.
`,
  );
});

Deno.test("an overwritten entry: reports its holders, lost appends and replacement", async () => {
  const said = text(explainIndex(await timelineIn(LEADER_PARTITIONED), 4));
  assertStringIncludes(
    said,
    `
Entry 4 of term 1: a command of 2 bytes.
  The host of leader 1 proposed it in step 55 (at 02:00:00.055), with ticket 3.
  Leader 1 itself persisted it in step 60 and overwrote it with another entry in step 138 (sent by leader 2 of term 2).
  Node 2 does not have the entry: it was sent in step 55, but it never arrived.
  Node 3 does not have the entry: it was sent in step 55, but it never arrived.
  The entry is not committed anywhere in these recordings.
    An entry from term 2 was committed at index 4 instead, so this entry will never be applied.
  The host of node 1 could report the failure to its client: its node applied entry 4/2 instead, in step 144.
Entry 4 of term 2: an entry without data.
  Leader 2 appended it as the no-op entry of term 2 in step 75`,
  );
});

Deno.test("an uncommitted entry: reports the missing acknowledgements", async () => {
  const timeline = await timelineIn([
    { type: "campaign", node: 1 },
    settle(6),
    { type: "partition", mask: 1, lossy: true },
    { type: "propose", node: 1, count: 1 },
    settle(2),
  ]);
  const said = text(explainIndex(timeline, 2));
  assertStringIncludes(said, "The entry is not committed anywhere in these recordings.");
  assertStringIncludes(
    said,
    "Leader 1 knows that node 1 holds the entry, which is not a majority of 3 voters: no acknowledgement from nodes 2 and 3.",
  );
  assertEquals(
    text(explainIndex(timeline, 9)),
    `
No recorded node held an entry at index 9. The logs end as follows: node 1 to 2/1, node 2 to 1/1, node 3 to 1/1.
`,
  );
  const odd = text(explainOddities(timeline));
  assertStringIncludes(odd, "At the end leader 1 holds 1 entry that is not committed: 2 to 2.");
  assertStringIncludes(odd, "At the end leader 1 knows that node 2 holds the log up to 1 of 2");
  assert(!odd.includes("never arrived"), "the message of step 16 may have been in flight when the recording ended");
  assertStringIncludes(odd, "1 message could not arrive while node 2 had stopped (step 20).");
});

Deno.test("a majority holds an entry of an older term, and the leader may not count it (§5.4.2)", async () => {
  const flush = (node: number): Action => ({ type: "flush", node, count: 9 });
  const deliver = (to: number): Action => ({ type: "deliver", to, nth: 0 });
  const timeline = await timelineOf(runsOf({ ...PLAIN, options: { electionTick: 3, maxSizePerMsg: 0 } }, [
    { type: "campaign", node: 1 },
    settle(6),
    { type: "partition", mask: 1, lossy: true },
    { type: "propose", node: 1, count: 1 },
    flush(1),
    { type: "crash", node: 1, restart: true },
    { type: "heal" },
    { type: "campaign", node: 1 },
    ...[flush(1), deliver(2), flush(2), deliver(1), flush(1)],
    ...[1, 2, 3, 4].flatMap(() => [deliver(2), flush(2)]),
    ...[deliver(1), deliver(1), deliver(2), flush(2), deliver(1)],
  ]));
  const said = text(explainIndex(timeline, 2));
  assertStringIncludes(said, "Node 3 does not have the entry: it was sent in step 20, but it never arrived.");
  assertStringIncludes(
    said,
    "\n    Nodes 1 and 2 (a majority) hold the entry, but it is from term 1: leader 1 of term 2 counts replicas " +
      "only for entries from its own term (§5.4.2), and has not committed one yet.",
  );
});

Deno.test("a step: reports its sender, state changes, effects and deliveries", async () => {
  const timeline = await timelineIn(LEADER_PARTITIONED);
  assertEquals(
    text(explainStep(timeline, 65)),
    `
Step 65 (at 02:00:00.065) is step 16 in run 1 of node 2: Tick.
  Before this step, the node was follower in term 1, leader 1, voted for 1, last entry 3/1, commit 3, applied 3; voters 1, 2 and 3.
  It becomes candidate in term 2, because its election timer expired.
  State changes:
    role: follower → candidate
    term: 1 → 2
    vote: 1 → 2
    lead: 1 → none
    electionElapsed: 2 → 0
    timeout: 3 → none
    own: none → []
  Effects:
    write term 2, vote 2, commit 3; when that is durable: RequestVoteResponse to 2, term 2, granted; RequestVote to 1, term 2, log to 3/1; RequestVote to 3, term 2, log to 3/1
    becomes candidate in term 2, no leader known: its election timer expired
  Delivery of its messages:
    RequestVoteResponse to 2, term 2, granted: received in step 67
    RequestVote to 1, term 2, log to 3/1: never arrived
    RequestVote to 3, term 2, log to 3/1: received in step 71
`,
  );
});

Deno.test("a step explains a refused vote and a stale term", async () => {
  const behind = await timelineIn(STALE_CANDIDATE);
  const refusing = explainStep(behind, 34);
  assertStringIncludes(
    text(refusing),
    "It refuses to vote for node 3 in term 2, because node 3's log (1/1) is less up to date than its own (2/1).",
  );
  assertStringIncludes(text(refusing), "Node 3 sent it in step 31.");
  assertArrayIncludes(refusing.flatMap(({ steps }) => steps), [31]);
  const cut = await timelineIn(LEADER_PARTITIONED);
  const old = findStep(cut, (number) => {
    const { message } = cut.step(number);
    return "from" in message && message.term > 0 && message.term < cut.before(number).term;
  });
  assertExists(old);
  assertStringIncludes(text(explainStep(cut, old)), "which is stale: the node is in term");
});

landingTest("leaderless terms are summarized, and each can be queried", async () => {
  const timeline = await timelineOf(chaos(28));
  const said = text(explainLeadership(timeline));
  assert(
    /\nTerms \d+ to \d+\n {2}No leader was elected: \d+ campaigns of nodes [\d, ]+ and \d failed/.test(said),
    said,
  );
  for (let term = 1; term <= 91; term += 9) assertGreater(text(explainTerm(timeline, term)).length, 20);
});

releaseTest("every index and step type of a random run has a complete explanation", async () => {
  const timeline = await timelineOf(chaos(28, 6));
  const last = Math.max(...[...timeline.state(timeline.length).values()].map(({ log }) => log.last.index));
  for (let index = 1; index <= last; index++) assertWellFormed(explainIndex(timeline, index));
  for (let number = 1; number <= timeline.length; number += 7) assertWellFormed(explainStep(timeline, number));
  assertWellFormed(explainLeadership(timeline));
  assertWellFormed(explainOddities(timeline));
});

Deno.test("a single node's recording yields a partial explanation", async () => {
  const [, runs] = [...runsIn(LEADER_PARTITIONED)].find(([id]) => id === 2) ?? [0, []];
  const timeline = await timelineOf(new Map([[2, runs]]));
  const said = text(explainLeadership(timeline));
  assertStringIncludes(said, "What leader 1 did meanwhile is not known: its recording is missing.");
  assertStringIncludes(said, "Node 3 votes for it (received in step 20).");
  assertWellFormed(explainIndex(timeline, 3));
});

function assertWellFormed(sentences: readonly Sentence[]): void {
  assertGreater(sentences.length, 0);
  for (const { text, steps } of sentences) {
    assert(!/undefined|NaN|\[object|step 0\b| {2}/.test(text), text);
    assert(text.includes(" → ") || !text.includes("null"), text);
    for (const step of steps) assert(step > 0, text);
  }
}

function findStep(timeline: Timeline, isWanted: (number: number) => boolean): number | null {
  for (let number = 1; number <= timeline.length; number++) if (isWanted(number)) return number;
  return null;
}

function text(sentences: readonly Sentence[]): string {
  return `\n${linesOfSentences(sentences).join("\n")}\n`;
}
