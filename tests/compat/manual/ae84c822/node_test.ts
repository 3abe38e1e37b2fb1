// What operations.md and integrity.md of 0.11.0 added about demoting a leader, and about other files in a data directory.
import assert from "node:assert/strict";
import { copyFileSync, readdirSync, readFileSync } from "node:fs";
import { kvStateMachine, sqliteStore } from "../../../../effects/kv/mod.ts";
import * as raft from "../../../../mod.ts";
import { addressOf, type Counter, leads, type Machine, machineProgram, program, range, right } from "./world.ts";

for (const caller of ["the leader", "a follower"]) {
  program(`if ${caller} makes the leader a learner, no write waits for an election timeout`, async (w) => {
    const electionMs = 5_000;
    const nodes: Counter[] = [];
    for (const id of range(3)) nodes.push(await w.node(id, { electionMs }));
    for (const node of nodes) right(await w.wait(node.barrier({ timeoutMs: 60_000 })));
    const [leader, follower] = nodes.sort((a, b) => Number(leads(b)) - Number(leads(a)));
    const began = w.clock.now();
    const learners = new Map([[leader.id, addressOf(leader.id)]]);
    const { voters } = right(await w.wait((caller === "the leader" ? leader : follower).changeMembers({ learners })));
    assert.equal(right(await w.wait(follower.propose(5))), 5);
    assert.deepEqual([voters.includes(leader.id), leads(leader)], [false, false]);
    assert(w.clock.now() - began < electionMs / 2, `${w.clock.now() - began} ms`);
  });
}

const bytes = (text: string): Uint8Array<ArrayBuffer> => new TextEncoder().encode(text);

/** Runs a single RaftKV node that increments a key, and returns the reply. */
async function increment(m: Machine): Promise<unknown> {
  m.slowDown();
  const store = right(await m.wait(sqliteStore({ folder: m.path("kv") })));
  const node = await m.wait(raft.startNode({
    ...{ ...m.environment(1), id: 1, cluster: { 1: m.peer(1) }, requestTimeoutMs: 300_000 },
    ...{ storage: raft.fileStorage(m.path("raft")), stateMachine: kvStateMachine(store) },
  }));
  try {
    const reply = right(await m.wait(node.propose({ type: "Increment", cf: "default", key: bytes("n"), by: 1n })));
    await m.wait(node.compact());
    return reply;
  } finally {
    await m.wait(node.close());
    await m.wait(store.close());
  }
}

machineProgram("a node neither uses nor deletes a copy of its database or of a log segment", async (m) => {
  await increment(m);
  const segment = `raft/${readdirSync(m.path("raft")).find((name) => name.endsWith(".seg"))}`;
  const copies = [["kv/pairs-1.db", "kv/pairs-20270101.db"], [segment, "raft/log-0020270101.seg"]];
  for (const [from, to] of copies) copyFileSync(m.path(from), m.path(to));
  const contents = () => copies.map(([, to]) => readFileSync(m.path(to), "base64"));
  const before = contents();
  await increment(m);
  assert.match(Deno.inspect(await increment(m)), /\b3n\b/);
  assert.deepEqual([contents(), m.errors()], [before, []]);
});
