import {
  assertEquals,
  assertGreater,
  assertLess,
  assertRejects,
  assertStringIncludes,
  assertThrows,
} from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import fs, { existsSync } from "node:fs";
import { stub } from "@std/testing/mock";
import { holdDirectory } from "../../../effects/embedded/jobs/standby.ts";
import { jobSettings } from "../../../effects/embedded/jobs/start_job_options.ts";
import { adviseOnJob, describeJob } from "../../../effects/runtime/status/describe_job.ts";
import {
  type Clock,
  DiskError,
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
import { LANDING, landingTest, releaseTest, testsIf } from "../../support/tiers.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { whileAdvancing } from "../../support/time.ts";
import { waitFor } from "../../support/wait.ts";

const test = testsThatNeed("read", "write");

function setUp() {
  const [clock, dataDir] = [new SimulatedClock(), tempDirectory()];
  const at = (date: number): Clock => ({
    now: () => clock.now(),
    date: () => date + clock.now(),
    after: (ms, callback) => clock.after(ms, callback),
    soon: (callback) => clock.soon(callback),
  });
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
    /** The same clock with another date. */
    at,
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

landingTest("a second call replaces the first, also from another copy of the module", async () => {
  const { events, fences, local, logged, runs, settle, work } = setUp();
  const copy = await import("../../../effects/embedded/jobs/start_job.ts?copy");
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
  assertEquals(
    logged.map((line) => line.split(",")[0]),
    Array(2).fill("error startJob was called again for the same directory"),
  );
});

landingTest("a local job starts and restarts without waiting for a tick", async () => {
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

landingTest("a standby is quiet and has no deadline", async () => {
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

landingTest("the screens name a local job and its process", async () => {
  const { local, runs, settle, work } = setUp();
  let attempts = 0;
  const job = startJob(
    local,
    (signal, fence) => attempts++ === 0 ? Promise.reject("no paper") : work("job")(signal, fence),
  );
  await runs(1);
  const status = job.node!.status().job!;
  const lines = [...describeJob({ ...status, stuck: [1] }), ...adviseOnJob({ ...status, stuck: [1] })];
  assertStringIncludes(lines[0], `The local job "reports" has been running in process ${Deno.pid} since`);
  assertStringIncludes(lines[1], "no paper");
  assertEquals(lines.filter((line) => line.includes("node")), []);
  await settle(job.close());
});

// ---- Reloads and second jobs ----

landingTest("a reload waits for a run that outlasts close, and says so", async () => {
  const { clock, events, local, logged, runs, settle, work } = setUp();
  const { promise: step, resolve: finishStep } = Promise.withResolvers<void>();
  const slow: LeaderJob = async (signal, fence) => {
    await work("job")(signal, fence);
    await step;
  };
  const first = startJob({ ...local, jobGraceMs: 100 }, slow);
  await runs(1);
  const second = startJob(local, slow);
  await settle(first.stopped);
  await clock.advance(6_000);
  assertEquals(events, ["job runs", "job returns"]);
  assertEquals(second.node, undefined, "it leaves the directory to healthy workers");
  assertStringIncludes(logged.join(), "the new job waits for it");
  finishStep();
  await runs(2);
  await settle(second.close());
});

landingTest("a reload waits only a minute for a run that never returns", async () => {
  const { clock, events, local, logged, runs, settle, work } = setUp();
  const endless: LeaderJob = async (signal, fence) => {
    await work("job")(signal, fence);
    await new Promise(() => {});
  };
  const options = { ...local, jobGraceMs: 100 };
  const first = startJob(options, endless);
  await runs(1);
  const second = startJob(options, endless);
  await settle(first.stopped);
  await clock.advance(55_000);
  assertEquals(events, ["job runs", "job returns"]);
  await clock.advance(5_000);
  assertStringIncludes(logged.join(), "so the new job starts beside it");
  await runs(2);
  await settle(second.close());
});

landingTest("after close has given up on a run that never returns, a new call runs the job", async () => {
  const { local, runs, settle, work } = setUp();
  for (const count of [1, 2]) {
    const job = startJob({ ...local, jobGraceMs: 100 }, async (signal, fence) => {
      await work("job")(signal, fence);
      await new Promise(() => {});
    });
    await runs(count);
    await settle(job.close());
  }
});

landingTest("every replacement of an open job is logged, but none of a closed one", async () => {
  const { local, logged, runs, settle, work } = setUp();
  const reports = (): number => logged.splice(0).filter((line) => line.includes("replaces the running one")).length;
  startJob(local, work("reports"));
  await runs(1);
  const second = startJob(local, work("mail"));
  await runs(2);
  assertEquals(reports(), 1);
  void second.close();
  await settle(startJob(local, work("mail")).close());
  assertEquals(reports(), 0);
});

// ---- Failing system calls ----

/** Makes every attempt at the lock fail with `code`, until it is disposed of. */
function failingLock(code: string): Disposable {
  const { statSync } = fs;
  const stat = (path: string, options: fs.StatSyncOptions) => {
    if (path.endsWith("/holder")) throw Object.assign(new Error(code), { code });
    return statSync(path, options);
  };
  return stub(fs, "statSync", stat as typeof statSync);
}

landingTest("a standby outlasts any shortage, and reports it once", async () => {
  const { clock, directory, local, logged, runs, settle, work } = setUp();
  const hold = await holdDirectory(directory, clock, new AbortController().signal);
  const job = startJob(local, work("standby"));
  {
    using _ = failingLock("EMFILE");
    await clock.advance(120_000);
  }
  assertEquals(logged.map((line) => line.includes("too many files open")), [true]);
  hold?.release();
  await runs(1);
  await settle(job.close());
});

test("another error rejects stopped if it lasts, or at once if the worker is misconfigured", async () => {
  const { clock, directory, local, work } = setUp();
  const hold = await holdDirectory(directory, clock, new AbortController().signal);
  let hasStopped = false;
  const job = startJob(local, work("standby"));
  job.stopped.catch(() => hasStopped = true);
  await clock.advance(1_000);
  using _ = failingLock("EACCES");
  await clock.advance(9_000);
  assertEquals(hasStopped, false);
  await clock.advance(4_000);
  await assertRejects(() => job.stopped, DiskError, "permission denied");
  await assertRejects(() => startJob(local, work("new")).stopped, DiskError, "permission denied");
  hold?.release();
});

landingTest("a member that cannot start for lack of descriptors is started again", async () => {
  const { clock, logged, runs, settle, shared, work } = setUp();
  const working = memoryNetwork(clock, seededRandom(1)).transport("a:1");
  const failures = [E.left({ type: "Bind", message: "Cannot listen: EMFILE" } as never)];
  const open: typeof working.open = async (...args) => failures.pop() ?? await working.open(...args);
  const job = startJob({ ...shared, cluster: ["a:1"], electionMs: 300, id: 1, transport: { open } }, work("job"));
  await runs(1);
  assertStringIncludes(logged.join(), "lacks file descriptors");
  await settle(job.close());
});

landingTest("a failed member keeps the lock until its run has returned", async () => {
  const { clock, directory, events, local, settle } = setUp();
  const { promise: step, resolve: finishStep } = Promise.withResolvers<void>();
  let signal: AbortSignal | undefined;
  const job = startJob(local, (given) => (signal = given, step));
  await settle(waitFor("the run", () => signal));
  using _ = stub(fs, "writeSync", () => {
    throw Object.assign(new Error("EIO"), { code: "EIO" });
  });
  void job.node?.changeMembers({ add: new Map([[2, "b:1"]]) });
  await settle(waitFor("the failure", () => signal?.aborted));
  const next = holdDirectory(directory, clock, new AbortController().signal).finally(() => events.push("free"));
  await clock.advance(3_000);
  assertEquals(events, []);
  finishStep();
  (await settle(next))?.release();
  await assertRejects(() => job.stopped);
});

// ---- A holder that only its note protects ----

for (const noticed of Deno.build.os === "linux" ? ["before its next write", "within a second"] : []) {
  landingTest(`a displaced holder stops ${noticed}, changes no file, says why and stands by`, async () => {
    const { clock, directory, events, local, logged, runs, settle, work } = setUp();
    const job = startJob(local, work("job"));
    await runs(1);
    // What a worker without locks does in another container once the note has expired.
    fs.writeFileSync(`${directory}/holder.db`, "");
    fs.unlinkSync(`${directory}/holder.note`);
    fs.writeFileSync(`${directory}/holder.note`, JSON.stringify({ kinds: [], pid: 1, pidNamespace: "another" }));
    const before = contentsOf(directory);
    if (noticed === "within a second") await clock.advance(1_000);
    else void job.node?.changeMembers({ add: new Map([[2, "b:1"]]) });
    await settle(waitFor("the member's end", () => job.node === undefined));
    assertEquals(events, ["job runs", "job returns"]);
    assertEquals(contentsOf(directory), before);
    assertStringIncludes(logged.join(), "Another worker has taken over");
    fs.unlinkSync(`${directory}/holder.note`);
    await runs(2);
    await settle(job.close());
  });
}

// ---- A lock that does not exclude ----

type Takeover = (directory: string, clock: Clock) => Promise<{ release(): void } | null>;

/** Takes the directory from a live holder, as a worker does whose lock does not meet the holder's. */
const TAKEOVERS: Readonly<Record<string, Takeover>> = {
  "this release": async (directory, clock) => {
    using _ = stub(Deno.FsFile.prototype, "tryLockSync", () => true);
    return await holdDirectory(directory, clock, new AbortController().signal);
  },
  "0.10.0 with the same process id": (directory) => {
    const note = `${directory}/holder.note`;
    fs.rmSync(note, { force: true });
    fs.writeFileSync(note, JSON.stringify({ pid: Deno.pid, pidNamespace: "", kinds: ["native"] }));
    fs.writeFileSync(`${directory}/holder`, `${Deno.pid}\n`);
    return Promise.resolve({ release: () => fs.unlinkSync(note) });
  },
};

function contentsOf(directory: string): readonly unknown[] {
  return fs.readdirSync(directory).map((name) => [name, fs.readFileSync(`${directory}/${name}`, "hex")]);
}

const testOnLinux = testsIf(Deno.build.os === "linux", LANDING);

for (const [release, takeOver] of Object.entries(TAKEOVERS)) {
  for (const noticed of ["before its next write", "within a second", "although its note was deleted earlier"]) {
    testOnLinux(`beside a second holder of ${release}, the first stops ${noticed}, and for good`, async () => {
      const { clock, directory, events, local, logged, runs, settle, work } = setUp();
      const job = startJob(local, work("job"));
      let hasStopped = false;
      void job.stopped.then(() => hasStopped = true);
      await runs(1);
      if (noticed.includes("deleted")) fs.unlinkSync(`${directory}/holder.note`);
      await clock.advance(1_000);
      const successor = await takeOver(directory, clock);
      const before = contentsOf(directory);
      if (noticed.includes("write")) void job.node?.changeMembers({ add: new Map([[2, "b:1"]]) });
      else await clock.advance(1_100).then(() => assertEquals(events, ["job runs", "job returns"]));
      await settle(waitFor("the member's end", () => job.node === undefined));
      assertEquals(contentsOf(directory), before);
      const reports = (): number => logged.filter((line) => line.includes("locks do not exclude")).length;
      assertEquals(reports(), 1);
      successor?.release();
      await clock.advance(660_000);
      assertEquals([events, hasStopped, reports()], [["job runs", "job returns"], false, 2]);
      assertEquals(existsSync(`${directory}/holder.note`), false);
      await job.close();
      await job.stopped;
    });
  }
}

testOnLinux("a holder whose successor has come and gone reads the directory again, and continues", async () => {
  const { clock, directory, events, fences, local, runs, settle, work } = setUp();
  const job = startJob(local, work("job"));
  await runs(1);
  (await TAKEOVERS["this release"](directory, clock))?.release();
  await runs(2);
  assertEquals(events, ["job runs", "job returns", "job runs"]);
  assertGreater(fences[1], fences[0]);
  await settle(job.close());
});

function replaceFile(path: string, text: string): void {
  fs.writeFileSync(`${path}.new`, text);
  fs.renameSync(`${path}.new`, path);
}

const touch = (path: string): void => fs.utimesSync(path, new Date(), new Date());

/** What backups, cleanups and synchronizers do to a note. `stale` is the note of an earlier holder. */
const ACCIDENTS: Readonly<Record<string, (note: string, lock: string, stale: string) => void>> = {
  "deleted": (note) => fs.unlinkSync(note),
  "replaced by a stale one": (note, _, stale) => replaceFile(note, stale),
  "replaced by other text": (note) => replaceFile(note, "{"),
  "replaced by its copy, beside a touched lock file": (note, lock) => {
    replaceFile(note, fs.readFileSync(note, "utf8"));
    touch(lock);
  },
  "overwritten together with the lock file": (note, lock, stale) => {
    fs.writeFileSync(note, stale);
    fs.writeFileSync(lock, `${Deno.pid}\n`);
  },
};

for (const [name, happen] of Object.entries(ACCIDENTS)) {
  testOnLinux(`a sole holder keeps its job when its note is ${name}`, async () => {
    const { clock, directory, events, local, logged, runs, settle, work } = setUp();
    const note = `${directory}/holder.note`;
    const earlier = await holdDirectory(directory, clock, new AbortController().signal);
    const stale = fs.readFileSync(note, "utf8");
    earlier?.release();
    const job = startJob(local, work("job"));
    await runs(1);
    happen(note, `${directory}/holder`, stale);
    await clock.advance(3_000);
    const added = await settle(job.node!.changeMembers({ learners: new Map([[2, "b:1"]]) }, { timeoutMs: 1e9 }));
    assertEquals([added._tag, events, logged.filter((line) => line.includes("worker"))], ["Right", ["job runs"], []]);
    await settle(job.close());
  });
}

// ---- Stray files ----

for (const hasLackedFlock of Deno.build.os === "linux" ? [false, true] : []) {
  landingTest(
    `a holder keeps the files of users beside its lock${hasLackedFlock ? ", also where it has a socket" : ""}`,
    async () => {
      const { directory, local, logged, runs, settle, work } = setUp();
      const strays = [
        ...["holder.bak", "holder.1", "holder.note.bak", "holder.note.1", "holder.db.bak", "holder-20270101.db"],
        ...["holder.sock", "holder.202701011200.sock", "holder.0123456789ab.sock.bak"],
      ];
      fs.mkdirSync(directory);
      for (const name of strays) fs.writeFileSync(`${directory}/${name}`, name);
      if (hasLackedFlock) fs.writeFileSync(`${directory}/holder.db`, "");
      for (const count of [1, 2]) {
        const job = startJob(local, work("job"));
        await runs(count);
        await settle(job.close());
      }
      assertEquals([strays.map((name) => fs.readFileSync(`${directory}/${name}`, "utf8")), logged], [strays, []]);
    },
  );
}

// ---- Older directories ----

const [DATE, HOUR_MS] = [Date.UTC(2030, 0), 3_600_000];

landingTest("a sole member's fence falls only if both its directory and its clock go back", async () => {
  const { at, directory, fences, local, runs, settle, work } = setUp();
  const runAt = async (hours: number): Promise<void> => {
    const job = startJob({ ...local, clock: at(DATE + hours * HOUR_MS) }, work("job"));
    await runs(fences.length + 1);
    await settle(job.close());
  };
  const rollBack = (): void => {
    fs.rmSync(directory, { recursive: true });
    fs.cpSync(`${directory}.copy`, directory, { recursive: true });
  };
  await runAt(0);
  fs.cpSync(directory, `${directory}.copy`, { recursive: true });
  await runAt(-1); // the first term that is a date
  await runAt(2);
  await runAt(1);
  rollBack();
  await runAt(3);
  fs.rmSync(directory, { recursive: true });
  await runAt(4);
  rollBack();
  await runAt(1);
  assertEquals(fences.slice(1).map((fence, i) => fence > fences[i]), [true, true, true, true, true, false]);
});

landingTest("a local job does not wait for its election timeout after its log was rebuilt", async () => {
  const { at, clock, directory, local, logged, runs, settle, work } = setUp();
  for (const count of [1, 2]) {
    const job = startJob({ ...local, clock: at(DATE) }, work("job"));
    await runs(count);
    await settle(job.close());
  }
  const segment = `${directory}/${fs.readdirSync(directory).filter((name) => name.endsWith(".seg")).sort()[0]}`;
  const bytes = Deno.readFileSync(segment);
  bytes[bytes.findLastIndex((byte) => byte !== 0) >> 1] ^= 0xff;
  Deno.writeFileSync(segment, bytes);
  const startedAt = clock.now();
  const job = startJob({ ...local, clock: at(DATE) }, work("job"));
  await runs(3);
  assertStringIncludes(logged.join(), "corrupt");
  assertLess(clock.now() - startedAt, 29_000);
  await settle(job.close());
});

releaseTest(
  "the fence of three members rises although they get older directories, and once all are deleted",
  async () => {
    const { at, clock, fences, runs, settle, shared, work } = setUp();
    const [cluster, data] = [["a:1", "b:1", "c:1"], `${shared.dataDir}/data`];
    const runAt = async (hours: number): Promise<number> => {
      const network = memoryNetwork(clock, seededRandom(hours));
      const common = { ...shared, clock: at(DATE + hours * HOUR_MS), cluster, electionMs: 300 };
      const jobs = cluster.map((address, i) =>
        startJob({ ...common, address, dataDir: `${data}/${i}`, transport: network.transport(address) }, work("job"))
      );
      const first = fences.length;
      await runs(first + 1);
      await settle(Promise.all(jobs.map((job) => job.close())));
      return fences[first];
    };
    await runAt(0);
    fs.cpSync(data, `${data}.copy`, { recursive: true });
    await runAt(1);
    const highest = await runAt(2);
    fs.rmSync(data, { recursive: true });
    fs.renameSync(`${data}.copy`, data);
    const afterRollback = await runAt(3);
    assertGreater(afterRollback, highest);
    fs.rmSync(data, { recursive: true });
    assertGreater(await runAt(4), afterRollback);
  },
);

// Windows cannot delete a directory with open files.
if (Deno.build.os !== "windows") {
  landingTest("after its directory is deleted, the job starts again with a higher fence", async () => {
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
