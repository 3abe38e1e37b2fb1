/** Maelstrom's logs, the errors that programs print, and what the report says about gaps. */
import { assertEquals, assertMatch } from "@std/assert";
import fc from "fast-check";
import { checkLog } from "../../../../effects/logs/public.ts";
import { describeReport } from "../../../../effects/logs/report/describe_report.ts";
import { right } from "../../../support/either.ts";
import { eventsIn, violationsIn } from "../samples.ts";
import { LANDING } from "../../../support/tiers.ts";
import { describe, it } from "../../../support/bdd.ts";

function vote(from: number, to: number, term: number, [lastLogIndex, lastLogTerm] = [0, 0]): string {
  const request = { term, candidateId: from, lastLogIndex, lastLogTerm };
  return JSON.stringify({ to, request, response: { term, voteGranted: true } });
}

function append(from: number, to: number, term: number, prev: number[], terms: number[] = [], commit = 0): string {
  const [[prevLogIndex, prevLogTerm], entries] = [prev, terms.map((term) => ({ term }))];
  const request = { term, leaderId: from, prevLogIndex, prevLogTerm, entries, leaderCommit: commit };
  return JSON.stringify({ to, request, response: { term, success: true } });
}

function textOf(lines: readonly string[]): string {
  return describeReport(right(checkLog(lines))).map(({ text }) => text).join("\n");
}

const START = [vote(1, 2, 1), vote(1, 3, 1), append(1, 2, 1, [0, 0], [1])];

describe("Maelstrom's logs", () => {
  const edn = '{:id 4, :src "n0", :dest "n1", :body {:type "request_vote", :term 2, :candidate_id "n0", ' +
    ":last_log_index 1, :last_log_term 0, :msg_id 1}}";
  const ruby = '{:dest=>"n1", :src=>"n0", :body=>{:type=>"request_vote", :term=>2, :candidate_id=>"n0", ' +
    ":last_log_index=>1, :last_log_term=>0, :msg_id=>1}, :id=>4}";
  const python = [
    "{u'body': {u'candidate_id': u'n0',",
    "           u'last_log_index': 1,",
    "           u'last_log_term': 0,",
    "           u'term': 2},",
    " u'dest': u'n1',",
    " u'src': u'n0'}",
  ];

  it("show sends and deliveries, in the network's log and in a node's", () => {
    const network = (verb: string): string =>
      `INFO [2026-01-31 12:00:00,001] n0 stdout - maelstrom.net :${verb} #maelstrom.net.message.Message${edn}`;
    for (
      const lines of [
        [network("send"), network("recv")],
        [`Sent ${ruby}`, `Received ${ruby}`],
        ["2026-01-31 12:00:00.1 Sent", ...python, "2026-01-31 12:00:00.2 Received", ...python],
      ]
    ) assertEquals(eventsIn(lines), ["n0 sends RequestVote to n1 term 2", "n1 gets RequestVote from n0 term 2"]);
  });
});

describe("the report", () => {
  it("starts with the rules that were off, and how to turn them on", () => {
    const late = START.map((line) => line.replace("{", '{"ok":true,'));
    assertMatch(
      textOf(late),
      /^Rules skipped because .*only after the reply.*false-ack\. Log each call at the end of its/,
    );
  });

  it("turns rules off for an unreadable line only in the terms that it can belong to", () => {
    const cut = append(1, 3, 1, [0, 0], [1]).slice(0, 50);
    const beats = [2, 3, 2, 3].map((to) => append(1, to, 1, [1, 1]));
    const later = [vote(2, 1, 2, [1, 1]), vote(2, 3, 2, [1, 1]), append(2, 1, 2, [1, 1]), append(2, 3, 2, [1, 1])];
    const last = [vote(1, 2, 3, [1, 1]), append(1, 2, 3, [1, 1], [3], 2)];
    assertEquals(violationsIn([...START, ...beats]), ["5 false-ack"]);
    assertEquals(violationsIn([...START, cut, ...beats, ...later, ...last]), ["14 commit-without-majority"]);
    assertMatch(textOf([...START, cut, ...beats, ...later]), /line 4 is unreadable, which matters up to term 2/);
  });

  it("names the line that settles an ambiguous commit index", () => {
    const lines = [vote(1, 2, 1, [-1, 0]), vote(1, 3, 1, [-1, 0]), append(1, 2, 1, [-1, 0], [1])];
    const early = [...lines, append(1, 2, 1, [0, 1], [1], 1)];
    assertEquals(violationsIn(early), []);
    assertMatch(textOf(early), /`raftfold: commit=index`/);
    assertMatch(textOf(["raftfold: commit=index", ...early]), /commit-without-majority/);
  });

  it("checks the majority rules even if acknowledgements cannot be paired", () => {
    const message = (from: number, to: number, body: object): string => JSON.stringify({ from, to, term: 1, ...body });
    const send = (terms: number[], leaderCommit = 0): string =>
      message(1, 2, { prevLogIndex: 0, prevLogTerm: 0, entries: terms.map((term) => ({ term })), leaderCommit });
    const { skippedRules, violations } = right(checkLog([
      ...[2, 3].flatMap((id) => [
        message(1, id, { candidateId: 1, lastLogIndex: 0, lastLogTerm: 0 }),
        message(id, 1, { voteGranted: true }),
      ]),
      send([1]),
      send([1, 1]),
      message(2, 1, { success: true }),
      send([1, 1, 1], 3),
    ]));
    assertEquals(skippedRules.map(({ rules }) => rules), [["vote-for-stale-log", "acked-entry-lost", "false-ack"]]);
    assertEquals(violations.map(({ rule }) => rule), ["commit-without-majority"]);
  });

  it("does not check tests that cargo runs at the same time, and says so", () => {
    const lines = ["running 2 tests", vote(1, 2, 1), vote(3, 2, 1), "test a ... ok", "test b ... ok"];
    assertEquals(violationsIn(lines), []);
    assertMatch(textOf(lines), /^Rules skipped because the lines of several tests are mixed.*--test-threads=1/);
  });

  it("does not count a node twice if its calls name it differently", () => {
    const lines = [...START, vote(2, 3, 2, [1, 1]), append(2, 3, 2, [0, 0], [1])];
    const renamed = lines.map((line) => line.replace(/"to":(\d)/, '"to":"localhost:800$1"'));
    assertEquals(violationsIn(renamed), []);
    assertMatch(textOf(renamed), /^Rules skipped .*named differently/);
  });

  it("names a leader whose entries do not follow the previous index", () => {
    const lines = START.map((line) => line.replace('[{"term":1}]', '[{"term":1,"index":2}]'));
    assertMatch(textOf(lines), /misplaced-entries\): in 1 of 1 appends/);
  });

  it("names a follower that acknowledges its whole log", () => {
    const match = (line: string, index: number): string => line.replace("true", `true,"matchIndex":${index}`);
    const first = match(append(1, 2, 1, [0, 0], [1, 1, 1]), 3);
    const second = [vote(3, 1, 2, [1, 1]), match(append(3, 2, 2, [1, 1]), 3)];
    assertMatch(textOf([...START.slice(0, 2), first, ...second]), /wrong-ack\): node 2 reports a match up to index 3/);
  });

  it("skips the calls of clients, but not a call that has lost its response", () => {
    const client = JSON.stringify({ from: 9, to: 1, request: { command: "x" }, response: { term: 1, success: true } });
    const beat = append(1, 2, 1, [1, 1]);
    assertEquals(right(checkLog([...START, client, beat])).skippedRules, []);
    const unanswered = JSON.stringify({ from: "a", to: "b", request: JSON.parse(beat).request });
    assertMatch(textOf([...START, unanswered, beat]), /^Rules skipped because line 4 is unreadable/);
  });

  it("takes the receiver from the prefix of a logger", () => {
    assertEquals(
      eventsIn([
        "INFO node=a recv {'type': <Kind.VOTE: 1>, 'sender': 'b', 'term': 1, 'last_log_index': 0, 'last_log_term': 0}",
        "INFO node=b recv {'sender': 'a', 'term': 1, 'granted': True}",
        "INFO node=client recv {'sender': 'b', 'term': 1, 'success': True}",
      ]),
      ["a gets RequestVote from b term 1", "b gets RequestVoteResponse from a term 1"],
    );
  });

  it("reads a JSON array of calls", () => {
    const calls = [vote(1, 2, 1), vote(3, 2, 1)];
    assertEquals(violationsIn([`[${calls.join(",")}]`]), ["1 two-votes"]);
    assertEquals(violationsIn(JSON.stringify(calls.map((call) => JSON.parse(call)), null, 2).split("\n")), [
      "15 two-votes",
    ]);
  });

  it("keeps apart the groups of CockroachDB's raft", () => {
    assertEquals(
      violationsIn(
        [1, 2].map((id) => `[group ${id}] ${id} became leader at term 2`).concat(
          [1, 2].map((id) => `[group ${id}] raft.node: 3 elected leader ${id} at term 2`),
        ),
      ),
      [],
    );
  });
});

describe("a program's error", () => {
  const ERRORS: Readonly<Record<string, readonly [before: string[], after: string[], expected: RegExp]>> = {
    "Deno": [["elects ...", "------- output -------"], [
      "----- output end -----",
      "elects ... FAILED (3ms)",
      "elects => ./raft_test.ts:4:6",
      "error: TypeError: Cannot read properties of undefined (reading 'term')",
      "    at Array.map (ext:core/01_core.js:1:2)",
      "    at Raft.append (file:///home/a/src/raft.ts:88:31)",
    ], /elects failed.*\nsrc\/raft.ts:88: TypeError: Cannot read.*\nThe program crashed/],
    "Jest": [[], [
      "  ● raft › elects",
      "    expect(received).toBe(expected)",
      "    Expected: 1",
      "    Received: 2",
      "      at Object.<anonymous> (test/raft.test.js:9:20)",
    ], /elects failed.*\ntest\/raft.test.js:9: expect.* Expected: 1 Received: 2/],
    "cargo": [["test elects ... "], [
      "thread 'elects' panicked at src/raft.rs:12:5:",
      "attempt to subtract with overflow",
      "FAILED",
    ], /elects failed.*\nsrc\/raft.rs:12: attempt to subtract/],
    "Python": [[], [
      "Traceback (most recent call last):",
      '  File "/home/a/raft.py", line 40, in append',
      '  File "/usr/lib/python3.12/json/decoder.py", line 7, in decode',
      "KeyError: 'term'",
    ], /program-error\): the program fails at a\/raft.py:40: KeyError: 'term'/],
    "labgob": [["Test (3B): agreement ...", "labgob error: lower-case field command of Entry"], [
      "--- FAIL: TestAgree (1.00s)",
    ], /program-error\): labgob error: lower-case field command/],
    "a Go deadlock": [["=== RUN   TestAgree"], [
      "panic: test timed out after 30s",
      "goroutine 20 [sync.Mutex.Lock]:",
      "sync.(*Mutex).Lock(...)",
      "\t/go/src/sync/mutex.go:46",
      "lab/raft.(*Raft).Start(0xc010)",
      "\t/lab/raft/raft.go:210 +0x5c",
      "goroutine 21 [chan send]:",
      "lab/raft.(*Raft).applier(0xc010)",
      "\t/lab/raft/raft.go:530 +0x1c",
    ], /deadlock\): .*lock at raft\/raft.go:210, .*channel send at raft\/raft.go:530/],
  };

  for (const [name, [before, after, expected]] of Object.entries(ERRORS)) {
    it(`is quoted with the user's frame: ${name}`, () =>
      assertMatch(textOf([...before, ...START, ...after]), expected));
  }

  it("survives random edits of such output", LANDING, () => {
    const lines = [...START, ...Object.values(ERRORS).flatMap(([before, after]) => [...before, ...after])];
    const edited = fc.tuple(
      fc.constantFrom(...lines),
      fc.nat(120),
      fc.constantFrom("", "{", "(", ",", "'", " [", "\n  }"),
    )
      .map(([line, at, text]) => text === "" ? line : line.slice(0, at) + text);
    fc.assert(
      fc.property(fc.array(edited, { maxLength: 30 }), (some) => {
        const result = checkLog([...START, ...some].join("\n"));
        return result._tag === "Right" && result.right.messages >= 6;
      }),
      { seed: 1, numRuns: 100 },
    );
  });
});
