/** The scheduler of `docs/examples`. */
import { assertEquals, assertGreater, assertLess } from "@std/assert";
import { codec, scheduler } from "../../docs/examples/scheduler.ts";
import { connect } from "../../effects/runtime/client/mod.ts";
import { simulate } from "../../effects/testing/sim/simulate.ts";
import { right } from "../support/either.ts";
import { releaseTest } from "../support/tiers.ts";
import { ThreeProcesses } from "./three_processes.ts";

Deno.test("a run that was missed begins later, and none begins twice", () => {
  const machine = scheduler();
  const apply = (time: number, ...commands: Parameters<typeof machine.apply>[0]["commands"]) =>
    machine.apply({ commands, time, index: 1, records: () => [] });
  apply(500, { type: "schedule", name: "a", everyMs: 1_000 });
  assertEquals([machine.due?.(), apply(1_499, { type: "begin" })], [1_500, [null]]);
  const runs = [{ name: "a", at: 1_500 }, { name: "a", at: 2_500 }];
  assertEquals(apply(3_000, { type: "begin" }, { type: "begin" }, { type: "begin" }), [...runs, null]);
  apply(3_100, { type: "end", run: runs[1] });
  assertEquals([machine.due?.(), machine.query(null)], [3_500, { waiting: [], begun: [runs[0]] }]);
});

releaseTest(
  "no run begins twice or is lost, though the leader is killed",
  async () => {
    await using processes = await ThreeProcesses.start("scheduler.ts");
    const client = connect({ nodes: processes.urls, codec });
    right(await client.propose({ type: "schedule", name: "tick", everyMs: 100 }, { timeoutMs: 60_000 }));
    const runs = () =>
      processes.lines.filter((line) => line.startsWith("tick of ")).map((line) => Date.parse(line.slice(8)));
    await processes.until(() => runs().length >= 5);
    await processes.killLeader();
    const before = runs().length;
    await processes.until(() => runs().length >= before + 10);
    const { begun } = right(await client.read(null, { timeoutMs: 60_000 }));
    client.close();

    const all = runs();
    assertEquals(new Set(all).size, all.length, "one has run twice");
    const missing = Array.from({ length: (all[all.length - 1] - all[0]) / 100 }, (_, i) => all[0] + i * 100)
      .filter((at) => !all.includes(at));
    assertLess(missing.length, 2, "only one was interrupted");
    for (const at of missing) assertEquals(begun.some((run) => run.at === at), true, `the run of ${at} is lost`);
  },
);

releaseTest("the scheduler's replicas agree under faults", async () => {
  const command = ({ next }: { next(): number }): Parameters<typeof codec.command.encode>[0] => {
    const choice = next();
    if (choice < 0.6) return { type: "begin" };
    return choice < 0.8 ? { type: "schedule", name: `job ${Math.floor(next() * 3)}`, everyMs: 500 + choice * 1_000 } : {
      type: "end",
      run: { name: "job 1", at: 0 },
    };
  };
  const { faults } = await simulate({ machine: scheduler, command, query: () => null }, {
    seeds: 5,
    faults: "chaos",
    seconds: 20,
  });
  assertGreater(faults.crashes, 0);
});
