// Both shells keep writing to their directory when the path that named it no longer leads there.
import { assertEquals } from "@std/assert";
import { cpSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { stateAbilities } from "../../../effects/machine/abilities.ts";
import { storageAbilities } from "../../../effects/runtime/storage/abilities.ts";
import { fileStorage } from "../../../effects/runtime/storage/file_storage.ts";
import { sqliteStore } from "../../../effects/kv/store/sqlite_store.ts";
import { tempDirectory } from "../../support/directory.ts";
import { right } from "../../support/either.ts";
import { runDeno } from "../../support/process.ts";
import { LANDING, testsIf } from "../../support/tiers.ts";

// Windows does not let anybody delete or move a working directory.
const test = testsIf(Deno.build.os !== "windows", LANDING);

const source = (path: string): URL => new URL(`../../../${path}`, import.meta.url);

/** Changes the working directory, so it runs in a process of its own. Prints what each change has done. */
const PROGRAM = `
  import { fileStorage, replicate } from "${source("mod.ts")}";
  import { openFileStorage } from "${source("effects/host/file/mod.ts")}";
  import { storageAbilities } from "${source("effects/runtime/storage/abilities.ts")}";
  import { snapshot } from "${source("tests/host/file/writes.ts")}";
  const changes = {
    "release deleted": (root) => Deno.removeSync(root + "/app", { recursive: true }),
    "link deleted": (root) => Deno.removeSync(root + "/app/data"),
    "working directory changed": (root) => Deno.chdir(root),
    "working directory renamed": (root) => Deno.renameSync(root + "/app", root + "/old"),
  };
  for (const [name, change] of Object.entries(changes)) {
    const root = Deno.makeTempDirSync({ dir: Deno.args[0] });
    const isLinked = name.endsWith("deleted");
    Deno.mkdirSync(root + "/app");
    Deno.mkdirSync(root + (isLinked ? "/shared" : "/app/data"));
    if (isLinked) Deno.symlinkSync(root + "/shared", root + "/app/data");
    Deno.chdir(root + "/app");
    const host = await openFileStorage("data/host.jsonl", { isNew: true });
    const { right: log } = await fileStorage("data/log").open();
    const options = { id: 1, cluster: ["127.0.0.1:0"], dataDir: "data/store", logger: { log() {} }, electionMs: 200 };
    const store = await replicate(options, (sum, by) => sum + by, 0);
    await store.dispatch(1);
    change(root);
    await host.write(snapshot(1, "state"));
    await store.node.compact();
    await store.dispatch(2);
    const isLost = storageAbilities(log).isUnlinked();
    await Promise.all([host.close(), log.close(), store.close()]);

    Deno.chdir(root + (isLinked ? "/shared" : name.endsWith("renamed") ? "/old/data" : "/app/data"));
    const reopened = await openFileStorage("host.jsonl", { isNew: false });
    const restarted = await replicate({ ...options, dataDir: "store" }, (sum, by) => sum + by, 0);
    const snapshots = [...Deno.readDirSync("store")].filter(({ name }) => name.endsWith(".snapshot"));
    console.log(name, (await reopened.read()).length, snapshots.length, await restarted.read(), isLost);
    await Promise.all([reopened.close(), restarted.close()]);
  }`;

test("snapshots outlast a deleted link, and a working directory that is deleted, changed or renamed", async () => {
  const root = tempDirectory();
  Deno.writeTextFileSync(`${root}/main.js`, PROGRAM);
  const config = `--config=${fileURLToPath(source("deno.json"))}`;
  const { stderr, stdout } = await runDeno(["run", "-qA", config, `${root}/main.js`, root]);
  const changes = ["release deleted", "link deleted", "working directory changed", "working directory renamed"];
  assertEquals(stdout.trim().split("\n"), changes.map((name) => `${name} 1 1 3 false`), stderr);
});

test("a log and an SQLite store notice that their directory was swapped for a copy, and that it was put back", async () => {
  const root = tempDirectory();
  const log = right(await fileStorage(`${root}/data/raft`).open());
  const store = right(await sqliteStore({ folder: `${root}/data/kv` }));
  const areUnlinked = () => [storageAbilities(log).isUnlinked(), stateAbilities(store.durability).isUnlinked()];
  try {
    await delay(20); // file times have a resolution of a few milliseconds
    cpSync(`${root}/data`, `${root}/copy`, { recursive: true, preserveTimestamps: true });
    assertEquals(areUnlinked(), [false, false]);
    Deno.renameSync(`${root}/data`, `${root}/old`);
    Deno.renameSync(`${root}/copy`, `${root}/data`);
    assertEquals(areUnlinked(), [true, true]);
    Deno.renameSync(`${root}/data`, `${root}/copy`);
    Deno.renameSync(`${root}/old`, `${root}/data`);
    assertEquals(areUnlinked(), [false, false]);
  } finally {
    await Promise.all([log.close(), store.close()]);
  }
});

test("an SQLite store tells a deleted link from a deleted directory", async () => {
  const [shared, release] = [tempDirectory(), tempDirectory()];
  Deno.symlinkSync(shared, `${release}/data`);
  const store = right(await sqliteStore({ folder: `${release}/data/kv` }));
  try {
    Deno.removeSync(`${release}/data`);
    assertEquals(stateAbilities(store.durability).isUnlinked(), false);
    Deno.removeSync(`${shared}/kv`, { recursive: true });
    assertEquals(stateAbilities(store.durability).isUnlinked(), true);
  } finally {
    await store.close();
  }
});
