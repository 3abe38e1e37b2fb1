/** Running the replay commands on etcd-io/raft recordings, including with another reducer version. */
import { assert, assertEquals, assertGreater, assertStringIncludes } from "@std/assert";
import { type Message, type Node, type Step, step } from "../../../core/mod.ts";
import { judgeFile } from "../../../effects/replay/etcd/judge_file.ts";
import { readLines } from "../../../effects/base/input/reader.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { inFolder, ROOT, run } from "./command_line.ts";

const test = testsThatNeed("read", "write");

/** A subset of the examples, to keep the tests fast. */
const EXAMPLES = ["failover", "single-node", "restart", "snapshot-catch-up", "read-index"];
const FLOW = `${ROOT}/tests/recordings/suite/raft_flow_control_test.jsonl.gz`;
const SUITE = `${ROOT}/tests/recordings/suite/raft_test.jsonl.gz`;
/** The first run of the examples. */
const RUN = "example/failover";
/** The line at which a node that voted in an earlier term receives a new vote request. */
const VOTE_REQUEST_LINE = 512;

/** A reducer that throws on every proposal. */
function throwingReducer(node: Node, message: Message): Step {
  if (message.type === "Propose") throw new Error("no idea");
  return step(node, message);
}

test("replay --with checks the given reducer and reports its differences", async () => {
  await inExamples(async (folder, examples) => {
    const other = `${folder}/second_vote.js`;
    const { code, err, out } = await run("replay", examples, "--with", other);
    assertEquals([code, err], [1, ""]);
    assertStringIncludes(out, `${examples}:${VOTE_REQUEST_LINE}: transition of node 3 in run `);
    assertStringIncludes(out, "\n  vote: expected 2, got 1\n");
    const { disagreements, total } = JSON.parse((await run("replay", examples, "--with", other, "--json")).out);
    assertGreater(total.transitions.disagree, 0);
    assertGreater(total.transitions.agree, 500);
    assertEquals(disagreements[0].line, VOTE_REQUEST_LINE);
    const sound = await run("replay", examples, FLOW, "--with", `${ROOT}/core/mod.ts`);
    assertEquals(sound.code, 0);
    assertEquals((await run("replay", examples, "--with", `${folder}/nothing.js`)).code, 2);
    assertEquals((await run("replay", examples, "--with", `${folder}/check.js`)).code, 2);
  });
});

test("a reducer that throws counts as a disagreement in those steps", async () => {
  const { samples, transitions } = await judgeFile(FLOW, { step: throwingReducer });
  const sound = await judgeFile(FLOW);
  assertEquals([sound.transitions.disagree, sound.transitions.total], [0, transitions.total]);
  assertGreater(transitions.disagree, 0);
  assertGreater(transitions.agree, 0);
  assertStringIncludes(JSON.stringify(samples[0].input), "MsgProp");
  assertStringIncludes(String(samples[0].differences[0].got), "no idea");
});

test("diff --with reports the first line at which two reducers diverge", async () => {
  await inExamples(async (folder, examples) => {
    const other = `${folder}/second_vote.js`;
    const { code, err, out } = await run("diff", examples, "--with", other);
    assertEquals([code, err], [1, ""]);
    assertEquals(out.split("\n").slice(0, 2), [
      `run ${RUN} of node 3 is the same up to step 85. Step 86 has a different outcome.`,
      `  ${examples}:${VOTE_REQUEST_LINE}`,
    ]);
    assertStringIncludes(out, "  node.vote: 2 | 1 (before the step: 1)");
    const json = JSON.parse((await run("diff", examples, "--with", other, "--json")).out);
    assertEquals([json.node, json.run, json.what, json.at, json.unit], [3, RUN, "outcome", VOTE_REQUEST_LINE, "line"]);
    assertEquals(await run("diff", examples, "--with", `${ROOT}/core/mod.ts`), {
      code: 0,
      out: "no difference",
      err: "",
    });
    await Deno.writeTextFile(`${folder}/throws.js`, "export function step() { throw new Error('no idea'); }");
    const thrown = await run("diff", FLOW, "--with", `${folder}/throws.js`);
    assertEquals(thrown.code, 1);
    assertStringIncludes(thrown.out, "throws.js throws: Error: no idea");
  });
});

test("diff --with covers all runs of a file and numbers their steps separately", async () => {
  await inExamples(async (folder, examples) => {
    await Deno.writeTextFile(
      `${folder}/reads.js`,
      `import { step as sound } from "${import.meta.resolve("../../../core/mod.ts")}";
      export function step(node, message) {
        const [after, outbox] = sound(node, message);
        return [after, message.type === "ReadIndex" ? [] : outbox];
      }`,
    );
    const json = JSON.parse((await run("diff", examples, "--with", `${folder}/reads.js`, "--json")).out);
    assertEquals([json.run, json.what, json.same], ["example/read-index", "outcome", false]);
    assert(json.step < 100 && json.at > 1_000, JSON.stringify([json.step, json.at]));
    const explained = await run("explain", examples, "--run", json.run, "--step", `${json.node}:${json.step}`);
    assertStringIncludes(explained.out, `ReadIndex`);
  });
});

test("export draws one run of several", async () => {
  await inExamples(async (folder, examples) => {
    const drawn = await run("export", examples, "--to", "mermaid", "--run", RUN, "--to-step", "20");
    assertEquals([drawn.code, drawn.err], [0, ""]);
    assertStringIncludes(drawn.out, "sequenceDiagram");
    for (
      const [args, message] of [
        [[examples, "--to", "mermaid", "--run", "nothing"], "nothing"],
        [[examples, "--run", RUN], "Exporting 3 recordings requires an output directory. Pass one with --out."],
        [[`${folder}/cut`, "--to", "mermaid", "--run", RUN], "--run <name> applies only to etcd-io/raft"],
      ] as const
    ) {
      const { code, err } = await run("export", ...args);
      assertEquals(code, 2, err);
      assertStringIncludes(err, message);
    }
  });
});

test("an etcd run exports as an ordinary recording", async () => {
  await inExamples(async (folder, examples) => {
    for (const name of ["example/restart", "example/snapshot-catch-up", "example/single-node"]) { // all change states
      const out = `${folder}/${name}`;
      const isAlone = name === "example/single-node";
      const exported = await run("export", examples, "--run", name, "--out", isAlone ? `${out}/1.jsonl` : out);
      assertEquals([exported.code, exported.err], [0, ""]);
      const replayed = await run("replay", out, "--json");
      assertEquals([replayed.code, replayed.err], [0, ""]);
      const { differences, total } = JSON.parse(replayed.out);
      const { steps } = JSON.parse((await run("explain", examples, "--run", name, "--json")).out);
      assertEquals([differences, total.steps, total.gaps, total.leftOut], [0, steps, 0, 0]);
      assertEquals((await run("diff", out, "--with", `${ROOT}/core/mod.ts`)).code, 0);
      assertEquals((await run("explain", out)).code, 0);
    }
  });
});

test("an etcd run can be forked and shrunk", async () => {
  await inExamples(async (folder, examples) => {
    const chosen = [examples, "--run", RUN];
    const forked = await run("fork", ...chosen, "--at", "100", "--out", `${folder}/same`, "--json");
    assertEquals(forked.code, 0, forked.err);
    // Without edits, every node reproduces its recorded states, including election timeouts.
    assertEquals(JSON.parse(forked.out).diverged, []);
    assertEquals((await run("export", ...chosen, "--out", `${folder}/exported`)).code, 0);
    assertEquals((await run("diff", `${folder}/exported`, `${folder}/same`)).out, "no difference in 3 nodes");
    assertEquals((await run("replay", `${folder}/same`)).code, 0);
    const shrunken = await run("shrink", ...chosen, "--check", `${folder}/check.js`, "--out", `${folder}/two/votes`);
    assertEquals(shrunken.code, 0, shrunken.err);
    assertStringIncludes(shrunken.out, "node 2 has a vote");
  });
});

test("a fork repeats the snapshots and the compactions of etcd's hosts", async () => {
  await inExamples(async (folder, examples) => {
    const chosen = [examples, "--run", "example/snapshot-catch-up"];
    assertEquals((await run("export", ...chosen, "--out", `${folder}/exported`)).code, 0);
    assertStringIncludes(await Deno.readTextFile(`${folder}/exported/node-1.jsonl`), '{"type":"Compact","index":');
    assertEquals((await run("fork", ...chosen, "--at", "0", "--out", `${folder}/same`)).code, 0);
    assertEquals((await run("diff", `${folder}/exported`, `${folder}/same`)).out, "no difference in 3 nodes");
  });
});

test("an etcd recording requires --run and cannot be mixed with node recordings", async () => {
  await inExamples(async (folder, examples) => {
    const ours = `${folder}/cut/1.jsonl`;
    for (
      const [args, message] of [
        [["diff", examples, examples], "Choose one with --run"],
        [["diff", ours, examples], "Choose one with --run"],
        [["replay", examples, ours], "name files of one kind"],
        [["replay", ours, examples, "--with", `${folder}/second_vote.js`], "name files of one kind"],
        [["fork", examples, "--at", "3"], "Choose one with --run"],
        [["shrink", examples, "--check", `${folder}/check.js`], "Choose one with --run"],
        [
          ["fork", SUITE, "--run", "TestCandidateResetTermMsgApp", "--at", "3", "--out", folder],
          "was set directly",
        ],
        [["export", examples], "Choose one with --run"],
        [["export", examples, ours], "this is a recording of a whole cluster"],
      ] as const
    ) {
      const { code, err } = await run(...args);
      assertEquals(code, 2, args.join(" "));
      assertStringIncludes(err, message);
    }
  });
});

/** The lines of the examples. */
async function examples(): Promise<string> {
  const lines: string[] = [];
  let isWanted = false;
  for await (const batch of readLines(`${ROOT}/tests/recordings/examples.jsonl.gz`)) {
    for (const line of batch) {
      const [, name] = /^\{"run":"example\/(.*?)"/.exec(line) ?? [];
      if (name !== undefined) isWanted = EXAMPLES.includes(name);
      if (isWanted) lines.push(line);
    }
  }
  return lines.join("\n");
}

/** Runs `body` in the standard test directory, plus a file of examples. */
async function inExamples(body: (folder: string, examples: string) => Promise<void>): Promise<void> {
  await inFolder(async (folder) => {
    await Deno.writeTextFile(`${folder}/examples.jsonl`, `${await examples()}\n`);
    await body(folder, `${folder}/examples.jsonl`);
  });
}
