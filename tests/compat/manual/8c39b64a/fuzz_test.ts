// What replay.md of 0.7.0 says under "Test your own Raft".
import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { checkLog } from "../../../../effects/replay/message_log/mod.ts";
import { FuzzFailure, fuzzRaft, type RaftHost } from "../../../../effects/testing/sim/mod.ts";
import { raft } from "./raft.ts";
import { fail, machineProgram, raftfold, right } from "./world.ts";

async function failureOf(...args: Parameters<typeof fuzzRaft>): Promise<FuzzFailure> {
  const failure = await fuzzRaft(...args).catch((error) => error);
  assert(failure instanceof FuzzFailure, `Expected a FuzzFailure, got ${Deno.inspect(failure)}.`);
  return failure;
}

Deno.test("0.7.0: a correct Raft passes completely, and its seeds keep their schedules", async () => {
  const { electionMs, messages, seeds, unchecked } = await fuzzRaft((host) => raft(host), { seeds: 5 });
  assert.deepEqual([seeds, unchecked, electionMs, messages], [5, [], 189, 1_588]);
});

Deno.test("0.7.0: a failure's seed repeats, and its log shows the violation", async () => {
  const faulty = (host: RaftHost) => raft(host, true);
  const { log, rule, seed } = await failureOf(faulty, { nodes: 3, electionMs: 250 });
  assert.equal((await failureOf(faulty, { seeds: [seed], nodes: 3, electionMs: 250 })).rule, rule);
  assert(right(checkLog(log)).violations.some((violation) => violation.rule === rule), `No ${rule} in ${log}`);
});

Deno.test("0.7.0: a run fails if a node throws, or if nothing is applied", async () => {
  assert.equal((await failureOf((host) => ({ ...raft(host), receive: fail }), { seeds: 1 })).rule, "exception");
  assert.equal((await failureOf((host) => raft({ ...host, apply() {} }), { seeds: 1 })).rule, "no-progress");
});

Deno.test("0.7.0: a Raft that stores nothing gets a partial check, unless restarts are left out", async () => {
  const volatile = (host: RaftHost) => raft({ ...host, store: { get: () => undefined, set() {} } });
  assert.match((await fuzzRaft(volatile, { seeds: 2 })).unchecked.join(), /restart/i);
  assert.deepEqual((await fuzzRaft(volatile, { seeds: 2, without: ["restarts"] })).unchecked, []);
});

Deno.test("0.7.0: timers of the host's clock, or simulated globals, can replace tick", async () => {
  for (const globals of [false, true]) {
    const { seeds, unchecked } = await fuzzRaft((host) => {
      const { tick, ...node } = raft(globals ? { ...host, random: () => Math.random() } : host);
      if (globals) setInterval(tick, 10);
      else host.clock.setInterval(tick, 10);
      return node;
    }, { seeds: 2, globals });
    assert.deepEqual([seeds, unchecked], [2, []]);
  }
});

Deno.test("0.7.0: a node's own methods are never called", async () => {
  const own = { compact: fail, snapshot: fail, restore: fail, stop: fail, close: fail };
  assert.equal((await fuzzRaft((host) => ({ ...raft(host), ...own }), { seeds: 3 })).seeds, 3);
});

machineProgram("the command fuzz sends an adapter only the four known events", async (m) => {
  const adapter = [Deno.execPath(), "run", "--quiet", fileURLToPath(new URL("adapter.ts", import.meta.url))];
  const options = ["--seeds", "1..2", "--timeout-ms", "60000", "--out", m.path("failure.log")];
  const { code, err, out } = await raftfold("fuzz", ...options, "--", ...adapter);
  assert.equal(code, 0, `${out}\n${err}`);
});
