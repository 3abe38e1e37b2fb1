// What replay.md of 0.8.0 says about snapshots, and about elections alone.
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { FuzzFailure, fuzzRaft } from "../../../../effects/testing/sim/mod.ts";
import { BUGS, raft } from "./raft.ts";
import { machineProgram, raftfold } from "./world.ts";

Deno.test("0.8.0: a correct Raft passes with snapshots, whose data has the form that the MIT adapter parses", async () => {
  const forms = new Set<string>();
  const { coverage, unchecked } = await fuzzRaft((host) => {
    const node = raft(host);
    const compact = (index: number, snapshot: string): void => {
      forms.add(snapshot.replace(`${index}`, "INDEX"));
      node.compact(index, snapshot);
    };
    return { ...node, compact };
  }, { seeds: 6, exerciseSnapshots: true });
  assert.deepEqual([typeof coverage, unchecked, [...forms]], ["string", [], ["stateINDEX"]]);
});

Deno.test("0.8.0: a Raft that never replicates passes its elections", async () => {
  const { seeds } = await fuzzRaft((host) => ({ ...raft(host), propose() {} }), { seeds: 3, electionsOnly: true });
  assert.equal(seeds, 3);
});

for (const bug of BUGS) {
  Deno.test(`0.8.0: a Raft that ${bug} fails`, async () => {
    await assert.rejects(fuzzRaft((host) => raft(host, bug), { exerciseSnapshots: true }), FuzzFailure);
  });
}

machineProgram("the command fuzz sends compact to an adapter that opts in, unless that is turned off", async (m) => {
  const script = fileURLToPath(new URL("adapter.ts", import.meta.url));
  async function isCompacted(...flags: string[]): Promise<boolean> {
    const adapter = [Deno.execPath(), "run", "--quiet", "-W", script, m.path("compacted")];
    const options = ["--timeout-ms", "60000", "--out", m.path("failure.log"), ...flags];
    const { code, err, out } = await raftfold("fuzz", ...options, "--", ...adapter);
    assert.equal(code, 0, `${out}\n${err}`);
    return existsSync(m.path("compacted"));
  }
  assert.equal(await isCompacted("--seeds", "1", "--elections-only"), false);
  assert.equal(await isCompacted("--seeds", "1", "--without", "snapshots"), false);
  assert.equal(await isCompacted("--seeds", "1..3"), true);
});
