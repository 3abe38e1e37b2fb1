// Deterministic recordings of any length, from a fault-free cluster of bare reducers. Used by benchmarks.
import { bootstrap, type Bytes, type Message, type NodeId, options, proposal } from "../../core/mod.ts";
import type { Clock } from "../../effects/base/clock/clock.ts";
import { memoryDisk } from "../../effects/base/disk/memory_disk.ts";
import type { Disk, DiskFile } from "../../effects/base/disk/disk.ts";
import type { Recorder } from "../../effects/runtime/node/contract/settings.ts";
import { fileRecorder } from "../../effects/recording/file_recorder.ts";
import type { FileRecorderOptions } from "../../effects/recording/recorder_options.ts";
import { type Random, seededRandom } from "../../effects/base/random/random.ts";
import { right } from "../support/either.ts";
import { InstantCluster } from "./instant_cluster.ts";

/** The workload. */
export interface SteadyWorkload {
  /** About how many steps all nodes take together. */
  readonly steps: number;
  /** Default: 3. */
  readonly nodes?: number;
  /** The size of each proposal. Default: 64. */
  readonly bytes?: number;
  /** The number of proposals between compactions. Default: 4,096. */
  readonly compactEvery?: number;
  readonly recorder?: Partial<FileRecorderOptions>;
}

/** A node's recording, as the chunks of each segment. */
export interface Recorded {
  readonly id: NodeId;
  readonly segments: readonly { readonly name: string; readonly chunks: readonly Bytes[] }[];
  readonly steps: number;
}

/** Runs the workload and returns each node's recording. */
export async function steadyCluster(steady: SteadyWorkload): Promise<readonly Recorded[]> {
  const cluster = new Cluster(steady);
  cluster.tell(1, { type: "Campaign" });
  for (let i = 1; cluster.steps < steady.steps; i++) cluster.propose(i);
  return await cluster.close();
}

/** A clock whose timers fire only on request. */
class ManualClock implements Clock {
  #now = 0;
  #callbacks: (() => void)[] = [];

  now(): number {
    return this.#now;
  }

  after(): () => void {
    return () => {};
  }

  soon(callback: () => void): void {
    this.#callbacks.push(callback);
  }

  /** Advances the clock by `ms` milliseconds. */
  pass(ms: number): void {
    this.#now += ms;
    const callbacks = this.#callbacks;
    this.#callbacks = [];
    for (const callback of callbacks) callback();
  }
}

/** A disk that keeps the chunks appended to each file. */
class ChunkDisk {
  readonly files = new Map<string, Bytes[]>();
  readonly disk: Disk;

  constructor() {
    const memory = memoryDisk();
    this.disk = {
      makeFolder: (path) => memory.makeFolder(path),
      list: () => [...this.files.keys()],
      open: (path) => this.#open(path),
      rename: () => {},
      remove: (path) => void this.files.delete(path),
      syncFolder: () => {},
      lock: (path) => memory.lock(path),
    };
  }

  #open(path: string): DiskFile {
    const pieces = this.files.get(path) ?? [];
    this.files.set(path, pieces);
    return {
      size: () => pieces.reduce((sum, { length }) => sum + length, 0),
      read: () => 0,
      write: (bytes) => void pieces.push(bytes.slice()),
      sync: () => Promise.resolve(),
      truncate: () => {},
      close: () => {},
    };
  }
}

class Cluster {
  steps = 0;
  readonly #clock = new ManualClock();
  readonly #random: Random = seededRandom(1);
  readonly #ids: readonly NodeId[];
  readonly #cluster: InstantCluster;
  readonly #counts: number[];
  readonly #disks: readonly ChunkDisk[];
  readonly #recorders: readonly Recorder[];
  readonly #bytes: number;
  readonly #compactEvery: number;

  constructor({ bytes = 64, compactEvery = 4096, nodes = 3, recorder }: SteadyWorkload) {
    this.#bytes = bytes;
    this.#compactEvery = compactEvery;
    this.#ids = Array.from({ length: nodes }, (_, i) => i + 1);
    const settings = right(options({ maxSizePerMsg: 1 << 20, maxInflightMsgs: 256 }));
    this.#counts = this.#ids.map(() => 0);
    this.#disks = this.#ids.map(() => new ChunkDisk());
    this.#recorders = this.#disks.map(({ disk }) => fileRecorder({ disk, clock: this.#clock, ...recorder }));
    const states = this.#ids.map((id) => right(bootstrap({ id, options: settings }, this.#ids)));
    states.forEach((node, i) => this.#recorders[i].begin(node, []));
    this.#cluster = new InstantCluster(states, ({ after, message, outbox }) => {
      this.#recorders[after.id - 1].folded(message, after, outbox);
      this.steps++;
      this.#counts[after.id - 1]++;
    });
  }

  /** Replicates proposal `i`, with periodic ticks and compactions. */
  propose(i: number): void {
    const data = new Uint8Array(this.#bytes).fill(i & 255);
    this.tell(1, { type: "Propose", ticket: i, entries: [proposal(data)] });
    if (i % 8 === 0) this.#clock.pass(1);
    if (i % 64 === 0) { for (const id of this.#ids) this.tell(id, { type: "Tick", random: this.#random.next() }); }
    if (i % this.#compactEvery === 0) { for (const id of this.#ids) this.#cluster.compact(id, Uint8Array.of(1), 16); }
  }

  /** Delivers a message and executes all resulting effects. */
  tell(id: NodeId, message: Message): void {
    this.#cluster.receive(id, message);
    this.#cluster.stabilize();
  }

  async close(): Promise<readonly Recorded[]> {
    for (const recorder of this.#recorders) {
      let closed = false;
      void recorder.close().then(() => closed = true);
      while (!closed) {
        this.#clock.pass(0);
        await Promise.resolve();
      }
    }
    return this.#ids.map((id, i) => {
      const segments = [...this.#disks[i].files].map(([name, chunks]) => ({ name, chunks }));
      return { id, segments, steps: this.#counts[i] };
    });
  }
}
