import { assert, assertEquals, assertLess, assertRejects } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { knownConfiguration, planRecovery, runRecovery } from "../../../effects/kv/operations/recover.ts";
import { memoryStorage, StartFailure } from "../../../effects/mod.ts";
import { wait } from "../../../effects/base/clock/clock.ts";
import { type LeaderJob, type MemberOptions, replicate, runOnLeader } from "../../../effects/embedded/mod.ts";
import { right } from "../../support/either.ts";
import { simulatedWorld } from "./world.ts";
import { LANDING } from "../../support/tiers.ts";
import { describe, it } from "../../support/bdd.ts";

async function started(job: LeaderJob = () => {}, world = simulatedWorld(3)) {
  const runs: { id: number; signal: AbortSignal; fence: number; overlaps: boolean }[] = [];
  const members = await world.run(Promise.all(world.ids.map((id) =>
    runOnLeader(world.options(id), (signal, fence) => {
      runs.push({ id, signal, fence, overlaps: runs.some((run) => !run.signal.aborted) });
      return job(signal, fence);
    })
  )));
  await world.clock.advance(10_000);
  return { ...world, members, runs };
}

describe("runOnLeader", () => {
  it("starts the job once, and moves it with a higher fence when the leader is partitioned", async () => {
    const { clock, isolate, runs } = await started();
    assertEquals(runs.map(({ signal }) => signal.aborted), [false]);
    isolate(runs[0].id);
    await clock.advance(10_000);
    assertEquals(runs.map(({ signal, overlaps }) => [signal.aborted, overlaps]), [[true, false], [false, false]]);
    assert(runs[1].fence > runs[0].fence, "the fence must increase");
  });

  it("shuts down once if the job's abort listener also closes its member", async () => {
    const { members: [member], run, runs } = await started(() => {}, simulatedWorld(1));
    const node = member.node as unknown as { closeAfter(work: unknown): Promise<void> };
    const closeAfter = node.closeAfter.bind(node);
    let shutdowns = 0;
    node.closeAfter = (work) => {
      shutdowns++;
      return closeAfter(work);
    };
    runs[0].signal.addEventListener("abort", () => member.close());
    await run(member.close());
    assertEquals(shutdowns, 1);
  });

  for (const size of [1, 3]) {
    it(`restarts a job that throws in a cluster of ${size}`, async () => {
      let calls = 0;
      const { errors, runs } = await started(
        () => calls++ === 0 && Promise.reject(new Error("failed")),
        simulatedWorld(size),
      );
      assertEquals(runs.map(({ signal }) => signal.aborted), [true, false]);
      assertEquals(runs[0].id === runs[1].id, size === 1);
      assertEquals(errors, ["The leader job failed and will be restarted."]);
    });
  }

  for (const healthy of [1, 2, 3]) {
    it(
      `settles on process ${healthy}, the only one where the job succeeds, although it has the lowest priority`,
      LANDING,
      async () => {
        const { clock, ids, options, run } = simulatedWorld(3);
        const starts: number[] = [];
        await run(
          Promise.all(ids.map((id) =>
            runOnLeader({ ...options(id), leaderPriority: id === healthy ? 0 : id }, () => {
              starts.push(id);
              if (id !== healthy) throw new Error("no credentials");
            })
          )),
        );
        await clock.advance(30_000);
        assertEquals(starts.splice(0).at(-1), healthy);
        await clock.advance(30_000);
        assertEquals(starts, []);
      },
    );
  }

  it("returns to the preferred processes a minute after it has failed on each of them", LANDING, async () => {
    const { clock, ids, options, run } = simulatedWorld(3, 2);
    const starts: number[] = [];
    const job = (id: number): void => {
      const isFirst = !starts.includes(id);
      starts.push(id);
      if (isFirst && id < 3) throw new Error("a passing failure");
    };
    await run(Promise.all(ids.map((id) => runOnLeader({ ...options(id), leaderPriority: +(id < 3) }, () => job(id)))));
    await clock.advance(20_000);
    assertEquals(starts.at(-1), 3);
    await clock.advance(60_000);
    assertLess(starts.at(-1) ?? 3, 3);
  });

  it("doubles the probation while the job keeps failing", async () => {
    const { clock, options, run } = simulatedWorld(1);
    let failures = 3;
    const { node } = await run(
      runOnLeader({ ...options(1), leaderPriority: 5, electionMs: 2_000, heartbeatMs: 1_000 }, () => {
        if (failures-- > 0) throw new Error("failed");
      }),
    );
    const priority = (): number | undefined => node.status().members[0].leaderPriority;
    await clock.runUntil(() => failures === 0, 20_000);
    await clock.advance(239_000);
    assertEquals(priority(), 0);
    await clock.advance(2_000);
    assertEquals(priority(), 5);
  });

  it("keeps a priority that is set during the probation", async () => {
    let calls = 0;
    const { clock, members: [{ node }] } = await started(() => calls++ === 0 && Promise.reject(), simulatedWorld(1));
    const priority = (): number | undefined => node.status().members[0].leaderPriority;
    node.setLeaderPriority(7);
    assertEquals(priority(), 7);
    await clock.advance(60_000);
    assertEquals(priority(), 7);
  });

  it("has a higher fence after the cluster is recreated, and after a restart from a snapshot", async () => {
    const { clock, options, run } = simulatedWorld(1);
    const fences: number[] = [];
    const recreated = memoryStorage();
    for (const storage of [options(1).storage, options(1).storage, recreated, recreated]) {
      const member = await run(runOnLeader({ ...options(1), storage }, (_, fence) => fences.push(fence)));
      await clock.advance(3_000);
      await run(member.node.compact().then(member.close));
    }
    const steps = fences.slice(1).map((fence, i) => fence - fences[i]);
    assertEquals(steps.map(Math.sign), [1, 1, 1]);
  });

  it("raises the fence across recoveries and recreations in any order", LANDING, async () => {
    const { clock, ids, options, run } = simulatedWorld(3);
    const fences: number[] = [];
    const runAll = async (all: readonly MemberOptions[]): Promise<void> => {
      const members = await run(Promise.all(all.map((one) => runOnLeader(one, (_, fence) => fences.push(fence)))));
      await clock.advance(5_000);
      await run(Promise.all(members.map(({ node }) => node.compact())));
      // Followers first, so that no other process starts the job.
      for (const member of members.toSorted((a, b) => +a.isLeader - +b.isLeader)) await run(member.close());
    };
    const recover = async (id: number): Promise<void> => {
      const opened = right(await options(id).storage.open());
      const plan = right(planRecovery(opened, knownConfiguration(opened.found, O.none)));
      await runRecovery(opened, plan, options(id).random, clock).then(() => opened.close());
      await runAll([options(id)]);
    };
    const recreate = () => runAll(ids.map((id) => ({ ...options(id), storage: memoryStorage() })));
    await runAll(ids.map(options));
    await runAll([options(1), options(2)]);
    for (const step of [recreate, () => recover(3), recreate, () => recover(1), () => recover(1), recreate]) {
      await step();
    }
    assertEquals([fences.length, fences], [8, [...new Set(fences)].sort((a, b) => a - b)]);
  });

  it("lets the job finish its cleanup before another process starts it", LANDING, async () => {
    const world = simulatedWorld(3);
    const steps: string[] = [];
    const { clock, members, run, runs } = await started(async (signal) => {
      steps.push("start");
      await wait(1e6, world.clock, signal);
      await wait(3_000, world.clock);
      steps.push("end");
    }, world);
    await run(members[runs[0].id - 1][Symbol.asyncDispose]());
    await clock.advance(3_000);
    assertEquals(steps, ["start", "end", "start"]);
  });

  it(
    "reports a stuck run, passes leadership on meanwhile, and runs the job again when it has returned",
    LANDING,
    async () => {
      const stuck = Promise.withResolvers<void>();
      let calls = 0;
      const { clock, errors, members, run, runs } = await started(() => calls++ === 0 && stuck.promise);
      const [{ id }] = runs;
      const transfer = async (to: number): Promise<void> => {
        await run(members[0].node.transferLeadership(to));
        await clock.advance(10_000);
      };
      await transfer(id % 3 + 1);
      await transfer(id);
      assertEquals(errors.map((error) => error.includes("has not returned")), [true]);
      assertEquals(runs.slice(1).map((run) => [run.id === id, run.signal.aborted]), [[false, true], [false, false]]);
      stuck.resolve();
      await clock.advance(2_000);
      await transfer(id);
      assertEquals([runs.at(-1)?.id, runs.some(({ overlaps }) => overlaps)], [id, false]);
    },
  );

  it("restores the priority after a run that was stuck while the disk stalled", LANDING, async () => {
    const { clock, ids, options, run } = simulatedWorld(3);
    const stuck = Promise.withResolvers<void>();
    let isStalled = false;
    const stalling = ({ storage }: ReturnType<typeof options>): typeof storage => ({
      async open(request) {
        const opened = await storage.open(request);
        const sync = right(opened).sync.bind(right(opened));
        right(opened).sync = () => isStalled ? stuck.promise.then(sync) : sync();
        return opened;
      },
    });
    const [{ node }] = await run(
      Promise.all(
        ids.map((id) =>
          id === 1
            ? runOnLeader({ ...options(id), leaderPriority: 5, storage: stalling(options(id)) }, () => stuck.promise)
            : runOnLeader(options(id), () => {})
        ),
      ),
    );
    await clock.advance(20_000);
    isStalled = true;
    void node.resetTime(); // appends an entry
    await clock.advance(15_000);
    assertEquals([node.status().role, node.status().members[0].leaderPriority], ["follower", 0]);
    stuck.resolve();
    await clock.advance(90_000);
    assertEquals([node.status().role, node.status().members[0].leaderPriority], ["leader", 5]);
  });

  it("closes even if the job ignores its signal", async () => {
    const { members: [member], run, runs } = await started(() => new Promise(() => {}), simulatedWorld(1));
    await run(Promise.all([member.close(), member.stopped]));
    assertEquals(runs[0].signal.aborted, true);
  });

  it("stops on another application's data", async () => {
    const { options, run } = simulatedWorld(1);
    await run(
      replicate(options(1), (a: number, b: number) => a + b, 0).then((store) => store.dispatch(1).then(store.close)),
    );
    await run(
      assertRejects(async () => (await runOnLeader(options(1), () => {})).stopped, Error, "another application"),
    );
  });

  it("explains invalid options", async () => {
    const cluster = ["127.0.0.1:1", "127.0.0.1:2"];
    await assertRejects(() => runOnLeader({ id: 0, cluster }, () => {}), StartFailure, "`id` must be a positive");
    await assertRejects(() => runOnLeader({ id: 1, cluster: [] }, () => {}), StartFailure, "cluster must be a list");
    await assertRejects(() => runOnLeader({ id: 3, cluster, join: true }, () => {}), StartFailure, "must set address");
  });
});
