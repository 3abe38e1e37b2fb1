// What message-logs.md, replay.md, debugger.md and other-rafts.md of 0.11.0 added: verdicts, scanLog, shrink and fork.
import assert from "node:assert/strict";
import { mkdirSync, readFileSync, symlinkSync } from "node:fs";
import { checkLog, scanLog } from "../../../../effects/replay/message_log/mod.ts";
import { withStored } from "../../archive.ts";
import { type Machine, machineProgram, raftfold, right } from "./world.ts";

const ELECTION = `{"nodes":[1,2,3]}
{"node":1,"message":{"type":"Campaign"}}
{"type":"RequestVoteResponse","from":2,"to":1,"term":1,"granted":true}`;

function vote(candidateId: string, to: string): string {
  const request = { term: 1, candidateId, lastLogIndex: 0, lastLogTerm: 0 };
  return JSON.stringify({ to, request, response: { term: 1, voteGranted: true } });
}

const CORRECT = ["raftfold: voters a b c d", vote("a", "c"), vote("a", "d")];
const FAULTY = [...CORRECT, vote("b", "c")];
const WITHOUT_TERM = CORRECT.toSpliced(2, 0, vote("a", "b").replaceAll('"term":1', '"term":null'));

function save(m: Machine, name: string, lines: readonly string[]): string {
  mkdirSync(m.path("logs"), { recursive: true });
  m.file(`logs/${name}`, `${lines.join("\n")}\n`);
  return m.path(`logs/${name}`);
}

async function succeeds(...args: string[]): Promise<string> {
  const { code, err, out } = await raftfold(...args);
  assert.equal(code, 0, `${out}\n${err}`);
  return out;
}

function findingsIn(path: string): string[] {
  const { hints, violations } = right(checkLog(readFileSync(path, "utf8")));
  return [...violations.map(({ rule }) => rule), ...hints.map(({ kind }) => kind)];
}

machineProgram("the last line is the verdict, and --strict also fails an incomplete check", async (m) => {
  const rows = [["passed", CORRECT, 0, 0], ["incomplete", WITHOUT_TERM, 0, 1], ["failed", FAULTY, 1, 1]] as const;
  for (const [verdict, lines, ...codes] of rows) {
    const path = save(m, `${verdict}.log`, lines);
    const [plain, strict] = [await raftfold("replay", path), await raftfold("replay", "--strict", "--json", path)];
    assert.deepEqual([plain.code, strict.code], codes);
    assert.match(plain.out.trimEnd().split("\n").at(-1)!, new RegExp(`^Verdict: ${verdict}`));
    const json = JSON.parse(strict.out);
    for (const report of [json, json.recordings[0], right(checkLog(lines))]) {
      assert.deepEqual([report.verdict, "incompleteBecause" in report], [verdict, verdict === "incomplete"]);
    }
  }
});

machineProgram("a skipped file is named, and makes the check incomplete if it may belong to the run", async (m) => {
  async function replay(): Promise<string[]> {
    const { skippedFiles, verdict } = JSON.parse(await succeeds("replay", "--json", m.path("logs")));
    for (const { reason } of skippedFiles) assert.equal(typeof reason, "string");
    return [verdict, ...skippedFiles.map(({ file }: { file: string }) => file.split(/[\\/]/).at(-1)).sort()];
  }
  symlinkSync(save(m, "run1.log", CORRECT), m.path("logs/latest.log"));
  save(m, "server.log", ["started"]);
  assert.deepEqual(await replay(), ["passed", "latest.log", "server.log"]);
  m.file("logs/run2.log", "");
  assert.deepEqual(await replay(), ["incomplete", "latest.log", "run2.log", "server.log"]);
});

Deno.test("0.11.0: another Raft's log keeps its verdict in an array, and behind prefixes and records", () => {
  const forms: ((lines: string[]) => string | string[])[] = [
    (lines) => JSON.stringify(lines),
    (lines) => lines.map((line) => `raft-1  | ${line}`),
    (lines) => lines.map((line) => `[pod/raft-0/raft] ${line}`),
    (lines) => lines.map((line) => `Jan 01 00:00:00 server raft[7]: ${line}`),
    (lines) => lines.map((line) => JSON.stringify({ log: `${line}\n`, stream: "stdout" })),
    (lines) => lines.map((line) => JSON.stringify({ _PID: "7", MESSAGE: line })),
  ];
  for (const form of forms) {
    assert.deepEqual([CORRECT, FAULTY].map((lines) => right(checkLog(form(lines))).verdict), ["passed", "failed"]);
  }
});

Deno.test("0.11.0: scanLog takes a string, bytes or lines, and names an invalid line", () => {
  for (const log of [ELECTION, new TextEncoder().encode(ELECTION), ELECTION.split("\n").values()]) {
    const { at, before, followsRestart, line, node } = right(scanLog(log)).find(({ after }) =>
      after.role === "leader"
    )!;
    assert.deepEqual([line, at, node, followsRestart, before.role], [3, null, 1, false, "candidate"]);
  }
  const invalid = scanLog(`${ELECTION}\n{"node":1,"type":"Nonsense"}`);
  assert.match(invalid._tag === "Left" ? invalid.left.message : "", /\b4\b/);
});

machineProgram("shrink keeps only original lines of another Raft, and exits with 1 if nothing is wrong", async (m) => {
  await succeeds("shrink", save(m, "faulty.log", FAULTY), "--out", m.path("small"));
  const kept = readFileSync(m.path("small.log"), "utf8").trimEnd().split("\n");
  assert(kept.length < FAULTY.length && kept.every((line) => FAULTY.includes(line)), kept.join("\n"));
  assert.equal(findingsIn(m.path("small.log"))[0], "two-votes");
  assert.equal((await raftfold("shrink", save(m, "correct.log", CORRECT), "--out", m.path("none"))).code, 1);
});

machineProgram(
  "shrink, fork --to log and export --to log keep what a faulty restart has lost",
  (m) =>
    withStored("ae84c822/verdicts-saved.tar.br", async (folder) => {
      const commands = [["shrink", "--tries", "100"], ["fork", "--to", "log", "--at", "1"], ["export", "--to", "log"]];
      for (const command of commands) {
        const name = m.path(command[0]);
        await succeeds(
          ...command,
          `${folder}/faulty-rotated`,
          "--out",
          command[0] === "shrink" ? name : `${name}.jsonl`,
        );
        const findings = findingsIn(`${name}.jsonl`);
        assert(findings.includes("two-votes") && findings.includes("host-rule-2"), `${command}: ${findings}`);
      }
    }),
);

machineProgram(
  "a property may be a list of checks, and one that checks nothing exits with 2",
  (m) =>
    withStored("ae84c822/verdicts-derived.tar.br", async (folder) => {
      const invariants = new URL("../../../../effects/testing/invariants/mod.ts", import.meta.url);
      m.file("all.js", `export { allChecks as default } from "${invariants}";`);
      m.file("none.js", "export default () => [];");
      const shrink = ["shrink", `${folder}/fork-unedited.jsonl`, "--tries=50", "--to=log", "--out", m.path("small")];
      assert.equal((await raftfold(...shrink, "--check", m.path("none.js"))).code, 2);
      await succeeds(...shrink, "--check", m.path("all.js"));
      assert.notDeepEqual(right(scanLog(readFileSync(m.path("small.jsonl"), "utf8"))), []);
    }),
);
