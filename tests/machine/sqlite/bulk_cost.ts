// Measures the bulk work of a machine in SQLite on real processes: a restore, a backup, a new member, a release with an
// index, and an erasure. docs/maintainers/benchmarks.md has the method. It needs Linux, `sqlite3`, and free space for 12
// times the database.
//
// deno run -A tests/machine/sqlite/bulk_cost.ts GIGABYTES [CHECKOUT]
//
// CHECKOUT is the release to measure, by default this one. With `BACKUP=FILE`, the database is built only if FILE is missing.
import fs from "node:fs";
import { tmpdir } from "node:os";
import { resolve } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { writeBackup } from "../../../effects/archive/backup_files.ts";
import { orNull } from "../../../effects/base/or_null.ts";
import { findDatabase } from "../../../effects/machine/sqlite/file/files.ts";
import { readChunks } from "../../../effects/machine/sqlite/file/snapshot_files.ts";
import { systemClock, systemDisk } from "../../../effects/mod.ts";
import { openBackupFile } from "../../../effects/runtime/backup/backup_file.ts";
import { readRecords } from "../../../effects/runtime/node/state/snapshot_contents.ts";
import { SystemState } from "../../../effects/runtime/node/state/system_state.ts";
import { Processes } from "./processes.ts";

const HERE = fileURLToPath(new URL(".", import.meta.url));
const GIGABYTES = Number(Deno.args[0] ?? 0.1);
const CHECKOUT = resolve(Deno.args[1] ?? `${HERE}/../../..`);
const DENO = [Deno.execPath(), "run", "-A", `--config=${CHECKOUT}/deno.json`];
const CLI = [...DENO, `${CHECKOUT}/effects/cli.ts`];

const numbers = (count: number): string =>
  `with recursive n(i) as (select 1 union all select i + 1 from n where i < ${count})`;

const LEDGER = `
  create table accounts (id integer primary key, name text not null, cents integer not null) strict;
  create table entries (
    id integer primary key, account integer not null references accounts,
    cents integer not null, time integer not null, note text not null
  ) strict;
  create index entries_account on entries (account);
  ${numbers(100_000)} insert into accounts select i, 'customer ' || i, 1000000 from n`;

const FILL = `
  pragma synchronous = off; pragma journal_mode = off; pragma cache_size = -200000;
  drop index entries_account;
  ${numbers(1e7 * GIGABYTES)} insert into entries
  select i, 1 + i * 7919 % 100000, i % 1000, 1800000000000 + i, hex(randomblob(32)) from n;
  create index entries_account on entries (account);
  pragma journal_mode = wal`;

const INDEX = "create index by_cents on entries (cents, time)";

/** The regular digests would add to whatever is measured. The comparison after a copy still runs. */
const QUIET = { integrityCheckMs: 86_400_000 };

/** In seconds, for all threads: of the process itself, or of its children that have ended. */
function cpuOf(pid: number, whose: "own" | "children" = "own"): number {
  const fields = fs.readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1].split(" ").map(Number);
  return (whose === "own" ? fields[11] + fields[12] : fields[13] + fields[14]) / 100;
}

/** How long the threads other than the main one have run or waited for a core, which on a busy machine is most of their time. */
function workerSecondsOf(pid: number): number {
  const threads = fs.readdirSync(`/proc/${pid}/task`).filter((thread) => thread !== `${pid}`);
  const times = threads.map((thread) => orNull(() => fs.readFileSync(`/proc/${pid}/task/${thread}/schedstat`, "utf8")));
  return times.flatMap((line) => line?.split(" ", 2) ?? []).reduce((sum, ns) => sum + Number(ns) / 1e9, 0);
}

/** Resolves with the command's CPU time. */
async function run([program, ...args]: readonly string[]): Promise<number> {
  const before = cpuOf(Deno.pid, "children");
  const { success } = await new Deno.Command(program, { args, stdout: "null", stderr: "inherit" }).output();
  if (!success) throw new Error(`${args.join(" ")} has failed.`);
  return cpuOf(Deno.pid, "children") - before;
}

/** This release's program on the library of `CHECKOUT`. */
function processesIn(root: string): Processes {
  for (const name of ["member.ts", "scripted.ts"]) {
    const source = fs.readFileSync(`${HERE}/${name}`, "utf8").replaceAll("../../../effects", `${CHECKOUT}/effects`);
    fs.writeFileSync(`${scratch}/${name}`, source);
  }
  return new Processes(root, () => [...DENO, `${scratch}/member.ts`]);
}

/** Fills the database in a small backup of `CHECKOUT` with `sqlite3`, which is ten times as fast as commands. */
async function buildBackup(path: string): Promise<void> {
  await using processes = processesIn(`${scratch}/seed`);
  const { monitor, peer } = processes.addresses[1];
  await processes.start(1, [LEDGER], { founders: { 1: peer } });
  await processes.send([]);
  await run([...CLI, "backup", `${scratch}/small.backup`, "--http", monitor]);
  const small = openBackupFile(systemDisk(scratch), "small.backup", systemClock);
  const chunks = small.chunks()[Symbol.asyncIterator]();
  const system = new SystemState();
  system.restore(await readRecords(chunks));
  const database = `${scratch}/seed.db`;
  await fs.promises.writeFile(database, { [Symbol.asyncIterator]: () => chunks });
  await run(["sqlite3", database, FILL]);
  await writeBackup(path, small.snapshot, system, readChunks(database));
  small.close();
  fs.rmSync(database);
}

class Measurement {
  readonly #processes: Processes;
  #longest = { seconds: 0, cpu: 0 };
  #isWriting = false;
  #writes: Promise<void> = Promise.resolve();

  constructor(processes: Processes) {
    this.#processes = processes;
  }

  /** One caller writes twice a second. */
  beginWrites(): void {
    this.#isWriting = true;
    this.#writes = (async () => {
      while (this.#isWriting) {
        const [began, before] = [performance.now(), this.#cpu()];
        await this.#processes.send([["update accounts set cents = cents + 1 where id = 1"]]);
        const seconds = (performance.now() - began) / 1_000;
        if (seconds > this.#longest.seconds) this.#longest = { seconds, cpu: Math.max(...this.#since(before)) };
        await delay(500);
      }
    })();
  }

  async endWrites(): Promise<void> {
    this.#isWriting = false;
    await this.#writes;
  }

  /** `work` resolves with the CPU time of its commands. What the nodes do afterwards, until they are idle, is listed apart. */
  async measure(name: string, work: () => Promise<number>): Promise<void> {
    const [began, before, term] = [performance.now(), this.#cpu(), await this.#term()];
    this.#longest = { seconds: 0, cpu: 0 };
    const commands = await work();
    const [seconds, nodes, after] = [(performance.now() - began) / 1_000, this.#since(before), this.#cpu()];
    await this.untilIdle();
    const figures = {
      seconds,
      cpu: nodes.reduce((sum, cpu) => sum + cpu, commands),
      commands,
      nodes,
      afterwards: this.#since(after),
      longestWrite: this.#longest.seconds,
      nodeCpuInIt: this.#longest.cpu,
      elections: term === 0 ? undefined : await this.#term() - term,
      load: Deno.loadavg()[0],
    };
    console.log(name, JSON.stringify(figures, (_, value) => typeof value === "number" ? +value.toFixed(1) : value));
    const warnings = this.#processes.lines.splice(0);
    if (figures.elections) console.log(warnings.join("\n"));
  }

  async untilIdle(): Promise<void> {
    const busy = (): number[] => [...this.#processes.children.values()].map(({ pid }) => workerSecondsOf(pid));
    for (let isIdle = false; !isIdle;) {
      const before = busy();
      await delay(3_000);
      isIdle = busy().every((seconds, i) => Math.abs(seconds - before[i]) < 1);
    }
  }

  /** By process id. */
  #cpu(): Map<number, number> {
    return new Map([...this.#processes.children.values()].map(({ pid }) => [pid, cpuOf(pid)]));
  }

  #since(before: ReadonlyMap<number, number>): number[] {
    return [...this.#cpu()].map(([pid, cpu]) => cpu - (before.get(pid) ?? 0));
  }

  async #term(): Promise<number> {
    const statuses = await Promise.all([...this.#processes.children.keys()].map((id) => this.#processes.status(id)));
    return Math.max(0, ...statuses.map((status) => status?.term ?? 0));
  }
}

async function measureAll(backup: string): Promise<void> {
  await using processes = processesIn(scratch);
  const { addresses } = processes;
  const measurement = new Measurement(processes);
  const ids = [1, 2, 3];
  const serves = (id: number): Promise<unknown> =>
    processes.until(`node ${id}`, async () => {
      await delay(200);
      return Object(await processes.ask(id, { type: "propose", command: [] }))._tag === "Right";
    }, 3_600_000);
  const leader = async (): Promise<number> => {
    const statuses = await Promise.all(ids.map((id) => processes.status(id)));
    return ids[statuses.findIndex((status) => status?.role === "leader")];
  };

  await measurement.measure("restore", async () => {
    const cluster = ids.map((id) => `${id}=${addresses[id].peer}`).join();
    const flags = ["--new-cluster", "--cluster", cluster];
    let cpu = 0;
    for (const id of ids) {
      cpu += await run([...CLI, "restore", backup, ...flags, "--id", `${id}`, "--data", `${scratch}/${id}`]);
    }
    await Promise.all(ids.map((id) => processes.start(id, [LEDGER], QUIET)));
    await Promise.all(ids.map(serves));
    return cpu;
  });
  measurement.beginWrites();
  try {
    const first = await leader();
    await measurement.measure(
      "backup",
      () => run([...CLI, "backup", `${scratch}/out`, "--http", addresses[first].monitor]),
    );
    fs.rmSync(`${scratch}/out`);

    await processes.start(4, [LEDGER], QUIET);
    await measurement.measure("new member", async () => {
      await processes.ask(first, { type: "add", id: 4, address: addresses[4].peer });
      return await serves(4).then(() => 0);
    });
    await processes.ask(first, { type: "remove", id: 4 });
    await processes.stop(4, "SIGKILL");
    const copy = findDatabase(`${scratch}/4/sqlite`);
    await run(["sqlite3", copy, "pragma journal_mode = delete"]);
    // The three nodes share this machine's cores, so their pause compares with three builds at once.
    for (const count of [1, 3]) {
      const files = Array.from({ length: count }, (_, i) => `${copy}.${i}`);
      for (const file of files) fs.copyFileSync(copy, file);
      await run(["sync"]);
      const [began, before] = [performance.now(), cpuOf(Deno.pid, "children")];
      await Promise.all(files.map((file) => run(["sqlite3", file, INDEX])));
      const figures = [(performance.now() - began) / 1_000, (cpuOf(Deno.pid, "children") - before) / count];
      const [seconds, cpuOfEach] = figures.map((figure) => +figure.toFixed(1));
      console.log(`sqlite3 builds the index in ${count} files`, JSON.stringify({ seconds, cpuOfEach }));
      for (const file of files) fs.rmSync(file);
    }
    fs.rmSync(`${scratch}/4`, { recursive: true });

    // Each node has finished its trial before the next one restarts. The last is a follower, so no transfer counts as an election.
    const deploy = (id: number): Promise<void> => processes.start(id, [LEDGER, INDEX], QUIET);
    const [second, last] = ids.filter((id) => id !== first);
    for (const id of [second, first]) {
      await processes.stop(id, "SIGTERM");
      await deploy(id);
      await measurement.untilIdle();
    }
    await processes.stop(last, "SIGTERM");
    await processes.send([]);
    await measurement.measure("index", async () => {
      await deploy(last);
      for (const id of ids) {
        await processes.until(
          "the switch",
          () => delay(200).then(async () => await processes.version(id) === 2),
          3_600_000,
        );
      }
      return 0;
    });

    if (!fs.existsSync(`${CHECKOUT}/effects/cli/cluster/erase.ts`)) return;
    await measurement.measure("erase", async () => {
      const result = await processes.ask(first, { type: "erase" });
      if (Object(result).right?.unfinished.length !== 0) throw new Error(JSON.stringify(result));
      return 0;
    });
  } finally {
    await measurement.endWrites();
  }
}

const scratch = fs.mkdtempSync(`${tmpdir()}/raftfold-bulk-`);
try {
  const backup = resolve(Deno.env.get("BACKUP") ?? `${scratch}/seed.backup`);
  if (!fs.existsSync(backup)) await buildBackup(backup);
  console.log(`${CHECKOUT}, with ${Math.round(fs.statSync(backup).size / 1e6)} MB. Times are in seconds.`);
  await measureAll(backup);
} finally {
  fs.rmSync(scratch, { recursive: true });
}
