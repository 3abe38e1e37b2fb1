// Each function plants a fault in what a user of `startNode` has written or set, and compares the findings of `explain` with
// that truth. Its transport has no parts, and its storage has checksums.
import { assertEquals, assertMatch } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import { payloadSize } from "../../../core/entry.ts";
import { findingsOf } from "../../../effects/debugger/findings/findings_of.ts";
import { diskFiles } from "../../../effects/recording/disk_files.ts";
import { readRecording } from "../../../effects/recording/reader.ts";
import { buildTimelines } from "../../../effects/debugger/timeline/build_timeline.ts";
import type { Timeline } from "../../../effects/debugger/timeline/timeline.ts";
import { wait } from "../../../effects/base/clock/clock.ts";
import { fileStorage, jsonCodec, memoryDisk, memoryNetwork, seededRandom, type Transport } from "../../../mod.ts";
import { Counter } from "../../runtime/node/counter.ts";
import { left, right } from "../../support/either.ts";
import { RecordedCluster } from "../../debugger/findings/recorded.ts";
import { namesOf, neverArrived } from "./claims.ts";

const FATAL = 13;
const LARGE = 12_000;

/** The command `LARGE` takes that many bytes. `onFatal` runs before the command `FATAL` is applied. */
function counter(onFatal: () => void | Promise<void> = () => {}): Counter {
  const machine = new Counter();
  const [apply, json] = [machine.apply.bind(machine), jsonCodec(t.number)];
  const encode = (by: number) => new TextEncoder().encode(String(by).padEnd(by === LARGE ? LARGE : 0));
  return Object.assign(machine, {
    codec: { command: { ...json, encode }, reply: json },
    async apply(batch: { readonly commands: readonly number[] }) {
      if (batch.commands.includes(FATAL)) await onFatal();
      return await apply(batch);
    },
  });
}

async function timelinesOf(cluster: RecordedCluster) {
  await cluster.finish();
  const sources = [...cluster.recordings].map(([name, disk]) => ({
    name,
    records: () => readRecording(diskFiles(disk)),
  }));
  return await buildTimelines(sources);
}

async function timelineOf(cluster: RecordedCluster): Promise<Timeline> {
  const [timeline, ...others] = right(await timelinesOf(cluster));
  assertEquals(others, []);
  return timeline;
}

/** Proposes one command at node 1, and lets this much time pass. */
async function propose(cluster: RecordedCluster, command: number, ms: number): Promise<void> {
  void cluster.node(1).propose(command);
  await cluster.clock.advance(ms);
}

function droppingLargeMessages(inner: Transport): Transport {
  return {
    open: async (...input) =>
      E.map((open: Extract<Awaited<ReturnType<Transport["open"]>>, { right: unknown }>["right"]) => {
        const send = open.send.bind(open);
        open.send = (message) => message.type === "Append" && payloadSize(message.entries) >= LARGE || send(message);
        return open;
      })(await inner.open(...input)),
  };
}

export async function plantSizeLimit(seed: number): Promise<string> {
  const cluster = new RecordedCluster(3, seed);
  await cluster.led((id) => ({
    stateMachine: counter(),
    transport: droppingLargeMessages(cluster.network.transport(`node-${id}`)),
  }));
  await propose(cluster, LARGE, 6_000);
  assertEquals(namesOf(findingsOf(await timelineOf(cluster)))[0], "NotDelivered");
  return "named";
}

/** The peers never hear the second process, which is in another network. */
export async function plantDuplicateId(seed: number): Promise<string> {
  const cluster = await new RecordedCluster(3, seed).led();
  const original = cluster.node(3);
  const disk = memoryDisk();
  cluster.names.set(3, "clone");
  const transport = memoryNetwork(cluster.clock, seededRandom(seed)).transport("node-3");
  await cluster.start(3, { storage: fileStorage("data", { disk }), transport });
  for (let i = 0; i < 10; i++) await propose(cluster, 1, 300);
  await cluster.waitFor(original.close());
  const timelines = await timelinesOf(cluster);
  if (E.isLeft(timelines)) assertMatch(left(timelines).message, /another recording of node 3/);
  else assertEquals(timelines.right.map(({ nodes }) => nodes), [[1, 2, 3], [3]]);
  return "named";
}

/** The first finding is that a node has stopped with this error. */
async function assertStopped(cluster: RecordedCluster, error: RegExp): Promise<string> {
  const [{ cause }] = findingsOf(await timelineOf(cluster)).filter(({ cause }) => cause.type !== "NoLeader");
  assertMatch(cause.type === "Refused" && cause.stopped ? cause.what : cause.type, error);
  return "named";
}

export async function plantFailedWrite(seed: number): Promise<string> {
  const disks = [1, 2, 3].map(() => memoryDisk());
  const cluster = new RecordedCluster(3, seed);
  await cluster.led((id) => ({ storage: fileStorage("data", { disk: disks[id - 1], clock: cluster.clock }) }));
  disks[seed % 3].fail("sync");
  await propose(cluster, 1, 5_000);
  return await assertStopped(cluster, /storage|disk|sync/i);
}

export async function plantThrowingApply(seed: number): Promise<string> {
  const cluster = new RecordedCluster(3, seed);
  const isFaulty = (id: number): boolean => seed % 2 > 0 || id === 2;
  const fail = (): Promise<void> => Promise.reject(new Error("the price is missing"));
  await cluster.led((id) => ({ stateMachine: counter(isFaulty(id) ? fail : undefined) }));
  await propose(cluster, FATAL, 8_000);
  return await assertStopped(cluster, /the price is missing/);
}

export async function plantBlockingApply(seed: number): Promise<string> {
  const cluster = new RecordedCluster(3, seed);
  const block = (): Promise<void> => wait(4_000, cluster.clock);
  await cluster.led((id) => ({ stateMachine: counter(id === 1 + seed % 3 ? block : undefined) }));
  await propose(cluster, FATAL, 8_000);
  assertEquals(findingsOf(await timelineOf(cluster))[0].cause, { type: "SlowApply", node: 1 + seed % 3 });
  return "named";
}

/** A new leader probes its followers, and withholds the copies of a probe that is in flight. */
export async function plantNoLoss(seed: number): Promise<string> {
  const cluster = new RecordedCluster(3, seed);
  await cluster.led(() => ({
    stateMachine: counter(),
    storage: fileStorage("data", {
      disk: memoryDisk({ onSync: () => wait(150, cluster.clock) }),
      clock: cluster.clock,
    }),
  }));
  cluster.network.set({ minDelayMs: 2, maxDelayMs: 42 });
  await cluster.waitFor(cluster.node(1).transferLeadership(2));
  for (let i = 0; i < 40; i++) await propose(cluster, i % 6 === 0 ? LARGE : 1, 25);
  await cluster.clock.advance(2_000);
  assertEquals(neverArrived(await timelineOf(cluster)), []);
  return "passed";
}
