// A job has one holder and a rising fence, whatever a deploy does to its workers and its directory.
import { assert, assertEquals, assertGreater, assertLessOrEqual, assertThrows } from "@std/assert";
import { setTimeout as delay } from "node:timers/promises";
import { seededRandom } from "../../../mod.ts";
import { longTest } from "../../support/long.ts";
import { isFullRun, times } from "../../support/times.ts";
import { checkRuns, Deploy, failing, FAULTS, SYSTEM_CALLS } from "./deploy_faults.ts";
import type { Event } from "./faulty_worker.ts";
import { INSTALLED_RUNTIMES, type Runtime, testInRuntimes } from "./runtimes.ts";

Deno.test("the check of a deploy finds an overlap, a fence that does not rise, and a worker that gives up", () => {
  const run = (worker: string, value: number): Event => ({ type: "run", value, worker });
  const [returned, reload]: Event[] = [{ type: "returned", worker: "a" }, { type: "reload", worker: "a" }];
  assertEquals(checkRuns([run("a", 1), returned, run("b", 2)]), { excused: 0, running: 1 });
  assertEquals(checkRuns([run("a", 1), reload, run("b", 2)]), { excused: 1, running: 2 });
  assertThrows(() => checkRuns([run("a", 1), run("b", 2)]), Error, "overlaps");
  assertThrows(() => checkRuns([run("a", 1), { type: "starting", worker: "b" }]), Error, "overlaps");
  assertThrows(() => checkRuns([run("a", 1), reload, run("a", 2)]), Error, "overlaps");
  assertThrows(() => checkRuns([run("a", 1), returned, run("b", 1)]), Error, "does not rise");
  assertThrows(() => checkRuns([{ type: "rejected", worker: "a" }]), Error, "gave up");
});

async function tryFaults(runtime: Runtime, seed: number, names: readonly string[]): Promise<void> {
  const random = seededRandom(seed);
  const shuffled = names.map((name) => ({ name, rank: random.next() })).sort((a, b) => a.rank - b.rank);
  await using deploy = new Deploy(runtime);
  try {
    await Promise.all([{}, { isIsolated: true }, { threads: 2 }].map((traits) => deploy.start(traits)));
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

const ALL_FAULTS = [...Object.keys(FAULTS), ...SYSTEM_CALLS];

const SHORT_FORM: Readonly<Record<Runtime, readonly string[]>> = {
  deno: ["replace during a block", "roll back", "use up the descriptors"],
  node: ["close", "delete during a block", "flock"],
  bun: ["delete", "open", "reload during a slow step"],
};

// The workers mostly wait, so the runtimes run side by side.
for (let seed = 1; seed <= times(2, 1) && Deno.build.os !== "windows"; seed++) {
  longTest(`startJob survives the faults of deploys (seed ${seed})`, async () => {
    // Outside Linux, Node and Bun cannot wait for the holder of a deleted directory.
    const runtimes = INSTALLED_RUNTIMES.filter((runtime) => runtime === "deno" || Deno.build.os === "linux");
    const results = await Promise.allSettled(
      runtimes.map((runtime, i) => tryFaults(runtime, 10 * seed + i, isFullRun ? ALL_FAULTS : SHORT_FORM[runtime])),
    );
    for (const result of results) if (result.status === "rejected") throw result.reason;
  });
}

for (const role of Deno.build.os === "linux" ? ["standby", "holder"] : []) {
  testInRuntimes(`startJob: a ${role} without flock is excluded across containers`, async (runtime) => {
    await using deploy = new Deploy(runtime);
    for (const lacksFlock of [role === "holder", role === "standby"]) {
      await deploy.start({ isIsolated: true, lacksFlock });
      await deploy.settle();
    }
    await delay(1_000); // time for the standby to run wrongly
    const { holder } = deploy;
    await deploy.untilNextRun(() => deploy.order(holder, { type: "close" }));
    assertGreater(deploy.holder, holder);
  }, isFullRun ? ["node", "bun"] : ["node"]);
}

if (Deno.build.os === "linux" && INSTALLED_RUNTIMES.includes("bun")) {
  longTest("in Bun, a thread that has met a shortage of descriptors frees the lock when it ends", async () => {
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
