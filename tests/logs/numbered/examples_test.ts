/** The format of numbered lines, and the cases that the random runs of the property test do not have. */
import {
  assert,
  assertEquals,
  assertGreater,
  assertLess,
  assertMatch,
  assertNotEquals,
  assertStringIncludes,
  assertThrows,
} from "@std/assert";
import { crc32 } from "node:zlib";
import * as O from "fp-ts/lib/Option.js";
import { Log, type Message, type Node, proposal } from "../../../core/mod.ts";
import { checkLog, foldLog, type LogReport, recordLog, scanLog } from "../../../effects/logs/public.ts";
import { Numbering } from "../../../effects/recorder/numbering.ts";
import { recordWith } from "../../../effects/recorder/record_log.ts";
import { forEachSent } from "../../../core/message_origin.ts";
import { run } from "../../cli/replay/command_line.ts";
import { tempDirectory } from "../../support/directory.ts";
import { left, right } from "../../support/either.ts";
import { landingTest } from "../../support/tiers.ts";
import { times } from "../../support/times.ts";
import { doubleVote, emptyNode, Processes } from "../processes.ts";
import { checkFiles, type Files, saved } from "../recorded_runs.ts";
import { journalRecord, type Lines, oneOf, wrapped, writeFiles } from "../saved/forms.ts";
import { numbered, randomFrom, type Result, resultOf } from "./numbered_runs.ts";
import { LOGGERS, replay } from "./properties.ts";

const PASSED: Result = { verdict: "passed", findings: [] };
const INCOMPLETE: Result = { verdict: "incomplete", findings: [] };

const runOf = (...commands: readonly string[]): Lines => numbered(new Processes().lead(1, ...commands).files).flat();
const reportOf = (lines: Lines): LogReport => right(checkLog(lines));
const check = (lines: Lines): Result => resultOf([reportOf(lines)]);
const propose = (command: string): Message => ({
  type: "Propose",
  ticket: 1,
  entries: [proposal(new TextEncoder().encode(command))],
});
const asFiles = (texts: readonly string[]): Files => new Map(texts.map((text, i) => [`part-${9 - i}.log`, text]));
const withoutTimes = (files: Files): Files =>
  new Map([...files].map(([name, text]) => [name, text.replace(/"at":\d+,/g, "")]));

Deno.test("write gets each line as its only argument", () => {
  for (const numbered of [false, true]) {
    const counts: number[] = [];
    recordLog({ numbered, write: (...args) => counts.push(args.length) }).step(emptyNode(1), { type: "Campaign" });
    assertEquals(counts, [1, 1]);
  }
});

Deno.test("a numbered line is the usual object in ASCII, with an id, a number and a CRC-32", () => {
  const logs = [
    recordLog(),
    recordLog({ numbered: { id: "a-1" } }),
    recordLog({ numbered: true }),
    recordLog({ numbered: true }),
  ];
  for (const { step } of logs) step(emptyNode(1), propose("é😀 raftfold \raftfold"));
  logs[1].lines.forEach((line, i) => {
    const { raftfold, ...rest } = JSON.parse(line);
    assertMatch(line, /^\{"raftfold":"[ -~]*$/);
    assertEquals(rest, JSON.parse(logs[0].lines[i]));
    const checksum = crc32(line.replace(raftfold, `a-1:${i + 1}:00000000`));
    assertEquals(raftfold, `a-1:${i + 1}:${checksum.toString(16).padStart(8, "0")}`);
  });
  assertNotEquals(logs[2].lines[0], logs[3].lines[0]);
  assertThrows(() => recordLog({ numbered: { id: "a:b" } }), RangeError, "numbered.id must be");
});

landingTest("a state is repeated after a megabyte or ten times its size, and the fold can begin there", () => {
  for (const [stateBytes, interval] of [[0, 1_000_000], [150_000, 1_500_000]]) {
    const log = recordLog({ numbered: true });
    const entry = { ...proposal(new Uint8Array(stateBytes).fill(97)), index: 1, term: 1 };
    let node: Node = { ...emptyNode(1), term: 1, stable: 1, log: Log.of({ index: 0, term: 0 }, [entry]) };
    for (let i = 0; i < 160; i++) [node] = log.step(node, propose("x".repeat(20_000)));
    const [first, second] = log.lines.flatMap((line, i) => line.includes('"repeated":true') ? i : []);
    const bytes = log.lines.slice(first + 1, second).join("\n").length;
    assertGreater(bytes, interval);
    assertLess(bytes, interval + 40_000);
    assertEquals(right(scanLog(log.lines)).length, 160);
    assertEquals(right(foldLog(log.lines.slice(first - 3))).get(1)?.log.lastIndex, 1);
    // The state is also one in which a node may start.
    const steps = right(scanLog(log.lines.toSpliced(first - 2, 1)));
    assertEquals([steps.length, steps.some(({ followsRestart }) => followsRestart)], [158, false]);
  }
});

Deno.test("a missing number and a wrong checksum are named", () => {
  const lines = runOf("a");
  const reasonOf = (some: Lines): string => String(reportOf(some).incompleteBecause);
  assertStringIncludes(reasonOf(lines.toSpliced(3, 2)), "Lines 4 to 5 of recorder p0 are missing before log:4");
  assertStringIncludes(reasonOf(lines.with(-1, lines.at(-1)!.replace('"node":3', '"node":2'))), "has a wrong checksum");
  assertEquals(check([lines[3].slice(0, 60), ...lines]), PASSED);
  assertStringIncludes(left(checkLog(lines.map((line) => line.slice(0, 40)))).message, "a numbered line is truncated");
});

Deno.test("two different lines with one id and number are refused", () => {
  assertMatch(left(checkLog([...runOf("a"), ...runOf("b")])).message, /line \d+ of recorder p0 differs .* its own id/);
});

landingTest("a marker or a statement inside a command is data", () => {
  const { files } = new Processes().lead(
    1,
    runOf("b")[1].replace(":2:", ":999:"),
    runOf("b")[5],
    "raftfold: applied 1 1 é",
  );
  for (const lines of [numbered(files).flat(), [...files.values()].join("").trim().split("\n")]) {
    assertEquals(check(lines), PASSED);
  }
  const indented = reportOf(
    numbered(files).flat().flatMap((line) => JSON.stringify(JSON.parse(line), null, 2).split("\n")),
  );
  assertEquals([resultOf([indented]), indented.statements], [PASSED, undefined]);
  const foreign = {
    type: "AppendEntries",
    from: 1,
    to: 2,
    term: 1,
    leaderId: 1,
    prevLogIndex: 0,
    prevLogTerm: 0,
    leaderCommit: 0,
  };
  for (const command of [runOf()[1], JSON.parse(runOf()[1])]) {
    const line = JSON.stringify({ ...foreign, entries: [{ term: 1, command }] });
    assertEquals(reportOf(["raftfold: test one", line]).format, "figure-2");
  }
});

landingTest("applied commands are compared through every logger", () => {
  const lines = runOf("a");
  for (const [name, logger] of Object.entries(LOGGERS)) {
    const withApplied = (text: string): Lines =>
      ['raftfold: applied 1 2 set "a"', ...lines, `raftfold: applied 2 2 ${text}`].map(logger);
    assertEquals(check(withApplied('set "a"')), PASSED, name);
    assertEquals(check(withApplied('set "b"')).findings, ["invariant"], name);
  }
  assertEquals(check([...lines, "raftfold: applied 1 2 abc", "raftfold: applied 2 2 a"]), PASSED, "a lost end");
});

Deno.test("a line is restored if a pipe, a rotation by size or journald has split it", async () => {
  const lines = runOf("a");
  assertEquals(check([lines[0].slice(0, 50) + lines.at(-1), lines[0].slice(50), ...lines.slice(1, -1)]), PASSED);
  const text = lines.map(LOGGERS.pino).join("\n");
  assertEquals(resultOf(await checkFiles(asFiles(text.match(/[^]{1,1500}(?:[^]{0,500}$)?/g)!))), PASSED);
  const records = runOf(" ".repeat(17_000)).flatMap((line, i) =>
    line.match(/.{1,16384}/g)!.map((part, at, all) => journalRecord(part.trimEnd(), i, 1, at < all.length - 1))
  );
  assertEquals(check(records), PASSED);
});

Deno.test("between consecutive lines, a wrong step is the host's mistake behind a collector too", () => {
  const lines = numbered(
    new Processes().lead(1, "a").give(2, { type: "Applied", index: 2 }).give(2, { type: "Applied", index: 1 }).files,
  ).flat();
  assertStringIncludes(check(lines.map((line, i) => journalRecord(line, i, 1))).findings.join(), "host-rule-4");
});

Deno.test("a restart is blamed only if times or places order its processes", async () => {
  const files = doubleVote((cluster) => cluster.restart(3, "n3", { vote: O.none }));
  const isBlamed = ({ findings }: Result): boolean => findings.includes("host-rule-2");
  assert(isBlamed(check(numbered(files).flat().toReversed())), "by time");
  assert(
    isBlamed(resultOf(await checkFiles(asFiles(numbered(files).map((lines) => lines.join("\n")))))),
    "in other files",
  );
  assert(isBlamed(check(numbered(withoutTimes(files)).flat())), "by place");
  const doubtful = reportOf(numbered(withoutTimes(files)).flat().toReversed());
  assert(!isBlamed(resultOf([doubtful])), "in doubt");
  assertStringIncludes(String(doubtful.incompleteBecause), "the order of its processes is in doubt");
});

Deno.test("a clock that is set back, or files in the wrong order, blame no correct restart", () => {
  const files = doubleVote((cluster) => cluster.restart(3, "later"));
  assertEquals(
    check(numbered(new Map(files).set("later", files.get("later")!.replaceAll('"at":17', '"at":16'))).flat()),
    PASSED,
  );
  assertEquals(check(numbered(withoutTimes(files)).toReversed().flat()), PASSED);
});

Deno.test("entries that a lost end has replaced are not lost at the restart", () => {
  const cluster = new Processes().lead(1).give(1, propose("a")).give(1, propose("b"));
  const kept = cluster.files.get("n1")!;
  cluster.give(2, { type: "Campaign" }).deliver(2, 3);
  cluster.settle().restart(1, "later");
  cluster.give(1, { type: "Tick", random: 0.5 }).files.set("n1", kept);
  assertEquals(check(numbered(cluster.files).flat()), INCOMPLETE);
});

Deno.test("two equal tests in one output are two runs", () => {
  const { files } = new Processes().lead(1, "a");
  assertEquals(check([...numbered(files).flat(), "first ... ok (9ms)", ...numbered(files, "q").flat()]), PASSED);
});

Deno.test("lines without numbers that cannot be read make the check incomplete", () => {
  const [line] = new Processes().lead(1).files.get("n1")!.split("\n");
  assertEquals(check([line, ...runOf("a")].map(LOGGERS.pino)), INCOMPLETE);
});

landingTest("a directory may mix nodes with and without numbers, beside empty and unrelated files", async () => {
  const { files } = new Processes().lead(1, "a");
  const [, second, third] = numbered(files).map((lines) => lines.join("\n"));
  const folder = saved(
    new Map([["n1", files.get("n1")!], ["app1.log", second], ["three.7", third], ["app2.log", "Listening"]]),
  );
  Deno.writeTextFileSync(`${folder}/app3.log`, "");
  for (const path of [folder, `${folder}/*`]) assertEquals(await replay(path), { ...PASSED, reasons: [] });
});

landingTest("no damage to numbered lines crashes the reader or accuses the host", () => {
  const [lines, random] = [runOf("a", '"é}'), randomFrom(1)];
  for (let i = 0; i < times(2_000, 20); i++) {
    let text = lines.map(oneOf([String, ...Object.values(LOGGERS)], random)).join("\n");
    for (let count = 1 + random(4); count > 0; count--) {
      const [at, from] = [random(text.length), random(text.length)];
      const inserted = oneOf(
        ["", "\n", '"', "\\", "{", "}", "7", '"raftfold":"', text.slice(from, from + 200)],
        random,
      );
      text = text.slice(0, at) + inserted + text.slice(at + oneOf([0, 1, 300], random));
    }
    const { findings, verdict } = check(text.split("\n"));
    assert(verdict !== "failed" && findings.length === 0, `attempt ${i}: ${findings}`);
  }
});

Deno.test("one record may hold all lines, and a record may be split", () => {
  const lines = runOf("a");
  assertEquals(check([JSON.stringify({ entries: lines.map((text) => ({ text })) })]), PASSED);
  assertEquals(check(wrapped(lines.map(LOGGERS.pino), 100)), PASSED);
});

landingTest("files of any name are found in subdirectories", async () => {
  const files = numbered(new Processes().lead(1, "a").files).map((lines, i) => [`n${i}/current`, lines] as const);
  assertEquals(await replay(writeFiles(tempDirectory(), files)), { ...PASSED, reasons: [] });
});

landingTest("explain takes the missing lines of a leader for no outage", async () => {
  let now = Date.UTC(2027, 0, 1);
  const logs = [1, 2, 3].map((id) => recordWith(new Numbering(`n${id}`, () => 5_000), { now: () => now }));
  const nodes = [1, 2, 3].map(emptyNode);
  for (let tick = 0; tick < 150; tick++, now += 100) {
    const inbox = [1, 2, 3].map((id): [number, Message] => [id, { type: "Tick", random: id / 4 }]);
    for (const [id, message] of inbox) {
      const [after, outbox] = logs[id - 1].step(nodes[id - 1], message);
      nodes[id - 1] = after;
      forEachSent(outbox, (sent) => inbox.push(["to" in sent ? sent.to : id, sent]));
      if (outbox.some(({ type }) => type === "Apply")) inbox.push([id, { type: "Applied", index: after.commit }]);
    }
  }
  assertEquals(nodes[0].role, "leader");
  const lines = [...logs[0].lines.toSpliced(200, 120).slice(120), ...logs[1].lines, ...logs[2].lines];
  const { out } = await run("explain", writeFiles(tempDirectory(), [["app.log", lines]]));
  assertStringIncludes(out, "At the end node 1 leads");
  assertEquals(out.match(/had no leader|crashed|restarted|was down/g), null, out);
});
