/** Logs of real test suites and servers: bootstrap entries, tests, rows, regions and one file per node. */
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import fc from "fast-check";
import * as E from "fp-ts/lib/Either.js";
import { linesOfSentences } from "../../effects/describe/sentence.ts";
import { checkLog, type LogReport } from "../../effects/logs/public.ts";
import { replayLogs } from "../../effects/logs/read_log.ts";
import { describeReport } from "../../effects/logs/report/describe_report.ts";
import { right } from "../support/either.ts";
import { times } from "../support/times.ts";
import { elect, goTest, kv, staleVote, traced } from "./tinykv_lines.ts";
import { LANDING } from "../support/tiers.ts";
import { describe, it } from "../support/bdd.ts";

const rules = (lines: readonly string[]): readonly string[] =>
  right(checkLog(lines)).violations.map(({ rule }) => rule);

describe("a log that starts after old entries", () => {
  it("gets every rule after a bootstrap", () => {
    for (const start of [[5, 5], [3, 1]] as const) {
      const { skippedRules, violations } = right(checkLog(staleVote(start)));
      assertEquals([skippedRules, violations.map(({ rule }) => rule)], [[], ["vote-for-stale-log"]]);
      assertEquals(rules(staleVote(start).slice(0, -1)), []);
    }
    const elected = [kv("RequestVote", "2>1", 7, { prev: [6, 6] }), kv("RequestVoteResponse", "1>2", 7)];
    const committing = (commit: number): readonly string[] =>
      rules([...elect(1, 6, [5, 5], [2, 3]), ...elected, kv("Heartbeat", "2>1", 7, { commit })]);
    assertEquals([committing(6), committing(7)], [[], ["commit-without-majority"]]);
  });

  it("skips only the majority rules after any other start", () => {
    const { skippedRules, violations } = right(checkLog(staleVote([900, 7])));
    assertEquals([skippedRules[0].rules.length, violations[0].rule], [3, "vote-for-stale-log"]);
  });

  it("does not blame a removed TinyKV peer that returns empty", () => {
    const removal = 'entry_type:EntryConfChange term:6 index:7 data:"\\010\\001\\020\\002" ';
    const lines = staleVote([5, 5]).map((line) => line.replace('term:6 index:7 data:"x" ', removal));
    assertEquals(rules(lines), []);
    assertEquals(rules(lines.map((line) => line.replace("\\020\\002", "\\020\\003"))), ["vote-for-stale-log"]);
  });
});

describe("a native header", () => {
  it("does not hide the TinyKV messages after it", () => {
    assertEquals(rules(['{"nodes":[1,2,3]}', ...staleVote([0, 0])]), ["vote-for-stale-log"]);
  });
});

describe("groups", () => {
  it("are checked separately, each with its own majority", () => {
    const regions = [...elect(1, 6, [5, 5], [2, 3]), ...elect(8, 6, [5, 5], [7, 9])];
    const { leaders, skippedRules, violations } = right(checkLog(goTest("TestSplit", "PASS", ...regions)));
    assertEquals([leaders.map(({ name }) => name), skippedRules, violations], [["1", "8"], [], []]);
    assertEquals(rules([...regions, kv("Heartbeat", "9>7", 6)])[0], "two-leaders");
  });

  it("begin again with each row of a table-driven test, but not in a running store", () => {
    const rows = (term: number, start: readonly [number, number]): readonly string[] =>
      goTest("TestRows", "PASS", ...elect(1, term, start, [2, 3]), ...elect(2, term, start, [1, 3]));
    assertEquals(rules(rows(1, [0, 0])), []);
    assertStringIncludes(rules(rows(6, [5, 5])).join(), "two-leaders");
  });

  it("begin again when all nodes are recreated, but not when one is", () => {
    const start = (...ids: readonly number[]): readonly string[] =>
      ids.map((id) => `newRaft ${id} [peers: [], term: 0, commit: 0, applied: 0, lastindex: 0, lastterm: 0]`);
    const [first, second] = [[...start(1, 2, 3), ...elect(1, 1, [0, 0], [2, 3])], elect(2, 1, [0, 0], [1, 3])];
    assertEquals(rules([...first, ...start(1, 2, 3), ...second]), []);
    assertStringIncludes(rules([...first, ...start(2), ...second]).join(), "two-leaders");
  });

  it("never blame a node that the test plays, but do blame a real one in a passing test", () => {
    const forged = ["a", "b"].map((data) => kv("Append", "2>1", 1, { entries: `term:1 index:1 data:"${data}" ` }));
    assertEquals([rules(goTest("TestRows", "PASS", ...forged)), rules(forged)], [[], ["log-matching"]]);
    assertEquals(right(checkLog(goTest("TestLucky", "PASS", ...staleVote([0, 0])))).violations[0].test, "TestLucky");
  });
});

describe("the report of go test", () => {
  const LOG = [
    ...goTest("TestLucky", "PASS", ...staleVote([0, 0])),
    ...goTest(
      "TestVote",
      "FAIL",
      ...staleVote([0, 0]),
      "    raft_test.go:12: state = StateLeader,",
      "        want StateFollower",
    ),
    ...goTest("TestOther", "FAIL", ...staleVote([0, 0])),
    "=== RUN   TestCrash",
    kv("Hup", "1>1", 0),
    "panic: runtime error: index out of range [3]",
    "\t/usr/local/go/src/runtime/panic.go:115 +0x1d",
    "\t/src/tinykv/raft/log.go:88 +0x2c",
  ];
  const text = (report: LogReport): string => linesOfSentences(describeReport(report)).join("\n");

  it("lists failed tests first, with the assertion and the evidence", () => {
    const lines = text(right(checkLog(LOG))).split("\n");
    assertEquals(lines.slice(1, 4), [
      "4 tests: 2 failed, 1 passed, 1 unfinished.",
      "TestVote failed (from line 21):",
      "  raft_test.go:12: state = StateLeader, want StateFollower",
    ]);
    assertStringIncludes(lines[4], "log:39: violation of Raft §5.4.1 (vote-for-stale-log)");
    assertEquals(lines.filter((line) => /^Test|same finding|panic/.test(line)).slice(1), [
      "  The same finding in TestOther.",
      "TestCrash did not finish (from line 63):",
      "  raft/log.go:88: panic: runtime error: index out of range [3]",
      "TestLucky passed (from line 1):",
    ]);
  });

  it("is the same for go test -json", () => {
    const json = LOG.map((line) =>
      JSON.stringify({ Time: "2026-01-01T00:00:00Z", Action: "output", Output: `${line}\n` })
    );
    assertEquals(right(checkLog(json)).tests, right(checkLog(LOG)).tests);
    assertEquals(rules(json), rules(LOG));
  });

  it("does not take a message in an assertion for a delivery", () => {
    const assertion = `    raft_test.go:5: msg = ${kv("Heartbeat", "2>3", 1)}, want none`;
    assertEquals(rules(goTest("TestA", "FAIL", ...elect(1, 1, [0, 0], [2, 3]), assertion)), []);
  });

  it("says that parallel tests cannot be told apart", () => {
    const start = ["RUN   A", "PAUSE A", "RUN   B", "PAUSE B", "CONT  A", "CONT  B"].map((line) => `=== ${line}`);
    const { notes, violations } = right(
      checkLog([...start, ...elect(1, 6, [5, 5], [2, 3]), ...elect(2, 6, [5, 5], [1, 3])]),
    );
    assertEquals(violations, []);
    assertStringIncludes(notes[0], "-parallel 1");
  });

  it("checks no rule across tests that run without -v", () => {
    const { notes, violations } = right(checkLog([...staleVote([0, 0]), ...elect(1, 1, [0, 0], [2, 3]), "PASS"]));
    assertEquals([violations, notes.length], [[], 1]);
  });

  it("survives random edits", LANDING, () => {
    const step = traced(
      { log: [1, 2] },
      kv("Append", "2>1", 2, { prev: [1, 1], entries: "term:2 index:2 " }),
      {},
      kv("AppendResponse", "1>2", 2),
    );
    const original = [...goTest("TestStep", "FAIL", ...step, ...step), ...LOG.slice(-5)].join("\n");
    const edit = fc.tuple(
      fc.nat(original.length),
      fc.nat(3),
      fc.constantFrom("", "0", "9", "99999999999999", "\n", " ", "/"),
    );
    fc.assert(
      fc.property(fc.array(edit, { maxLength: 6 }), (edits) => {
        const result = checkLog(
          edits.reduce((text, [at, cut, add]) => text.slice(0, at) + add + text.slice(at + cut), original),
        );
        assertMatch(E.isLeft(result) ? result.left.message : text(result.right), /^(?:log:|Rules skipped|Checked)/);
      }),
      { seed: 1, numRuns: times(5_000, 150) },
    );
  });
});

describe("one log per node", () => {
  /** Node 1's clock is a minute ahead, so its votes seem to arrive after its appends. */
  const filesOf = (lines: readonly string[]): readonly (readonly string[])[] =>
    [3, 2, 1].map((id) =>
      lines.map((line, i) => `2026/01/01 10:0${id === 1 ? 1 : 0}:${10 + i} ${line}`).filter((line) =>
        line.includes(` To:${id} `)
      )
    );
  const replay = (files: readonly (readonly string[])[]) =>
    replayLogs(files.map((lines, i) => ({ name: `${3 - i}.log`, open: () => [lines] })));

  it("is merged despite skewed clocks, from files or from their concatenation", async () => {
    const correct = [...elect(1, 6, [5, 5], [2, 3]), ...elect(2, 7, [6, 6], [1, 3]), ...elect(1, 8, [7, 7], [2, 3])];
    const [{ report }, ...others] = await replay(filesOf(correct));
    assertEquals([others, report.skippedRules, report.violations], [[], [], []]);
    const { skippedRules, violations } = right(checkLog(filesOf(correct).flat()));
    assertEquals([skippedRules, violations], [[], []]);
  });

  it("is checked as a whole if each process ends its file with a test verdict", async () => {
    const [{ report }] = await replay(filesOf(staleVote([5, 5])).map((lines) => [...lines, "PASS"]));
    assertEquals(report.violations.map(({ rule }) => rule), ["vote-for-stale-log"]);
  });

  it("names the file and line of each piece of evidence", async () => {
    const [{ report: { violations: [first] } }] = await replay(filesOf(staleVote([5, 5])));
    assertEquals([first, ...first.evidence].map(({ file, line }) => `${file}:${line}`), [
      "3.log:4",
      "2.log:6",
      "1.log:8",
    ]);
    assertStringIncludes(first.text, "MsgRequestVoteResponse To:3");
  });

  it("does not blame a leader whose file ends early", async () => {
    const [third, second, leader] = filesOf([...elect(1, 6, [5, 5], [2, 3]), ...staleVote([5, 5]).slice(13, 16)]);
    const [{ report: { skippedRules, violations } }] = await replay([third, second, leader.slice(0, -1)]);
    assertEquals([violations, skippedRules[0].reason], [[], "from 2.log:5 on, the lines of node 1 have ended"]);
  });

  it("is not assumed of files that share a node", async () => {
    const logs = await replay([elect(1, 1, [0, 0], [2, 3]), elect(2, 1, [0, 0], [1, 3])]);
    assertEquals(logs.map(({ report }) => report.violations), [[], []]);
  });
});

it("a test that pytest names again among its warnings counts once", () => {
  const title = "tests/test_raft.py::test_leader";
  const lines = [title, ...elect(1, 1, [0, 0], [2, 3]), "PASSED", "=== warnings summary ===", title];
  assertEquals(right(checkLog(lines)).tests.map(({ outcome }) => outcome), ["passed"]);
});
