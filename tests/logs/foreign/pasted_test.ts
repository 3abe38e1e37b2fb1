/** Logs as people paste them: cut short, coloured, with prefixes, and starting anywhere. */
import { assertEquals, assertMatch } from "@std/assert";
import { explainLoggedTerms, loggedTerms } from "../../../effects/debugger/explain/logged.ts";
import { checkLog } from "../../../effects/logs/public.ts";
import { replayLogs } from "../../../effects/logs/read_log.ts";
import { describeReport } from "../../../effects/logs/report/describe_report.ts";
import { right } from "../../support/either.ts";
import { etcdElection, eventsIn, violationsIn } from "./samples.ts";
import { LANDING } from "../../support/tiers.ts";
import { describe, it } from "../../support/bdd.ts";

function hintsIn(lines: readonly string[]): readonly string[] {
  return right(checkLog(lines)).hints.map(({ kind, message }) => `${kind}: ${message}`);
}

function prefixesOf(line: string): readonly string[] {
  return Array.from(line, (_, i) => line.slice(0, i + 1));
}

describe("a line that is cut short", () => {
  const cast = (candidate: number, type: string): string =>
    `[logterm: 2, index: 8, vote: 0] cast vote for ${candidate} [logterm: 2, index: 8] at term 3, raft_id: 2, msg type: ${type}`;

  it("does not turn a refusal that raft-rs sends into a vote", LANDING, () => {
    const refusal =
      "Sending from 2 to 3, msg: msg_type: MsgRequestVoteResponse to: 3 term: 3 reject: true, to: 3, from: 2, raft_id: 2";
    for (const cut of prefixesOf(refusal)) assertEquals(violationsIn([cast(1, "MsgRequestVote"), cut]), [], cut);
  });

  it("does not turn a pre-vote of raft-rs into a vote", LANDING, () => {
    for (const cut of prefixesOf(cast(3, "MsgRequestPreVote"))) {
      assertEquals(violationsIn([cast(1, "MsgRequestVote"), cut]), [], cut);
    }
    assertEquals(violationsIn([cast(1, "MsgRequestVote"), cast(3, "MsgRequestVote")]), ["2 two-votes"]);
  });

  it("is reported if it ends in half a field name, an ellipsis or a pager's mark", () => {
    const vote = (to: number): string => `msg_type:MsgRequestVoteResponse to:${to} from:2 term:1`;
    const request = (from: number): string => `msg_type:MsgRequestVote to:2 from:${from} term:1`;
    const before = [request(1), vote(1), request(3)];
    for (const end of [" r", " reject", " rej…", " ...", "...", ">", " re>", " [...]"]) {
      const { notes, violations } = right(checkLog([...before, vote(3) + end]));
      assertEquals(violations, [], end);
      assertMatch(notes.join(), /only in part \(line 4\)/, end);
    }
    for (const whole of [`${vote(3)} `, `got <${vote(3)} >`, `${vote(3)} received`]) {
      assertEquals(violationsIn([...before, whole]), ["4 two-votes"], whole);
    }
  });

  it("is reported if it ends at the width at which another line was cut", () => {
    const vote = (to: number): string => `msg_type:MsgRequestVoteResponse to:${to} from:2 term:1`;
    const request = (from: number): string => `msg_type:MsgRequestVote to:2 from:${from} term:1`;
    const append = "msg_type:MsgAppend to:2 from:1 term:1 entries:<term:1 index:1 >";
    for (const width of [vote(3).length, vote(3).length + 1]) {
      const lines = [`> ${request(1)}`, append, request(3), `${vote(3)} reject:true`, vote(1)];
      const { notes, violations } = right(checkLog(lines.map((line) => line.slice(0, width).trimEnd())));
      assertEquals(violations, []);
      assertMatch(notes.join(), /only in part \(lines 2, 4/);
    }
  });

  it("does not give a leader a shorter term", () => {
    const lines = [...etcdElection("a1", "b2", 12), ...etcdElection("c3", "b2", 123).slice(0, -1)];
    for (const end of ["...", "…", ">"]) {
      const { notes, violations } = right(checkLog([...lines, `c3 became leader at term 12${end}`]));
      assertEquals(violations, [], end);
      assertMatch(notes.join(), /only in part/, end);
    }
  });

  it("does not name a node by the end of its id", () => {
    assertEquals(eventsIn(["etcd[7]: 134a…861 became leader at term 5"]), []);
  });
});

describe("an excerpt of hashicorp/raft's log", () => {
  const campaign = (node: string, term: number): string =>
    `[INFO]  raft: entering candidate state: node="Node at ${node} [Candidate]" term=${term}`;

  it("keeps apart the containers that never name their node", () => {
    const lines = [4, 5, 6].flatMap((term) => [
      `s0-1  | 2026-01-31T12:00:0${term}.000Z ${campaign("a:1", term)}`,
      ...["s1-1  |", "[pod/s2/server]"].map((prefix) =>
        `${prefix} 2026-01-31T12:00:0${term}.100Z [WARN]  raft: rejecting vote request since node is not in configuration: from=a:1`
      ),
    ]);
    assertMatch(hintsIn(lines)[0], /campaigns 3 times without winning: node s1-1 refuses .*; node pod\/s2\/server ref/);
  });

  it("names a leader that steps down on its first line", () => {
    assertMatch(
      hintsIn([
        "[WARN]  raft: failed to contact quorum of nodes, stepping down",
        '[INFO]  raft: entering follower state: follower="Node at a:1 [Follower]" leader=',
        ...[4, 5, 6].map((term) => campaign("a:1", term)),
      ])[0],
      /node a:1 steps down for lack of a quorum, then campaigns 3 times/,
    );
  });

  it("shows a node that does not campaign because it is not a voter", () => {
    const follower = (leader: string): string =>
      `[INFO]  raft: entering follower state: follower="Node at a:1 [Follower]" leader-address=${leader} leader-id=`;
    for (
      const text of [
        "heartbeat timeout reached, not part of a stable configuration or a non-voter, not triggering a leader election",
        "not part of stable configuration, aborting election",
      ]
    ) {
      const lines = [follower(""), `[WARN]  raft: ${text}`];
      assertMatch(hintsIn(lines).join(), /^not-a-voter: node a:1 /);
      assertEquals(hintsIn([...lines, follower("b:1")]), []);
      assertEquals(hintsIn([...lines, campaign("a:1", 2)]), []);
    }
  });

  it("counts a line whose node is uncertain as skipped", () => {
    const { messages, skippedLines } = right(
      checkLog([campaign("a:1", 4), campaign("b:1", 4), "[DEBUG] raft: vote granted: from=c term=4 tally=2"]),
    );
    assertEquals([messages, skippedLines], [2, 1]);
  });
});

describe("the report on an excerpt", () => {
  it("counts campaigns that different voters saw", () => {
    const refusal = (voter: string, term: number): string =>
      `${voter} [logterm: 2, index: 9, vote: 0] rejected MsgVote from c3 [logterm: 2, index: 8] at term ${term}`;
    assertMatch(hintsIn([refusal("a1", 4), refusal("a1", 5), refusal("b2", 9)])[0], /campaigns 3 times/);
  });

  it("quotes lines without their colours", () => {
    const lines = [1, 3].map((from) => `\x1b[32mINFO\x1b[0m msg_type:MsgHeartbeat to:2 from:${from} term:4`);
    assertEquals(right(checkLog(lines)).violations[0].text, "INFO msg_type:MsgHeartbeat to:2 from:3 term:4");
  });

  it("does not claim that unconnected nodes are different clusters, and lists skipped rules once", () => {
    const report = right(checkLog(["a1 became leader at term 2", "b2 became leader at term 2"]));
    assertMatch(report.notes.join(), /2 sets of nodes that no line connects/);
    assertEquals(describeReport(report).filter(({ text }) => text.startsWith("Rules skipped")).length, 1);
  });
});

describe("an excerpt from the system log", () => {
  it("is read without log levels if it names Consul as the program", () => {
    const lines = [7, 8, 9].flatMap((term) => [
      `May 2 10:00:0${term} a consul[41]: raft: Node at 10.0.0.1:8300 [Candidate] entering Candidate state in term ${term}`,
      `May 2 10:00:0${term} a consul[41]: raft: Failed to make RequestVote RPC to 10.0.0.2:8300: i/o timeout`,
    ]);
    assertMatch(hintsIn(lines).join(), /^no-quorum: node 10.0.0.1:8300/);
    assertEquals(checkLog(lines.map((line) => line.replace("consul", "other")))._tag, "Left");
  });

  it("is explained with the leader that a follower reports", async () => {
    const lines = [
      "a1 [logterm: 3, index: 9, vote: 0] cast MsgVote for b2 [logterm: 3, index: 9] at term 4",
      "raft.node: a1 elected leader b2 at term 4",
    ];
    const [{ story }] = await replayLogs([{ name: "log", open: () => [lines] }]);
    const sentences = explainLoggedTerms(story, loggedTerms(story.groups[0]), 1);
    assertEquals(story.names.inText(sentences.at(-1)?.text ?? ""), "Node a1 reports that node b2 is leader (line 2).");
  });
});
