// Archives of real processes: kills of all nodes, and a volume that hangs in each runtime.
import { assertEquals, assertLess } from "@std/assert";
import fs from "node:fs";
import process from "node:process";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { replayArchive } from "../../effects/archive/mod.ts";
import { sqliteMachineOf } from "../../effects/machine/sqlite/mod.ts";
import { seededRandom, silentLogger } from "../../effects/mod.ts";
import { CONFIG, succeed } from "../examples/service_cluster.ts";
import { LEDGER, Load, MEMBER, Processes } from "../machine/sqlite/processes.ts";
import { scripted } from "../machine/sqlite/scripted.ts";
import { tempDirectory } from "../support/directory.ts";
import { RELEASE, releaseTest, testsIf } from "../support/tiers.ts";
import { times } from "../support/times.ts";
import { hasRuntime, succeeds } from "./runtimes.ts";

const IDS = [1, 2, 3];

/** The keys of the transfers in the whole archive, which must have no gap, and the cluster's rows. */
async function transfersIn(directory: string, migrations: readonly string[]): Promise<ReadonlySet<unknown>> {
  const keys = new Set<unknown>();
  await replayArchive(sqliteMachineOf(scripted(...migrations), ":memory:"), directory, {
    logger: silentLogger,
    onCommand: ({ command, failure }) => failure === undefined && keys.add(command[0][1]),
  });
  return keys;
}

releaseTest(
  "kills of all nodes during a release leave no gap, and lose nothing that the metric has claimed",
  async () => {
    const directory = tempDirectory();
    const releases = [[LEDGER], [LEDGER, "create index by_key on transfers (key)"]];
    await using processes = new Processes(tempDirectory());
    processes.archive = { directory };
    await Promise.all(IDS.map((id) => processes.start(id, releases[0])));
    const random = seededRandom(1);
    const load = new Load(processes, random, 12);
    for (let round = 0; round < times(9, 3); round++) {
      const before = load.accepted.length;
      await processes.until("transfers", () => Promise.resolve(load.accepted.length > before + 50));
      await delay(1_000 * random.next());
      // A busy machine may stretch the two seconds, so the test waits for the files, and does not time them.
      const due = [...load.accepted];
      const applied = Math.max(...await Promise.all(IDS.map(async (id) => (await processes.status(id))?.applied ?? 0)));
      await processes.until("the archive", async () => await metric(processes, "raftfold_archive_index") >= applied);
      await Promise.all(IDS.map((id) => processes.stop(id, "SIGKILL")));
      const archived = await transfersIn(directory, releases[1]);
      assertEquals(due.filter((key) => !archived.has(key)), []);
      await Promise.all(IDS.map((id) => processes.start(id, releases[1])));
    }
    await processes.until("the switch", async () => await processes.version(1) === 2);
    await load.audit();
    for (const id of IDS) await processes.stop(id, "SIGTERM");
    assertEquals([...await transfersIn(directory, releases[1])].sort(), load.accepted.toSorted());
  },
);

async function metric(processes: Processes, name: string): Promise<number> {
  const text = await (await fetch(`http://${processes.addresses[1].monitor}/metrics`)).text();
  return Number(new RegExp(`^${name} (.*)$`, "m").exec(text)?.[1]);
}

const WORKER = fileURLToPath(new URL("../../effects/machine/sqlite/file/machine_worker.ts", import.meta.url));

/** Returns a directory with `member.js`. */
async function bundledMember(): Promise<string> {
  const cwd = tempDirectory();
  for (const [source, output] of [[MEMBER, "member.js"], [WORKER, "machine_worker.js"]]) {
    await succeed(cwd, Deno.execPath(), "bundle", CONFIG, "--platform=deno", `--output=${output}`, source);
  }
  fs.writeFileSync(`${cwd}/package.json`, '{ "type": "module" }');
  return cwd;
}

const canTrace = await succeeds("strace", "-o", "/dev/null", "true");

for (const [name, command] of Object.entries({ Deno: [Deno.execPath(), "run", "-A"], Node: ["node"], Bun: ["bun"] })) {
  const canRun = process.platform !== "win32" && await hasRuntime(name);
  testsIf(canRun && canTrace, RELEASE)(`in ${name}, the event loop makes no system call for the archive`, async () => {
    const cwd = await bundledMember();
    const directory = tempDirectory();
    // With -D, the node itself is the child. With -y, a line names the file of each descriptor.
    const strace = [
      "strace",
      "-D",
      "-f",
      "-y",
      "-s0",
      "--seccomp-bpf",
      "--trace=%file,%desc",
      "-A",
      "-o",
      `${cwd}/calls`,
    ];
    await using processes = new Processes(cwd, () => [...strace, ...command, `${cwd}/member.js`]);
    processes.archive = { directory };
    const files = () => fs.readdirSync(directory, { recursive: true, encoding: "utf8" });
    const mainThreads: number[] = [];
    // The upkeep after the second start merges the spans of the first.
    for (const suffix of [".recent", ".entries"]) {
      await processes.start(1, [LEDGER], { founders: { 1: processes.addresses[1].peer } });
      mainThreads.push(processes.children.get(1)!.pid);
      await processes.until(suffix, async () => {
        await processes.send([]);
        return files().some((file) => file.endsWith(suffix)) && files().length > (suffix === ".recent" ? 5 : 0);
      });
      await processes.stop(1, "SIGTERM");
    }
    const calls = fs.readFileSync(`${cwd}/calls`, "utf8").split("\n").filter((line) => line.includes(`${directory}/`));
    assertLess(30, calls.length);
    assertEquals(calls.filter((line) => mainThreads.includes(parseInt(line))).slice(0, 5), []);
  });

  testsIf(canRun, RELEASE)(`in ${name}, writes continue while a call to the archive's volume hangs`, async () => {
    const cwd = await bundledMember();
    const directory = tempDirectory();
    await using processes = new Processes(cwd, () => [...command, `${cwd}/member.js`]);
    processes.archive = { directory };
    await Promise.all(IDS.map((id) => processes.start(id, [LEDGER])));
    await processes.until("a base", async () => await metric(processes, "raftfold_archive_index") > 0);

    // Opening a named pipe blocks until it has a reader.
    const pipe = `${directory}/${fs.readdirSync(directory)[0]}/writing-1-1-recent.part`;
    await succeed(cwd, "mkfifo", `${directory}/pipe`);
    await processes.until("the pipe", () => fs.promises.link(`${directory}/pipe`, pipe).then(() => true, () => false));
    const load = new Load(processes, seededRandom(1), 4, 10);
    await processes.until("the alarm", async () => await metric(processes, "raftfold_archive_failed") === 1);
    await processes.until("its line", () => Promise.resolve(processes.lines.some((line) => line.includes("or hangs"))));
    const before = load.accepted.length;
    await load.audit(); // It asks node 1.
    assertLess(20, before);

    const reader = fs.openSync(pipe, fs.constants.O_RDONLY | fs.constants.O_NONBLOCK);
    await processes.until("the archive", async () => await metric(processes, "raftfold_archive_lag_seconds") === 0);
    fs.closeSync(reader);
    await processes.stop(1, "SIGTERM");
    const [folder] = fs.readdirSync(directory);
    for (const id of [2, 3]) await processes.stop(id, "SIGKILL");
    for (const file of fs.readdirSync(`${directory}/${folder}`)) {
      if (/-[23]\.recent$/.test(file)) fs.rmSync(`${directory}/${folder}/${file}`);
    }
    assertEquals([...await transfersIn(directory, [LEDGER])].sort(), load.accepted.toSorted());
  });
}
