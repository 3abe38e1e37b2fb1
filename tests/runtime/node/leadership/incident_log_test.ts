/** A node logs one warning per incident, with its start and end. */
import { assertEquals, assertMatch } from "@std/assert";
import { SimulatedClock } from "../../../../effects/base/clock/simulated_clock.ts";
import { wait } from "../../../../effects/base/clock/clock.ts";
import { memoryDisk } from "../../../../effects/base/disk/memory_disk.ts";
import { type LogFields, type Logger, silentLogger } from "../../../../effects/base/logging/logger.ts";
import { fileStorage } from "../../../../effects/runtime/storage/file_storage.ts";
import { Cluster } from "../cluster.ts";

/** A clock that jumps, as after a pause of the process. */
class JumpingClock extends SimulatedClock {
  jump = 0;

  override now(): number {
    return super.now() + this.jump;
  }
}

/** A logger that collects warnings, and the incidents of any level. */
class Warnings implements Logger {
  readonly lines: string[] = [];
  readonly fields: (LogFields | undefined)[] = [];

  log(level: string, message: string, fields?: LogFields): void {
    if (level !== "warn" && (level !== "info" || fields?.finding === undefined)) return;
    this.lines.push(message);
    this.fields.push(fields);
  }
}

/**
 * The warnings logged when each of `writes` fsyncs takes `syncMs`, and the process pauses for `pausedMs` during the
 * first.
 */
async function warnings(
  { pausedMs = 0, syncMs, writes = 1 }: {
    readonly syncMs: number;
    readonly pausedMs?: number;
    readonly writes?: number;
  },
): Promise<Warnings> {
  const cluster = new Cluster(1);
  const clock = new JumpingClock();
  const logger = new Warnings();
  let ms = 0;
  const disk = memoryDisk({ onSync: () => ms > 0 ? wait(ms, clock, new AbortController().signal) : Promise.resolve() });
  const node = await clock.waitFor(cluster.start(1, { clock, logger, storage: fileStorage("data", { disk, clock }) }));
  await clock.runUntil(() => node.status().role === "leader", 10_000);
  for (let i = 0; i < writes; i++) {
    ms = syncMs;
    const written = node.propose(1);
    await clock.advance(Math.max(10, syncMs - 1_000));
    ms = 0;
    if (i === 0) clock.jump = pausedMs;
    await clock.waitFor(written);
  }
  await clock.advance(15_000);
  await clock.waitFor(node.close());
  return logger;
}

Deno.test("a process pause during an fsync is not blamed on the disk", async () => {
  const { fields: [fields], lines: [first, ...others] } = await warnings({ syncMs: 50, pausedMs: 4_000 });
  assertMatch(first, /^Leader 1 stalled from [\d:]+\.\d to [\d:]+\.\d \(4\.\d s\)\.$/);
  assertEquals([fields?.finding, others], ["StoodStill", []]);
});

Deno.test("consecutive slow fsyncs are logged as one incident", async () => {
  const { fields: [fields], lines: [first, ...others] } = await warnings({ syncMs: 900, writes: 7 });
  assertMatch(first, /^The disk of leader 1 was slow from .* \(6\.\d s\): an fsync took up to 900 ms\.$/);
  assertEquals([fields?.finding, fields?.slowestMs, others], ["SlowDisk", 900, []]);
});

Deno.test("a hung fsync is logged while it is still pending", async () => {
  const { lines } = await warnings({ syncMs: 100_000 });
  assertMatch(
    `${lines.find((line) => line.includes("disk of"))}`,
    /^The disk of leader 1 has been slow since [\d:]+\.\d: an fsync took up to 60\.\d s\.$/,
  );
});

Deno.test("failed requests are logged as one incident, with counts, reasons and the last index", async () => {
  const cluster = new Cluster(3);
  const logger = new Warnings();
  for (const id of [1, 2, 3]) await cluster.start(id, { logger: id === 1 ? logger : silentLogger });
  await cluster.waitFor(cluster.node(1).transferLeadership(1));
  await cluster.leader();
  cluster.isolate(1);
  const node = cluster.node(1);
  const timeoutMs = 400;
  const undecided = [node.propose(1, { timeoutMs }), node.propose(2, { timeoutMs })];
  await cluster.waitFor(Promise.all(undecided));
  await cluster.clock.advance(2_000); // check-quorum deposes it
  for (let i = 0; i < 5; i++) await cluster.waitFor(node.propose(3, { timeoutMs }));
  await cluster.waitFor(node.propose(4, { signal: AbortSignal.abort() })); // aborted requests are not counted
  await cluster.clock.advance(15_000);
  const lines = logger.lines.filter((line) => line.startsWith("Requests"));
  assertEquals(lines.length, 1, logger.lines.join("\n"));
  assertMatch(
    lines[0],
    /^Requests to node 1 failed from .*: 5 rejected \(NoLeader\), 2 with unknown outcome \(last at index \d+\)\.$/,
  );
  await cluster.close();
});
