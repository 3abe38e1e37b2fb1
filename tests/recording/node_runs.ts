// Generates reference runs of nodes, from each start to the next, and records them.
import fc from "fast-check";
import { bootstrap, DEFAULT_OPTIONS, type Node, type NodeId, type Outbox, proposal } from "../../core/mod.ts";
import { SimulatedClock } from "../../effects/base/clock/simulated_clock.ts";
import type { Disk } from "../../effects/base/disk/disk.ts";
import { type MemoryDisk, memoryDisk } from "../../effects/base/disk/memory_disk.ts";
import { diskFiles } from "../../effects/recording/disk_files.ts";
import { fileRecorder } from "../../effects/recording/file_recorder.ts";
import type { FileRecorderOptions } from "../../effects/recording/recorder_options.ts";
import type { PlacedRecord } from "../../effects/recording/record.ts";
import { readRecording } from "../../effects/recording/reader.ts";
import type { Replayer, ReplayOptions } from "../../effects/recording/replayer.ts";
import { replayRecords } from "./records.ts";
import type { Watch } from "../../effects/recording/replayed.ts";
import type { Action } from "../core/properties/action.ts";
import { canonical } from "../core/properties/canonical.ts";
import type { Check } from "../core/properties/check.ts";
import { anySchedule } from "../core/properties/schedule.ts";
import type { Setup } from "../core/properties/setup.ts";
import { setups } from "../core/properties/setups.ts";
import { World } from "../core/properties/world.ts";
import { right } from "../support/either.ts";
import { observable } from "../wire/round_trip.ts";
import { InstantCluster, type NodeRunStep } from "./instant_cluster.ts";

/** One run of a node, with the outcome of every step. */
export interface NodeRun {
  readonly id: NodeId;
  readonly first: Node;
  readonly outbox: Outbox;
  readonly steps: NodeRunStep[];
}

/** The runs of all nodes in a cluster that performs `actions`. */
export function nodeRunsOf(setup: Setup, actions: readonly Action[]): readonly NodeRun[] {
  const nodeRuns: NodeRun[] = [];
  const current = new Map<NodeId, NodeRun>();
  const watch: Check = {
    name: "nodeRuns",
    started({ id }, first, outbox) {
      const nodeRun: NodeRun = { id, first, outbox, steps: [] };
      nodeRuns.push(nodeRun);
      current.set(id, nodeRun);
    },
    stepped: ({ host: { id }, message, after, outbox }) => void current.get(id)?.steps.push({ message, after, outbox }),
  };
  const world = new World(setup, [watch]);
  for (const action of actions) world.act(action);
  return nodeRuns;
}

/** The node runs of `count` seeded random clusters, grouped by cluster. */
export function randomNodeRuns(count: number, length = 80, seed = 1): readonly (readonly NodeRun[])[] {
  return fc.sample(fc.tuple(setups, anySchedule(length)), { seed, numRuns: count })
    .map(([setup, actions]) => nodeRunsOf(setup, actions));
}

export interface RecordOptions extends Partial<Omit<FileRecorderOptions, "clock" | "disk">> {
  /** Milliseconds per step. Default: 1. */
  readonly msPerStep?: number;
  /** Whether the last run ends without closing its recorder. */
  readonly crash?: boolean;
}

/** Records consecutive runs of one node on a memory disk. */
export async function record(nodeRuns: readonly NodeRun[], options: RecordOptions = {}): Promise<MemoryDisk> {
  const disk = memoryDisk();
  await recordOn(disk, nodeRuns, options);
  return disk;
}

/** Like {@linkcode record}, on the given disk. */
export async function recordOn(disk: Disk, nodeRuns: readonly NodeRun[], options: RecordOptions = {}): Promise<void> {
  const { msPerStep = 1, crash = false, ...settings } = options;
  for (const [i, nodeRun] of nodeRuns.entries()) {
    const clock = new SimulatedClock();
    const recorder = fileRecorder({ disk, clock, ...settings });
    recorder.begin(nodeRun.first, nodeRun.outbox);
    for (const { message, after, outbox } of nodeRun.steps) {
      recorder.folded(message, after, outbox);
      if (msPerStep > 0) await clock.advance(msPerStep);
    }
    if (!crash || i < nodeRuns.length - 1) await clock.waitFor(recorder.close());
    else await clock.advance(1_000);
  }
}

/** All records in a folder of a disk. */
export async function recordsOn(disk: MemoryDisk, folder = ""): Promise<readonly PlacedRecord[]> {
  const records: PlacedRecord[] = [];
  for await (const some of readRecording(diskFiles(disk, folder))) records.push(...some);
  return records;
}

/** The workload of a single-node cluster. */
export interface SingleNodeWorkload {
  readonly commands: number;
  /** The size of each command. Default: 20. */
  readonly bytes?: number;
  /** The number of commands between compactions. Default: never. */
  readonly compactEvery?: number;
  /** The initial state. Default: freshly bootstrapped. */
  readonly first?: Node;
}

/** A run of a single-node cluster that applies commands sequentially. */
export function singleNodeRun(
  { commands, bytes = 20, compactEvery = Infinity, first = newNode() }: SingleNodeWorkload,
): NodeRun {
  const steps: NodeRunStep[] = [];
  const cluster = new InstantCluster([first], (step) => steps.push(step));
  cluster.receive(first.id, { type: "Campaign" });
  for (let i = 1; i <= commands; i++) {
    const data = Uint8Array.from({ length: bytes }, (_, at) => i + at);
    cluster.receive(first.id, { type: "Propose", ticket: i, entries: [proposal(data)] });
    if (i % compactEvery === 0) cluster.compact(first.id, Uint8Array.of(i & 255), 3);
  }
  return { id: 1, first, outbox: [], steps };
}

function newNode(): Node {
  return right(bootstrap({ id: 1, options: DEFAULT_OPTIONS }, [1]));
}

/** Serializes each state and outbox for comparison. */
export function serializeSteps(nodeRuns: readonly NodeRun[]): readonly string[] {
  return nodeRuns.flatMap(({ steps }) => steps.map(({ after, outbox }) => `${observable(after)} ${canonical(outbox)}`));
}

/** Replays `records` and serializes each state and outbox. */
export async function replayed(
  records: readonly PlacedRecord[],
  options: ReplayOptions = {},
): Promise<{ readonly replayer: Replayer; readonly seen: readonly string[] }> {
  const seen: string[] = [];
  const watch: Watch = {
    stepped: ({ after, outbox }) => void seen.push(`${observable(after)} ${canonical(outbox)}`),
  };
  const replayer = await replayRecords([records], { watch, ...options });
  return { replayer, seen };
}
