/** The building blocks of a simulated host: gate, clock, random streams and disk inspection. */
import { assertAlmostEquals, assertEquals, assertGreater, assertLess, assertNotEquals } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import type { Entry } from "../../../../core/entry.ts";
import { Log } from "../../../../core/log.ts";
import { SimulatedClock } from "../../../../effects/base/clock/simulated_clock.ts";
import { memoryDisk } from "../../../../effects/base/disk/memory_disk.ts";
import { seededRandom } from "../../../../effects/base/random/random.ts";
import { KnownMembers } from "../../../../effects/testing/sim/simulated_host/disk_audit.ts";
import { randomStream } from "../../../../effects/testing/trials/random_stream.ts";
import { Trace } from "../../../../effects/testing/sim/observe/trace.ts";
import { firstAlteredIndex, pickByte } from "../../../../effects/testing/sim/simulated_host/corruption.ts";
import { Gate } from "../../../../effects/testing/sim/simulated_host/gate.ts";
import { HostClock } from "../../../../effects/testing/sim/simulated_host/host_clock.ts";
import type { Found } from "../../../../effects/runtime/storage/storage.ts";

function gate(): { readonly clock: SimulatedClock; readonly gate: Gate; readonly done: string[] } {
  const clock = new SimulatedClock();
  return { clock, gate: new Gate(clock, seededRandom(1)), done: [] };
}

Deno.test("a paused process queues events and handles them in order on resuming", async () => {
  const { clock, gate: border, done } = gate();
  border.pass(() => done.push("before"));
  border.freeze();
  border.pass(() => done.push("first"));
  border.pass(() => done.push("second"));
  await clock.advance(1_000);
  assertEquals([done, border.frozen], [["before"], true]);
  border.thaw();
  border.pass(() => done.push("third"));
  assertEquals(done, ["before"]);
  await clock.advance(0);
  assertEquals(done, ["before", "first", "second", "third"]);
});

Deno.test("a process can be paused again while it drains its queue", async () => {
  const { clock, gate: border, done } = gate();
  border.freeze();
  border.pass(() => {
    done.push("first");
    border.freeze();
  });
  border.pass(() => done.push("second"));
  border.thaw();
  await clock.advance(100);
  assertEquals(done, ["first"]);
  border.thaw();
  await clock.advance(0);
  assertEquals(done, ["first", "second"]);
});

Deno.test("a slow process delays events without reordering them", async () => {
  const { clock, gate: border, done } = gate();
  border.slow(50);
  for (let i = 0; i < 20; i++) border.pass(() => done.push(`${i}`));
  assertEquals(done, []);
  await clock.advance(50);
  assertEquals(done, Array.from({ length: 20 }, (_, i) => `${i}`));
  border.slow(0);
  border.pass(() => done.push("at once"));
  assertEquals(done.at(-1), "at once");
});

Deno.test("a node's clock has its own rate and runs during a pause", async () => {
  const { clock, gate: border, done } = gate();
  await clock.advance(5_000);
  const fast = new HostClock(clock, border, { machine: 1, rate: 1.25 });
  assertEquals(fast.now(), 0);
  fast.after(1_000, () => done.push("timer"));
  await clock.advance(799);
  assertEquals(done, []);
  await clock.advance(2);
  assertEquals(done, ["timer"]);
  border.freeze();
  fast.after(10, () => done.push("late"));
  fast.soon(() => done.push("soon"));
  fast.after(10, () => done.push("never"))();
  await clock.advance(799);
  assertAlmostEquals(fast.now(), 2_000);
  assertEquals(done, ["timer"]);
  border.thaw();
  await clock.advance(0);
  assertEquals(done, ["timer", "soon", "late"]);
});

Deno.test("wall clocks differ between hosts and jump in both directions", async () => {
  const { clock, gate: border } = gate();
  const clocks = [1, 2].map((machine) => new HostClock(clock, border, { machine, rate: 1 }));
  const errors: number[][] = [];
  for (let i = 0; i < 20; i++) {
    errors.push(clocks.map((one) => one.date() - clock.date()));
    await clock.advance(4_000);
  }
  const jumps = errors.slice(1).map(([a], i) => a - errors[i][0]);
  assertLess(Math.min(...jumps), -1_000);
  assertGreater(Math.max(...jumps), 1_000);
  assertGreater(Math.max(...errors.map(([a, b]) => Math.abs(a - b))), 1_000);
});

Deno.test("a timer cancelled during a pause does not fire", async () => {
  const { clock, gate: border, done } = gate();
  const cancel = new HostClock(clock, border, { machine: 1, rate: 1 }).after(10, () => done.push("never"));
  border.freeze();
  await clock.advance(100);
  cancel();
  border.thaw();
  await clock.advance(100);
  assertEquals(done, []);
});

Deno.test("different names give independent random streams", () => {
  const numbers = (name: string, seed = 1): number[] => {
    const random = randomStream(seed, name);
    return [random.next(), random.next()];
  };
  assertEquals(numbers("a"), numbers("a"));
  const all = [numbers("a"), numbers("b"), numbers("ab"), numbers("ba"), numbers("a", 2), numbers("")];
  assertEquals(new Set(all.map(String)).size, all.length);
});

Deno.test("a trace keeps its last lines and a hash of all lines", async () => {
  const clock = new SimulatedClock();
  const trace = new Trace(clock, false);
  const empty = trace.hash;
  for (let i = 0; i < 1_000; i++) trace.tell(`line ${i}`);
  await clock.advance(1_500);
  trace.tell("the end");
  assertEquals(trace.lines.length, 200);
  assertEquals([trace.lines[0], trace.lines.at(-1)], ["0.000 s  line 801", "1.500 s  the end"]);
  assertNotEquals(trace.hash, empty);
});

Deno.test("a fraction selects a byte on a disk, and none on an empty disk", () => {
  const disk = memoryDisk();
  assertEquals(pickByte(disk, 0.5), null);
  for (const [name, size] of [["a", 10], ["b", 30]] as const) {
    disk.open(`data/${name}`, { create: true }).write(new Uint8Array(size).fill(1), 0);
  }
  assertEquals([0, 0.2, 0.25, 0.999].map((where) => pickByte(disk, where)), [
    { path: "data/a", offset: 0 },
    { path: "data/a", offset: 8 },
    { path: "data/b", offset: 0 },
    { path: "data/b", offset: 29 },
  ]);
});

Deno.test("a shorter recovered log is distinguished from an altered one", () => {
  const entry = (index: number, byte: number): Entry => ({
    index,
    term: 1,
    type: "normal",
    size: 1,
    data: Uint8Array.of(byte),
  });
  const before = found([entry(1, 1), entry(2, 2), entry(3, 3)]);
  assertEquals(firstAlteredIndex(before.log, before.log), null);
  const less = found([entry(1, 1)]);
  assertEquals(firstAlteredIndex(before.log, less.log), null);
  assertEquals(firstAlteredIndex(before.log, found([entry(1, 1), entry(2, 9)]).log), 2);
  assertEquals(firstAlteredIndex(before.log, found([]).log), null);
});

function found(entries: readonly Entry[]): Found {
  const log = Log.of({ index: 0, term: 0 }, entries);
  return { identity: O.none, hardState: O.none, log, snapshot: O.none, peers: new Map(), notices: [] };
}

Deno.test("a node must remember a member's data directory until it applies the member's removal", () => {
  const processEnded = (known: KnownMembers, applied: number, members: readonly number[]): void => {
    known.processEnded({ applied, configuration: { members } });
  };
  const node = new KnownMembers();
  processEnded(node, 10, [1, 2, 3]);
  assertEquals(node.forgotten([2, 3]), []);
  processEnded(node, 4, [1, 2]); // the restarted process has not caught up yet
  assertEquals(node.forgotten([2]), [3]);
  processEnded(node, 12, [1, 2, 3]);
  assertEquals(node.forgotten([2, 3]), []);
  processEnded(node, 12, [1, 2]); // the change is applied, and not yet reported
  assertEquals(node.forgotten([2]), []);
});
