// Records every simulated node in memory and copies the recordings to the file system.
import { mkdir, rm, writeFile } from "node:fs/promises";
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Clock } from "../../../base/clock/clock.ts";
import type { Disk } from "../../../base/disk/disk.ts";
import { type MemoryDisk, memoryDisk } from "../../../base/disk/memory_disk.ts";
import type { Recorder } from "../../../runtime/node/contract/settings.ts";
import { diskFiles } from "../../../recording/disk_files.ts";
import { fileRecorder } from "../../../recording/public.ts";
import type { RunHooks, WorkloadMaker } from "../workload.ts";

/** The maximum number of steps buffered between writes. */
const MAX_BUFFERED_STEPS = 1_000;

/** The recordings of all nodes of one run. */
export class RunRecording {
  readonly #disk: MemoryDisk = memoryDisk();
  readonly #recorders = new Map<NodeId, SimulationRecorder>();
  #now = (): number => 0;

  /** Sets the clock that timestamps the recordings. */
  begin(clock: Pick<Clock, "now">): void {
    this.#now = () => clock.now();
  }

  /** Returns run hooks that record every node. `workload` creates the clients. */
  hooks<Command, Reply, Query, Answer>(
    workload: WorkloadMaker<Command, Reply, Query, Answer>,
  ): Pick<RunHooks<Command, Reply, Query, Answer>, "workload" | "recorder"> {
    return {
      workload: (world) => {
        this.begin(world.clock);
        return workload(world);
      },
      recorder: (id) => this.recorder(id),
    };
  }

  /** Creates a recorder for one start of node `id`, continuing that node's recording. */
  recorder(id: NodeId): Recorder {
    this.#recorders.get(id)?.write();
    const recorder = new SimulationRecorder(
      { disk: withoutLocking(this.#disk), folder: nodeDirName(id) },
      () => this.#now(),
    );
    this.#recorders.set(id, recorder);
    return recorder;
  }

  /**
   * Flushes the recordings and copies them to one subdirectory of `folder` per node, replacing those of an earlier run.
   */
  async copyTo(folder: string): Promise<void> {
    for (
      let id = 1;
      await removeIfExists(`${folder}/${nodeDirName(id)}`) || id < Math.max(...this.#recorders.keys());
      id++
    );
    for (const [id, recorder] of this.#recorders) {
      recorder.write();
      await mkdir(`${folder}/${nodeDirName(id)}`, { recursive: true });
      for (const { name, chunks } of diskFiles(this.#disk, nodeDirName(id))) {
        await writeFile(`${folder}/${name}`, chunks());
      }
    }
  }
}

/** Removes a directory and returns whether it existed. */
async function removeIfExists(folder: string): Promise<boolean> {
  try {
    await rm(folder, { recursive: true });
    return true;
  } catch (error) {
    if (Object(error).code === "ENOENT") return false;
    throw error;
  }
}

function nodeDirName(id: NodeId): string {
  return `node-${id}`;
}

/** Disables locking, because a crashed node cannot release its directory lock. */
function withoutLocking(disk: Disk): Disk {
  return {
    makeFolder: (folder) => disk.makeFolder(folder),
    list: (folder) => disk.list(folder),
    open: (path, options) => disk.open(path, options),
    rename: (from, to) => disk.rename(from, to),
    remove: (path) => disk.remove(path),
    syncFolder: (folder) => disk.syncFolder(folder),
    lock: () => O.some(() => {}),
  };
}

/** Writes without timers of the simulated clock, so that a run is the same with and without a recorder. */
class SimulationRecorder implements Recorder {
  readonly #inner: Recorder;
  readonly #clock: ManualClock;
  #steps = 0;
  /** The millisecond of the last step. */
  #at = 0;

  constructor(place: { readonly disk: Disk; readonly folder: string }, now: () => number) {
    const clock = new ManualClock(now);
    this.#clock = clock;
    // Use simulated time as wall time, so that all nodes' recordings share one clock.
    const wall = (): string => new Date(now()).toISOString();
    this.#inner = fileRecorder({ ...place, clock, wall, maxBytes: Infinity, bufferBytes: Infinity });
  }

  begin(...start: Parameters<Recorder["begin"]>): void {
    this.#inner.begin(...start);
  }

  folded(...step: Parameters<Recorder["folded"]>): void {
    // A batch is stamped with the time of its first step, so flush when the time changes.
    const at = Math.floor(this.#clock.now());
    if (at !== this.#at || ++this.#steps % MAX_BUFFERED_STEPS === 0) this.write();
    this.#at = at;
    this.#inner.folded(...step);
  }

  /** Flushes all buffered steps. */
  write(): void {
    this.#clock.run();
  }

  close(why?: string): Promise<void> {
    this.write();
    const closed = this.#inner.close(why);
    this.write();
    return closed;
  }
}

/** A clock whose callbacks run when `run` is called. */
class ManualClock implements Clock {
  readonly now: () => number;
  #callbacks: (() => void)[] = [];

  constructor(now: () => number) {
    this.now = now;
  }

  after(_ms: number, callback: () => void): () => void {
    this.soon(callback);
    return () => this.#callbacks = this.#callbacks.filter((other) => other !== callback);
  }

  soon(callback: () => void): void {
    this.#callbacks.push(callback);
  }

  /** Runs all pending callbacks, including those scheduled meanwhile. */
  run(): void {
    for (let next = this.#callbacks.shift(); next !== undefined; next = this.#callbacks.shift()) next();
  }
}
