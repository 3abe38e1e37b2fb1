/** Which files of `recordLog` are checked as one run, and what the commands say about them. */
import { assertEquals, assertLess, assertMatch, assertStringIncludes } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { proposal } from "../../core/mod.ts";
import { checkLog } from "../../effects/logs/public.ts";
import { replayLogs } from "../../effects/logs/read_log.ts";
import { translateLogs } from "../../effects/debugger/open/translate_log.ts";
import { buildTimeline } from "../../effects/debugger/public.ts";
import { stepAtPlace } from "../../effects/debugger/timeline/step_at_line.ts";
import { run } from "../cli/replay/command_line.ts";
import { tempDirectory } from "../support/directory.ts";
import { right } from "../support/either.ts";
import { landingTest } from "../support/tiers.ts";
import { doubleVote, emptyNode, Processes } from "./processes.ts";
import { checkFiles, type Files } from "./recorded_runs.ts";

async function verdictsOf(files: Files): Promise<readonly string[]> {
  return (await checkFiles(files)).map(({ file, violations }) => `${file}: ${violations.at(0)?.rule ?? "ok"}`);
}

Deno.test("a forgotten vote is proved from a file per node, with the file and line of both votes", async () => {
  const files = doubleVote((cluster) => cluster.restart(3, "n3", { vote: O.none }));
  const [{ hints, skippedRules, violations }] = await checkFiles(files);
  const { evidence: [first], file, line, text } = violations.find(({ rule }) => rule === "two-votes")!;
  assertEquals([first.file, file, skippedRules], ["n1", "n2", []]);
  assertEquals([first.text, text], [
    files.get("n1")?.split("\n")[first.line - 1],
    files.get("n2")?.split("\n")[line - 1],
  ]);
  assertMatch(text, /"RequestVoteResponse","from":3,"to":2,"term":1,"granted":true/);
  assertEquals(hints.map(({ kind }) => kind), ["host-rule-2"]);
  const restart = hints[0].evidence.find(({ note }) => note === "the restart");
  assertEquals([restart?.file, restart?.line], ["n3", 3]);
  assertEquals(right(checkLog([...files.values()].join(""))).violations.map(({ rule }) => rule), ["two-votes"]);
});

Deno.test("a node's later file joins only if it starts from a stored state", async () => {
  const stored = await verdictsOf(doubleVote((cluster) => cluster.restart(3, "a-later", { vote: O.none })));
  assertMatch(stored.join("; "), /^a-later, n1, n2, n3: two-\w+$/);
  const empty = await checkFiles(doubleVote((cluster) => cluster.start(3, "n3-later", emptyNode(3))));
  assertEquals(empty.filter(({ file }) => /n3\b.*n3-later/.test(file)), []);
});

Deno.test("a stored term alone joins two halves of a cluster, and both of its leaders are listed", async () => {
  const cluster = new Processes().give(1, { type: "Campaign" }).give(2, { type: "Campaign" });
  cluster.deliver(1, 3);
  cluster.deliver(3, 1);
  cluster.restart(3, "later", { vote: O.none });
  cluster.deliver(2, 3);
  cluster.deliver(3, 2);
  const [{ file, leaders, violations }] = await checkFiles(cluster.files);
  assertEquals([file, leaders.map(({ node }) => node).sort()], ["later, n1, n2, n3", [1, 2]]);
  assertEquals(violations.map(({ rule }) => rule).sort(), ["two-leaders", "two-votes"]);
});

Deno.test("unit tests that make up their messages stay apart, although one node happens to send such a message", async () => {
  const [a, b] = [new Processes().give(1, { type: "Campaign" }), new Processes()];
  const heartbeat = { type: "Heartbeat", term: 1, commit: 0, read: O.none } as const;
  a.give(1, { ...heartbeat, from: 2, to: 1 });
  b.give(3, { type: "RequestVote", from: 1, to: 3, term: 1, last: { index: 0, term: 0 }, transfer: false });
  b.give(3, { ...heartbeat, from: 1, to: 3 });
  assertEquals(await verdictsOf(new Map([...a.files, ...b.files])), ["n1: ok", "n3: ok"]);
});

Deno.test("a node that only listens joins a run whose other files confirm each other", async () => {
  const cluster = new Processes().give(1, { type: "Campaign" });
  for (const [from, to] of [[1, 2], [2, 1], [1, 3]]) cluster.deliver(from, to);
  assertEquals(await verdictsOf(cluster.files), ["n1, n2, n3: ok"]);
});

Deno.test("a concatenation keeps a node's restart without its data in place", () => {
  const cluster = new Processes().lead(1, "a");
  cluster.start(2, "n2", emptyNode(2));
  const { files } = cluster.give(2, { type: "Tick", random: 0.5 });
  assertEquals(right(checkLog([...files.values()].join(""))).hints.map(({ kind }) => kind), ["host-rule-10"]);
});

Deno.test("the stored states join the files of a cluster that restarts as a whole", async () => {
  const cluster = new Processes().lead(1, "a");
  for (const id of [1, 2, 3]) cluster.restart(id, `m${id}`);
  assertEquals(await verdictsOf(cluster.lead(2, "b").files), ["m1, m2, m3, n1, n2, n3: ok"]);
});

Deno.test("a run that starts from a fixture does not continue another one with other entries", async () => {
  const [first, fixture] = ["x", "y"].map((command) => {
    const cluster = new Processes().lead(1);
    return cluster.give(1, { type: "Propose", ticket: 1, entries: [proposal(new TextEncoder().encode(command))] });
  });
  for (const id of [1, 2, 3]) fixture.restart(id, `m${id}`);
  const later = [...fixture.lead(1).files].filter(([name]) => name.startsWith("m"));
  assertEquals(await verdictsOf(new Map([...first.files, ...later])), ["m1, m2, m3: ok", "n1, n2, n3: ok"]);
});

Deno.test("after a banner, a host's own JSON and its echoes of recorded lines are skipped", () => {
  const [header, ...steps] = new Processes().lead(1).files.get("n1")!.trim().split("\n");
  const own = ['{"type":"Started"}', '{"node":1,"message":"ready"}', `got ${steps[0]}`, `got ${header}`];
  const { format, messages, skippedLines } = right(checkLog(["Listening", header, ...own, ...steps]));
  assertEquals([format, messages, skippedLines], ["raftfold", steps.length, 1 + own.length]);
});

Deno.test("separate runs stay apart, in their own files or appended to the same ones", async () => {
  const [a, b] = [new Processes("a").lead(1, "x"), new Processes("b").lead(2, "y")];
  assertEquals(await verdictsOf(new Map([...a.files, ...b.files])), ["an1, an2, an3: ok", "bn1, bn2, bn3: ok"]);
  const appended = new Map([1, 2, 3].map((id) => [`n${id}`, a.files.get(`an${id}`)! + b.files.get(`bn${id}`)]));
  const [{ leaders, notes, violations }, ...others] = await checkFiles(appended);
  assertEquals([leaders.map(({ node, term }) => [node, term]), violations, others], [[[1, 1], [2, 1]], [], []]);
  assertStringIncludes(notes[0], "created again");
});

Deno.test("files of runs that differ only in their commands are not joined", async () => {
  const [a, b] = [new Processes().lead(1, "x", "y"), new Processes().lead(1, "v", "w")];
  const mixed = new Map([...b.files, ["n1", a.files.get("n1")!]]);
  assertEquals(await verdictsOf(mixed), ["n1: ok", "n2: ok", "n3: ok"]);
});

landingTest("a log may stop at any byte before the header of a restart, or at its end", () => {
  const cluster = new Processes().lead(1, "é");
  cluster.restart(2, "later");
  const { files } = cluster.lead(3);
  const encoder = new TextEncoder();
  const [own, later] = [encoder.encode(files.get("n2")), encoder.encode(files.get("later"))];
  const peers = encoder.encode(files.get("n1")! + files.get("n3"));
  const accent = own.indexOf(0xc3);
  for (const end of [1, 20, own.indexOf(10), accent, accent + 1, own.length - 2, own.length - 1]) {
    for (const next of [later, []]) {
      const report = right(checkLog(Uint8Array.of(...peers, ...own.subarray(0, end), ...next)));
      assertEquals(report.violations, [], `cut at ${end}`);
      const isHalf = own[end] !== 10;
      assertEquals(report.notes.some((note) => note.includes("unfinished line")), isHalf, `cut at ${end}`);
    }
  }
});

Deno.test("half a line that no header follows is an error, and so are invalid bytes in a whole line", () => {
  const text = new Processes().lead(1, "é").files.get("n2")!;
  const lines = text.split("\n");
  const cut = checkLog([lines[0], lines[1].slice(0, 30), ...lines.slice(2)]);
  assertStringIncludes(E.isLeft(cut) ? cut.left.message : "", "log:2: ");
  const damaged = checkLog(new TextEncoder().encode(text).map((byte) => byte === 0xc3 ? 0xff : byte));
  assertStringIncludes(E.isLeft(damaged) ? damaged.left.message : "", "not valid text");
});

Deno.test("a lost ending gets a note, and a missing file a partial check", async () => {
  const { files } = new Processes().lead(1, "a", "b");
  const [cut] = await checkFiles(new Map([...files, ["n1", files.get("n1")!.split("\n").slice(0, 12).join("\n")]]));
  assertEquals([cut.file, cut.violations, cut.skippedRules], ["n1, n2, n3", [], []]);
  assertMatch(cut.notes.join(), /The log of node 1 lacks some steps, as n[23]:\d+ is the first/);
  files.delete("n3");
  const [partial] = await checkFiles(files);
  assertStringIncludes(partial.skippedRules[0].reason, "there is no log of node 3");
});

Deno.test("the steps of joined files are in causal order, and keep their places", async () => {
  const { files } = new Processes().lead(1, "a");
  const sources = [...files].map(([name, text]) => ({ name, open: () => [text.split("\n")] }));
  const [{ story: { groups: [{ events }] } }] = await replayLogs(sources);
  const types = [...events].flatMap(({ happened }) => happened.kind === "message" ? happened.message.type : []);
  assertLess(types.indexOf("Campaign"), types.indexOf("RequestVote"));
  const timeline = right(await buildTimeline(await translateLogs(sources)));
  const { cause, message, node } = timeline.step(stepAtPlace(timeline, "n3", 2));
  assertEquals([node, message.type, cause === null], [3, "RequestVote", false]);
});

landingTest("replay and explain say first which files of a directory or a pattern they joined", async () => {
  const path = tempDirectory();
  const files = doubleVote((cluster) => cluster.restart(3, "n3", { vote: O.none }));
  await Deno.writeTextFile(`${path}/n1.jsonl`, `Listening on port 7101\n${files.get("n1")}Stopping\n`);
  await Deno.writeTextFile(`${path}/n2.jsonl.1`, files.get("n2")!);
  await Deno.writeTextFile(`${path}/n3.jsonl`, files.get("n3")!);
  const other = `${tempDirectory()}/other.jsonl`;
  await Deno.writeTextFile(other, new Processes().lead(3).files.get("n1")!);
  const joined = `Joined ${path}/n1.jsonl, ${path}/n2.jsonl.1 and ${path}/n3.jsonl into one run.`;
  const replayed = await run("replay", path, other);
  assertEquals([replayed.code, replayed.out.split("\n")[0]], [1, joined]);
  assertMatch(replayed.out.split("\n")[1], /^Incomplete, .*: \S*other\.jsonl\. .* concatenate them/);
  assertMatch(replayed.out, /n1\.jsonl:5: node 1 becomes leader in term 1/);
  const explained = await run("explain", `${path}/n*`);
  assertStringIncludes(explained.err, joined);
  assertMatch(explained.out, /n2\.jsonl\.1:\d+: violation of Raft/);
});
