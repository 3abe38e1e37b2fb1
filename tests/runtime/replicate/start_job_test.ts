import { assertEquals, assertGreater, assertRejects, assertStringIncludes, assertThrows } from "@std/assert";
import { existsSync } from "node:fs";
import { holdDirectory } from "../../../effects/runtime/replicate/standby.ts";
import { jobSettings } from "../../../effects/runtime/replicate/start_job_options.ts";
import {
  type Clock,
  type LeaderJob,
  memoryNetwork,
  memoryStorage,
  seededRandom,
  SimulatedClock,
  StartFailure,
  startJob,
  type StartJobOptions,
  textLogger,
} from "../../../mod.ts";
import { tempDirectory } from "../../support/directory.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { whileAdvancing } from "../../support/time.ts";
import { waitFor } from "../../support/wait.ts";

const test = testsThatNeed("read", "write");

function setUp() {
  const [clock, dataDir] = [new SimulatedClock(), tempDirectory()];
  const [events, logged, fences]: [string[], string[], number[]] = [[], [], []];
  const shared = { clock, dataDir, logger: textLogger((line) => logged.push(line), { level: "warn" }) };
  const work = (name: string): LeaderJob => async (signal, fence) => {
    events.push(`${name} runs`);
    fences.push(fence);
    await new Promise<void>((resolve) => signal.addEventListener("abort", () => clock.after(50, resolve)));
    events.push(`${name} returns`);
  };
  const settle = <A>(promise: Promise<A>): Promise<A> => whileAdvancing(clock, () => promise);
  const runs = (count: number) => settle(waitFor(`run ${count}`, () => fences.length >= count));
  const directory = `${dataDir}/local-reports`;
  return {
    clock,
    directory,
    events,
    fences,
    local: { ...shared, local: "reports" },
    logged,
    runs,
    settle,
    shared,
    work,
  };
}

test("startJob throws for invalid options, before it creates anything", () => {
  const dataDir = `${tempDirectory()}/data`;
  const member = { address: "127.0.0.1:7001", cluster: ["127.0.0.1:7001"] };
  const mistakes: readonly (readonly [object, string])[] = [
    [{ cluster: undefined }, "either local"],
    [{ local: "" }, "local"],
    [{ local: "../up" }, "local"],
    [{ local: true }, "local"],
    [{ local: "a", ...member }, "cannot be combined with cluster"],
    [{ local: "a", address: member.address }, "cannot be combined with address"],
    [{ local: "a", dataDir: "" }, "dataDir"],
    [{ local: "a", electionMs: -1 }, "electionMs"],
    [{ local: "a", heartbeatMs: 30_000 }, "heartbeatMs"],
    [{ local: "a", logger: {} }, "logger"],
    [{ local: "a", monitor: 9001 }, "monitor"],
    [{ local: "a", closeOnSignal: "false" }, "closeOnSignal"],
    [{ cluster: [] }, "cluster must be"],
    [{ cluster: member.cluster }, "address must be"],
    [{ ...member, cluster: [""] }, "cluster"],
    [{ ...member, expect: 0 }, "expect"],
    [{ ...member, appVersion: -1 }, "appVersion"],
    [{ ...member, storage: memoryStorage() }, "instead of storage"],
    [{ ...member, id: 1, ephemeralMember: true }, "ephemeralMember"],
    [{ ...member, ephemeralMember: "true" }, "ephemeralMember"],
    [{ ...member, listen: "0.0.0.0:7001" }, "without certificates"],
  ];
  for (const [options, message] of mistakes) {
    const start = () => void startJob({ dataDir, ...options } as StartJobOptions, () => {}).close();
    assertThrows(start, StartFailure, message, message);
  }
  assertThrows(() => startJob({ local: "a", dataDir }, undefined as never), StartFailure, "job must be a function");
  assertEquals(existsSync(dataDir), false);
});

test("startJob's defaults yield to the program's options", () => {
  const timing = (options: object) => {
    const settings = jobSettings({ id: 1, cluster: ["127.0.0.1:7001"], ...options });
    assertStringIncludes(settings.dataDir.replaceAll("\\", "/"), "/.raftfold/job-1-7001");
    return [settings.electionMs, settings.heartbeatMs, settings.leaseEndsOnDisconnect];
  };
  assertEquals(timing({ electionMs: undefined }), [30_000, 1_000, true]);
  assertEquals(timing({ electionMs: 2_000, leaseEndsOnDisconnect: false }), [2_000, 200, false]);
  assertEquals(timing({ heartbeatMs: 50 }), [30_000, 50, true]);
});

test("a second call replaces the first, also from another copy of the module", async () => {
  const { events, fences, local, logged, runs, settle, work } = setUp();
  const copy = await import("../../../effects/runtime/replicate/start_job.ts?copy");
  const first = startJob(local, work("first"));
  await runs(1);
  assertEquals([first.isLeader, first.node?.id], [true, 1]);
  const skipped = copy.startJob(local, work("skipped"));
  const last = startJob(local, work("last"));
  await runs(2);
  await Promise.all([first.stopped, skipped.stopped, first.close()]);
  assertEquals([first.isLeader, first.node, last.isLeader], [false, undefined, true]);
  assertEquals(events, ["first runs", "first returns", "last runs"]);
  assertGreater(fences[1], fences[0]);
  await settle(last.close());
  assertEquals(logged, []);
});

test("a local job starts and restarts without waiting for a tick", async () => {
  const { clock: simulated, local, runs, settle, work } = setUp();
  // On a busy machine, the replay of the log outlasts its time slice.
  const random = seededRandom(1);
  let lagMs = 0;
  const clock: Clock = {
    now: () => simulated.now() + (lagMs += random.next() < 0.3 ? 0 : 10),
    after: (ms, callback) => simulated.after(ms, callback),
    soon: (callback) => simulated.soon(callback),
  };
  for (let count = 1; count <= 12; count++) {
    const job = startJob({ ...local, clock, electionMs: 1e8, heartbeatMs: 1e7 }, work("job"));
    await runs(count);
    await settle(job.close());
  }
});

test("jobs with different names share a dataDir, and Git ignores only their own directories", async () => {
  const { directory, local, runs, settle, work } = setUp();
  Deno.mkdirSync(`${local.dataDir}/local-mail/sources`, { recursive: true });
  const jobs = [startJob(local, work("reports")), startJob({ ...local, local: "mail" }, work("mail"))];
  await runs(2);
  assertEquals(jobs.map((job) => job.isLeader), [true, true]);
  assertEquals(Deno.readTextFileSync(`${directory}/.gitignore`), "*\n");
  for (const path of [".", "local-mail"]) assertEquals(existsSync(`${local.dataDir}/${path}/.gitignore`), false);
  await settle(Promise.all(jobs.map((job) => job.close())));
});

test("a standby is quiet and has no deadline", async () => {
  const { clock, directory, events, local, logged, runs, settle, work } = setUp();
  const hold = await holdDirectory(directory, clock, new AbortController().signal);
  const job = startJob(local, work("standby"));
  await clock.advance(120_000);
  assertEquals([events, logged, job.isLeader], [[], [], false]);
  hold?.release();
  await runs(1);
  await settle(job.close());
});

test("close cancels a start, at once or while it waits for peers", async () => {
  const { clock, events, logged, settle, shared, work } = setUp();
  const transport = memoryNetwork(clock, seededRandom(1)).transport("a:1");
  const options = { ...shared, address: "a:1", cluster: ["a:1", "b:1"], transport };
  await startJob(options, work("cancelled")).close();
  assertEquals([...Deno.readDirSync(shared.dataDir)], []);
  const job = startJob(options, work("waiting"));
  await settle(waitFor("the storage", () => existsSync(`${shared.dataDir}/lock`)));
  await settle(job.close());
  await job.stopped;
  assertEquals([events, logged.filter((line) => line.includes("cannot run"))], [[], []]);
});

test("a later failure is logged, rejects stopped, and frees the directory", async () => {
  const { directory, local, logged, runs, settle, work } = setUp();
  Deno.mkdirSync(`${directory}/lock`, { recursive: true });
  const job = startJob(local, work("failed"));
  await assertRejects(() => settle(job.stopped), StartFailure);
  await job.close();
  assertEquals(logged.length, 1);
  assertStringIncludes(logged[0], "cannot run its job");
  Deno.removeSync(`${directory}/lock`);
  const next = startJob(local, work("next"));
  await runs(1);
  await settle(next.close());
});

// Windows cannot delete a directory with open files.
if (Deno.build.os !== "windows") {
  test("after its directory is deleted, the job starts again with a higher fence", async () => {
    const { directory, events, fences, local, logged, runs, settle, work } = setUp();
    const job = startJob(local, work("job"));
    await runs(1);
    Deno.removeSync(directory, { recursive: true });
    await runs(2);
    assertEquals(events, ["job runs", "job returns", "job runs"]);
    assertGreater(fences[1], fences[0]);
    assertStringIncludes(logged.join(), "directory was deleted");
    await settle(job.close());
  });
}
