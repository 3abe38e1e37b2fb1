// Records every simulated node in memory and copies the recordings to the file system.
import { mkdir, rm, writeFile } from "node:fs/promises";
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Clock } from "../../../base/clock/clock.ts";
import type { Disk } from "../../../base/disk/disk.ts";
import { type MemoryDisk, memoryDisk } from "../../../base/disk/memory_disk.ts";
import type { Recorder } from "../../../runtime/node/contract/settings.ts";
import { diskFiles } from "../../../recording/disk_files.ts";
import type { RunHooks, WorkloadMaker } from "../workload.ts";
import { SimulationRecorder } from "./simulation_recorder.ts";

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
    this.#recorders.get(id)?.flush();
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
    await this.#removeEarlierRun(folder);
    for (const [id, recorder] of this.#recorders) {
      recorder.flush();
      await mkdir(`${folder}/${nodeDirName(id)}`, { recursive: true });
      for (const { name, chunks } of diskFiles(this.#disk, nodeDirName(id))) {
        await writeFile(`${folder}/${name}`, chunks());
      }
    }
  }

  /** The earlier run may have had more nodes, so this continues past the highest ID until a directory is missing. */
  async #removeEarlierRun(folder: string): Promise<void> {
    const highestId = Math.max(...this.#recorders.keys());
    for (let id = 1; true; id++) {
      const existed = await removeIfExists(`${folder}/${nodeDirName(id)}`);
      if (!existed && id >= highestId) return;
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
