// Programs that keep files of their own in `dataDir`. raftfold neither reads, moves nor deletes them.
import assert from "node:assert/strict";
import { dirname } from "node:path";
import { type Machine, program } from "./machine.ts";
import { idle, IDS } from "./world.ts";

/** Ordinary names, and names that a later release might want for itself. */
const OWN_FILES = [
  ...[
    ".env",
    "app.db",
    "app.lock",
    "app.log",
    "config.json",
    "log.txt",
    "monday.backup",
    "snapshot.json",
    "upload.tmp",
  ],
  ...["VERSION", "LEFT", "REMOVED", "cluster.json", "id", "job", "members", "metadata", "premature", "state.json"],
  ...["kv/notes.txt", "raft/notes.txt", "tmp/part", "uploads/photo.png"],
];

function writeOwnFiles(m: Machine, id: number): void {
  for (const name of OWN_FILES) {
    Deno.mkdirSync(dirname(m.path(`${id}/${name}`)), { recursive: true });
    m.file(`${id}/${name}`, name);
  }
}

function assertOwnFiles(m: Machine, id: number): void {
  assert.deepEqual(OWN_FILES.map((name) => Deno.readTextFileSync(m.path(`${id}/${name}`))), OWN_FILES);
}

for (const isBefore of [true, false]) {
  program(
    `files that are written ${isBefore ? "before" : "after"} the first start survive compactions and restarts`,
    async (m) => {
      if (isBefore) writeOwnFiles(m, 1);
      for (const count of [1, 2, 3]) {
        const store = await m.store(1, idle, { ...m.onDisk(1), compaction: { keep: 0 } }, 1);
        assert.equal((await m.wait(store.dispatch("a"))).length, count);
        if (!isBefore && count === 1) writeOwnFiles(m, 1);
        await m.wait(store.node.compact());
        await m.wait(store.close());
      }
      assertOwnFiles(m, 1);
    },
  );
}

program("own files stay in place when a premature cluster gives way, and its monitors keep serving", async (m) => {
  const start = (id: number, size = 3) =>
    m.store(id, idle, { ...m.onDisk(id), address: m.peer(id), monitor: m.http(id) }, size);
  for (const id of IDS) writeOwnFiles(m, id);
  const alone = await start(1, 1);
  await m.wait(alone.dispatch("old").then(() => alone.close()));
  const added = [await start(2), await start(3)];
  assert.deepEqual(await m.wait(added[0].read()), []);
  await start(1);
  await m.until(() => added.every(({ state }) => state[0] === "old"));
  await m.eventually(async () => assert.deepEqual(await m.statuses(2, ["/ready"]), [200]));
  await m.wait(added[0].close());
  assert.deepEqual(await m.wait((await start(2)).read()), ["old"]);
  for (const id of IDS) assertOwnFiles(m, id);
  assert.match([...Deno.readDirSync(m.path(2))].map(({ name }) => name).join(), /\.premature-/);
});

program("own files may be added to a restored directory, which may then be moved", async (m) => {
  const store = await m.store(1, undefined, { monitor: m.http(1) }, 1);
  await m.wait(store.dispatch("saved"));
  await m.exits(0, "backup", m.path("backup"), "--http", m.http(1));
  await m.wait(store.close());
  await m.exits(
    0,
    "restore",
    m.path("backup"),
    "--new-cluster",
    "--id",
    "1",
    "--cluster",
    `1=${m.peer(1)}`,
    "--data",
    m.path(2),
  );
  writeOwnFiles(m, 2);
  Deno.renameSync(m.path(2), m.path(1));
  assert.deepEqual(await m.wait((await m.store(1, idle, m.onDisk(1), 1)).dispatch("new")), ["saved", "new"]);
  assertOwnFiles(m, 1);
});
