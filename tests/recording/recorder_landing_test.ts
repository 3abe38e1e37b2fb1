import {
  assert,
  assertArrayIncludes,
  assertEquals,
  assertGreater,
  assertGreaterOrEqual,
  assertLessOrEqual,
  assertMatch,
  assertObjectMatch,
  assertThrows,
} from "@std/assert";
import { entryAt } from "../../core/entry.ts";
import { Log, type Message, type Node, proposal } from "../../core/mod.ts";
import type { Cancel } from "../../effects/base/clock/clock.ts";
import { SimulatedClock } from "../../effects/base/clock/simulated_clock.ts";
import { type Disk, DiskError } from "../../effects/base/disk/disk.ts";
import { type MemoryDisk, memoryDisk } from "../../effects/base/disk/memory_disk.ts";
import type { LogFields, Logger, LogLevel } from "../../effects/base/logging/logger.ts";
import { describeStop } from "../../effects/runtime/node/contract/failures.ts";
import type { Recorder } from "../../effects/runtime/node/contract/settings.ts";
import { fileRecorder } from "../../effects/recording/file_recorder.ts";
import type { FileRecorderOptions } from "../../effects/recording/recorder_options.ts";
import type { PlacedRecord } from "../../effects/recording/record.ts";
import type { ReplayedStep } from "../../effects/recording/replayed.ts";
import { replayRecords } from "./records.ts";
import type { NodeRunStep } from "./instant_cluster.ts";
import { type NodeRun, record, recordOn, recordsOn, replayed, serializeSteps, singleNodeRun } from "./node_runs.ts";
import { releaseTest } from "../support/tiers.ts";

/** A recorder with its own disk and captured log lines. */
class Recording {
  readonly clock = new SimulatedClock();
  readonly said: string[] = [];
  readonly recorder: Recorder;

  constructor(readonly disk: MemoryDisk = memoryDisk(), options: Partial<FileRecorderOptions> = {}) {
    const logger: Logger = {
      log: (level: LogLevel, message: string, fields?: LogFields) =>
        void this.said.push(`${level}: ${message} ${JSON.stringify(fields ?? {})}`),
    };
    this.recorder = fileRecorder({ disk, clock: this.clock, logger, ...options });
  }

  /** Records `steps`, `ms` milliseconds apart. */
  async take(steps: readonly NodeRunStep[], ms = 1): Promise<void> {
    for (const { message, after, outbox } of steps) {
      this.recorder.folded(message, after, outbox);
      if (ms > 0) await this.clock.advance(ms);
    }
  }

  async close(): Promise<readonly PlacedRecord[]> {
    await this.clock.waitFor(this.recorder.close());
    return await recordsOn(this.disk);
  }

  used(): number {
    return this.disk.used();
  }
}

const SHORT = singleNodeRun({ commands: 50 });
const MIDDLE = singleNodeRun({ commands: 100 });
const LONG = singleNodeRun({ commands: 2_000, compactEvery: 100 });

Deno.test("steps are flushed later, never during the step", async () => {
  const operations: string[] = [];
  const recording = new Recording(memoryDisk({ onOperation: ({ type }) => void operations.push(type) }));
  recording.recorder.begin(SHORT.first, []);
  await recording.clock.advance(1_000);
  operations.length = 0;
  await recording.take(SHORT.steps, 0);
  assertEquals(operations, []);
  await recording.clock.advance(99);
  assertEquals(operations, []);
  await recording.clock.advance(1);
  assertEquals(operations, ["write"]);
  await recording.close();
});

Deno.test("a large buffer is flushed in the next event loop iteration", async () => {
  const recording = new Recording();
  recording.recorder.begin(LONG.first, []);
  await recording.clock.advance(0);
  const before = recording.used();
  await recording.take(LONG.steps, 0);
  assertEquals(recording.used(), before);
  await recording.clock.advance(0);
  assert(recording.used() > before + 60_000, `${recording.used() - before} bytes`);
  await recording.close();
});

Deno.test("the stop reason is recorded in full", async () => {
  const why = describeStop({ type: "Fault", reason: { type: "CommitBeyondLog", commit: 1_000_136, last: 136 } });
  const recording = new Recording();
  recording.recorder.begin(SHORT.first, []);
  await recording.take(SHORT.steps);
  await recording.clock.waitFor(recording.recorder.close(why));
  const end = (await recordsOn(recording.disk)).at(-1)?.record;
  assertEquals(end, { type: "End", before: SHORT.steps.length, why });
});

Deno.test("only a closed run has an end record", async () => {
  const last = async (crash: boolean): Promise<unknown> =>
    (await recordsOn(await record([SHORT], { crash }))).at(-1)?.record;
  assertEquals(await last(false), { type: "End", before: SHORT.steps.length });
  assertEquals(await last(true), { type: "Cut", before: SHORT.steps.length, bytes: 0, whole: false });
});

Deno.test("each node start records a separate run in the same directory", async () => {
  const nodeRuns = [SHORT, singleNodeRun({ commands: 20 }), SHORT];
  const disk = await record(nodeRuns, { crash: true });
  const records = await recordsOn(disk);
  const runs = records.flatMap(({ record }) => record.type === "Segment" ? [[record.sequence, record.run]] : []);
  assertEquals(runs, [[1, 1], [2, 2], [3, 3]]);
  const { replayer, seen: got } = await replayed(records);
  assertEquals([replayer.differences, replayer.summary.runs, replayer.summary.cut], [[], 3, 1]);
  assertEquals(got, serializeSteps(nodeRuns));
});

Deno.test("one recorder can record one run after the other", async () => {
  const recording = new Recording();
  for (const nodeRun of [SHORT, SHORT]) {
    recording.recorder.begin(nodeRun.first, []);
    await recording.take(nodeRun.steps);
    await recording.close();
  }
  await assertAllReplay(await recordsOn(recording.disk), SHORT, SHORT);
});

Deno.test("a segment record has the node, program version and time", async () => {
  const disk = await record([SHORT], { cluster: "cafe", wall: () => "2026-01-02T03:04:05Z", payloads: "hash" });
  const [{ record: segment }] = await recordsOn(disk);
  assert(segment.type === "Segment", segment.type);
  const { cluster, began, payloads, node, program, version } = segment;
  assertEquals({ cluster, began }, {
    cluster: { _tag: "Some", value: "cafe" },
    began: { _tag: "Some", value: "2026-01-02T03:04:05Z" },
  });
  assertEquals([payloads, node, version], ["hash", 1, { major: 1, minor: 11 }]);
  assertMatch(program, /^\d+\.\d+\.\d+/);
});

Deno.test("steps are timestamped with the node's clock", async () => {
  const records = await recordsOn(await record([SHORT], { msPerStep: 250 }));
  const times = records.flatMap(({ record }) => record.type === "Steps" ? [record.ms] : []);
  assertEquals(times.slice(0, 4), [0, 250, 500, 750]);
});

Deno.test("steps after a process pause get their own time, although no timer ran", async () => {
  let now = 0;
  const disk = memoryDisk();
  const clock = { now: () => now, after: () => () => {}, soon: (callback: () => void) => void setTimeout(callback, 0) };
  const recorder = fileRecorder({ disk, clock });
  recorder.begin(SHORT.first, []);
  for (const [i, { after, message, outbox }] of SHORT.steps.slice(0, 6).entries()) {
    now = i < 3 ? 10 * i : 4_000 + 10 * i;
    recorder.folded(message, after, outbox);
  }
  await recorder.close();
  const steps = (await recordsOn(disk)).flatMap(({ record }) => record.type === "Steps" ? [record] : []);
  assertEquals(steps.map(({ times }) => times), [[0, 10, 20, 4_030, 4_040, 4_050]]);
});

Deno.test("segments respect the size option and start with a keyframe", async () => {
  const disk = await record([LONG], { segmentBytes: 20_000, msPerStep: 10 });
  const names = disk.list("").filter((name) => name.endsWith(".recording"));
  assert(names.length > 5, names.join(" "));
  for (const name of names.slice(0, -1)) {
    const size = disk.open(name).size();
    assert(size >= 20_000 && size < 25_000, `${name} has ${size} bytes`);
  }
  const records = (await recordsOn(disk)).map(({ record }) => record);
  records.forEach((record, i) => {
    if (record.type === "Segment") assertEquals(records[i + 1].type, "Keyframe");
  });
  await assertAllReplay(await recordsOn(disk), LONG);
});

Deno.test("the oldest segments are deleted, and the rest still replays", async () => {
  const maxBytes = 60_000;
  const peaks: number[] = [];
  const disk = memoryDisk({ onOperation: () => void peaks.push(disk.used()) });
  await recordOn(disk, [LONG, LONG], { segmentBytes: 10_000, maxBytes: maxBytes, msPerStep: 10 });
  assert(Math.max(...peaks) <= maxBytes, `${Math.max(...peaks)} bytes at most`);
  assert(disk.used() > maxBytes / 2, `${disk.used()} bytes`);
  const records = await recordsOn(disk);
  const [{ record: first }] = records;
  assert(first.type === "Segment", first.type);
  assertGreater(first.sequence, 10);
  assertGreater(first.before, 0);
  const numbers: number[] = [];
  const watch = { stepped: ({ number }: ReplayedStep) => void numbers.push(number) };
  const { differences, summary } = await replayRecords([records], { watch });
  assertEquals([differences, summary.unreachable], [[], 0]);
  const all = [...LONG.steps.keys(), ...LONG.steps.keys()].map((i) => i + 1);
  assertEquals(numbers, all.slice(-numbers.length));
  assert(numbers.length > 500, `${numbers.length} steps`);
});

Deno.test("without a size limit, no segment is deleted", async () => {
  const disk = await record([SHORT, SHORT, SHORT], { maxBytes: Infinity });
  assertEquals(disk.list("").filter((name) => name.endsWith(".recording")).length, 3);
});

Deno.test("total size stays within the limit as keyframes grow", async () => {
  const maxBytes = 1_000_000;
  const peaks: number[] = [];
  const disk = memoryDisk({ onOperation: () => void peaks.push(disk.used()) });
  const nodeRuns = [LONG, LONG, withLongLog({ entries: 1_800, bytes: 100, commands: 2_500 })];
  await recordOn(disk, nodeRuns, { segmentBytes: maxBytes / 64, maxBytes: maxBytes, msPerStep: 10 });
  assert(Math.max(...peaks) <= maxBytes, `${Math.max(...peaks)} bytes at most`);
  assert(disk.used() > maxBytes / 2, `${disk.used()} bytes`);
  await assertReplayable(disk);
});

Deno.test("recording pauses while the log is too large, then resumes", async () => {
  const [maxBytes, log] = [200_000, { entries: 1_000, bytes: 100 }];
  const recording = new Recording(memoryDisk(), {
    maxBytes: maxBytes,
    segmentBytes: maxBytes / 64,
    maxLogBytes: maxBytes / 4,
  });
  recording.recorder.begin(LONG.first, []);
  await recording.take(LONG.steps.slice(0, 2_000));
  const tooLong = withLongLog(log).first;
  const last = LONG.steps[1_999];
  await recording.take(
    Array.from({ length: 200 }, () => ({ ...last, after: { ...last.after, log: tooLong.log } })),
    100,
  );
  assert(recording.used() <= maxBytes, `${recording.used()} bytes`);
  await recording.take(LONG.steps.slice(2_000), 10);
  await recording.close();
  assert(recording.used() <= maxBytes, `${recording.used()} bytes`);
  assertEquals(recording.said.map((line) => line.split(" {")[0]), [
    "error: The recorder cannot write",
    "info: The recorder resumed",
  ]);
});

releaseTest("an old segment stays until the keyframe of a newer one is complete", async () => {
  const nodeRun = withLongLog({ entries: 2_100, bytes: 1, commands: 1_500 }); // two slices
  const disk = memoryDisk();
  const recording = new Recording(disk, { segmentBytes: 1_000, maxBytes: 4_000, keyframeEvery: Infinity });
  recording.recorder.begin(nodeRun.first, []);
  const oldest = new Set<string>();
  for (let i = 0; i < nodeRun.steps.length; i += 150) {
    await recording.take(nodeRun.steps.slice(i, i + 150), 0);
    // Run a few flushes, which may stop in the middle of a keyframe.
    let turns = 0;
    await recording.clock.runUntil(() => turns++ > i % 4, 101);
    oldest.add(disk.list("")[0]);
    if (i > 0) await assertReplayable(disk);
  }
  await recording.close();
  assert(oldest.size > 1, [...oldest].join(" "));
});

Deno.test("keyframes are written at the configured interval", async () => {
  const records = await recordsOn(await record([LONG], { keyframeEvery: 500, msPerStep: 10 }));
  const keyframes = records.flatMap(({ record }) => record.type === "Keyframe" ? [record.before] : []);
  assert(keyframes.length > 15, keyframes.join(" "));
  for (const [i, before] of keyframes.entries()) {
    // Keyframes are only started during a flush.
    if (i > 0) assert(before - keyframes[i - 1] >= 500 && before - keyframes[i - 1] < 560, keyframes.join(" "));
  }
  await assertAllReplay(records, LONG);
});

Deno.test("periodic keyframes take a bounded share of the bytes", async () => {
  const nodeRun = singleNodeRun({ commands: 2_000 });
  const records = await recordsOn(await record([nodeRun], { keyframeEvery: 10, msPerStep: 10 }));
  const keyframes = records.filter(({ record }) => record.type === "Keyframe");
  assert(keyframes.length > 5 && keyframes.length < 60, `${keyframes.length} keyframes`);
});

Deno.test("a long log is written in slices, between which steps are recorded", async () => {
  const nodeRun = withLongLog({ entries: 30_000 });
  const writes: number[] = [];
  let used = 0;
  const disk = memoryDisk({
    onOperation({ type }) {
      if (type !== "write") return;
      writes.push(disk.used() - used);
      used = disk.used();
    },
  });
  const recording = new Recording(disk);
  recording.recorder.begin(nodeRun.first, []);
  await recording.take(nodeRun.steps, 0.001);
  const records = await recording.close();
  assert(Math.max(...writes) < 300_000, `${Math.max(...writes)} bytes in one write`);
  const types = records.map(({ record }) => record.type);
  assert(types.filter((type) => type === "Entries").length > 10, types.join(" "));
  assert(types.indexOf("Steps") < types.lastIndexOf("Entries"), types.join(" "));
  await assertAllReplay(records, nodeRun);
});

Deno.test("a node that crashes before its first keyframe is complete leaves steps that cannot be replayed", async () => {
  const nodeRun = withLongLog({ entries: 30_000 });
  const recording = new Recording();
  recording.recorder.begin(nodeRun.first, []);
  await recording.take(nodeRun.steps.slice(0, 5), 0);
  await recording.clock.runUntil(() => recording.used() > 500_000, 1_000);
  assertGreater(recording.used(), 500_000);
  const replayer = await replayRecords([await recordsOn(recording.disk)]);
  assertEquals([replayer.summary.steps, replayer.summary.unreachable, replayer.differences], [0, 5, []]);
  await recording.close();
});

Deno.test("a full buffer drops steps and records a gap", async () => {
  const recording = new Recording(memoryDisk(), { bufferBytes: 3_000 });
  recording.recorder.begin(MIDDLE.first, []);
  await recording.clock.advance(1_000);
  await recording.take(MIDDLE.steps.slice(0, 300), 0);
  await recording.clock.advance(1_000);
  await recording.take(MIDDLE.steps.slice(300));
  const records = await recording.close();
  const at = records.findIndex(({ record }) => record.type === "Gap");
  const gap = records[at].record;
  assert(gap.type === "Gap" && gap.before > 10 && gap.before + gap.steps === 300, JSON.stringify(gap));
  const keyframe = records[at + 1].record;
  assertObjectMatch(keyframe, { type: "Keyframe", cause: "gap", before: 300 });
  const { replayer, seen: got } = await replayed(records);
  assertEquals([replayer.differences, replayer.summary.gaps, replayer.summary.leftOut], [[], 1, gap.steps]);
  const all = serializeSteps([MIDDLE]);
  assertEquals(got, [...all.slice(0, gap.before), ...all.slice(300)]);
  assertEquals(recording.said.filter((line) => line.startsWith("warn: The recorder is dropping steps")).length, 1);
});

Deno.test("an unencodable message drops its frame without affecting the node", async () => {
  const recording = new Recording();
  recording.recorder.begin(SHORT.first, []);
  await recording.take(SHORT.steps.slice(0, 20));
  const broken: Message = { type: "Applied", index: 0.5 };
  const { after } = SHORT.steps[19];
  recording.recorder.folded(broken, after, [{ type: "Refused", reason: { type: "NotAWholeNumber" } }]);
  await recording.take(SHORT.steps.slice(20));
  const replayer = await replayRecords([await recording.close()]);
  assertEquals([replayer.differences, replayer.summary.gaps], [[], 1]);
  assertGreaterOrEqual(replayer.summary.leftOut, 1);
  assertGreater(replayer.summary.steps, SHORT.steps.length - 25);
});

Deno.test("after a write error, recording resumes in a new file with a gap", async () => {
  const recording = new Recording();
  recording.recorder.begin(LONG.first, []);
  await recording.take(LONG.steps.slice(0, 1_000));
  recording.disk.fail("write");
  await recording.take(LONG.steps.slice(1_000, 2_000));
  await recording.clock.advance(10_000);
  await recording.take(LONG.steps.slice(2_000));
  const records = await recording.close();
  const segments = records.flatMap(({ record }) => record.type === "Segment" ? [record.run] : []);
  assertEquals(segments, [1, 1]);
  const replayer = await replayRecords([records]);
  assertEquals([replayer.differences, replayer.summary.gaps], [[], 1]);
  assertGreater(replayer.summary.leftOut, 0);
  assertGreater(replayer.summary.steps, LONG.steps.length - 1_100);
  assertEquals(replayer.summary.steps + replayer.summary.leftOut, LONG.steps.length);
  assert(recording.said.some((line) => line.startsWith("error: The recorder cannot write")), recording.said.join("\n"));
  assertMatch(recording.said.join("\n"), /^info: The recorder resumed/m);
});

Deno.test("recording pauses while the disk is full", async () => {
  const disk = memoryDisk({ capacity: 30_000 });
  const recording = new Recording(disk);
  recording.recorder.begin(LONG.first, []);
  await recording.take(LONG.steps.slice(0, 3_500));
  assertLessOrEqual(disk.used(), 30_000);
  disk.resize(Infinity);
  await recording.clock.advance(6_000);
  await recording.take(LONG.steps.slice(3_500));
  const replayer = await replayRecords([await recording.close()]);
  assertEquals([replayer.differences, replayer.summary.steps + replayer.summary.leftOut], [[], LONG.steps.length]);
  assertGreater(replayer.summary.leftOut, 1_000);
});

Deno.test("a permanently failing disk blocks neither the node nor its shutdown", async () => {
  const recording = new Recording(memoryDisk({ capacity: 0 }));
  recording.recorder.begin(SHORT.first, []);
  await recording.take(SHORT.steps);
  await recording.clock.waitFor(recording.recorder.close());
  assertEquals(recording.used(), 0);
});

Deno.test("a slow disk is written to less often", async () => {
  const slow = memoryDisk();
  const clock = new SimulatedClock();
  let writes = 0;
  // Simulate a blocking 20 ms write by advancing the clock.
  let passed = 0;
  const disk: Disk = {
    makeFolder: (folder) => slow.makeFolder(folder),
    list: (folder) => slow.list(folder),
    rename: (from, to) => slow.rename(from, to),
    remove: (path) => slow.remove(path),
    syncFolder: (folder) => slow.syncFolder(folder),
    lock: (path) => slow.lock(path),
    open(path, options) {
      const file = slow.open(path, options);
      return {
        size: () => file.size(),
        read: (into, at) => file.read(into, at),
        sync: () => file.sync(),
        truncate: (size) => file.truncate(size),
        close: () => file.close(),
        write(bytes, at) {
          file.write(bytes, at);
          writes++;
          passed += 20;
        },
      };
    },
  };
  const recorder = fileRecorder({
    disk,
    clock: {
      now: () => clock.now() + passed,
      after: (ms, callback) => clock.after(ms, callback),
      soon: (callback) => clock.soon(callback),
    },
    flushMs: 1,
  });
  recorder.begin(LONG.first, []);
  for (const { message, after, outbox } of LONG.steps) {
    recorder.folded(message, after, outbox);
    await clock.advance(1);
  }
  assert(passed < (clock.now() + passed) / 5, `${passed} ms of ${clock.now() + passed} in ${writes} writes`);
  await clock.waitFor(recorder.close());
  await assertAllReplay(await recordsOn(slow), LONG);
});

Deno.test("two recorders cannot share a directory", async () => {
  const disk = memoryDisk();
  const recording = new Recording(disk);
  assertThrows(() => new Recording(disk), DiskError, "Another process is recording into this directory");
  recording.recorder.begin(SHORT.first, []);
  await recording.take(SHORT.steps.slice(0, 3));
  await recording.close();
  const next = new Recording(disk);
  await next.clock.waitFor(next.recorder.close());
});

Deno.test("a new run waits while another recorder holds the directory lock", async () => {
  const disk = memoryDisk();
  const recording = new Recording(disk);
  recording.recorder.begin(SHORT.first, []);
  await recording.take(SHORT.steps);
  await recording.close();
  const other = new Recording(disk);
  recording.recorder.begin(SHORT.first, []);
  await recording.take(SHORT.steps.slice(0, 50));
  assertEquals(disk.list("").length, 2); // one segment, and the lock
  await other.clock.waitFor(other.recorder.close());
  await recording.clock.advance(10_000);
  await recording.take(SHORT.steps.slice(50));
  const { differences, summary } = await replayRecords([await recording.close()]);
  assertEquals([differences, summary.runs, summary.leftOut], [[], 2, 50]);
});

Deno.test("failing to delete an old segment logs a warning", async () => {
  const recording = new Recording(memoryDisk(), { segmentBytes: 5_000, maxBytes: 20_000 });
  recording.recorder.begin(LONG.first, []);
  recording.disk.fail("remove");
  await recording.take(LONG.steps, 10);
  await assertReplayable(recording.disk);
  assertEquals(recording.said.filter((line) => line.startsWith("warn: Cannot delete")).length, 1);
  await recording.close();
});

Deno.test("nothing is recorded before a run has begun", async () => {
  const recording = new Recording();
  await recording.take(SHORT.steps);
  await recording.clock.waitFor(recording.recorder.close());
  assertEquals(recording.used(), 0);
});

Deno.test("a closed recorder ignores steps, and closing is idempotent", async () => {
  const recording = new Recording();
  recording.recorder.begin(SHORT.first, []);
  await recording.take(SHORT.steps);
  await recording.close();
  const used = recording.used();
  await recording.take(SHORT.steps);
  await recording.close();
  await recording.clock.advance(10_000);
  assertEquals(recording.used(), used);
});

Deno.test("closing a recorder cancels its timers", async () => {
  const clock = new SimulatedClock();
  const timers = new Set<symbol>();
  const after = (ms: number, callback: () => void): Cancel => {
    const timer = Symbol();
    timers.add(timer);
    const cancel = clock.after(ms, () => timers.delete(timer) && callback());
    return () => timers.delete(timer) && cancel();
  };
  const recorder = fileRecorder({
    disk: memoryDisk(),
    clock: { now: () => clock.now(), soon: (callback) => clock.soon(callback), after },
  });
  recorder.begin(SHORT.first, []);
  await clock.advance(1_000);
  for (const { message, after, outbox } of SHORT.steps) recorder.folded(message, after, outbox);
  await clock.advance(1);
  assertEquals(timers.size, 1); // the pending flush
  await clock.waitFor(recorder.close());
  assertEquals(timers.size, 0);
});

Deno.test("files other than segments are left alone", async () => {
  const disk = memoryDisk();
  disk.open("notes.txt", { create: true }).write(Uint8Array.of(1), 0);
  await recordOn(disk, [LONG], { segmentBytes: 5_000, maxBytes: 20_000, msPerStep: 10 });
  assertArrayIncludes(disk.list(""), ["notes.txt"]);
});

Deno.test("entries applied at startup are recorded", async () => {
  const entries = [1, 2, 3].map((index) => entryAt(proposal(Uint8Array.of(index)), index, 1));
  const first: Node = { ...SHORT.first, term: 1, log: Log.of({ index: 0, term: 0 }, entries), stable: 3, commit: 3 };
  const disk = await record(
    [{ ...SHORT, first, outbox: [{ type: "Apply", entries }], steps: SHORT.steps.slice(0, 0) }],
    {},
  );
  const recording = new Recording(disk);
  recording.recorder.begin(first, [{ type: "Apply", entries }]);
  await recording.take([{ message: { type: "Applied", index: 3 }, after: { ...first, applied: 3 }, outbox: [] }]);
  const started: unknown[] = [];
  const { replayer } = await replayed(await recording.close(), {
    watch: { started: ({ outbox }) => void started.push(outbox) },
  });
  assertEquals(replayer.differences, []);
  assertEquals(started, [[{ type: "Apply", entries }], [{ type: "Apply", entries }]]);
});

async function assertReplayable(disk: MemoryDisk): Promise<void> {
  const { differences, summary } = await replayRecords([await recordsOn(disk)]);
  assertEquals([differences, summary.unreachable], [[], 0]);
}

async function assertAllReplay(records: readonly PlacedRecord[], ...nodeRuns: readonly NodeRun[]): Promise<void> {
  const { differences, summary } = await replayRecords([records]);
  assertEquals([differences, summary.unreachable, summary.leftOut], [[], 0, 0]);
  assertEquals(summary.steps, nodeRuns.reduce((sum, { steps }) => sum + steps.length, 0));
}

/** A run that starts with a long log. */
function withLongLog(
  { entries, bytes = 64, commands = 40 }: { entries: number; bytes?: number; commands?: number },
): NodeRun {
  const log = Array.from({ length: entries }, (_, i) => entryAt(proposal(new Uint8Array(bytes).fill(i)), i + 1, 1));
  return singleNodeRun({
    commands,
    first: {
      ...SHORT.first,
      term: 1,
      log: Log.of({ index: 0, term: 0 }, log),
      stable: entries,
      commit: entries,
      applied: entries,
    },
  });
}
