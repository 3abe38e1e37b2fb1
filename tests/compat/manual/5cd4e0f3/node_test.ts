// What operations.md, node-options.md, integrity.md and start-job.md of 0.10.0 added about nodes and their directories.
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { DatabaseSync } from "node:sqlite";
import * as core from "../../../../core/mod.ts";
import { foldPersists } from "../../../../effects/host/mod.ts";
import { kvStateMachine, sqliteStore } from "../../../../effects/kv/mod.ts";
import * as raft from "../../../../mod.ts";
import { type Counter, leads, type Machine, machineProgram, program, range, right } from "./world.ts";

for (const caller of ["the leader", "a follower"]) {
  program(`after ${caller} has removed a voter, that voter may stop even if the leader then dies`, async (w) => {
    const nodes: Counter[] = [];
    for (const id of range(4)) nodes.push(await w.node(id, {}, 4));
    for (const node of nodes) right(await w.wait(node.barrier({ timeoutMs: 60_000 })));
    const [leader, removed, ...others] = nodes.sort((a, b) => Number(leads(b)) - Number(leads(a)));
    right(await w.wait((caller === "the leader" ? leader : others[0]).changeMembers({ remove: [removed.id] })));
    w.network.partition([[leader.id], [removed.id], others.map(({ id }) => id)]);
    assert.equal(right(await w.wait(others[0].barrier({ timeoutMs: 60_000 }).then(() => others[0].propose(5)))), 5);
  });
}

program("an exception from meters does not stop a node, and is logged with its code", async (w) => {
  const fail = (): never => {
    throw new Error("broken");
  };
  const meters = new Proxy({}, { get: () => fail }) as raft.NodeSettings<never, never, never, never>["meters"];
  const node = await w.single({ meters });
  assert.equal(right(await w.wait(node.propose(5))), 5);
  assert.equal(w.logs.filter(({ text }) => text.includes("DiagnosticFailed")).length, 1);
});

Deno.test("0.10.0: start reports a member with the id 0 as InvalidId", () => {
  const started = core.start({ id: 1, options: core.DEFAULT_OPTIONS }, right(foldPersists([0, 1], [])));
  assert.match(JSON.stringify(started), /"Left".*InvalidId/);
});

const bytes = (text: string): Uint8Array<ArrayBuffer> => new TextEncoder().encode(text);

/** Runs a single RaftKV node that increments a key, and returns the reply. */
async function increment(m: Machine, whileRunning: () => void = () => {}): Promise<unknown> {
  m.slowDown();
  const store = right(await m.wait(sqliteStore({ folder: m.path("kv") })));
  const node = await m.wait(raft.startNode({
    ...{ ...m.environment(1), id: 1, cluster: { 1: m.peer(1) }, requestTimeoutMs: 300_000 },
    ...{ storage: raft.fileStorage(m.path("raft")), stateMachine: kvStateMachine(store) },
  }));
  try {
    const reply = right(await m.wait(node.propose({ type: "Increment", cf: "default", key: bytes("n"), by: 1n })));
    await m.wait(node.compact());
    whileRunning();
    return reply;
  } finally {
    await m.wait(node.close());
    await m.wait(store.close());
  }
}

machineProgram("a read-only connection may stay open while RaftKV stops and starts", async (m) => {
  using readers = new DisposableStack();
  await increment(m, () => {
    const reader = new DatabaseSync(m.path("kv/pairs-1.db"), { readOnly: true });
    readers.defer(() => reader.close());
    reader.exec("BEGIN; SELECT count(*) FROM sqlite_master");
  });
  assert.match(Deno.inspect(await increment(m)), /\b2n\b/);
  assert.deepEqual([readdirSync(m.path("kv")).filter((name) => name.includes("corrupt")), m.errors()], [[], []]);
});

machineProgram("an empty file with a database's name does not replace the database", async (m) => {
  await increment(m);
  m.file("kv/pairs-2.db", "");
  assert.match(Deno.inspect(await increment(m)), /\b2n\b/);
  assert.deepEqual(m.errors(), []);
});
