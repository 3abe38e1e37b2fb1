// What message-logs.md and own-host.md of 0.10.0 say about the logs of several processes, and about handwritten states.
import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { checkLog, foldLog, recordLog } from "../../../../effects/replay/message_log/mod.ts";
import { Host } from "../a8840fe6/host.ts";
import { type Machine, machineProgram, raftfold, right } from "./world.ts";

/** Hosts that each have their own `recordLog`, and append to one log for each node. */
class Processes {
  readonly logs = new Map<number, string>();
  readonly #disks = new Map<number, unknown[]>();
  readonly #hosts = new Map<number, Host>();
  readonly #inFlight: (readonly [to: number, json: unknown])[] = [];
  #time = 0;

  /** The clock of each node is a minute behind that of the node before it. */
  start(...ids: readonly number[]): this {
    for (const id of ids) {
      const stored = this.#disks.get(id) ?? [];
      this.#disks.set(id, stored);
      const now = (): number => Date.UTC(2027, 0) - 60_000 * id + this.#time++;
      const { step } = recordLog({ now, write: (line) => this.print(id, `${line}\n`) });
      const send = (to: number, json: unknown): void => void this.#inFlight.push([to, json]);
      this.#hosts.set(id, new Host({ id, stored: [...stored], write: (json) => stored.push(json), send, step }));
    }
    return this;
  }

  stop(id: number): this {
    this.#hosts.delete(id);
    return this;
  }

  loseDisk(id: number): this {
    this.#disks.delete(id);
    return this;
  }

  print(id: number, text: string): this {
    this.logs.set(id, (this.logs.get(id) ?? "") + text);
    return this;
  }

  /** Elects a node, which then commits a command. */
  lead(id: number, command: string): this {
    this.#hosts.get(id)!.give({ type: "Campaign" });
    this.#deliver();
    assert.equal(this.#hosts.get(id)!.node.role, "leader");
    this.#hosts.get(id)!.propose(command);
    this.#deliver();
    return this;
  }

  /** Returns the directory. */
  save(m: Machine, prefix = "n"): string {
    mkdirSync(m.path("logs"), { recursive: true });
    for (const [id, text] of this.logs) m.file(`logs/${prefix}${id}.jsonl`, text);
    return m.path("logs");
  }

  #deliver(): void {
    while (this.#inFlight.length > 0) {
      const [to, json] = this.#inFlight.shift()!;
      this.#hosts.get(to)?.receive(json);
    }
  }
}

const withRestart = (): Processes => new Processes().start(1, 2, 3).lead(1, "milk").start(2).lead(2, "tea");

/** The steps of "Replay a failure": node 2 loses its file, and votes a second time in term 1. */
const withLostDisk = (): Processes =>
  new Processes().start(1, 2).lead(1, "red").stop(1).loseDisk(2).start(2, 3).lead(3, "blue");

interface Quote {
  readonly file: string;
  readonly line: number;
  readonly text: string;
}

interface Report {
  readonly recordings: readonly { joined?: readonly string[]; skippedRules: readonly unknown[] }[];
  readonly violations: readonly (Quote & { rule: string; evidence: readonly Quote[] })[];
  readonly hints: readonly { kind: string }[];
}

async function replay(code: number, path: string): Promise<Report> {
  const result = await raftfold("replay", "--json", path);
  assert.equal(result.code, code, `${result.out}\n${result.err}`);
  return JSON.parse(result.out);
}

const nameOf = (path: string): string => path.split(/[\\/]/).at(-1)!;
const runsIn = ({ recordings }: Report): string[] =>
  recordings.map(({ joined = [] }) => joined.map(nameOf).sort().join()).sort();

const ONE_RUN = ["n1.jsonl,n2.jsonl,n3.jsonl"];

machineProgram("the logs of processes with a restart and skewed clocks are one correct, complete run", async (m) => {
  const directory = withRestart().save(m);
  for (const path of [directory, `${directory}/*.jsonl`]) {
    const report = await replay(0, path);
    assert.deepEqual([runsIn(report), report.recordings[0].skippedRules, report.hints], [ONE_RUN, [], []]);
  }
  assert.equal((await raftfold("explain", directory)).code, 0);
});

machineProgram(
  "a violation across processes names the file and line of its evidence, and the broken rule",
  async (m) => {
    const processes = withLostDisk();
    const { hints, violations } = await replay(1, processes.save(m));
    const violation = violations.find(({ rule }) => rule === "two-leaders")!;
    const quoted = [violation, ...violation.evidence];
    assert(new Set(quoted.map(({ file }) => file)).size > 1, JSON.stringify(quoted));
    for (const { file, line, text } of quoted) {
      const logged = processes.logs.get(Number(/\d/.exec(nameOf(file))))!.split("\n")[line - 1];
      assert.equal(logged.slice(0, 40), text.slice(0, 40));
    }
    assert(hints.some(({ kind }) => kind === "host-rule-10"), JSON.stringify(hints));
  },
);

Deno.test("0.10.0: checkLog takes concatenated files as one run, with or without timestamps", () => {
  for (const [processes, isCorrect] of [[withRestart(), true], [withLostDisk(), false]] as const) {
    const text = [...processes.logs.values()].join("");
    for (const log of [text, text.replaceAll(/"at":\d+,/g, "")]) {
      assert.equal(right(checkLog(log)).violations.some(({ rule }) => rule === "two-leaders"), !isCorrect);
    }
  }
});

machineProgram("separate runs in one directory are checked separately", async (m) => {
  new Processes().start(1, 2, 3).lead(1, "milk").save(m, "a");
  const directory = new Processes().start(1, 2, 3).lead(2, "tea").save(m, "b");
  assert.deepEqual(runsIn(await replay(0, directory)), ["a1.jsonl,a2.jsonl,a3.jsonl", "b1.jsonl,b2.jsonl,b3.jsonl"]);
});

machineProgram("output before the first header and lines that a crash cut short are tolerated", async (m) => {
  const processes = new Processes().print(1, "Listening on port 7101\n").start(1, 2, 3).lead(1, "milk")
    .print(2, `{"node":2,"mess\n`).start(2).lead(2, "tea").print(3, `{"node":3,"message":{"ty`);
  assert.deepEqual(runsIn(await replay(0, processes.save(m))), ONE_RUN);
});

machineProgram(
  "if a node that has sent messages has no file, rules are skipped and the exit code stays 0",
  async (m) => {
    const processes = withRestart();
    processes.logs.delete(3);
    const { recordings } = await replay(0, processes.save(m));
    assert.notDeepEqual(recordings[0].skippedRules, []);
  },
);

Deno.test("0.10.0: a handwritten state may have a role and the paper's names", () => {
  const nodes = right(foldLog(`
    {"nodes":[{"id":1,"role":"leader","currentTerm":2,"log":["a"],"commitIndex":1,"lastApplied":1},
      {"id":2,"currentTerm":2,"votedFor":1},{"id":3,"role":"candidate","currentTerm":3}]}
    {"node":1,"type":"Tick"}`));
  assert.deepEqual(
    [...nodes.values()].map(({ commit, log, role, term, vote }) => [role, term, vote, commit, log.lastIndex]),
    [
      ["leader", 2, { _tag: "Some", value: 1 }, 1, 1],
      ["follower", 2, { _tag: "Some", value: 1 }, 0, 0],
      ["candidate", 3, { _tag: "Some", value: 3 }, 0, 0],
    ],
  );
});

Deno.test("0.10.0: a header with a remark or with ids in quotes begins a native log", () => {
  for (const header of [{ remark: "an election", nodes: [1, 2, 3] }, { nodes: ["1", "2", "3"] }]) {
    const nodes = right(foldLog(`${JSON.stringify(header)}
      {"node":1,"type":"Campaign"}
      {"type":"RequestVoteResponse","from":2,"to":1,"term":1,"granted":true}`));
    assert.equal(nodes.get(1)?.role, "leader");
  }
});
