// A job has one holder and a rising fence, whatever a deploy does to its workers and its directory.
//
// An overlap of two runs is excused in two cases:
// - A worker was reloaded during a run that outlasts `jobGraceMs`. Another worker may then start a run beside it, but
//   the reloaded worker may not. The test does not check that the other worker has waited that long.
// - The running worker has neither a common lock nor a socket, so a standby can displace it while it is paused.
//
// A seed may have one excused overlap for each slow reload, and the test without sockets must have exactly one.
//
// The test runs real workers of `startJob` in Deno, Node and Bun under seeded kills, failing system calls and changes
// of their directory. It checks that runs do not overlap, that fences rise, that only the holder writes to the log, and
// that the job runs again.
import {
  assert,
  assertEquals,
  assertFalse,
  assertGreater,
  assertLessOrEqual,
  assertStringIncludes,
  assertThrows,
} from "@std/assert";
import { setTimeout as delay } from "node:timers/promises";
import { seededRandom } from "../../../mod.ts";
import { releaseTest } from "../../support/tiers.ts";
import { isFullRun, times } from "../../support/times.ts";
import { checkRuns, Deploy, failing, FAULTS, SYSTEM_CALLS, type Traits } from "./deploy_faults.ts";
import type { Event } from "./faulty_worker.ts";
import { INSTALLED_RUNTIMES, type Runtime, testInRuntimes } from "../replicate/runtimes.ts";

Deno.test("the check of a deploy finds an overlap, a fence that does not rise, a second writer and a worker that gives up", () => {
  const run = (worker: string, value: number): Event => ({ type: "run", value, worker });
  const [returned, reload]: Event[] = [{ type: "returned", worker: "a" }, { type: "reload", worker: "a" }];
  assertEquals(checkRuns([run("a", 1), returned, run("b", 2)]), { excused: 0, running: 1 });
  assertEquals(checkRuns([run("a", 1), reload, run("b", 2)]), { excused: 1, running: 2 });
  assertThrows(() => checkRuns([run("a", 1), run("b", 2)]), Error, "overlaps");
  assertThrows(() => checkRuns([run("a", 1), { type: "starting", worker: "b" }]), Error, "overlaps");
  assertThrows(() => checkRuns([run("a", 1), reload, run("a", 2)]), Error, "overlaps");
  assertThrows(() => checkRuns([run("a", 1), returned, run("b", 1)]), Error, "does not rise");
  assertThrows(() => checkRuns([{ type: "rejected", worker: "a" }]), Error, "gave up");
  const [exposed, wrote] = (["exposed", "wrote"] as const).map((type) => ({ type, worker: "a" }));
  assertEquals(checkRuns([exposed, run("a", 1), run("b", 2)]), { excused: 1, running: 2 });
  assertThrows(() => checkRuns([{ type: "starting", worker: "b" }, wrote]), Error, "writes to the log of b");
});

/** The workers of a deploy, and the directory in which they run. */
interface Fleet {
  readonly workers: readonly Traits[];
  readonly subdirectory?: string;
}

const WITH_LOCKS: Fleet = { workers: [{}, { isIsolated: true }, { threads: 2 }] };

async function tryFaults(runtime: Runtime, seed: number, names: readonly string[], fleet: Fleet): Promise<void> {
  const random = seededRandom(seed);
  const shuffled = names.map((name) => ({ name, rank: random.next() })).sort((a, b) => a.rank - b.rank);
  await using deploy = new Deploy(runtime, fleet.subdirectory);
  try {
    await Promise.all(fleet.workers.map((traits) => deploy.start(traits)));
    await deploy.settle();
    for (const { name } of shuffled) {
      deploy.history.push(name);
      await (FAULTS[name] ?? failing(name))(deploy, random);
      await deploy.settle();
    }
    // Every worker must still be able to take over.
    while (deploy.workers.length > 2) await deploy.untilNextRun(() => deploy.kill(deploy.holder));
    const { events } = deploy;
    assertLessOrEqual(checkRuns(events).excused, names.filter((name) => name.startsWith("reload")).length);
    for (const call of ["flock", "open", "stat"].filter((call) => names.includes(call))) {
      assert(events.some(({ type, value }) => type === "injected" && value === call), `${call} never failed`);
    }
  } catch (cause) {
    throw new Error(`Seed ${seed} failed in ${deploy.describe()}`, { cause });
  }
}

/** The workers mostly wait, so their runs can share the machine. Each ends before the first failure is thrown. */
async function sideBySide(runs: readonly Promise<void>[]): Promise<void> {
  for (const result of await Promise.allSettled(runs)) if (result.status === "rejected") throw result.reason;
}

const ALL_FAULTS = [...Object.keys(FAULTS), ...SYSTEM_CALLS];

const SHORT_FORM: Readonly<Record<Runtime, readonly string[]>> = {
  deno: ["replace during a block", "roll back", "use up the descriptors"],
  node: ["close", "delete during a block", "flock"],
  bun: ["delete", "open", "reload during a slow step"],
};

for (let seed = 1; seed <= times(2, 1) && Deno.build.os !== "windows"; seed++) {
  releaseTest(`startJob survives the faults of deploys (seed ${seed})`, async () => {
    // Outside Linux, Node and Bun cannot wait for the holder of a deleted directory.
    const runtimes = INSTALLED_RUNTIMES.filter((runtime) => runtime === "deno" || Deno.build.os === "linux");
    await sideBySide(
      runtimes.map((runtime, i) =>
        tryFaults(runtime, 10 * seed + i, isFullRun ? ALL_FAULTS : SHORT_FORM[runtime], WITH_LOCKS)
      ),
    );
  });
}

// ---- Containers that share no lock ----

/** A container without `flock` and SQLite. */
const BARE: Traits = { isIsolated: true, lacksLocks: true };

const BARE_RUNTIMES = Deno.build.os === "linux" ? INSTALLED_RUNTIMES.filter((runtime) => runtime !== "deno") : [];

const BARE_SHORT_FORM: Readonly<Record<string, readonly string[]>> = {
  node: ["block", "delete the socket", "kill before slow standbys"],
  bun: ["pause", "delete during a block"],
};

if (BARE_RUNTIMES.length > 0) {
  releaseTest(
    "without a common lock, a job has one holder however long it blocks",
    () =>
      sideBySide(BARE_RUNTIMES.map((runtime, i) => {
        const names = isFullRun
          ? [...Object.values(BARE_SHORT_FORM).flat(), "kill", "close"]
          : BARE_SHORT_FORM[runtime];
        // The address of a socket has room for 107 bytes.
        return tryFaults(runtime, i + 1, names, { subdirectory: "long".repeat(30), workers: [BARE, BARE, BARE] });
      })),
  );

  releaseTest(
    "a worker in Deno and one without locks each wait for the other's block, but not for its child",
    async () => {
      await using deploy = new Deploy(BARE_RUNTIMES[0]);
      for (const traits of [BARE, { isIsolated: true, runtime: "deno" } as const]) {
        await deploy.start(traits);
        await deploy.settle();
      }
      for (let round = 0; round < 2; round++) {
        await FAULTS.block(deploy, seededRandom(1));
        await deploy.order(deploy.holder, { type: "spawn" }, "done");
        await FAULTS.kill(deploy, seededRandom(1));
        await deploy.settle();
      }
    },
  );

  releaseTest("a holder without a socket stops once it is displaced, and leaves the log intact", async () => {
    await using deploy = new Deploy(BARE_RUNTIMES[0]);
    for (let count = 0; count < 2; count++) {
      await deploy.start({ ...BARE, lacksSockets: true });
      await deploy.settle();
    }
    const { holder } = deploy;
    await deploy.pause(holder, () => deploy.leapUntil(() => deploy.holder !== holder));
    await deploy.until("the end of the first run", (events) => checkRuns(events).running === 1);
    assertStringIncludes(deploy.log, "Another worker has taken over");
    await deploy.untilNextRun(() => deploy.order(deploy.holder, { type: "close" }));
    assertEquals([deploy.holder, checkRuns(deploy.events).excused], [holder, 1]);
    assertFalse(deploy.log.includes("corrupt"), deploy.log);
  });
}

for (const role of Deno.build.os === "linux" ? ["standby", "holder"] : []) {
  testInRuntimes(`startJob: a ${role} without flock is excluded across containers`, async (runtime) => {
    await using deploy = new Deploy(runtime);
    for (const lacksLocks of [role === "holder", role === "standby"]) {
      await deploy.start({ isIsolated: true, lacksLocks });
      await deploy.settle();
    }
    await delay(1_000); // time for the standby to run wrongly
    const { holder } = deploy;
    await deploy.untilNextRun(() => deploy.order(holder, { type: "close" }));
    assertGreater(deploy.holder, holder);
  }, isFullRun ? ["node", "bun"] : ["node"]);
}

if (Deno.build.os === "linux" && INSTALLED_RUNTIMES.includes("bun")) {
  releaseTest("in Bun, a thread that has met a shortage of descriptors frees the lock when it ends", async () => {
    await using deploy = new Deploy("bun");
    await Promise.all([deploy.start({ threads: 2 }), deploy.start({ threads: 2 })]);
    await deploy.settle();
    // Each round ends the thread that took over during the previous round's `EMFILE`.
    for (const call of ["lstat", "readFile", "lstat"]) {
      await failing(call)(deploy, { ...seededRandom(1), next: () => 0 });
      await deploy.settle();
    }
  });
}
