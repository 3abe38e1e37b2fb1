// Eight workloads for comparing Raft implementations. Each ends with a checksum that all implementations must agree on.
import { type Message, type NodeId, type Proposal, proposal } from "../../../core/mod.ts";
import { BenchCluster, type ClusterSettings } from "./cluster.ts";

const PAYLOADS = 1_024;
const PAYLOAD_BYTES = 64;
const BATCH = 64;
const WARM_UP = 50_000;

/** The measurements of one run. */
export interface Measurement {
  readonly workload: string;
  /** Operations in the timed part. */
  readonly ops: number;
  /** CPU time of the whole process during the timed part, all threads. */
  readonly seconds: number;
  /** Inputs handed to nodes during the timed part. */
  readonly steps: number;
  readonly checksum: number;
  /** Elapsed seconds. */
  readonly wall: number;
}

export interface Stopwatch {
  /** CPU seconds that this process has used. */
  cpu(): number;
  /** Seconds on a monotonic clock. */
  wall(): number;
}

interface Workload {
  readonly voters: number;
  readonly only?: NodeId;
  /** Nodes tick. */
  readonly ticks?: boolean;
  /** Operations come in batches of 64. */
  readonly batched?: boolean;
  /** The log is kept whole, and only the end of the run is timed. */
  readonly long?: boolean;
  run(cluster: BenchCluster, from: number, to: number): void;
}

export const WORKLOADS: Readonly<Record<string, Workload>> = {
  W1: { voters: 3, run: replicate },
  W2: { voters: 5, run: replicate },
  W3: { voters: 3, batched: true, run: pipeline },
  W4: { voters: 3, batched: true, run: batch },
  W5: { voters: 3, run: elections },
  W6: { voters: 5, ticks: true, run: heartbeats },
  W7: { voters: 3, only: 2, ticks: true, run: idle },
  W8: { voters: 3, long: true, run: replicate },
};

/** Measures `count` operations of a workload, after `before` warm-up operations on a separate cluster. */
export function measure(
  name: string,
  count: number,
  clock: Stopwatch,
  before = WARM_UP,
  afterWarmUp?: () => void,
): Measurement {
  const workload = WORKLOADS[name];
  const whole = (n: number): number => workload.batched ? n - (n % BATCH) : n;
  const settings = (compacts: boolean): ClusterSettings => ({
    voters: workload.voters,
    only: workload.only ?? 0,
    ticks: workload.ticks ?? false,
    compacts: compacts && workload.only === undefined,
  });
  warmUp(workload, elected(settings(true)), whole(before));
  afterWarmUp?.();

  const ops = whole(count);
  const from = workload.long ? ops - Math.floor(ops / 10) : 0;
  const repetitions = workload.long ? Math.max(1, Math.floor(100_000 / ops)) : 1;
  const sum = { ops: 0, seconds: 0, steps: 0, checksum: 0, wall: 0 };
  for (let i = 0; i < repetitions; i++) {
    const cluster = elected(settings(!workload.long));
    workload.run(cluster, 0, from);
    const steps = cluster.steps;
    const wall = clock.wall();
    const cpu = clock.cpu();
    workload.run(cluster, from, ops);
    sum.seconds += clock.cpu() - cpu;
    sum.wall += clock.wall() - wall;
    sum.steps += cluster.steps - steps;
    sum.ops += ops - from;
    sum.checksum += checksum(cluster);
  }
  return { workload: name, ...sum };
}

const payloads: readonly Proposal[] = Array.from({ length: PAYLOADS }, (_, k) => {
  const bytes = new Uint8Array(PAYLOAD_BYTES);
  for (let j = 4; j < PAYLOAD_BYTES; j++) bytes[j] = k + j;
  new DataView(bytes.buffer).setUint32(0, Math.imul(k, 2654435761) >>> 0, true);
  return proposal(bytes);
});

const singles: readonly Message[] = payloads.map((payload): Message => propose([payload]));

const batches: readonly Message[] = Array.from(
  { length: PAYLOADS / BATCH },
  (_, i): Message => propose(payloads.slice(i * BATCH, (i + 1) * BATCH)),
);

function propose(entries: readonly Proposal[]): Message {
  return { type: "Propose", ticket: 0, entries };
}

// The first election happens before the JIT collects type feedback. Re-electing during the warm-up prevents the
// measured cluster's election from deoptimizing the reducer.
function warmUp(workload: Workload, cluster: BenchCluster, count: number): void {
  if (workload.only !== undefined || workload.run === elections) return workload.run(cluster, 0, count);
  const part = BATCH * 16;
  workload.run(cluster, 0, part);
  const before = cluster.member(1).machine.index;
  elect(cluster, 2);
  elect(cluster, 1);
  workload.run(cluster, part + cluster.member(1).machine.index - before, count);
}

function replicate(cluster: BenchCluster, from: number, to: number): void {
  for (let i = from; i < to; i++) {
    cluster.deliver(1, singles[i % PAYLOADS]);
    cluster.drain();
    assertApplied(cluster, i + 2);
  }
}

function pipeline(cluster: BenchCluster, from: number, to: number): void {
  for (let i = from; i < to; i += BATCH) {
    for (let j = i; j < i + BATCH; j++) cluster.deliver(1, singles[j % PAYLOADS]);
    cluster.drain();
    assertApplied(cluster, i + BATCH + 1);
  }
}

function batch(cluster: BenchCluster, from: number, to: number): void {
  for (let i = from; i < to; i += BATCH) {
    cluster.deliver(1, batches[Math.floor((i % PAYLOADS) / BATCH)]);
    cluster.drain();
    assertApplied(cluster, i + BATCH + 1);
  }
}

function elections(cluster: BenchCluster, from: number, to: number): void {
  for (let i = from; i < to; i++) {
    elect(cluster, ((i + 1) % 3) + 1);
    assertApplied(cluster, i + 2);
  }
}

// W6 and W7 do not depend on randomized election timeouts.
const tick: Message = { type: "Tick", random: 0.5 };

function heartbeats(cluster: BenchCluster, from: number, to: number): void {
  for (let i = from; i < to; i++) {
    cluster.deliver(1, tick);
    cluster.drain();
  }
}

function idle(cluster: BenchCluster, from: number, to: number): void {
  const heartbeat: Message = { type: "Heartbeat", from: 1, to: 2, term: 1, commit: 0, read: NO_READ };
  const messagesBefore = (operation: number): number => operation + Math.ceil(operation / 5);
  const end = messagesBefore(to);
  for (let i = messagesBefore(from); i < end; i++) {
    cluster.deliver(2, i % 6 === 0 ? heartbeat : tick);
    cluster.drain();
  }
}

const NO_READ: Extract<Message, { type: "Heartbeat" }>["read"] = { _tag: "None" };

function elected(settings: ClusterSettings): BenchCluster {
  const cluster = new BenchCluster(settings);
  if (settings.only !== 0) return cluster;
  elect(cluster, 1);
  assertApplied(cluster, 1);
  return cluster;
}

function elect(cluster: BenchCluster, id: NodeId): void {
  for (let attempt = 0; attempt < 10; attempt++) {
    cluster.deliver(id, { type: "Campaign" });
    cluster.drain();
    if (cluster.member(id).node.role === "leader") return;
  }
  throw new Error(`Node ${id} did not win an election in ten campaigns.`);
}

function assertApplied(cluster: BenchCluster, index: number): void {
  const { members } = cluster;
  for (let i = 0; i < members.length; i++) {
    const member = members[i];
    if (member === undefined) continue;
    const applied = member.machine.index;
    if (applied !== index) throw new Error(`Node ${i} has applied ${applied}, not ${index}.`);
  }
}

function checksum(cluster: BenchCluster): number {
  let sum = cluster.heartbeatResponses;
  for (const member of cluster.members) {
    if (member === undefined) continue;
    const { node, machine } = member;
    sum += machine.index + node.term + node.commit + machine.value;
  }
  return sum;
}
