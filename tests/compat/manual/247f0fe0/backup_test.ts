// What backups.md and replicate.md of 0.5.0 say about backing up, restoring and recovering a program.
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import * as raft from "../../../../mod.ts";
import { type Machine, program } from "./machine.ts";
import { assertRising, between, idle, IDS, type List, range, right } from "./world.ts";

const backup = (m: Machine, id = 1, file = "backup") => ["backup", m.path(file), "--http", m.http(id)];

function restore(m: Machine, id = 1, size = 1, file = "backup"): string[] {
  const cluster = range(size).map((id) => `${id}=${m.peer(id)}`).join();
  return ["restore", m.path(file), "--id", `${id}`, "--cluster", cluster, "--data", m.path(id), "--new-cluster"];
}

program("a follower's backup restores a store with its keys and appVersion, as a new cluster", async (m) => {
  const release = { appVersion: 1, migrate: (old: List) => [...old, "migrated"] };
  const stores = await m.three(idle, (id) => ({ ...release, monitor: m.http(id) }));
  const run = await m.run(1);
  const keyed = { idempotencyKey: "k", result: (state: List) => state.length };
  const state = ["first", "é".repeat(200_000)];
  await m.all<unknown>([run.store.dispatch(state[0], keyed), run.store.dispatch(state[1])]);
  const before = run.store.node.status();
  const taken = JSON.parse(await m.exits(0, ...backup(m, run.id % 3 + 1), "--json"));
  assert.deepEqual([taken.file, taken.bytes, taken.voters], [m.path("backup"), Deno.statSync(taken.file).size, IDS]);
  await m.wait(m.stores[1].dispatch("after the backup"));
  await m.all(stores.map((store) => store.close()));

  const restoredAt = Date.now();
  for (const id of IDS) {
    const restored = JSON.parse(await m.exits(0, ...restore(m, id, 3), "--json"));
    assert.deepEqual([restored.id, restored.data, restored.cluster[3]], [id, m.path(id), m.peer(3)]);
  }
  for (const item of ["after the restore", "after a restart"]) {
    const { fence } = m.runs.at(-1)!;
    const count = m.runs.length;
    const restored = await m.three(idle, (id) => ({ ...release, ...m.onDisk(id) }));
    const next = await m.run(count + 1);
    assert.deepEqual(next.firstState, state);
    assertRising([fence, next.fence]);
    assert.equal(await m.wait(restored[1].dispatch("first", keyed)), 1);
    state.push(item);
    assert.deepEqual(await m.wait(restored[0].dispatch(item)), state);
    const { clusterId, commit, epoch, term } = restored[0].node.status();
    assert.deepEqual([clusterId === before.clusterId, epoch === 0, before.epoch], [false, false, 0]);
    between(term, restoredAt, Date.now() + 1_000);
    between(commit - taken.index, 1e9, 1e9 + 1_000);
    await m.all(restored.map((store) => store.close()));
  }
});

program("a backup of runOnLeader restores with a higher fence, also for a process without an id", async (m) => {
  const fences: number[] = [];
  const job: raft.LeaderJob = (_, fence) => fences.push(fence);
  const first = await m.own(raft.runOnLeader({ ...m.member(1, 1), monitor: m.http(1) }, job));
  await m.until(() => fences.length > 0);
  await m.exits(0, ...backup(m));
  await m.wait(first.close());
  assert.match(await m.exits(0, ...restore(m)), /dataDir/);
  m.slowDown();
  const options = { ...m.member(1, 1), id: undefined, address: m.peer(1), storage: undefined, dataDir: m.path(1) };
  const { node } = await m.own(raft.runOnLeader(options, job));
  await m.until(() => fences.length > 1);
  assertRising(fences);
  assert.notEqual(node.status().epoch, 0);
});

program("a backup of startNode restores into DIR/raft", async (m) => {
  const node = await m.node(1, { monitor: m.http(1) }, 1);
  right(await m.wait(node.propose(7)));
  await m.exits(0, ...backup(m));
  await m.wait(node.close());
  await m.exits(0, ...restore(m));
  m.slowDown();
  const restored = await m.node(1, { storage: raft.fileStorage(m.path("1/raft")), requestTimeoutMs: 300_000 }, 1);
  assert.equal(right(await m.wait(restored.read(null))), 7);
});

program("backup never overwrites a file, and restore refuses a damaged file or a directory in use", async (m) => {
  const store = await m.store(1, undefined, { monitor: m.http(1) }, 1);
  await m.wait(store.dispatch("x".repeat(1_000)));
  m.file("taken", "mine");
  await m.exits(2, ...backup(m, 1, "taken"));
  assert.equal(Deno.readTextFileSync(m.path("taken")), "mine");
  await m.exits(1, ...backup(m, 2));
  await m.exits(0, ...backup(m));
  assert.match(await m.exits(0, "backup", "--help"), /--wait-seconds[^-]*1800/);
  const bytes = Deno.readFileSync(m.path("backup"));
  Deno.writeFileSync(m.path("short"), bytes.subarray(0, -1));
  Deno.writeFileSync(m.path("flipped"), bytes.with(bytes.length >> 1, ~bytes[bytes.length >> 1]));
  for (const file of ["short", "flipped", "taken", "missing"]) await m.exits(2, ...restore(m, 1, 1, file));
  await m.exits(2, ...restore(m).filter((flag) => flag !== "--new-cluster"));
  await m.exits(2, ...restore(m, 2, 1));
  assert.deepEqual([1, 2, "backup.part"].filter((name) => existsSync(m.path(name))), []);
  Deno.mkdirSync(m.path("1/lost+found"), { recursive: true });
  m.file("1/.gitkeep", "");
  const own = m.file("1/notes.txt", "mine");
  await m.exits(2, ...restore(m));
  Deno.removeSync(own);
  await m.exits(0, ...restore(m));
  await m.exits(2, ...restore(m));
});

program("a program backs up its store and restores it without a server", async (m) => {
  const store = await m.store(1, undefined, {}, 1);
  await m.wait(store.dispatch("saved"));
  const snapshot = right(await m.wait(store.node.backup()));
  await m.wait(store.dispatch("later"));
  const bytes = new Uint8Array(snapshot.size);
  for (let at = 0; at < snapshot.size; at += snapshot.read(bytes.subarray(at, at + 64), at)) {
    await snapshot.prefetch?.(at);
  }
  snapshot.close();
  Deno.writeFileSync(m.path("backup"), bytes);
  await m.wait(store.close());
  const opened = right(raft.openBackup(raft.systemDisk(m.directory), "backup", raft.systemClock));
  right(await opened.verify());
  const member = { id: 1, members: new Map([[1, m.peer(1)]]), random: raft.systemRandom };
  right(await raft.restoreBackup(opened, raft.fileStorage(m.path(1)), member)());
  opened.close();
  assert.deepEqual(await m.wait((await m.store(1, undefined, m.onDisk(1), 1)).read()), ["saved"]);
});

program("a restored store can be recovered from one directory, and an emptied process joins it", async (m) => {
  const store = await m.store(1, undefined, { monitor: m.http(1) }, 1);
  await m.wait(store.dispatch("saved"));
  await m.exits(0, ...backup(m));
  await m.wait(store.close());
  for (const id of IDS) await m.exits(0, ...restore(m, id, 3));
  const stores = await m.three(idle, (id) => m.onDisk(id));
  await m.wait(stores[0].dispatch("restored"));
  const { fence } = await m.run(1);
  await m.all(stores.map((store) => store.close()));
  m.runs.length = 0;
  await m.exits(0, "recover", "--force-new-cluster", "--yes", "--id", "1", "--data", m.path(1));
  await m.store(1, idle, m.onDisk(1));
  assertRising([fence, (await m.run(1)).fence]);
  const joined = await m.store(2, idle, { ...m.onDisk("empty"), address: m.peer(2) });
  assert.deepEqual(await m.wait(joined.read()), ["saved", "restored"]);
});
