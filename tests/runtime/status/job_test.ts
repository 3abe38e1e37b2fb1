// What `status()`, the commands, the metrics and the log say about the job.
import { assert, assertEquals, assertLess, assertMatch, assertNotMatch, assertStringIncludes } from "@std/assert";
import { doctorCommand, statusCommand } from "../../../effects/cli/cluster/cluster_commands.ts";
import { type LogFields, type MemberOptions, replicate, seededRandom, type StoreJob } from "../../../effects/mod.ts";
import { type Clock, wait } from "../../../effects/base/clock/clock.ts";
import { reportOf } from "../../../effects/runtime/diagnosis/node_report.ts";
import { diagnoseReports } from "../../../effects/runtime/diagnosis/report_evidence.ts";
import { isRoutineMove } from "../../../effects/runtime/findings/move_reasons.ts";
import { adviseOnJob } from "../../../effects/runtime/status/describe_job.ts";
import { Machine } from "../../../effects/testing/sim/simulated_host/machine.ts";
import { Observer } from "../../../effects/testing/sim/observe/observer.ts";
import { CapturedOutput } from "../../cli/captured_output.ts";
import { right } from "../../support/either.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { simulatedWorld } from "../../embedded/replicate/world.ts";
import { servedJob } from "./served_job.ts";

/** Three stores on machines that can be paused, five seconds after their start. */
async function started(
  jobOf: (id: number, clock: Clock) => StoreJob<number, number> | undefined,
  more: (id: number) => Partial<MemberOptions> = () => ({}),
) {
  const world = simulatedWorld(3);
  const { clock, ids, options, run } = world;
  const observer = new Observer({ checks: [], cluster: { hosts: [] }, fail: (_, why) => assert(false, why) });
  const machines = ids.map((id) => new Machine(id, { clock, observer, random: seededRandom(id) }));
  const runs: { readonly node: number; readonly since: number }[] = [];
  const errors: LogFields[] = [];
  const stores = await run(Promise.all(ids.map((id) => {
    const [job, { settings }] = [jobOf(id, clock), machines[id - 1].boot(options(id).transport)];
    return replicate(
      {
        ...options(id),
        ...settings,
        ...more(id),
        logger: { log: (level, message, fields) => level === "error" && errors.push({ message, ...fields }) },
      },
      (sum: number, by: number) => sum + by,
      0,
      job && ((...given) => (runs.push({ node: id, since: settings.clock.date!() }), job(...given))),
    );
  })));
  await clock.advance(5_000);
  const job = (id: number) => stores[id - 1].node.status().job!;
  return {
    ...{ ...world, errors, job, machines, runs, stores },
    leader: () => runs.at(-1)!.node,
    /** Asserts the state and the numbers of failures and aborts on every node. */
    assertAll(...expected: readonly [string, number, number]): void {
      for (const { aborts, failures, state } of ids.map(job)) assertEquals([state, failures, aborts], [...expected]);
    },
  };
}

Deno.test("every node knows where and since when a job runs, and an early return or a transfer is no setback", async () => {
  const { assertAll, clock, errors, ids, job, leader, run, runs, stores } = await started(() => () => {});
  right(await run(stores[0].node.transferLeadership()));
  await clock.advance(1_500);
  assertAll("running", 0, 0);
  assertEquals([runs.length, errors], [2, []]);
  for (const { run } of ids.map(job)) {
    assertEquals(run?.node, leader());
    assertLess(Math.abs(run!.since - runs[1].since), 5);
  }
});

landingTest("a move to the only process with the job is not attributed to a priority", async () => {
  const { clock, run, stores } = await started((id) => id === 3 ? () => {} : undefined);
  await clock.advance(3_000);
  right(await run(stores[2].node.transferLeadership(1)));
  await clock.advance(8_000);
  const last = reportOf(stores[2].node).observations.findLast((one) => one.type === "Elected");
  assertEquals([last?.leader, last?.moveReason], [3, "JobAbsent"]);
});

landingTest("one failure is logged with its stack and causes, and is no alarm", async () => {
  let runs = 0;
  const { assertAll, errors, job } = await started(() =>
    function sendInvoices() {
      if (runs++ === 0) throw new Error("fetch failed", { cause: new Error("certificate has expired") });
    }
  );
  assertAll("running", 1, 0);
  assertEquals([errors[0].error, job(1).lastFailure?.reason], [
    "fetch failed",
    "fetch failed: certificate has expired",
  ]);
  assertMatch(String(errors[0].stack), /sendInvoices.*Caused by: Error: certificate has expired/s);
});

landingTest("a job is failing while each run throws, even after a long time, and recovers when one lasts", async () => {
  let isBroken = true;
  const { assertAll, clock } = await started((_, clock) => async (signal) => {
    await wait(15_000, clock, signal);
    if (isBroken) throw new Error("Out of paper.");
  });
  await clock.advance(57_000);
  assertAll("failing", 3, 0);
  isBroken = false;
  await clock.advance(20_000);
  assertAll("running", 3, 0);
});

landingTest("a pause beyond the lease is logged as an error, and repeated ones show as restarts", async () => {
  const { assertAll, clock, errors, job, leader, machines } = await started(() => () => {});
  for (const ms of [300, 4_000, 4_000, 4_000]) {
    const { gate } = machines[leader() - 1];
    gate.freeze();
    await clock.advance(ms);
    gate.thaw();
    await clock.advance(3_000);
  }
  assertAll("restarting", 0, 3);
  assertMatch(job(1).lastAbort!.reason, /event loop was blocked/);
  assertEquals(errors.map(({ message }) => /Another process may have run the job/.test(`${message}`)), [
    true,
    true,
    true,
  ]);
});

landingTest("one abort after a recovery is no alarm, and the advice does not blame the latest node", async () => {
  const { assertAll, clock, job, leader, machines } = await started(() => () => {});
  const pause = async (): Promise<void> => {
    const { gate } = machines[leader() - 1];
    gate.freeze();
    await clock.advance(4_000);
    gate.thaw();
    await clock.advance(3_000);
  };
  for (let i = 0; i < 3; i++) await pause();
  await clock.advance(30_000);
  await pause();
  assertAll("running", 0, 4);
  await pause();
  assertAll("restarting", 0, 5);
  assertNotMatch(adviseOnJob(job(1))[0], /node \d/);
});

releaseTest("a job that keeps failing on three nodes yields only notes, also when the journals overflow", async () => {
  const { clock, stores } = await started(() => () => Promise.reject(new Error("Out of paper.")));
  for (const ms of [10_000, 300_000]) {
    await clock.advance(ms);
    const findings = diagnoseReports(stores.map(({ node }) => reportOf(node)));
    assertLess(3, findings.length);
    assertEquals(findings.filter((one) => !isRoutineMove(one)), []);
  }
});

landingTest("an isolated leader reports its abort and its stuck run, but no overlap", async () => {
  const { clock, errors, isolate, job, leader } = await started(() => () => new Promise(() => {}));
  const id = leader();
  isolate(id);
  await clock.advance(7_000);
  const { lastAbort, run, state, stuck } = job(id);
  assertEquals([state, run, stuck, lastAbort?.reason], [
    "absent",
    undefined,
    [id],
    "no majority of the voters confirmed the lease in time",
  ]);
  assertEquals(errors.filter((fields) => "overdueMs" in fields), []);
});

landingTest("the job is absent when the only process that has it is down", async () => {
  const { clock, job, run, stores } = await started((id) => id === 1 ? () => {} : undefined);
  await run(stores[0].close());
  await clock.advance(3_000);
  for (const { reason, state } of [2, 3].map(job)) {
    assertMatch(`${state}: ${reason}`, /^absent: leader [23] has no job/);
  }
  assertEquals((await started(() => undefined)).job(1), undefined);
});

landingTest("a job that times out while it waits for a rollout has not failed", async () => {
  const { clock, job, runs } = await started(
    (id) => id === 1 ? (_signal, _fence, store) => store.dispatch(1, { timeoutMs: 500 }) : undefined,
    (id) => ({ appVersion: id === 1 ? 1 : 0 }),
  );
  await clock.advance(10_000);
  assertLess(3, runs.length);
  assertEquals(job(2).failures, 0);
});

landingTest(
  "a failing job is in the headlines and the metrics, but changes no probe or default exit code",
  async () => {
    await using served = await servedJob(1);
    const nodes = [served.addresses[0]];
    const assertScreens = async (headline: RegExp, requiredCode: number): Promise<void> => {
      for (const command of [statusCommand, doctorCommand]) {
        const output = new CapturedOutput();
        const codes = [await command.run({ nodes }, output), await command.run({ nodes, requireJob: true }, output)];
        assertMatch(output.lines.join("\n"), headline);
        assertEquals(codes, [0, requiredCode], output.lines[0]);
      }
    };
    await assertScreens(/^(Healthy|No problem).*\n *The job has been running on node \d since/, 0);
    await served.failWith(new Error("The password has expired."));
    await assertScreens(/^The job is failing\..*failed \d times .*: The password has expired\.\n/s, 1);
    const get = async (path: string): Promise<string> => await (await fetch(`http://${nodes[0]}${path}`)).text();
    assertStringIncludes(await get("/health"), '"healthy":true');
    assertMatch(await get("/metrics"), /job_state\{state="failing"\} 1.*\nraftfold_job_failures_total \d/s);
  },
);

releaseTest("doctor names the founder for which a new cluster waits, and exits with 1", async () => {
  await using served = await servedJob(3, 2);
  const output = new CapturedOutput();
  assertEquals(await doctorCommand.run({ nodes: [served.addresses[0]] }, output), 1, output.lines[0]);
  assertMatch(output.lines[0], /Node 1 waits for node 3 at 127\.0\.0\.1:3, because a new cluster begins only when/);
});

releaseTest(
  "doctor names a voter that has never been seen at once, but exits with 0 during a staggered start",
  async () => {
    await using served = await servedJob(3);
    await served.restore(2);
    const output = new CapturedOutput();
    assertEquals(await doctorCommand.run({ nodes: [served.addresses[0]] }, output), 0, output.lines[0]);
    assertMatch(output.lines[0], /^Node 3 is unreachable/);
  },
);

releaseTest("a job that blocks whichever process runs it is not moved around for ever", async () => {
  const { clock, leader, machines, runs } = await started(() => () => {});
  for (let i = 0; i < 60; i++) {
    const { gate } = machines[leader() - 1];
    gate.freeze();
    await clock.advance(560);
    gate.thaw();
    await clock.advance(1_000);
  }
  const nodes = runs.map(({ node }) => node).filter((node, i, all) => node !== all[i - 1]);
  assertEquals(nodes.length, 2, `it ran on ${nodes}`);
});

landingTest(
  "after a transfer to a paused process, the job goes to the third one at once, and the reason is true",
  async () => {
    for (const offset of [1, 2]) {
      const { clock, leader, machines, network, run, runs, stores } = await started(() => () => {});
      const [from, to] = [leader(), (leader() - 1 + offset) % 3 + 1];
      await clock.advance(95); // the target has just answered a heartbeat
      network.setFilter((_from, id, parcel) => {
        if (id === to && parcel.type === "Message" && parcel.message.type === "TimeoutNow") {
          machines[to - 1].gate.freeze();
        }
        return true;
      });
      await run(stores[from - 1].node.transferLeadership(to));
      await clock.advance(300);
      assertEquals(runs.map(({ node }) => node), [from, 6 - from - to]);
      const last = reportOf(stores[leader() - 1].node).observations.findLast((one) => one.type === "Elected");
      assertEquals(last?.moveReason, "LeaseRevoked");
    }
  },
);

landingTest("a dispatch that needs several slow entries is reported with its whole wait", async () => {
  const { clock, network, run, stores } = await started(() => undefined);
  network.set({ minDelayMs: 200, maxDelayMs: 200 });
  const began = clock.now();
  await run(Promise.all(stores.map((store) => store.dispatch(1, { timeoutMs: 30_000 }))));
  const waitedMs = clock.now() - began;
  const stalls = stores.flatMap(({ node }) => reportOf(node).observations).filter((one) => one.type === "Stalled");
  assertLess(Math.abs(Math.max(...stalls.map(({ longestMs }) => longestMs)) - waitedMs), 50);
});
