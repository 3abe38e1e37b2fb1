// Random cluster runs with known step order and causality, and the recordings from which a timeline must reconstruct
// both.
import fc from "fast-check";
import type { Message, Node, NodeId, Outbox } from "../../../core/mod.ts";
import type { Clock } from "../../../effects/base/clock/clock.ts";
import { type MemoryDisk, memoryDisk } from "../../../effects/base/disk/memory_disk.ts";
import type { Timeline, TimelineOptions } from "../../../effects/debugger/timeline/timeline.ts";
import { buildTimeline } from "../../../effects/debugger/timeline/build_timeline.ts";
import type { Recorder } from "../../../effects/runtime/node/contract/settings.ts";
import { diskFiles } from "../../../effects/recording/disk_files.ts";
import { fileRecorder, type FileRecorderOptions } from "../../../effects/recording/public.ts";
import { readRecording } from "../../../effects/recording/reader.ts";
import type { Check } from "../../core/properties/check.ts";
import { anySchedule } from "../../core/properties/schedule.ts";
import { setups } from "../../core/properties/setups.ts";
import { World } from "../../core/properties/world.ts";
import { right } from "../../support/either.ts";

/** A step of the reference run. */
export interface StoryStep {
  readonly id: NodeId;
  /** The number of times the node has started. */
  readonly start: number;
  readonly message: Message;
  readonly before: Node;
  readonly after: Node;
  readonly outbox: Outbox;
  /** The number of the step that sent the message; null if no node did. */
  readonly cause: number | null;
}

/** A run of a cluster. */
export interface Story {
  /** All steps, in the order in which they happened. */
  readonly steps: readonly StoryStep[];
  /** Each node start, with the number of the preceding step. */
  readonly starts: readonly {
    readonly id: NodeId;
    readonly node: Node;
    readonly outbox: Outbox;
    readonly after: number;
  }[];
}

/** Options for recording a run. */
export interface StoryRecording extends Partial<Omit<FileRecorderOptions, "clock" | "disk">> {
  /** Milliseconds per step. Default: 1. */
  readonly msPerStep?: number;
  /** Each node's clock offset in milliseconds. */
  readonly skew?: (id: NodeId) => number;
  /** Whether the recordings include their wall-clock start time. */
  readonly dated?: boolean;
}

/** Generates random runs deterministically from `seed`. */
export function randomStories(count: number, length: number, seed: number): readonly Story[] {
  return fc.sample(fc.tuple(setups, anySchedule(length)), { seed, numRuns: count }).map(([setup, actions]) => {
    const steps: StoryStep[] = [];
    const starts: { id: NodeId; node: Node; outbox: Outbox; after: number }[] = [];
    const sentBy = new Map<unknown, number>();
    const count = new Map<NodeId, number>();
    const check: Check = {
      name: "story",
      started({ id }, node, outbox) {
        count.set(id, (count.get(id) ?? 0) + 1);
        starts.push({ id, node, outbox, after: steps.length });
      },
      stepped({ host: { id }, before, message, after, outbox }) {
        const cause = sentBy.get(message) ?? null;
        steps.push({ id, start: count.get(id) ?? 0, message, before, after, outbox, cause });
        for (const effect of outbox) {
          if (effect.type === "Send") sentBy.set(effect.message, steps.length);
          if (effect.type === "Persist") { for (const then of effect.then) sentBy.set(then, steps.length); }
        }
      },
    };
    const world = new World(setup, [check]);
    for (const action of actions) world.act(action);
    return { steps, starts };
  });
}

/** Records every node that took a step, each on its own disk. */
export async function recordStory(
  story: Story,
  options: StoryRecording = {},
): Promise<ReadonlyMap<NodeId, MemoryDisk>> {
  const { dated = false, msPerStep = 1, skew = () => 0, ...settings } = options;
  const disks = new Map<NodeId, MemoryDisk>();
  const open = new Map<NodeId, { readonly recorder: Recorder; readonly clock: ManualClock }>();
  const close = async (id: NodeId): Promise<void> => {
    const { clock, recorder } = open.get(id) ?? {};
    if (recorder !== undefined && clock !== undefined) await clock.waitFor(recorder.close());
    open.delete(id);
  };
  let now = 0;
  let next = 0;
  for (let number = 0; number <= story.steps.length; number++) {
    for (; story.starts[next]?.after === number; next++) {
      const { id, node, outbox } = story.starts[next];
      await close(id);
      const disk = disks.get(id) ?? memoryDisk();
      disks.set(id, disk);
      const clock = new ManualClock(now);
      const wall = dated ? { wall: () => new Date(1e12 + clock.now() + skew(id)).toISOString() } : {};
      const recorder = fileRecorder({ disk, clock, ...wall, ...settings });
      open.set(id, { recorder, clock });
      recorder.begin(node, outbox);
    }
    if (number === story.steps.length) break;
    const { after, id, message, outbox } = story.steps[number];
    now += msPerStep;
    for (const { clock } of open.values()) clock.pass(now);
    open.get(id)?.recorder.folded(message, after, outbox);
  }
  for (const id of [...open.keys()]) await close(id);
  // A recording without steps is an error, so drop idle nodes.
  for (const id of [...disks.keys()]) if (story.steps.every((step) => step.id !== id)) disks.delete(id);
  return disks;
}

export async function timelineOf(
  disks: ReadonlyMap<NodeId, MemoryDisk>,
  options: TimelineOptions = {},
): Promise<Timeline> {
  return right(await buildTimeline(sourcesOf(disks), options));
}

/** The recordings as sources of a timeline. */
export function sourcesOf(disks: ReadonlyMap<NodeId, MemoryDisk>): Parameters<typeof buildTimeline>[0] {
  return [...disks].map(([id, disk]) => ({ name: `node-${id}`, records: () => readRecording(diskFiles(disk)) }));
}

class ManualClock implements Clock {
  #callbacks: { readonly at: number; readonly callback: () => void }[] = [];

  constructor(private time: number) {}

  now(): number {
    return this.time;
  }

  after(ms: number, callback: () => void): () => void {
    const timer = { at: this.time + ms, callback };
    this.#callbacks.push(timer);
    return () => void (this.#callbacks = this.#callbacks.filter((other) => other !== timer));
  }

  soon(callback: () => void): void {
    this.after(0, callback);
  }

  /** Advances the clock to `time`. */
  pass(time: number): void {
    this.time = time;
    const due = this.#callbacks.filter(({ at }) => at <= time);
    this.#callbacks = this.#callbacks.filter(({ at }) => at > time);
    for (const { callback } of due) callback();
  }

  /** Runs timers until `promise` settles. */
  async waitFor(promise: Promise<void>): Promise<void> {
    let done = false;
    void promise.then(() => done = true);
    while (!done) {
      this.pass(this.time);
      await Promise.resolve();
    }
  }
}
