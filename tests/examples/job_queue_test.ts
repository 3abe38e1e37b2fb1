/** The job queue of `docs/examples`. */
import { assertEquals, assertGreater } from "@std/assert";
import { codec, jobQueue } from "../../docs/examples/job_queue.ts";
import { connect } from "../../effects/runtime/client/mod.ts";
import { systemClock } from "../../effects/base/clock/clock.ts";
import { simulate } from "../../effects/testing/sim/simulate.ts";
import { right } from "../support/either.ts";
import { releaseTest } from "../support/tiers.ts";
import { ThreeProcesses } from "./three_processes.ts";

Deno.test("a job that is not finished in time goes to another worker, and counts once", () => {
  const queue = jobQueue();
  const apply = (time: number, ...commands: Parameters<typeof queue.apply>[0]["commands"]) =>
    queue.apply({ commands, time, index: 1, records: () => [] });
  apply(1_000, { type: "add", task: "a" });
  assertEquals(queue.due?.(), null);
  assertEquals(apply(2_000, { type: "take" }, { type: "take" }), [{ task: "a", lease: 1, until: 7_000 }, null]);
  assertEquals(queue.due?.(), 7_000);
  apply(7_000);
  assertEquals(queue.query(null), { waiting: 1, taken: 0, finished: 0 });
  assertEquals(apply(7_500, { type: "take" }), [{ task: "a", lease: 2, until: 12_500 }]);
  const replies = apply(8_000, { type: "finish", lease: 1 }, { type: "finish", lease: 2 }, {
    type: "finish",
    lease: 2,
  });
  assertEquals(replies, [null, { task: "a", lease: 2, until: 12_500 }, null]);
  assertEquals(queue.query(null), { waiting: 0, taken: 0, finished: 1 });
});

releaseTest("each job is finished once, though the leader is killed", async () => {
  const shorter = (source: string): string => source.replace("LEASE_MS = 5_000", "LEASE_MS = 1_000");
  await using processes = await ThreeProcesses.start("job_queue.ts", shorter);
  const producer = connect({ nodes: processes.urls, codec });
  const add = async (task: string) => right(await producer.propose({ type: "add", task }, { timeoutMs: 60_000 }));
  const tasks = Array.from({ length: 20 }, (_, i) => `task ${i}`);
  await Promise.all(tasks.slice(0, 10).map(add));
  const killed = await processes.killLeader();
  await Promise.all(tasks.slice(10).map(add));
  processes.run(killed);
  const counts = async () => right(await producer.read(null, { timeoutMs: 60_000 }));
  while ((await counts()).finished < tasks.length) {
    await new Promise<void>((resolve) => systemClock.after(100, resolve)); // the killed worker's lease must expire
  }
  producer.close();
  const other = connect({ nodes: [processes.urls[killed - 1]], codec });
  const seen = right(await other.read(null, { timeoutMs: 60_000 }));
  assertEquals(seen, { waiting: 0, taken: 0, finished: tasks.length }, "what the process knows that was killed");
  other.close();

  const done = processes.lines.filter((line) => line.startsWith("Lease ")).map((line) => line.split(": "));
  assertEquals(new Set(done.map(([lease]) => lease)).size, done.length, "one lease was given twice");
  assertEquals(new Set(done.map(([, task]) => task)), new Set(tasks));
});

releaseTest("the job queue's replicas agree under faults", async () => {
  const command = ({ next }: { next(): number }): Parameters<typeof codec.command.encode>[0] => {
    const choice = next();
    if (choice < 0.4) return { type: "add", task: `task ${choice}` };
    return choice < 0.7 ? { type: "take" } : { type: "finish", lease: Math.floor(next() * 50) };
  };
  const { faults } = await simulate({ machine: jobQueue, command, query: () => null }, {
    seeds: 5,
    faults: "chaos",
    seconds: 20,
  });
  assertGreater(faults.crashes, 0);
});
