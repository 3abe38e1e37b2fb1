/** The line `raftfold: test NAME` separates the tests in one output of numbered lines. `suites.ts` has random suites. */
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { checkLog, type LogReport, recordLog } from "../../../effects/logs/public.ts";
import { HostCluster } from "../../host/host_cluster.ts";
import { right } from "../../support/either.ts";
import { landingTest } from "../../support/tiers.ts";
import { doubleVote, emptyNode, Processes } from "../processes.ts";
import { checkFiles } from "../recorded_runs.ts";
import type { Lines } from "../saved/forms.ts";
import { numbered, type Result, resultOf } from "./numbered_runs.ts";
import { LOGGERS } from "./properties.ts";

const PASSED: Result = { verdict: "passed", findings: [] };

const reportOf = (lines: Lines): LogReport => right(checkLog(lines));
const check = (lines: Lines): Result => resultOf([reportOf(lines)]);
const withoutNames = (lines: Lines): Lines => lines.filter((line) => !line.startsWith("raftfold: test"));

/** Two tests share a recorder. Each commits its name at index 2 of term 1. */
async function suite(isNumbered: boolean = true): Promise<Lines> {
  const lines: string[] = [];
  const { step } = recordLog({ numbered: isNumbered, write: (line) => lines.push(line) });
  for (const [name, seed] of [["one", 1], ["two", 2]] as const) {
    lines.push(`raftfold: test ${name}`);
    await using cluster = new HostCluster([1, 2, 3], () => ({ step }), seed);
    for (const id of cluster.voters) await cluster.start(id);
    const { id: leader } = right(await cluster.until(cluster.host(1).waitForLeader()));
    right(await cluster.until(cluster.host(leader).propose(name)));
    await cluster.clock.advance(10);
    for (const id of cluster.voters) lines.push(`raftfold: applied ${id} 2 ${name}`);
  }
  return lines;
}

const SUITE = await suite();

landingTest("tests that share a recorder pass through every logger, with their applied commands", () => {
  for (const [name, logger] of Object.entries({ plain: String, ...LOGGERS })) {
    const report = reportOf(SUITE.map(logger));
    assertEquals([resultOf([report]), report.statements?.applied], [PASSED, 6], name);
  }
});

Deno.test("the report names the test that has a violation", () => {
  const { notes, violations } = reportOf(SUITE.with(-1, "raftfold: applied 3 2 other"));
  assertEquals(violations.map(({ rule }) => rule), ["invariant"]);
  assertMatch(notes.join(), /begins 2 runs.* in the test "two"/);
});

Deno.test("without their lines, the tests fail as one run, and the first note names the line", async () => {
  const { notes, verdict } = reportOf(withoutNames(SUITE));
  assertEquals(verdict, "failed");
  assertMatch(notes[0], /may be separate tests\. If they are, write the line `raftfold: test NAME`/);
  assertStringIncludes(reportOf(withoutNames(await suite(false))).notes[0], "record with numbered: true");
});

Deno.test("one faulty restart, or a correct restart of all nodes, suggests no separate tests", () => {
  const cluster = new Processes().lead(1, "a");
  for (const id of [1, 2, 3]) cluster.restart(id, `n${id}`);
  cluster.lead(2, "b").give(2, { type: "Applied", index: 9 });
  const emptied = new Processes().lead(1, "a");
  emptied.start(3, "n3", { ...emptyNode(3), term: 1 });
  const alone = new Map([["n3", emptied.give(3, { type: "Campaign" }).files.get("n3")!]]);
  for (const files of [cluster.files, alone, doubleVote((one) => one.restart(3, "n3", { vote: O.none }))]) {
    const { hints, notes } = reportOf(numbered(files).flat());
    assert(hints.length > 0 && !notes.join().includes("separate tests"), notes.join());
  }
});

Deno.test("a test's line has no effect if a node keeps running, or if the lines are out of order", () => {
  const second = SUITE.indexOf("raftfold: test two");
  const early = reportOf(SUITE.toSpliced(second, 1).toSpliced(second - 8, 0, SUITE[second]));
  assertEquals(early.verdict, "failed");
  assertMatch(early.notes.join(), /"two" at log:\d+ does not begin a run, because node \d keeps running/);
  const swapped = reportOf(SUITE.with(2, SUITE[3]).with(3, SUITE[2]));
  assertEquals(swapped.verdict, "failed");
  assertStringIncludes(swapped.notes.join(), "out of order");
});

Deno.test("a test's line has no effect if a message crosses it, although all nodes restart", () => {
  const cluster = new Processes().give(1, { type: "Campaign" }).give(2, { type: "Campaign" });
  cluster.deliver(1, 3);
  const before = new Map(cluster.files);
  cluster.files.clear();
  for (const id of [1, 2, 3]) cluster.restart(id, `n${id}`, id === 3 ? { vote: O.none } : {});
  cluster.settle();
  const lines = [...numbered(before).flat(), "raftfold: test late", ...numbered(cluster.files, "q").flat()];
  assertStringIncludes(check(lines).findings.join(), "host-rule-2");
  assertEquals(check(lines), check(withoutNames(lines)));
  assertStringIncludes(reportOf(lines).notes.join(), "a message that was sent before it arrives after it");
});

Deno.test("a test's line in the file of one node hides no violation", async () => {
  const [first, second, third, restarted] = numbered(doubleVote((one) => one.restart(3, "n3", { vote: O.none })));
  const files = [first, second, [...third, "raftfold: test late", ...restarted]];
  const reports = await checkFiles(new Map(files.map((lines, i) => [`n${i + 1}`, lines.join("\n")])));
  assertStringIncludes(resultOf(reports).findings.join(), "two-votes");
});

Deno.test("a test continues in the next rotated file", async () => {
  const parts = [SUITE.slice(0, 12), SUITE.slice(12, -12), SUITE.slice(-12)];
  assertEquals(resultOf(await checkFiles(new Map(parts.map((part, i) => ["bca"[i], part.join("\n")])))), PASSED);
});

Deno.test("a lost header, or a test's line that is lost with its neighbors, accuses no test", () => {
  const second = SUITE.indexOf("raftfold: test two");
  for (const lines of [SUITE.slice(4), SUITE.toSpliced(second - 5, 7)]) {
    assertEquals(check(lines.filter((line) => !line.includes(": applied"))), { verdict: "incomplete", findings: [] });
  }
});

Deno.test("a program's own line that begins no run does not let a gap hide a violation", () => {
  const [first, second, third, restarted] = numbered(doubleVote((one) => one.restart(3, "n3", { vote: O.none })));
  const withGap = [...third, ...first.toSpliced(-2, 1), ...second, ...restarted];
  assertStringIncludes(check(withGap).findings.join(), "two-votes");
  const own = "raftfold: test is ready";
  assertEquals(check(withGap.toSpliced(third.length + 2, 0, own)), check(withGap));
  assertEquals(check(withGap.toSpliced(third.length + 2, 0, own, own)), check(withGap));
  assertEquals(check([...withGap, own, "raftfold: applied 1 2 a"]), check(withGap));
});
