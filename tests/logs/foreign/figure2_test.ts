/** Reading any implementation's RPCs by the fields of Figure 2. */
import { assertEquals, assertMatch } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import * as E from "fp-ts/lib/Either.js";
import { checkLog } from "../../../effects/logs/public.ts";
import { describeReport } from "../../../effects/logs/report/describe_report.ts";
import { right } from "../../support/either.ts";
import { eventsIn, violationsIn } from "./samples.ts";

function vote(from: number, to: number, term: number, last = "LastLogIndex:0 LastLogTerm:-1"): string {
  return `S${to} RequestVote &{Term:${term} CandidateId:${from} ${last}} &{Term:${term} VoteGranted:true}`;
}

function append(from: number, to: number, term: number, [index, prevTerm]: number[], entries = "", commit = 0): string {
  return `S${to} AppendEntries &{Term:${term} LeaderId:${from} PrevLogIndex:${index} PrevLogTerm:${prevTerm} ` +
    `Entries:[${entries}] LeaderCommit:${commit}} &{Term:${term} Success:true}`;
}

/** Node 0 leads term 1, and only node 1 gets its entry. */
const START = [vote(0, 1, 1), vote(0, 2, 1), append(0, 1, 1, [0, -1], "{Term:1 Command:7}")];

describe("the output of a 6.5840 lab", () => {
  const textOf = (lines: readonly string[]): string =>
    describeReport(right(checkLog(lines))).map(({ text }) => text).join("\n");
  const other = [vote(1, 0, 1), vote(1, 2, 1), append(1, 0, 1, [0, -1])];

  it("is split into its tests without -v", () => {
    const { tests, violations } = right(checkLog([
      "Test (2A): initial election ...",
      ...START,
      "  ... Passed --   3.5  3   58   15272    0",
      "Test (3A): multiple elections (reliable network)...",
      ...other,
      "Fatal: expected one leader, got none",
      "--- FAIL: TestManyElections3A (5.00s)",
    ]));
    assertEquals(violations, []);
    assertEquals(tests.map(({ assertions, name, outcome }) => [name, outcome, ...assertions.map(({ text }) => text)]), [
      ["Test (2A): initial election", "passed"],
      ["TestManyElections3A", "failed", "Fatal: expected one leader, got none"],
    ]);
  });

  it("is split into its runs without any line between them, but not within a test", () => {
    assertEquals(violationsIn([...START, ...other]), []);
    const larger = [...START, ...[3, 4].map((id) => vote(0, id, 1)), vote(3, 4, 5)];
    const next = [vote(1, 2, 2), append(1, 2, 2, [0, -1])];
    assertEquals(violationsIn([...larger, ...other, ...next]), []);
    assertEquals(violationsIn([...START, append(0, 2, 1, [0, -1]), vote(4, 1, 1)]), []);
    assertEquals(violationsIn([...START, vote(4, 1, 1)]), ["4 two-votes"]);
    assertEquals(violationsIn(["=== RUN   TestPersist", ...START, ...other])[0], "5 two-votes");
  });

  it("is partial in a test of snapshots, unless the InstallSnapshot handler logs too", () => {
    const lines = [...START, append(0, 2, 1, [1, 1], "", 1)];
    for (const title of ["=== RUN   TestSnapshotInstall2D", "Test (3D): crash and restart all servers ..."]) {
      assertEquals(violationsIn([title, ...lines]), []);
      assertMatch(textOf([title, ...lines]), /no InstallSnapshot call is logged/);
    }
    assertEquals(violationsIn(["=== RUN   TestRejoin2B", ...lines]), ["5 false-ack"]);
    const snapshot = "S1 InstallSnapshot &{Term:1 LeaderId:0 LastIncludedIndex:1 LastIncludedTerm:1} &{Term:1}";
    assertEquals(violationsIn(["=== RUN   TestSnapshotInstall2D", ...lines, snapshot]), ["5 false-ack"]);
  });

  it("names a killed instance as a cause if a node seems to forget its state", () => {
    const lines = [...START, vote(1, 2, 2)];
    assertMatch(
      textOf(["=== RUN   TestPersist23C", ...lines]),
      /acked-entry-lost[^]*instance that the test has killed/,
    );
    assertEquals(textOf(lines).includes("killed"), false);
  });

  it("is partial where grep marks the lines that it leaves out", () => {
    const ack = append(0, 2, 1, [1, 1], "", 1);
    assertEquals(violationsIn([...START, ack]), ["4 false-ack"]);
    assertEquals(violationsIn([...START, "--", ack]), []);
  });

  it("has its fatal error quoted, with the request before it", () => {
    const rejected = append(0, 2, 1, [1, 1], "", 1).replace("true", "false");
    const error = "2026/01/01 10:00:00 apply error: commit index=1 server=2 8 != server=1 7";
    assertMatch(
      textOf(["=== RUN   TestRejoin", ...START, rejected, error]),
      /apply error: commit.*\n.*node 2 rejects an append that carries commit index 1/,
    );
    const fatal = textOf(["=== RUN   TestRejoin", ...START, "2026/01/01 10:00:00 nil snapshot", "exit status 1"]);
    assertMatch(fatal, /nil snapshot\nThe log does not show a cause. RPCs/);
  });

  it("gets advice about its code, not about a network", () => {
    const refused = (term: number): string => vote(2, 1, term).replace("true", "false");
    const five = [...START, vote(0, 3, 1), vote(0, 4, 1)];
    const failure = (...lines: string[]): string => textOf(["=== RUN   TestA", ...five, ...lines, "--- FAIL: TestA"]);
    const timeout = "    config.go:9: expected one leader, got none";
    assertMatch(
      failure(refused(2), timeout),
      /no-new-election\): node 2 campaigns once without winning, and never again/,
    );
    assertMatch(failure(refused(2), refused(3), timeout), /no-quorum[^]*If the test has connected them/);
  });

  it("is reported if a test panics before its first message", () => {
    assertMatch(textOf(["=== RUN   TestA", "--- FAIL: TestA (0.00s)", "panic: no entry"]), /TestA failed.*\npanic: no/);
  });
});

describe("Figure 2 reader", () => {
  it("reads the same call from each notation", () => {
    const args =
      "Term:4 LeaderId:0 PrevLogIndex:7 PrevLogTerm:3 Entries:[{Term:4 Command:put a:1 (x)} {Term:4}] LeaderCommit:6";
    const request = { term: 4, prevLogIndex: 7, prevLogTerm: 3, entries: [{ term: 4 }, { term: 4 }], leaderCommit: 6 };
    const response = { term: 4, success: true };
    for (
      const line of [
        `S2 AppendEntries &{${args}} &{Term:4 Success:true XLen:0}`,
        `no newlineS2 AppendEntries &{${args}} &{Term:3 Success:true}`,
        `2026/01/31 12:00:00 raft.go:12: [2] AppendEntries args=&{${args}} reply=&{Term:4 Success:true}`,
        `S0 -> S2 AppendEntries ok=true args=&{${args}} reply=&{Term:4 Success:true}`,
        JSON.stringify({ level: "info", msg: `server 2 got {${args}} {Term:4 Success:true}` }),
        JSON.stringify({ from: 0, to: 2, request, response }),
        JSON.stringify({ response, request: { ...request, leader_id: 0 }, node: 2 }),
        `0->2 ${JSON.stringify(request)} ${JSON.stringify(response)}`,
        "node=2 Append { term: 4, leader_id: 0, prev_log_index: 7, prev_log_term: 3, entries: [Entry { term: 4, data: Some([1, 2]) }, " +
        "Entry { term: 4, data: None }], leader_commit: 6 } Reply { term: 4, success: true }",
        "node 2: Append(term=4, leader_id=0, prev_log_index=7, prev_log_term=3, entries=[Entry(term=4), Entry(term=4)], " +
        "leader_commit=6) Reply(term=4, success=True)",
      ]
    ) {
      assertEquals(eventsIn([line]).slice(0, 2), [
        "2 gets Append from 0 term 4 after 7 to 9",
        "0 gets AppendResponse from 2 term 4 index 9",
      ], line);
    }
  });

  it("finds a false acknowledgement in lines that handlers wrote", () => {
    assertEquals(violationsIn([...START, append(0, 2, 1, [0, -1])]), []);
    const second = [vote(1, 0, 2, "LastLogIndex:1 LastLogTerm:1"), append(1, 0, 2, [1, 1], "{Term:2 Command:8}")];
    assertEquals(violationsIn([...START, ...second, append(1, 2, 2, [2, 2])]), ["6 false-ack"]);
  });

  it("does not argue from missing messages if calls are logged late", () => {
    const second = [vote(1, 0, 2, "LastLogIndex:1 LastLogTerm:1"), append(1, 0, 2, [1, 1], "{Term:2 Command:8}")];
    const late = append(1, 2, 2, [0, -1], "{Term:1 Command:7} {Term:2 Command:8}");
    assertEquals(violationsIn([...START, ...second, append(1, 2, 2, [2, 2]), late]), []);
    const failed =
      "S1 -> S2 AppendEntries ok=false &{Term:2 LeaderId:1 PrevLogIndex:0 PrevLogTerm:0 Entries:[] LeaderCommit:0} &{Term:0 Success:false}";
    assertEquals(violationsIn([...START, ...second, failed, append(1, 2, 2, [2, 2])]), []);
    assertEquals(eventsIn([failed]), ["1 sends Append to 2 term 2 after 0 to 0", "1 unreachable", "gap"]);
  });

  it("names nodes as the log does", () => {
    const { violations } = right(checkLog([vote(0, 2, 1), vote(1, 2, 1)]));
    assertEquals(violations[0].message, "node 2 votes for both node 0 and node 1 in term 1");
  });

  it("pairs a reply with the request whose id it repeats, and ignores clients", () => {
    const line = (src: string, dest: string, body: object): string => JSON.stringify({ src, dest, body });
    const request = { type: "append_entries", term: 1, prev_log_index: 1, prev_log_term: 0, leader_commit: 0 };
    const op = { type: "cas", from: 1, to: 2 };
    assertEquals(
      eventsIn([
        line("c1", "n0", { ...op, msg_id: 1 }),
        line("n0", "n1", { ...request, entries: [], msg_id: 1 }),
        line("n0", "n1", { ...request, entries: [{ term: 1, op }], msg_id: 2 }),
        line("n1", "n0", { type: "append_entries_res", term: 1, success: true, in_reply_to: 1 }),
      ]).slice(1),
      ["n1 gets Append from n0 term 1 after 1 to 2", "n0 gets AppendResponse from n1 term 1 index 1"],
    );
  });

  it("compares commands by value, and never by address", () => {
    const json = (to: number, command: object): string =>
      JSON.stringify({
        from: 1,
        to,
        term: 1,
        prevLogIndex: 0,
        prevLogTerm: 0,
        entries: [{ term: 1, command, seen: to }],
      });
    assertEquals(violationsIn([json(2, { a: 1, b: 2 }), json(3, { b: 2, a: 1, c: null })]), []);
    assertEquals(violationsIn([json(2, { a: 1 }), json(3, { a: 2 })]), ["2 log-matching"]);
    for (const entry of ["0xc00001a0%0", "{Term:1 Command:0xc00001a0%0}"]) {
      assertEquals(violationsIn([1, 2].map((to) => append(0, to, 1, [0, 0], entry.replace("%", `${to}`)))), []);
    }
  });

  it("reads hashicorp/raft's pre-votes, heartbeats and snapshots", () => {
    const call = (request: object, response: object | null): string =>
      JSON.stringify({ to: "b", request: { ProtocolVersion: 3, ID: btoa("a"), Term: 2, ...request }, response });
    const last = { LastLogIndex: 9, LastLogTerm: 1 };
    const success = { Term: 2, Success: true, LastLog: 3 };
    assertEquals(
      eventsIn([
        call(last, null),
        call({ ...last, Candidate: btoa("a") }, { Term: 2, Granted: true }),
        call({ PrevLogEntry: 0, PrevLogTerm: 0, Entries: null, LeaderCommitIndex: 0 }, success),
        call({ ...last, SnapshotVersion: 1 }, success),
      ]),
      [
        "a sends RequestPreVote to b term 2",
        "a unreachable",
        "b gets RequestVote from a term 2",
        "a gets RequestVoteResponse from b term 2",
        "b gets Heartbeat from a term 2",
        "a gets HeartbeatResponse from b term 2",
        "b gets InstallSnapshot from a term 2",
        "a gets AppendResponse from b term 2 index 9",
      ],
    );
  });

  it("skips the lines that a finished test leaves in the next one", () => {
    const next = ["=== RUN   TestB", append(0, 2, 1, [0, -1]), vote(1, 2, 1), append(1, 2, 1, [0, -1])];
    assertEquals(violationsIn(["=== RUN   TestA", ...START, ...next]), []);
    const failed = "S0 -> S1 ok=false &{Term:2 CandidateId:0 LastLogIndex:0 LastLogTerm:0} &{Term:0 VoteGranted:false}";
    assertEquals(violationsIn(["=== RUN   TestA", ...START, ...next, failed, vote(1, 0, 2)]), []);
  });

  it("does not blame a leader for votes that only another node's log has", () => {
    const refused = vote(1, 0, 1).replace("true", "false");
    assertEquals(violationsIn([refused, vote(2, 0, 2).replace("true", "false"), append(2, 0, 2, [0, 0])]), []);
  });

  it("reports the lines that it understands only in part", () => {
    const { notes, skippedRules } = right(checkLog([
      ...START,
      "got reply &{Term:1 Success:true}",
      append(0, 1, 1, [1, 1]).replace("S1 ", ""),
      append(0, 1, 1, [1, 1]).slice(0, 60),
      append(0, 1, 1, [1, 1]),
    ]));
    assertMatch(notes.join(), /2 messages .* \(lines 5, 6\).*"request"/);
    assertMatch(skippedRules[0].reason, /line 5/);
  });

  it("reads or reports a snapshot with other field names, and never skips it", () => {
    const call = (request: object, response: object): string => JSON.stringify({ to: 2, request, response });
    const log = (name: string): readonly string[] => [
      ...START,
      call({ Term: 1, LeaderId: 0, [name]: 1, LastIncludedTerm: 1 }, { Term: 1 }),
      append(0, 2, 1, [1, 1]),
    ];
    for (const [name, unreadable] of [["LastIncludedLogIndex", 0], ["UpTo", 1]] as const) {
      const { notes, violations } = right(checkLog(log(name)));
      assertEquals([violations, notes.length], [[], unreadable], name);
    }
  });

  it("finds a node that obeys a request of an older term", () => {
    const later = (line: string): string => line.replace(/&\{Term:1 (Success|VoteGranted)/, "&{Term:2 $1");
    for (const line of [append(0, 2, 1, [0, 0]), vote(0, 2, 1)]) {
      assertEquals(violationsIn([...START, later(line)]), ["4 figure-2"]);
      assertEquals(violationsIn([...START, later(line).replace("true", "false")]), []);
    }
  });

  it("reads a response without a term", () => {
    assertEquals(eventsIn([vote(0, 1, 3).replace("Term:3 VoteGranted", "VoteGranted")]), [
      "1 gets RequestVote from 0 term 3",
      "0 gets RequestVoteResponse from 1 term 3",
    ]);
  });

  it("does not trust entries that the handler has trimmed", () => {
    const entry = (index: number): string => `{Index:${index} Term:1 Command:${index}}`;
    assertEquals(violationsIn([append(0, 1, 1, [0, 0], entry(1)), append(0, 2, 1, [0, 0], entry(2))]), []);
  });

  it("refuses a format whose terms mean something else, and shows a line that it can read", () => {
    const vote = { leader_id: { term: 1, node_id: 1 } };
    const result = checkLog([
      JSON.stringify({ from: 1, to: 2, request: { vote }, response: { vote, vote_granted: true } }),
    ]);
    const [example = ""] = /\{"from".*\}/.exec(E.isLeft(result) ? result.left.message : "") ?? [];
    assertEquals(eventsIn([example]), ["b gets RequestVote from a term 2", "a gets RequestVoteResponse from b term 2"]);
  });
});
