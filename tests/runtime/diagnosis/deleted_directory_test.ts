// The alarm for a data directory that disappears under a running node, on real files and in simulated time.
import { assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { fileURLToPath } from "node:url";
import { type Disk, fileStorage, memoryDisk, replicate, type Storage } from "../../../mod.ts";
import { tempDirectory } from "../../support/directory.ts";
import { right } from "../../support/either.ts";
import { LANDING, releaseTest, testsIf } from "../../support/tiers.ts";
import { runDeno } from "../../support/process.ts";
import { whileAdvancing } from "../../support/time.ts";
import { simulatedWorld } from "../../embedded/replicate/world.ts";
import { screenOf } from "../status/screen.ts";

// Windows does not let anybody delete or move the directory of an open file.
const test = testsIf(Deno.build.os !== "windows", LANDING);

const CONFIG = fileURLToPath(new URL("../../../deno.json", import.meta.url));

const ALARM = /data\s+directory\s+was\s+deleted/;

const remove = (path: string): void => Deno.removeSync(path, { recursive: true });

/** Starts a store, makes the change, and lets ten seconds pass. */
async function after(storage: Storage, change: () => void) {
  const { clock, errors, options } = simulatedWorld(1);
  const run = <A>(work: () => Promise<A>): Promise<A> => whileAdvancing(clock, work);
  const store = await run(() => replicate({ ...options(1), storage }, (sum: number, by: number) => sum + by, 0));
  await run(() => store.dispatch(5));
  change();
  await clock.advance(10_000);
  // Simulated time outruns a real fsync, which a node may report as a slow disk.
  const alarms = (): string[] => errors.filter((message) => ALARM.test(message));
  return { alarms, clock, run, store, [Symbol.asyncDispose]: () => run(() => store.close()) };
}

const LOSSES: Record<string, (path: string) => void> = {
  deleted: remove,
  emptied: (path) => [...Deno.readDirSync(path)].forEach(({ name }) => remove(`${path}/${name}`)),
  moved: (path) => Deno.renameSync(path, `${path}.old`),
  "replaced by a copy": (path) => {
    Deno.mkdirSync(`${path}.copy`);
    for (const { name } of Deno.readDirSync(path)) Deno.copyFileSync(`${path}/${name}`, `${path}.copy/${name}`);
    remove(path);
    Deno.renameSync(`${path}.copy`, path);
  },
};

for (const [name, lose] of Object.entries(LOSSES)) {
  test(`a data directory that is ${name} raises one alarm within ten seconds, and a backup still works`, async () => {
    const path = `${tempDirectory()}/data`;
    await using world = await after(fileStorage(path), () => lose(path));
    assertEquals(world.alarms().length, 1);
    assertMatch(world.alarms()[0], /data directory was deleted or moved.*Keep node 1 running.*`node\.backup\(\)`/);
    assertMatch(screenOf([world.store]), ALARM);
    const backup = right(await world.run(() => world.store.node.backup()));
    assertEquals(backup.snapshot.index, world.store.node.status().applied);
    backup.close();
    assertEquals(await world.run(() => world.store.read()), 5);
  });
}

test("the alarm ends when a moved directory returns", async () => {
  const path = `${tempDirectory()}/data`;
  await using world = await after(fileStorage(path), () => LOSSES.moved(path));
  Deno.renameSync(`${path}.old`, path);
  await world.clock.advance(10_000);
  assertEquals([world.alarms().length, world.store.node.journal.alarms()], [1, []]);
});

test("a deleted link raises no alarm, unlike a link that now leads to another directory", async () => {
  for (const isReplaced of [false, true]) {
    const link = `${tempDirectory()}/data`;
    Deno.symlinkSync(tempDirectory(), link);
    await using world = await after(fileStorage(link), () => {
      Deno.removeSync(link);
      if (isReplaced) Deno.symlinkSync(tempDirectory(), link);
    });
    assertEquals(world.alarms().length, Number(isReplaced));
  }
});

test("the alarm waits two seconds, in which startJob closes its node and gives its own advice", async () => {
  const path = `${tempDirectory()}/data`;
  await using world = await after(fileStorage(path), () => {});
  for (let checks = 0; checks < 2; checks++) {
    LOSSES.moved(path);
    await world.clock.advance(1_900);
    Deno.renameSync(`${path}.old`, path);
    await world.clock.advance(3_100);
  }
  assertEquals(world.alarms(), []);
});

test("a custom disk, a deleted lock and a directory without access raise no alarm", async () => {
  const root = tempDirectory();
  const disk: Disk = memoryDisk();
  const harmless: [Storage, () => void][] = [
    [fileStorage(`${root}/absent`, { disk }), () => {}],
    [fileStorage(`${root}/unlocked`), () => remove(`${root}/unlocked/lock`)],
    [fileStorage(`${root}/closed`), () => Deno.chmodSync(`${root}/closed`, 0)],
  ];
  for (const [storage, change] of harmless) {
    await using world = await after(storage, change);
    assertEquals(world.alarms(), []);
    assertNotMatch(screenOf([world.store]), ALARM);
  }
  Deno.chmodSync(`${root}/closed`, 0o700);
});

releaseTest("narrow permissions raise no alarm, also if they are revoked, and do not hide a deletion", async () => {
  const root = tempDirectory();
  const program = `
    import { fileStorage, replicate } from "${new URL("../../../mod.ts", import.meta.url)}";
    import { SimulatedClock } from "${new URL("../../../effects/mod.ts", import.meta.url)}";
    const [clock, path] = [new SimulatedClock(), Deno.args[0]];
    const logger = { log: (_level, _text, fields) => fields?.code === "DirectoryDeleted" && console.log(fields.code) };
    const ticking = setInterval(() => clock.advance(5), 5);
    await replicate({ id: 1, cluster: ["127.0.0.1:0"], storage: fileStorage(path), clock, logger }, (sum) => sum, 0);
    clearInterval(ticking);
    await clock.advance(10_000);
    console.log("started");
    if (Deno.args[1] === "delete") Deno.removeSync(path, { recursive: true });
    else Deno.permissions.revokeSync({ name: "read", path });
    await clock.advance(10_000);
    Deno.exit();`;
  Deno.writeTextFileSync(`${root}/main.js`, program);
  for (const [action, expected] of [["revoke", "started\n"], ["delete", "started\nDirectoryDeleted\n"]]) {
    const path = `${root}/${action}`;
    Deno.mkdirSync(path);
    const flags = ["-q", "--no-prompt", `--config=${CONFIG}`, `-R=${path}`, `-W=${path}`, "-N=127.0.0.1"];
    const { stderr, stdout } = await runDeno(["run", ...flags, `${root}/main.js`, path, action]);
    assertEquals(stdout, expected, stderr);
  }
});

releaseTest(
  "a file with a relative path counts as deleted only if neither that path nor the absolute one finds it",
  async () => {
    const root = tempDirectory();
    const source = (path: string): URL => new URL(`../../../effects/${path}`, import.meta.url);
    const program = `
    import { fileStorage } from "${source("mod.ts")}";
    import { sqliteStore } from "${source("kv/mod.ts")}";
    import { stateAbilities } from "${source("machine/abilities.ts")}";
    import { storageAbilities } from "${source("runtime/storage/abilities.ts")}";
    const [storage, store] = [await fileStorage("data/raft").open(), await sqliteStore({ folder: "data/kv" })];
    const parts = [storageAbilities(storage.right), stateAbilities(store.right.durability)];
    const report = (what) => console.log(what, ...parts.map((part) => part.isUnlinked()));
    Deno.renameSync("../app", "../moved");
    report("working directory renamed:");
    Deno.renameSync("../moved", "../app");
    Deno.chdir("..");
    report("working directory changed:");
    Deno.removeSync("app/data", { recursive: true });
    report("deleted:");
    Deno.exit();`;
    Deno.mkdirSync(`${root}/app`);
    Deno.writeTextFileSync(`${root}/main.js`, program);
    const { stderr, stdout } = await runDeno(["run", "-qA", `--config=${CONFIG}`, "../main.js"], {
      cwd: `${root}/app`,
    });
    assertEquals(stdout.trim().split("\n"), [
      "working directory renamed: false false",
      "working directory changed: false false",
      "deleted: true true",
    ], stderr);
  },
);
