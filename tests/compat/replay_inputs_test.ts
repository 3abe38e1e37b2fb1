// Logs and directories that a release could replay are read as before, although later releases accept more.
import { assertEquals, assertStringIncludes } from "@std/assert";
import { bootstrap, DEFAULT_OPTIONS, type Message, type Node, type NodeId } from "../../core/mod.ts";
import { checkLog, type LogReport, recordLog } from "../../effects/logs/public.ts";
import { replayLogs } from "../../effects/logs/read_log.ts";
import { translateLogs } from "../../effects/debugger/open/translate_log.ts";
import { findAll } from "../../effects/debugger/open/find_recordings.ts";
import { run } from "../cli/replay/command_line.ts";
import { tempDirectory } from "../support/directory.ts";
import { right } from "../support/either.ts";
import { testsThatNeed } from "../support/permissions.ts";
import { landingTest } from "../support/tiers.ts";

const testWithFiles = testsThatNeed("read", "write");

/** The log of a process in which the nodes `ids` start in `term`, and get a tick. */
function logOf(ids: readonly NodeId[], term = 0): string {
  const log = recordLog();
  const tick: Message = { type: "Tick", random: 0 };
  for (const id of ids) {
    const node: Node = right(bootstrap({ id, options: DEFAULT_OPTIONS }, [1, 2, 3]));
    log.step({ ...node, term }, tick);
  }
  return log.text();
}

/** The files that the replay commands read in a directory with these contents. */
async function namesRead(files: Readonly<Record<string, string>>): Promise<readonly string[]> {
  const folder = tempDirectory();
  for (const [name, text] of Object.entries(files)) await Deno.writeTextFile(`${folder}/${name}`, text);
  return (await findAll([folder])).map(({ name }) => name.slice(folder.length + 1));
}

testWithFiles("the files of an earlier run stay out of a directory's current one", async () => {
  const [current, earlier] = [logOf([1, 2, 3]), logOf([2, 3, 1])];
  for (const name of ["run.jsonl.1", "run.jsonl-20261218"]) {
    assertEquals(await namesRead({ "run.jsonl": current, [name]: earlier }), ["run.jsonl"]);
  }
  assertEquals(await namesRead({ "run.jsonl": current, "out.jsonl": `Starting\n${earlier}` }), ["run.jsonl"]);
  assertEquals(await namesRead({ "typed.jsonl": '{"nodes":[1,2,3]}\n', "run.jsonl.1": earlier }), ["typed.jsonl"]);
});

testWithFiles("rotated files are read back to a node's first start", async () => {
  for (const [first, second, third] of [[".1", ".2", ".10"], ["-20261220", "-20261219", "-20261218"]]) {
    const names = await namesRead({
      "n1.jsonl": logOf([1], 5),
      [`n1.jsonl${first}`]: logOf([1], 3),
      [`n1.jsonl${second}`]: logOf([1]),
      [`n1.jsonl${third}`]: logOf([1]),
      "n2.jsonl": logOf([2]),
      [`n2.jsonl${first}`]: logOf([2]),
    });
    assertEquals(names, ["n1.jsonl", `n1.jsonl${first}`, `n1.jsonl${second}`, "n2.jsonl"].sort());
  }
});

testWithFiles("a file that was rotated during a run fails a directory, unless missing lines are allowed", async () => {
  const lacksHeader = logOf([1]).replace(/^.*\n/, "") + logOf([1], 3);
  const files = { "n1.jsonl": logOf([1], 5), "n1.jsonl.1": lacksHeader, "n1.jsonl.2": logOf([1]) };
  const folder = tempDirectory();
  for (const [name, text] of Object.entries(files)) await Deno.writeTextFile(`${folder}/${name}`, text);
  assertEquals((await run("replay", folder)).code, 1);
  assertEquals((await run("replay", folder, "--allow-missing")).code, 0);
});

const RPCS = [
  { from: 1, to: 2, type: "request_vote", term: 1, last_log_index: 0, last_log_term: 0 },
  { from: 2, to: 1, type: "vote_reply", term: 1, vote_granted: true },
];

function check(lines: readonly object[]): LogReport {
  return right(checkLog(lines.map((line) => JSON.stringify(line))));
}

Deno.test("another Raft's log may list its nodes and have events named like the reducer's inputs", () => {
  for (const type of ["tick", "Campaign"]) {
    const { format, messages, notes } = check([{ seed: 7, nodes: [1, 2, 3] }, { node: 1, type }, ...RPCS]);
    assertEquals([format, messages], ["figure-2", 2]);
    assertStringIncludes(notes.join(), "log:3 is not valid");
  }
});

Deno.test("another Raft's log may have a field named disk", () => {
  assertEquals(check([{ network: "lossy", disk: "instant" }, ...RPCS]).format, "figure-2");
  assertEquals(check(RPCS.map((rpc) => ({ ...rpc, disk: "logged" }))).format, "figure-2");
});

type Line = object | string;

function sourcesOf(files: readonly (readonly Line[])[]) {
  return files.map((lines, i) => ({
    name: `n${i + 1}.log`,
    open: () => [lines.map((line) => typeof line === "string" ? line : JSON.stringify(line))],
  }));
}

/** The format and the broken rules of each run in these files. */
async function verdictsOn(files: readonly (readonly Line[])[]) {
  const logs = await replayLogs(sourcesOf(files));
  return logs.map(({ report }) => [report.format, ...report.violations.map(({ rule }) => rule)]);
}

// These RPCs are also valid in a native log.
const request = (from: number, to: number) => (
  { type: "RequestVote", from, to, term: 1, candidateId: from, lastLogIndex: 0, lastLogTerm: 0 }
);
const vote = (from: number, to: number) => ({ type: "RequestVoteResponse", from, to, term: 1, voteGranted: true });

landingTest("the files of another Raft's nodes are one run, whichever of them begin with a list of nodes", async () => {
  const doubleVote = [[vote(2, 1)], [request(1, 2), request(3, 2)], [vote(2, 3)]];
  const runs = [
    { files: doubleVote, rules: ["two-votes"] },
    { files: [...doubleVote, []], rules: ["two-votes"] },
    { files: [[vote(2, 1)], [request(1, 2)], []], rules: [] },
    { files: [[], [request(1, 2)], []], rules: [] },
  ];
  const openings = [
    (nodes: number[]) => [{ event: "start", nodes }],
    (nodes: number[]) => [{ seed: 7, nodes: nodes.map(String) }],
    (nodes: number[], node: number) => [{ event: "start", nodes }, { pid: 40 + node, node, type: "tick" }],
  ];
  for (const { files, rules } of runs) {
    const nodes = files.map((_, i) => i + 1);
    for (const opening of openings) {
      for (let subset = 0; subset < 2 ** files.length; subset++) {
        const edited = files.map((
          lines,
          i,
        ) => [...subset & (1 << i) ? opening(nodes, i + 1) : [{ event: "start" }], ...lines]);
        assertEquals(await verdictsOn(edited), [["figure-2", ...rules]], JSON.stringify(edited));
      }
    }
  }
});

Deno.test("a native log with a remark in its header has the same verdict beside another log", async () => {
  const campaigns = [1, 2].map((node) => ({ node, message: { type: "Campaign" } }));
  const log = [{ remark: "second try", nodes: [1, 2, 3] }, ...campaigns, request(1, 2), vote(2, 1)];
  const verdict = ["raftfold", "contradicts-reducer"];
  assertEquals(await verdictsOn([log, log]), [verdict, verdict]);
});

const heartbeat = (from: number, to: number) => (
  {
    type: "AppendEntries",
    from,
    to,
    term: 1,
    leaderId: from,
    prevLogIndex: 0,
    prevLogTerm: 0,
    entries: [],
    leaderCommit: 0,
  }
);
const election = (leader: number) => [request(leader, 2), vote(2, leader), heartbeat(leader, 2)];
const applied = (
  first: string,
  second: string,
) => [`raftfold: applied 1 2 ${first}`, `raftfold: applied 2 2 ${second}`];
const withPrefix = (lines: readonly string[]) => lines.map((line) => `[app] ${line}`);

landingTest("a list of nodes before another Raft's RPCs does not change their verdict", async () => {
  const logs = [
    election(1),
    [...election(1), ...election(3)],
    [1, 3].flatMap((leader) => election(leader).map((rpc) => ({ ...rpc, group: `g${leader}` }))),
    [...election(1), "# raftfold: test second", ...election(3)],
    [...election(1), ...withPrefix(applied("a", "a"))],
    [{ node: 1, type: "tick" }, ...election(1), ...withPrefix(applied("a", "b"))],
  ];
  for (const log of logs) {
    for (const nodes of [[1, 2, 3], [1, 2, 3, 4, 5]]) {
      assertEquals(
        await verdictsOn([[{ event: "start", nodes }, ...log]]),
        await verdictsOn([[{ event: "start" }, ...log]]),
      );
    }
  }
});

/** The lines of an election that node 1 wins, as a log for each node or as one shared log. */
function recordElection(layout: "per node" | "shared", options = {}): readonly (readonly string[])[] {
  const shared = recordLog(options);
  const logs = [1, 2, 3].map(() => layout === "shared" ? shared : recordLog(options));
  const nodes: Node[] = [1, 2, 3].map((id) => right(bootstrap({ id, options: DEFAULT_OPTIONS }, [1, 2, 3])));
  const queue: [NodeId, Message][] = [[1, { type: "Campaign" }]];
  for (const [id, message] of queue) {
    const [after, outbox] = logs[id - 1].step(nodes[id - 1], message);
    nodes[id - 1] = after;
    for (const effect of outbox) {
      const sent = effect.type === "Send" ? [effect.message] : effect.type === "Persist" ? effect.then : [];
      for (const one of sent) queue.push(["to" in one ? one.to : id, one]);
    }
  }
  return [...new Set(logs)].map(({ lines }) => lines);
}

/** Only whether each run fails, because a later release may know the format better, and prove more. */
async function failuresIn(files: readonly (readonly Line[])[]): Promise<readonly boolean[]> {
  return (await verdictsOn(files)).map((verdict) => verdict.length > 1);
}

Deno.test("the other output around a recorded log is still checked", async () => {
  const log = ["Starting", ...recordElection("shared")[0]];
  const secondLeader = { type: "Append", from: 3, to: 2, term: 1, prev: { index: 0, term: 0 }, entries: [], commit: 0 };
  assertEquals(await failuresIn([[...log, ...withPrefix(applied("a", "b"))]]), [true]);
  assertEquals(await failuresIn([[...log, secondLeader]]), [true]);
  assertEquals(await failuresIn([[...log, "raftfold: applied n1 2 a"]]), [false]);
  const latin1 = Uint8Array.from(`${log.join("\n")}\ncaf\u00e9\n`, (character) => character.charCodeAt(0));
  assertEquals(right(checkLog(latin1)).violations, []);
});

Deno.test("a recorded log hides no violation in the files beside it", async () => {
  const [log] = recordElection("shared");
  const nodes = ["a", "b"].map((command, i) => ({ id: i + 1, term: 1, log: [command], commit: 1 }));
  assertEquals(await failuresIn([log, [{ nodes, disk: "logged" }]]), [false, true]);
  assertEquals(await failuresIn([log, [log[0], ...applied("a", "b")]]), [false, true]);
  const files = [1, 3].map((
    node,
  ) => [{ event: "start", nodes: [1, 2, 3] }, { node, type: "tick" }, heartbeat(4 - node, node)]);
  assertEquals(await failuresIn([...files, log]), [true, false]);
});

Deno.test("the nodes of joined logs keep the names and the order of their files, by which steps are numbered", async () => {
  const sources = sourcesOf(recordElection("per node"));
  for (const ids of [[1, 2, 3], [2, 3, 1], [3, 2, 1]]) {
    const nodes = await translateLogs(ids.map((id) => sources[id - 1]));
    assertEquals(nodes.map(({ name }) => name), ids.map((id) => `n${id}.log/node-${id}`));
  }
});

testWithFiles(
  "export writes the same lines for a node's timed log, whether or not it is joined to others",
  async () => {
    const [logs, out] = [tempDirectory(), tempDirectory()];
    let time = 1_700_000_000_000;
    for (const [i, lines] of recordElection("per node", { now: () => time += 10 }).entries()) {
      await Deno.writeTextFile(`${logs}/n${i + 1}.jsonl`, `${lines.join("\n")}\n`);
    }
    assertEquals((await run("export", logs, "--out", out)).code, 0);
    assertEquals((await run("export", `${logs}/n2.jsonl`, "--out", `${out}/alone.jsonl`)).code, 0);
    assertEquals(await Deno.readTextFile(`${out}/node-2.jsonl`), await Deno.readTextFile(`${out}/alone.jsonl`));
  },
);

testWithFiles("each state in a handwritten log begins a run, which fork selects by its number", async () => {
  const path = `${tempDirectory()}/log.jsonl`;
  const lines = [{}, { term: 3, role: "leader" }, { term: 5 }]
    .flatMap((state) => [{ node: 1, state }, { node: 1, type: "Tick" }]);
  for (const log of [lines, [{ nodes: [1], disk: "logged" }, ...lines.slice(1)]]) {
    await Deno.writeTextFile(path, log.map((line) => JSON.stringify(line)).join("\n"));
    assertStringIncludes((await run("replay", "--json", path)).out, '"runs":3');
    assertEquals((await run("fork", path, "--run", "3", "--at", "1")).code, 0);
  }
});

landingTest("shrink keeps the violation of a property that reports it only once", async () => {
  const folder = tempDirectory();
  const [log, check] = [`${folder}/log.jsonl`, `${folder}/check.js`];
  await Deno.writeTextFile(log, logOf([1, 2, 3]));
  await Deno.writeTextFile(check, 'let steps = 0; export default (_step) => ++steps === 2 ? "second" : null;');
  assertEquals((await run("shrink", log, "--check", check, "--out", `${folder}/shrunk`)).code, 0);
});
