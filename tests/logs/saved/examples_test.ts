/** The saved forms that the property test does not draw, and what the commands say about each. */
import { assertEquals, assertGreater, assertMatch, assertStringIncludes } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import type { Message } from "../../../core/mod.ts";
import { checkLog, foldLog, type LogReport } from "../../../effects/logs/public.ts";
import { replayLogs } from "../../../effects/logs/read_log.ts";
import { rotationsIn } from "../../../effects/logs/lines/file_names.ts";
import { concatBytes } from "../../../effects/base/bytes.ts";
import { run } from "../../cli/replay/command_line.ts";
import { tempDirectory } from "../../support/directory.ts";
import { right } from "../../support/either.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { doubleVote, emptyNode, Processes } from "../processes.ts";
import type { Files } from "../recorded_runs.ts";
import { elect } from "../tinykv_lines.ts";
import { dockerRecords, gzipped, journalRecord, type Lines, timeAt, utf16, wrapped, writeFiles } from "./forms.ts";

function linesOf(files: Files): Record<string, Lines> {
  return Object.fromEntries([...files].map(([name, text]) => [name, text.trim().split("\n")]));
}

const CORRECT = linesOf(new Processes().lead(1, "a", "b", "c").files);
const FAULTY = linesOf(doubleVote((cluster) => cluster.start(3, "n3", emptyNode(3))));

function concatenation(...commands: readonly string[]): Lines {
  return Object.values(linesOf(new Processes().lead(1, ...commands).files)).flat();
}

function summaryOf({ incompleteBecause = [], verdict, violations }: LogReport): string {
  return [verdict, ...new Set(violations.map(({ rule }) => rule).sort()), ...incompleteBecause].join(" ");
}

function check(log: Parameters<typeof checkLog>[0]): string {
  return summaryOf(right(checkLog(log)));
}

async function checkAll(files: Readonly<Record<string, Lines>>): Promise<string> {
  const logs = await replayLogs(Object.entries(files).map(([name, lines]) => ({ name, open: () => [lines] })));
  return logs.map(({ report }) => summaryOf(report)).join("; ");
}

function folderWith(files: Readonly<Record<string, Lines | Uint8Array>>): string {
  return writeFiles(tempDirectory(), Object.entries(files));
}

async function replay(...args: readonly string[]): Promise<readonly [code: number, lastLine: string]> {
  const { code, out } = await run("replay", ...args);
  return [code, out.split("\n").at(-1) ?? ""];
}

// ---- Collectors ----

landingTest("the parts of a long line are joined, also if another stream comes between them", () => {
  const lines = concatenation("x y".repeat(12_000));
  const error = JSON.stringify({ log: "a warning\n", stream: "stderr", time: timeAt(0) });
  assertEquals(check(lines.flatMap((line, i) => dockerRecords(line, i).flatMap((part) => [part, error]))), "passed");
  assertEquals(check(lines.map((line, i) => line.replace(/.{1,16384}/g, `${timeAt(i)} $&`))), "passed");
  assertEquals(check(wrapped(lines, 20_000).map((part) => `Jan 01 00:00:00 a deno[7]: ${part}`)), "passed");
});

Deno.test("a line that its collector has damaged or dropped makes the check incomplete", () => {
  const lines = concatenation("€".repeat(12_000));
  assertMatch(check(lines.flatMap((line, i) => dockerRecords(line, i))), /^incomplete At log:\d+.* within a character/);
  const records = lines.map((line, i) => journalRecord(line.length > 4_096 ? null : line, i, 1));
  assertMatch(check(records), /^incomplete At log:\d+.* journalctl has left out a line, which --all shows/);
  const journal = concatenation("a", "b").map((line) => `Jan 01 00:00:00 a deno[7]: ${line}`);
  const notice = "Jan 01 00:00:00 a systemd-journald[1]: Suppressed 4 messages from raft.service";
  assertMatch(check(journal.toSpliced(8, 4, notice)), /^incomplete At log:9, journald has suppressed lines/);
  assertMatch(check(journal.with(8, `${journal[8].slice(0, -9)}>`)), /^incomplete At log:9, a line is truncated/);
});

Deno.test("a wrapped line whose spaces a console has dropped is not compared with its copies", () => {
  const lines = wrapped(concatenation("a ".repeat(200)), 81).map((line) => line.trimEnd());
  assertMatch(check(lines), /^incomplete .*a line is wrapped/);
});

Deno.test("the lines of another Raft that are wrapped get the width as their cause", () => {
  const result = checkLog(wrapped(elect(1, 1, [0, 0], [2, 3]), 80));
  assertStringIncludes(E.isLeft(result) ? result.left.message : summaryOf(result.right), "wrapped at 80 characters");
});

Deno.test("lines of recordLog in the records of an unknown logger never pass", () => {
  const result = checkLog(concatenation("a").map((line) => JSON.stringify({ level: 30, msg: line })));
  assertMatch(E.isLeft(result) ? result.left.message : summaryOf(result.right), /^(?:incomplete )?log:.*recordLog/);
});

Deno.test("checkLog and foldLog read gzipped bytes, and name any other compression", () => {
  const lines = concatenation("a");
  const saved = gzipped(utf16("\ufeff" + lines.flatMap((line, i) => dockerRecords(line, i)).join("\r\n")));
  assertEquals(check(saved), "passed");
  assertEquals(right(foldLog(saved)).get(2)?.commit, right(foldLog(lines)).get(2)?.commit);
  const result = checkLog(Uint8Array.of(0x28, 0xb5, 0x2f, 0xfd, 0));
  assertStringIncludes(E.isLeft(result) ? result.left.message : "", "compressed with zstd");
});

Deno.test("a report quotes the program's line, with its place in the saved file", async () => {
  const records = FAULTY.n1.flatMap((line, i) => dockerRecords(line, i));
  const files = {
    "n1.log.1": records.slice(0, 2),
    "n1.log": records.slice(2),
    "n2.log": FAULTY.n2,
    "n3.log": FAULTY.n3,
  };
  const [{ report }] = await replayLogs(Object.entries(files).map(([name, lines]) => ({ name, open: () => [lines] })));
  const quoted = report.violations.flatMap((one) => [one, ...one.evidence]).filter(({ file }) => file === "n1.log");
  assertGreater(quoted.length, 0);
  for (const { line, text } of quoted) assertEquals(text, FAULTY.n1[line + 1]);
});

// ---- Rotation ----

Deno.test("rotated names are ordered from the oldest, and other numbered names stay apart", () => {
  const groups = (...names: string[]) => rotationsIn(names).map((group) => group.map(({ name }) => name).join(" "));
  assertEquals(groups("a.log", "a.log.1", "a.log.10.gz", "a.log.2.gz"), ["a.log.10.gz a.log.2.gz a.log.1 a.log"]);
  assertEquals(groups("a.log", "a.log-01-02-2027", "a.log-31-01-2027"), ["a.log-31-01-2027 a.log-01-02-2027 a.log"]);
  assertEquals(groups("logs/a.log", "archive/a.log.1"), ["archive/a.log.1 logs/a.log"]);
  assertEquals(groups("n.1.log", "n.1.log.1", "r-20270101.log", "r-20270101.log.1"), [
    "n.1.log.1 n.1.log",
    "r-20270101.log.1 r-20270101.log",
  ]);
  for (const names of [["n.1.log", "n.2.log"], ["log-10.0.0.1", "log-10.0.0.2"], ["x/a.log.1", "y/a.log"]]) {
    assertEquals(groups(...names), names);
  }
});

landingTest("a file may be rotated at any byte", async () => {
  const text = CORRECT.n2.join("\n");
  for (let at = text.indexOf("\n") + 3; at < text.length; at += 311) {
    const [older, newer] = [text.slice(0, at), text.slice(at)].map((part) => part.split("\n"));
    assertEquals(await checkAll({ n1: CORRECT.n1, "n2.1": older, n2: newer, n3: CORRECT.n3 }), "passed", `at ${at}`);
  }
});

Deno.test("the lines that copytruncate loses blame nobody", async () => {
  const { n1, n2, n3 } = CORRECT;
  const lost = n1.findLastIndex((line) => line.includes("Propose"));
  assertMatch(
    await checkAll({ "n1.1": n1.slice(0, lost), n1: n1.slice(lost + 1), n2, n3 }),
    /^incomplete Lines seem to be lost or repeated before n1:1: .* At n1:1, the log was rotated/,
  );
  const kv = [...elect(1, 1, [0, 0], [2, 3]), ...elect(2, 2, [1, 1], [1, 3])];
  assertMatch(await checkAll({ "kv.log.1": kv.slice(0, 7), "kv.log": kv.slice(9) }), /^incomplete Lines may be lost/);
});

Deno.test("a hole is named by the line that shows it, and by the rotation before that", async () => {
  const { n1, n2, n3 } = CORRECT;
  const lost = n1.findLastIndex((line) => line.includes("Propose"));
  const rotated = { "n1.2": n1.slice(0, 3), "n1.1": n1.slice(3, lost - 2), n1: n1.toSpliced(lost, 1).slice(lost - 2) };
  assertMatch(
    await checkAll({ ...rotated, n2, n3 }),
    /^incomplete Lines seem to be lost or repeated before n1:3: .* At n1:1,/,
  );
});

Deno.test("a plain file that lacks a line fails, and the report says that it may", () => {
  const lines = concatenation("a", "b");
  const report = right(checkLog(lines.toSpliced(lines.findIndex((line) => line.includes("Propose")), 1)));
  assertEquals(report.verdict, "failed");
  assertStringIncludes(report.notes.join(), "Lines that were lost or repeated can look the same");
});

Deno.test("a collector excuses a missing report, unless every node lacks it", () => {
  const cluster = new Processes().lead(1, "a");
  for (const id of [1, 2, 3]) cluster.give(id, { type: "Applied", index: 2 });
  const withoutReportsOf = (...names: readonly string[]): Lines =>
    Object.entries(linesOf(cluster.files)).flatMap(([name, lines]) =>
      lines.filter((line) => !names.includes(name) || !line.includes("Persisted")).map((line) => `${name}-1  | ${line}`)
    );
  assertEquals(check(withoutReportsOf()), "passed");
  assertMatch(check(withoutReportsOf("n2")), /^incomplete .*node 2 gets Applied .* passed a collector/);
  assertMatch(check(withoutReportsOf("n1", "n2", "n3")), /^failed invariant/);
});

Deno.test("a header that a collector has left out is not blamed on a rotation", () => {
  const records = concatenation("a").map((line, i) => journalRecord(i === 0 ? null : line, i, 1));
  assertMatch(check(records), /^incomplete At log:1, journalctl has left out a line(?!.*oldest part)/);
});

Deno.test("the mixed lines of several processes get the advice to separate them", () => {
  const cluster = new Processes().lead(1, "a");
  cluster.restart(2, "n2");
  const { n1, n2 } = linesOf(cluster.give(2, { type: "Tick", random: 0.5 }).files);
  const result = checkLog([...n1.slice(0, -1), ...n2, ...n1.slice(-1)]);
  assertStringIncludes(E.isLeft(result) ? result.left.message : "", "The lines of several processes seem to be mixed");
});

Deno.test("without any header, the files of a run still prove a double vote", async () => {
  const rest = Object.fromEntries(
    Object.entries(FAULTY).map(([name, lines]) => [name, lines.filter((line) => !line.includes("version"))]),
  );
  assertMatch(await checkAll(rest), /^failed two-votes No header of recordLog precedes n1:1/);
  assertMatch(await checkAll({ ...rest, n3: FAULTY.n3.slice(1) }), /^(?:incomplete|failed) .*No header/);
  assertMatch(
    await checkAll({ ...CORRECT, n2: CORRECT.n2.slice(5) }),
    /^incomplete No header of recordLog precedes n2:1/,
  );
});

Deno.test("numbered files of another Raft may be those of its nodes, or of separate runs", async () => {
  const twoLeaders = [...elect(1, 1, [0, 0], [2]), ...elect(3, 1, [0, 0], [2])];
  const byNode = [1, 2, 3].map((id) => [`raft.log.${id}`, twoLeaders.filter((line) => line.includes(` To:${id} `))]);
  assertMatch(await checkAll(Object.fromEntries(byNode)), /^failed .*two-leaders[^;]*$/);
  const runs = { "raft.log.1": elect(1, 1, [0, 0], [2, 3]), "raft.log": elect(2, 1, [0, 0], [1, 3]) };
  assertEquals(await checkAll(runs), "passed; passed");
  // Here only node 3 has certainly forgotten its vote.
  const [first, second] = [elect(1, 1, [0, 0], [3]), elect(2, 1, [0, 0], [3])];
  assertMatch(await checkAll({ "raft.log.1": first, "raft.log": second }), /; incomplete raft.log seems to begin/);
  const stated = (lines: Lines): Lines => ["raftfold: voters 1 2 3", ...lines];
  assertEquals(await checkAll({ "raft.log.1": stated(first), "raft.log": stated(second) }), "passed; passed");
});

Deno.test("nodes that rename their previous logs on each start are not accused", async () => {
  const said = (id: number, ...roles: readonly string[]): Lines =>
    roles.map((role) => `raft2026/01/31 12:00:00 INFO: ${id} became ${role} at term 1`);
  // Only the files of node 1 show that the term has begun again.
  const byNode = {
    ...{ "n1.log.1": said(1, "candidate"), "n1.log": said(1, "candidate", "leader") },
    ...{ "n2.log.1": said(2, "candidate", "leader"), "n2.log": said(2, "follower") },
  };
  assertMatch(await checkAll(byNode), /^(?!.*two-leaders).*n1.log seems to begin a new run/);
});

Deno.test("runs that begin alike are joined by the few messages in which they differ", async () => {
  const [a, b] = [new Processes().lead(1, "a"), new Processes().lead(1, "b")].map(({ files }) => linesOf(files));
  const named = (run: Record<string, Lines>, prefix: string): (readonly [string, Lines])[] =>
    Object.entries(run).map(([name, lines]) => [prefix + name, lines]);
  assertEquals(await checkAll(Object.fromEntries([...named(a, "a-"), ...named(b, "b-")])), "passed; passed");
});

landingTest("every command reads a rotated log of Docker", async () => {
  const saved = Object.entries(CORRECT).flatMap(([name, lines]) => {
    const records = lines.flatMap((line, i) => dockerRecords(line, i));
    return [[`${name}/${name}-json.log.1`, records.slice(0, 9)], [`${name}/${name}-json.log`, records.slice(9)]];
  });
  const [clean, docker] = [
    folderWith({ "n1.log": CORRECT.n1, "n2.log": CORRECT.n2, "n3.log": CORRECT.n3 }),
    folderWith(Object.fromEntries(saved)),
  ];
  for (const args of [["explain"], ["export", "--to", "log"], ["export", "--to", "mermaid"]]) {
    const [expected, { code, out }] = [await run(...args, clean), await run(...args, docker)];
    assertEquals([code, out], [0, expected.out], args.join(" "));
  }
});

// ---- Files and verdicts ----

const NAMED = { "n1.jsonl": CORRECT.n1, "n2.jsonl": CORRECT.n2, "n3.jsonl": CORRECT.n3 };

landingTest("each file of a directory is checked, or named with the reason", async () => {
  const harmless = folderWith({ ...NAMED, "stderr.log": [], "cluster.json": ['{"nodes":[1,2,3]}'] });
  const { code, out } = await run("replay", "--strict", harmless);
  assertEquals(code, 0);
  assertMatch(
    out,
    /cluster\.json \(it has no Raft messages\)\.\n.*stderr\.log \(it is empty\)\.\nVerdict: passed\. .*$/,
  );
  const doubtful: readonly (readonly [string, Lines | Uint8Array, string])[] = [
    ["n4.jsonl", [], "it is empty"],
    [
      "n1.jsonl.1.xz",
      concatBytes([Uint8Array.of(0xfd, 0x37, 0x7a, 0x58, 0x5a), new Uint8Array(9)]),
      "compressed with xz",
    ],
    ["n1.jsonl.1", CORRECT.n1, "from an earlier run. If they only restarted, concatenate"],
    ["other.log", elect(1, 1, [0, 0], [2, 3]), "in another format"],
  ];
  for (const [name, content, reason] of doubtful) {
    const folder = folderWith({ ...NAMED, [name]: content });
    const [code, last] = await replay(folder);
    assertEquals(code, 1, name);
    assertMatch(last, new RegExp(`^Verdict: incomplete\\. \\S+/${name} was not checked: .*${reason}`));
    const json = await run("replay", "--json", "--allow-missing", folder);
    const { skippedFiles, verdict } = JSON.parse(json.out);
    assertEquals([json.code, verdict, skippedFiles[0].file], [0, "incomplete", `${folder}/${name}`]);
  }
});

landingTest("a node that never joins its cluster leaves nothing unchecked", async () => {
  const withFileOf = (id: number, message: Message): string => {
    const cluster = new Processes().lead(1, "a");
    cluster.start(id, "other", emptyNode(id));
    return folderWith({ ...NAMED, "other.jsonl": linesOf(cluster.give(id, message).files).other });
  };
  const tick = { type: "Tick", random: 0.5 } as const;
  const { code, out } = await run("replay", "--strict", "--json", withFileOf(4, tick));
  assertEquals([code, JSON.parse(out).recordings.length], [0, 2]);
  // A member may have lost its disk, and the sender of a message may be in the other run.
  for (const folder of [withFileOf(2, tick), withFileOf(4, { type: "TimeoutNow", from: 1, to: 4, term: 7 })]) {
    assertMatch((await replay("--strict", folder)).join(" "), /^1 Verdict: incomplete/);
  }
});

landingTest("a host's mistake fails the check, even if it breaks no safety rule", async () => {
  const cluster = new Processes().lead(1, "a");
  cluster.start(2, "n2", emptyNode(2));
  const { n1, n2, n3 } = linesOf(cluster.give(2, { type: "Tick", random: 0.5 }).files);
  const folder = folderWith({ "n1.jsonl": n1, "n2.jsonl": n2, "n3.jsonl": n3 });
  const { causes, recordings: [log] } = JSON.parse((await run("replay", "--json", folder)).out);
  assertEquals([causes, log.verdict, log.causes], [["broken-contract"], "failed", ["broken-contract"]]);
  assertMatch((await replay("--allow-missing", folder)).join(" "), /^1 Verdict: failed: the host breaks its contract/);
  const faulty = folderWith({ "all.jsonl": Object.values(FAULTY).flat() });
  assertMatch((await replay(faulty)).join(" "), /^1 Verdict: failed: the run breaks two-votes/);
});

landingTest("missing lines fail unless they are allowed, and a limited format only with --strict", async () => {
  const votes = elect(1, 1, [0, 0], [2, 3]);
  const etcd = ["1 became candidate at term 2", "1 became leader at term 2"].map((line) => `raft INFO: ${line}`);
  const rows: readonly (readonly [files: Record<string, Lines>, cause: string, codes: readonly number[]])[] = [
    [{ "n1.jsonl": CORRECT.n1, "n2.jsonl": CORRECT.n2 }, "missing-lines", [1, 0, 1, 0]],
    [{ ...NAMED, "n2.jsonl": CORRECT.n2.slice(0, 4) }, "missing-lines", [1, 0, 1, 0]],
    [{ "raft.log": [...votes, votes[0].slice(0, -30)] }, "unreadable-lines", [1, 0, 1, 0]],
    [{ ...NAMED, "other.log": votes }, "unchecked-lines", [1, 0, 1, 0]],
    [{ "etcd.log": etcd }, "limited-format", [0, 0, 1, 1]],
  ];
  for (const [files, cause, expected] of rows) {
    const folder = folderWith(files);
    const { causes, verdict } = JSON.parse((await run("replay", "--json", folder)).out);
    assertEquals([verdict, causes], ["incomplete", [cause]]);
    const results = [];
    for (const flags of [[], ["--allow-missing"], ["--strict"], ["--strict", "--allow-missing"]]) {
      results.push(await replay(...flags, folder));
    }
    assertEquals(results.map(([code]) => code), expected, cause);
    assertEquals(results[0][1].includes("--allow-missing"), cause !== "limited-format", results[0][1]);
  }
});

landingTest("the verdict on recordings says that no safety rule was checked, and its advice works", async () => {
  const [recordings, log] = [tempDirectory(), `${tempDirectory()}/log.jsonl`];
  await run("export", folderWith(NAMED), "--out", recordings);
  const [code, last] = await replay("--strict", "--unfinished", recordings);
  assertEquals(code, 0);
  assertMatch(last, /^Verdict: passed\. .*no safety rule was checked\. .*export --to log/);
  await run("export", recordings, "--to", "log", "--out", log);
  assertMatch((await replay(log)).join(" "), /^0 Verdict: passed\. No safety rule is broken/);
});

// ---- Limits ----

landingTest("a line beyond the limit is refused, and never checked in part", async () => {
  const lines = concatenation("x".repeat(3_000_000));
  const outcomeOf = (lines: Lines) =>
    replayLogs([{ name: "log", open: () => [lines], maxLineChars: 2_000_000 }])
      .then(([{ report }]) => summaryOf(report), (error) => error.message);
  assertMatch(await outcomeOf(lines), /^log:\d+: a line has more than 2 million characters/);
  const kv = [...elect(1, 1, [0, 0], [2, 3]), "x".repeat(3_000_000)];
  assertMatch(await outcomeOf(kv), /^incomplete At log:\d+, a line has more than 2 million characters/);
});

Deno.test("an impossible length of an omitted payload is refused", () => {
  const result = checkLog(['{"nodes":[1]}', '{"type":"Propose","entries":[{"data":{"length":1000000000000}}]}']);
  assertMatch(E.isLeft(result) ? result.left.message : "", /^log:2: .*length/);
});

releaseTest("a header may list more than 1,000 nodes, as in 0.10.0", () => {
  const header = JSON.stringify({ nodes: Array.from({ length: 1_001 }, (_, i) => i + 1) });
  assertEquals(check([header, '{"node":1,"type":"Campaign"}']), "passed");
});
