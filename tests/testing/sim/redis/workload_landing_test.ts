// Scripts, WATCH and lists from all nodes under faults, and the checks of their history.
import { assertEquals, assertGreater, assertLessOrEqual, assertStringIncludes } from "@std/assert";
import { SimulatedClock } from "../../../../effects/base/clock/simulated_clock.ts";
import { redisSubject } from "../../../../effects/testing/sim/batch/kv_subject.ts";
import { loadLua } from "../../../../effects/kv/lua/mod.ts";
import { kvApp } from "../../../../effects/testing/sim/kv_app.ts";
import { PROFILES } from "../../../../effects/testing/sim/plan/profiles.ts";
import { QUEUE_KEY, RedisHistory } from "../../../../effects/testing/sim/redis/history.ts";
import { RedisWorkload } from "../../../../effects/testing/sim/redis/workload.ts";
import { times } from "../../../support/times.ts";
import { shortPlan } from "../setup.ts";
import { runPlan } from "../strict_changes.ts";
import { RELEASE } from "../../../support/tiers.ts";
import { describe, it } from "../../../support/bdd.ts";

describe("Redis clients on all nodes", RELEASE, () => {
  it("have a linearizable history under all faults, and lose few jobs with their nodes", async () => {
    await loadLua();
    let [answered, jobs, lostJobs] = [0, 0, 0];
    for (let seed = 1; seed <= times(10); seed++) {
      let clients!: RedisWorkload;
      const plan = { ...shortPlan(seed, PROFILES.chaos, times(30, 8)), clients: 6 };
      const outcome = await runPlan(kvApp({ durable: seed % 3 === 0 }), plan, {
        workload: (world) => clients = new RedisWorkload(world),
      });
      assertEquals(outcome.failure, null, `seed ${seed}`);
      answered += outcome.tally.requests.answered;
      jobs += clients.jobCounts.acknowledged;
      lostJobs += clients.jobCounts.lost;
    }
    assertGreater(answered, 100);
    // These faults lose about 1.5 % of the jobs. A server that puts nothing back loses over 20 %.
    assertLessOrEqual(lostJobs, 3 + jobs / 20);
  });

  it("are deterministic", async () => {
    const run = async () => (await redisSubject.run(shortPlan(2, { crashes: 20 }, 3))).history();
    assertEquals(await run(), await run());
  });
});

describe("the Redis history check", () => {
  /** Checks sequential steps: "+a" pushes a, "-a" pops a, "-" finds the queue empty and "?" is a pop without a reply. */
  function queue(steps: string): string | null {
    const history = new RedisHistory(new SimulatedClock());
    for (const [kind, job = null] of steps.split(" ")) {
      const isPush = kind === "+";
      const finish = history.call(1, {
        op: isPush ? "append" : "get",
        key: QUEUE_KEY,
        value: isPush ? job : null,
        expect: null,
      });
      finish({ ok: kind === "?" ? null : true, output: isPush ? null : job });
    }
    return history.failure();
  }

  it("accepts FIFO delivery", () => assertEquals(queue("+a +b -a -b -"), null));
  it("lets a pop without a reply take one job", () => assertEquals(queue("+a +b ? -b"), null));
  it("detects a lost job", () => assertEquals(queue("+a +b ? -"), "a pop returned null although a, b came first"));
  it("detects reordering", () => assertEquals(queue("+a +b ? -b -a"), "a pop returned b although a came first"));
  it("detects a duplicate", () => assertEquals(queue("+a -a -a"), "a was popped twice"));
  it("detects an invented job", () => assertEquals(queue("-a +a"), "a was popped but not pushed"));

  it("detects a WATCH that missed a write", () => {
    const history = new RedisHistory(new SimulatedClock());
    const from = history.now();
    history.call(2, { op: "put", key: "a", value: "1", expect: null })({ ok: true, output: null });
    assertEquals(history.failure(), null);
    history.committedWatches.push({ key: "a", from, to: history.now() });
    assertStringIncludes(history.failure() ?? "", "client 2 wrote its watched key a");
  });
});
