/** Files that only resemble a saved form. Each must be read as release 0.10.0 reads it. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { checkLog, foldLog } from "../../../effects/logs/public.ts";
import { replayLogs } from "../../../effects/logs/read_log.ts";
import { run } from "../../cli/replay/command_line.ts";
import { tempDirectory } from "../../support/directory.ts";
import { right } from "../../support/either.ts";
import { landingTest } from "../../support/tiers.ts";
import { Processes } from "../processes.ts";
import { elect, kv } from "../tinykv_lines.ts";
import { writeFiles } from "./forms.ts";

const linesOf = (...values: readonly object[]) => values.map((value) => JSON.stringify(value));

landingTest("numbered handwritten logs are not the parts of a rotated one", async () => {
  const logs = [
    linesOf({ nodes: [1, 2, 3] }, { node: 1, type: "Campaign" }),
    ["# an election", "{", '"nodes": [1, 2, 3]', "}", ...linesOf({ node: 1, message: { type: "Campaign" } })],
    linesOf({ type: "Campaign" }, { type: "Tick", count: 3 }),
    linesOf({ node: 1, message: { type: "Campaign" } }, { node: 1, message: { type: "Tick", random: 0.5 } }),
  ];
  for (const lines of logs) {
    for (const names of [["case.2.jsonl", "case.jsonl"], ["case.jsonl.1", "case.jsonl.2"]]) {
      const replayed = await replayLogs(names.map((name) => ({ name, open: () => [lines] })));
      assertEquals(replayed.map(({ report }) => report.file), names);
    }
  }
});

Deno.test("the dated log of a single node needs no header", () => {
  const line = (fields: object) => JSON.stringify({ node: 1, at: Date.UTC(2026, 0), ...fields });
  const ticks = Array(30).fill(line({ message: { type: "Tick", random: 0.5 } }));
  for (const [lines, term] of [[ticks, 1], [[line({ state: { term: 3 } }), ...ticks], 4]] as const) {
    const node = right(foldLog(lines)).get(1);
    assertEquals([node?.role, node?.term], ["leader", term]);
  }
});

Deno.test("a logger's levels are not taken for containers whose lines may be out of order", () => {
  const header = (from: number, to: number) => ({ from, to, term: 1 });
  const vote = (to: number) => ({
    type: "RequestVote",
    ...header(1, to),
    candidateId: 1,
    lastLogIndex: 0,
    lastLogTerm: 0,
  });
  const append = { type: "AppendEntries", leaderId: 1, prevLogIndex: 0, prevLogTerm: 0, entries: [], leaderCommit: 0 };
  const lines = linesOf(
    vote(2),
    vote(3),
    { ...append, ...header(1, 2) },
    { ...append, ...header(1, 3) },
    { type: "RequestVoteResponse", ...header(2, 1), voteGranted: true },
  ).map((line, i) => `${i < 2 ? "DEBUG" : "INFO"} | ${line}`);
  const { violations } = right(checkLog(["raftfold: voters 1 2 3", ...lines, lines[0]]));
  assertEquals(violations.map(({ rule }) => rule), ["leader-without-majority"]);
});

/** A directory with one run, whose node 1 has restarted into a second file. */
function restartedRun(): string {
  const cluster = new Processes().lead(1, "a");
  cluster.restart(1, "second");
  cluster.lead(1, "b");
  const folder = tempDirectory();
  for (const [name, text] of cluster.files) {
    const saved = name === "second" ? "n1.jsonl" : name === "n1" ? "n1.jsonl.1" : `${name}.jsonl`;
    Deno.writeTextFileSync(`${folder}/${saved}`, text);
  }
  return folder;
}

landingTest("a copy beside the logs of a run is not read", async () => {
  const folder = restartedRun();
  for (const copy of ["n1.jsonl.bak", "failure.log"]) Deno.copyFileSync(`${folder}/n1.jsonl`, `${folder}/${copy}`);
  const { out } = await run("replay", "--json", folder);
  assertEquals(JSON.parse(out).recordings.map(({ joined }: { joined: string[] }) => joined.length), [4]);
  assertEquals((await run("explain", folder)).code, 0);
});

landingTest("an earlier file of a node is read with any number after its name", async () => {
  for (const name of ["n1.jsonl-7", "n1.jsonl.12345"]) {
    const folder = restartedRun();
    Deno.renameSync(`${folder}/n1.jsonl.1`, `${folder}/${name}`);
    assertEquals(JSON.parse((await run("replay", "--json", folder)).out).recordings[0].joined.length, 4);
  }
});

landingTest("another program's file that cannot be opened does not stop the check of a directory", async () => {
  const folder = restartedRun();
  Deno.writeTextFileSync(`${folder}/other.log`, "started\n", { mode: 0o200 });
  for (const command of ["replay", "explain"]) assertEquals((await run(command, folder)).code, 0);
});

const ELECTION = elect(1, 1, [0, 0], [2, 3]);

async function replayJson(...paths: readonly string[]) {
  return JSON.parse((await run("replay", "--json", ...paths)).out);
}

landingTest("a symbolic link in a directory is named, and read only if it is passed by name", async () => {
  const root = writeFiles(tempDirectory(), [["logs/run.log", ELECTION], ["earlier.log", ELECTION]]);
  const [folder, link] = [`${root}/logs`, `${root}/logs/previous.log`];
  Deno.symlinkSync("run.log", `${folder}/latest.log`);
  assertEquals((await run("replay", "--strict", folder)).code, 0);
  Deno.symlinkSync("../earlier.log", link);
  const { recordings, skippedFiles, verdict } = await replayJson(folder);
  assertEquals([recordings.length, verdict], [1, "incomplete"]);
  assertEquals(skippedFiles.map(({ file }: { file: string }) => file), [`${folder}/latest.log`, link]);
  assertEquals((await run("explain", folder)).code, 0);
  assertStringIncludes((await run("explain", "--logs", folder)).err, `${link} was not read: it is a symbolic link`);
  assertEquals((await replayJson(link)).verdict, "passed");
  Deno.removeSync(`${folder}/run.log`);
  assertStringIncludes((await replayJson(folder)).error.message, "it is a symbolic link");
});

landingTest("a rotated file without messages is named in a note, and not as a part of the log", async () => {
  const recorded = [...new Processes().lead(1, "a").files.values()].join("").trim().split("\n");
  for (const lines of [ELECTION, recorded]) {
    for (const [log, other] of [["run.log", "run.log.1"], ["run.log.1", "run.log"]]) {
      const folder = writeFiles(tempDirectory(), [[log, lines], [other, ["listening on port 7000"]]]);
      const [alone] = (await replayJson(`${folder}/${log}`)).recordings;
      const notes = [`${folder}/${other} has no Raft messages.`, ...alone.notes];
      assertEquals((await replayJson(folder)).recordings, [{ ...alone, notes }]);
    }
  }
});

const voteFor = (id: number) => [kv("RequestVote", `${id}>3`, 1), kv("RequestVoteResponse", `3>${id}`, 1)];
const heartbeat = (link: string, term = 4) => [kv("Heartbeat", link, term)];

async function reportsOn(files: Readonly<Record<string, readonly string[]>>) {
  const replayed = await replayLogs(Object.entries(files).map(([name, lines]) => ({ name, open: () => [lines] })));
  return replayed.map(({ report }) => report);
}

Deno.test("numbered logs of another Raft that break a rule only together are checked apart", async () => {
  const pairs = [[voteFor(1), voteFor(2), "two-votes"], [heartbeat("1>2"), heartbeat("3>2"), "two-leaders"]] as const;
  for (const [earlier, later, rule] of pairs) {
    for (const name of ["run.1.log", "run.log.1", "run-20270101.log"]) {
      const reports = await reportsOn({ [name]: earlier, "run.log": later });
      assertEquals(reports.map(({ file, violations }) => [file, violations]), [[name, []], ["run.log", []]]);
      assertEquals(reports[1].verdict, "incomplete");
      assertStringIncludes(String(reports[1].incompleteBecause), `would break the rule ${rule}`);
    }
  }
});

Deno.test("the rotated logs of several nodes fail if their files of one age break a rule together", async () => {
  const reports = await reportsOn({
    ...{ "n2.log.1": heartbeat("1>2", 3), "n2.log": [...heartbeat("1>2"), kv("RequestVote", "3>2", 4)] },
    ...{ "n4.log.1": heartbeat("1>4", 3), "n4.log": heartbeat("3>4") },
  });
  assertEquals(reports.map(({ violations }) => violations.map(({ rule }) => rule)), [["two-leaders"]]);
});

/** The broken rules in each report. */
async function rulesIn(files: Readonly<Record<string, readonly string[]>>) {
  return (await reportsOn(files)).map(({ violations }) => violations.map(({ rule }) => rule));
}

const recordedRun = () => [...new Processes().lead(1, "a").files.values()].map((text) => text.trim().split("\n"));

/** These RPCs are also valid in a native log. */
const campaign = (term: number, voteGranted: boolean) =>
  [1, 2].flatMap((voter) =>
    linesOf(
      { type: "RequestVote", from: 3, to: voter, term, candidateId: 3, lastLogIndex: 0, lastLogTerm: 0 },
      { type: "RequestVoteResponse", from: voter, to: 3, term, voteGranted },
    )
  );
const append = (from: number, to: number, term = 1) => (
  { type: "Append", from, to, term, prev: { index: 0, term: 0 }, entries: [], commit: 0 }
);

Deno.test("an older log of another Raft does not excuse a violation that a file proves by itself", async () => {
  const files = { "run.1.log": campaign(1, true), "run.log": [...campaign(1, false), ...linesOf(append(3, 1))] };
  assertEquals(await rulesIn(files), [[], ["leader-without-majority"]]);
  assertStringIncludes(String((await reportsOn(files))[1].notes), "If the files were rotated during one run, no rule");
});

Deno.test("the numbers of separate logs need not be consecutive", async () => {
  assertEquals(await rulesIn({ "seed.7": campaign(1, false), "seed.3": campaign(1, false) }), [[], []]);
});

Deno.test("the check of another Raft's log is incomplete if one of its rotated files is missing", async () => {
  for (const inTerm of [(term: number) => campaign(term, true), (term: number) => heartbeat("1>2", term)]) {
    const reports = await reportsOn({ "run.log.3": inTerm(1), "run.log.1": inTerm(2), "run.log": inTerm(3) });
    assertStringIncludes(String(reports.flatMap(({ incompleteBecause = [] }) => incompleteBecause)), "is missing");
  }
});

Deno.test("a numbered log that begins with a test of its own gets its own report", async () => {
  const files = { "run.1.log": ["raftfold: test a", ...voteFor(1)], "run.log": ["raftfold: test b", ...ELECTION] };
  assertEquals(await rulesIn(files), [[], []]);
});

Deno.test("a log of another Raft does not continue a native log", async () => {
  for (const native of [recordedRun().flat(), linesOf({ nodes: [1, 2, 3] }, append(1, 2))]) {
    for (const other of [linesOf(append(3, 2)), heartbeat("3>2", 1)]) {
      assertEquals(await rulesIn({ "run.1.log": native, "run.log": other }), [[], []]);
    }
  }
});

/** A handwritten log without a header, whose lines have the form of `recordLog`. */
const follower = (node: number, leader: number) =>
  linesOf({ node, message: { type: "Tick", random: 0.5 } }, { node, message: append(leader, node) });

Deno.test("handwritten logs without headers are not the remains of one recorded run", async () => {
  assertEquals(await rulesIn({ "a.jsonl": follower(2, 1), "b.jsonl": follower(1, 3) }), [[], []]);
  assertEquals(await rulesIn({ "a.jsonl": recordedRun()[0], "b.jsonl": follower(2, 3) }), [[], []]);
  for (const header of [[], linesOf({ nodes: [1, 2, 3] })]) {
    assertEquals(await rulesIn({ "a.1.jsonl": [...header, ...follower(2, 1)], "a.jsonl": follower(2, 3) }), [[], []]);
  }
});

landingTest("a handwritten log without a header stays out of a directory's run", async () => {
  const handwritten = linesOf({ nodes: [1, 2, 3] }, append(1, 2));
  for (const [name, lines] of [["n1.jsonl", recordedRun()[0]], ["case.1.jsonl", handwritten]] as const) {
    const folder = writeFiles(tempDirectory(), [[name, lines], ["case.jsonl", follower(2, 3)]]);
    assertEquals((await replayJson(folder)).recordings, (await replayJson(`${folder}/${name}`)).recordings);
  }
});

Deno.test("a prefix that changes during a recorded log does not hide its messages", () => {
  const lines = [...recordedRun()[1], ...follower(2, 3)];
  for (const linesPerRound of [1, 3]) {
    const { violations } = right(checkLog(lines.map((line, i) => `round ${Math.floor(i / linesPerRound)}: ${line}`)));
    assertEquals(violations.map(({ rule }) => rule), ["two-leaders"]);
  }
});

Deno.test("a message may have fields that are named like those of a collector's record", () => {
  for (const fields of [{ log: "raft", stream: "stdout" }, { log: "raft", Action: "receive" }]) {
    const lines = linesOf(...campaign(1, true).map((line) => ({ ...JSON.parse(line), ...fields })));
    assertEquals(right(checkLog(lines)).messages, 4);
  }
});

landingTest("a configuration with the field disk is not a log", async () => {
  const folder = writeFiles(tempDirectory(), [["run.log", ELECTION], ["config.json", ["{", '"disk": "logged"', "}"]]]);
  assertEquals((await run("replay", folder)).code, 0);
});

Deno.test("a log may begin with an array that does not hold its lines", () => {
  const messages = campaign(1, true).map((line) => JSON.parse(line));
  const all = [
    ...messages,
    ...messages.map((one) => ({ ...one, ...one.from === 3 ? { from: 4, candidateId: 4 } : { to: 4 } })),
  ];
  const firstLineIn = (values: readonly object[]) => right(checkLog(linesOf(...values))).violations[0].line;
  assertEquals(firstLineIn(all.map((one) => ["2026-01-01 10:00:00,000", "received", one])), firstLineIn(all));
  assertEquals(firstLineIn([["/usr/local/bin/python3", "raft.py"], ...all]), firstLineIn(all) + 1);
});

landingTest("a subdirectory that cannot be listed is an error of the input, and no crash", async () => {
  const folder = restartedRun();
  const locked = `${folder}/lost+found`;
  Deno.mkdirSync(locked, { mode: 0 });
  const canList = await Array.fromAsync(Deno.readDir(locked)).then(() => true, () => false); // root can
  const { code } = await run("replay", folder).finally(() => Deno.chmodSync(locked, 0o700));
  assertEquals(code, canList ? 0 : 2);
});
