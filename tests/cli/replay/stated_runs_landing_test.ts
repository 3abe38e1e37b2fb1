// The replay commands on message logs that begin with whole states. Both were exported from runs of etcd-io/raft.
import { assertEquals, assertStringIncludes } from "@std/assert";
import { testsThatNeed } from "../../support/permissions.ts";
import { inFolder, ROOT, run } from "./command_line.ts";

const test = testsThatNeed("read", "write");

const FAILOVER = `${ROOT}/docs/examples/failover.jsonl`;
const CATCH_UP = `${ROOT}/tests/cli/replay/snapshot_catch_up.jsonl`;

test("replay without files is a usage error, so an empty list of logs cannot pass", async () => {
  const { code, err, out } = await run("replay");
  assertEquals([code, out], [2, ""]);
  assertStringIncludes(err, "No files were given");
});

test("diff --with reports the first step at which two reducers diverge", () =>
  inFolder(async (folder) => {
    const { code, err, out } = await run("diff", FAILOVER, "--with", `${folder}/second_vote.js`);
    assertEquals([code, err], [1, ""]);
    assertStringIncludes(out, "node.vote: 2 | 1 (before the step: 1)");
    assertEquals((await run("diff", FAILOVER, "--with", `${ROOT}/core/mod.ts`)).code, 0);
  }));

test("a log exports as ordinary recordings", () =>
  inFolder(async (folder) => {
    const out = `${folder}/exported`;
    const exported = await run("export", CATCH_UP, "--out", out);
    assertEquals([exported.code, exported.err], [0, ""]);
    const replayed = await run("replay", out, "--json");
    assertEquals([replayed.code, replayed.err], [0, ""]);
    const { differences, total } = JSON.parse(replayed.out);
    const { steps } = JSON.parse((await run("explain", CATCH_UP, "--json")).out);
    assertEquals([differences, total.steps, total.gaps, total.leftOut], [0, steps, 0, 0]);
  }));

test("a log can be forked and shrunk", () =>
  inFolder(async (folder) => {
    const forked = await run("fork", FAILOVER, "--at", "100", "--out", `${folder}/same`, "--json");
    assertEquals(forked.code, 0, forked.err);
    // Without edits, every node reproduces its recorded states, including election timeouts.
    assertEquals(JSON.parse(forked.out).diverged, []);
    assertEquals((await run("export", FAILOVER, "--out", `${folder}/exported`)).code, 0);
    assertEquals((await run("diff", `${folder}/exported`, `${folder}/same`)).out, "no difference in 3 nodes");
    assertEquals((await run("replay", `${folder}/same`)).code, 0);
    const shrunken = await run("shrink", FAILOVER, "--check", `${folder}/check.js`, "--out", `${folder}/two/votes`);
    assertEquals(shrunken.code, 0, shrunken.err);
    assertStringIncludes(shrunken.out, "node 2 has a vote");
  }));

test("a fork repeats the snapshots and the compactions of the hosts", () =>
  inFolder(async (folder) => {
    assertEquals((await run("export", CATCH_UP, "--out", `${folder}/exported`)).code, 0);
    assertStringIncludes(await Deno.readTextFile(`${folder}/exported/node-1.jsonl`), '{"type":"Compact","index":');
    assertEquals((await run("fork", CATCH_UP, "--at", "0", "--out", `${folder}/same`)).code, 0);
    assertEquals((await run("diff", `${folder}/exported`, `${folder}/same`)).out, "no difference in 3 nodes");
  }));
