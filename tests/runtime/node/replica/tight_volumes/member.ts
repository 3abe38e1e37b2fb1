// One node of a cluster on tight volumes, with its disk, and what the checks observe of it from outside.
import * as E from "fp-ts/lib/Either.js";
import type { Message } from "../../../../../core/message.ts";
import type { Node } from "../../../../../core/node.ts";
import { wait } from "../../../../../effects/base/clock/clock.ts";
import type { Disk } from "../../../../../effects/base/disk/disk.ts";
import { type MemoryDisk, memoryDisk } from "../../../../../effects/base/disk/memory_disk.ts";
import { silentLogger } from "../../../../../effects/base/logging/logger.ts";
import type { Random } from "../../../../../effects/base/random/random.ts";
import { fileStorage } from "../../../../../effects/runtime/storage/file_storage.ts";
import { snapshotName } from "../../../../../effects/runtime/storage/snapshots/snapshot_format.ts";
import type { Transport } from "../../../../../effects/runtime/transport/transport.ts";
import type { Cluster, CounterNode, Wishes } from "../../cluster.ts";
import { type Layout, NEW_STATE, PagedCounter, type StoredState } from "../paged_counter.ts";

export const MIB = 2 ** 20;
export const AMPLE_BYTES = 64 * MIB;

/** A state like RaftKV's, a user's durable state with and without `size`, and a state in memory. */
export const STORES = ["discardable", "own", "unsized", "memory"] as const;
export type Store = typeof STORES[number];

/** How long a node takes to make or to load one chunk of a snapshot. */
const CHUNK_MS = 30;

export interface Surroundings {
  readonly cluster: Cluster;
  readonly random: Random;
  readonly layout: Layout;
  /** Called after a file of the member was renamed, deleted or resized. */
  diskChanged(member: Member): void;
  stepped(member: Member, message: Message, after: Node): void;
}

export interface SeenOffer {
  readonly index: number;
  readonly term: number;
  readonly at: number;
  readonly isAccepted: boolean;
}

export class Member {
  disk: MemoryDisk;
  machine: PagedCounter | undefined;
  /** The reducer's latest state. */
  reducer: Node | undefined;
  /** The snapshots that peers have offered since the last start. */
  offers: SeenOffer[] = [];
  /** What the node has logged since its last start, or why that start has failed. */
  log = "";
  /** Whether the node has stopped by itself, or has refused to start. */
  hasFailed = false;
  isMaking = false;
  /** The bytes that the node has produced for snapshots, or has read from their files. */
  workBytes = 0;
  /** The index of the latest peer's snapshot that the log has durably installed. */
  #installed = 0;
  #stored: StoredState = NEW_STATE;
  readonly #world: Surroundings;

  constructor(readonly id: number, public store: Store, world: Surroundings) {
    this.#world = world;
    this.disk = memoryDisk({ capacity: AMPLE_BYTES, onOperation: this.#onOperation });
  }

  get node(): CounterNode | undefined {
    return this.hasFailed ? undefined : this.#world.cluster.nodes.get(this.id);
  }

  get value(): number {
    return this.machine?.stored.value ?? 0;
  }

  get freeBytes(): number {
    return this.disk.space!("")!.freeBytes;
  }

  /** The index of the newest durable state. */
  get stateIndex(): number {
    return this.store === "memory" ? 0 : (this.machine?.stored ?? this.#stored).index;
  }

  /** The index of the newest snapshot file from which the node could start. */
  get fileIndex(): number {
    const indexes = this.disk.list("data").map(snapshotName).map((name) =>
      name?.type === "Made" || (name?.type === "Received" && name.at.index <= this.#installed) ? name.at.index : 0
    );
    return Math.max(0, ...indexes);
  }

  /** The complete snapshots from peers that the log has not installed. */
  get ignoredFiles(): readonly string[] {
    const installed = Math.max(this.#installed, this.reducer?.log.snapshot.index ?? 0);
    return this.disk.list("data").filter((name) => {
      const parsed = snapshotName(name);
      return parsed?.type === "Received" && parsed.at.index > installed;
    });
  }

  /** The size of those snapshots, and of unfinished transfers. */
  get uninstalledBytes(): number {
    const partial = this.disk.list("data").filter((name) => snapshotName(name)?.type === "Incoming");
    return [...this.ignoredFiles, ...partial].reduce((sum, name) => sum + this.disk.open(`data/${name}`).size(), 0);
  }

  /** The free space that the node has last asked for. */
  get requestedBytes(): number | undefined {
    const mib = [...this.log.matchAll(/needs about ([\d.]+) MiB of free space/g)].at(-1)?.[1];
    return mib === undefined ? undefined : Math.ceil(Number(mib) * MIB);
  }

  /** Starts the node. It may refuse to, which sets `hasFailed`. */
  async start(): Promise<void> {
    const { cluster } = this.#world;
    if (cluster.nodes.has(this.id)) await this.stop();
    Object.assign(this, { log: "", hasFailed: false, offers: [], isMaking: false });
    try {
      const node = await cluster.start(this.id, this.#settings());
      void node.stopped.then((reason) => {
        if (reason.type !== "Closed" && cluster.nodes.get(this.id) === node) this.hasFailed = true;
      });
    } catch (error) {
      Object.assign(this, { log: `${error}`, hasFailed: true });
    }
  }

  async stop(): Promise<void> {
    await this.#world.cluster.stop(this.id);
  }

  /** Cuts the power. The old process keeps running, isolated and on a copy of the disk, until `stop` is called. */
  kill(): void {
    const capacity = this.disk.space!("")!.totalBytes;
    this.disk = this.disk.crash(this.#world.random, { capacity, onOperation: this.#onOperation });
    this.#stored = this.machine?.stored ?? this.#stored;
    this.machine = undefined;
    const { members, network } = this.#world.cluster;
    for (const peer of members.keys()) {
      network.cut(this.id, peer);
      network.cut(peer, this.id);
    }
  }

  /** Replaces a state in memory by an empty database, which the next start fills from the snapshot. */
  switchTo(store: Store): void {
    [this.store, this.machine, this.#stored] = [store, undefined, NEW_STATE];
  }

  readonly #onOperation = ({ type }: { readonly type: string }): void => {
    if (type === "rename" || type === "remove" || type === "truncate") this.#world.diskChanged(this);
  };

  #settings(): Wishes {
    const { cluster } = this.#world;
    const machine = this.#newMachine();
    const isCurrent = (): boolean => this.machine === machine;
    return {
      stateMachine: machine,
      storage: fileStorage("data", { disk: this.#countingDisk(), clock: cluster.clock, segmentBytes: 2048 }),
      transport: this.#watchedTransport(),
      compaction: { entries: 8, keep: 0 },
      logger: { ...silentLogger, log: (_, line) => void (isCurrent() && (this.log += `${line}\n`)) },
      recorder: {
        begin: (node) => this.reducer = node,
        folded: (message, after) => {
          if (!isCurrent()) return;
          this.reducer = after;
          if (message.type === "Persisted" && message.snapshot._tag === "Some") {
            this.#installed = after.log.snapshot.index;
          }
          this.#world.stepped(this, message, after);
        },
        close: () => Promise.resolve(),
      },
    };
  }

  #newMachine(): PagedCounter {
    const { cluster: { clock }, layout } = this.#world;
    const isDurable = this.store !== "memory";
    const stored = isDurable ? this.machine?.stored ?? this.#stored : NEW_STATE;
    const disk = isDurable ? this.disk : memoryDisk({ capacity: AMPLE_BYTES });
    const pause = (): Promise<void> => wait(CHUNK_MS, clock);
    const machine = new PagedCounter(disk, { ...layout, isDiscardable: this.store === "discardable" }, stored, pause);
    if (!isDurable) Object.assign(machine, { durability: undefined });
    if (this.store === "unsized") Object.assign(machine.durability, { size: undefined });
    const snapshot = machine.snapshot.bind(machine);
    machine.snapshot = () => this.#slowly(snapshot(), pause);
    return this.machine = machine;
  }

  async *#slowly(chunks: AsyncIterable<Uint8Array>, pause: () => Promise<void>): AsyncGenerator<Uint8Array> {
    try {
      for await (const chunk of chunks) {
        this.isMaking = true;
        this.workBytes += chunk.length;
        yield chunk;
        await pause();
      }
    } finally {
      this.isMaking = false;
    }
  }

  #countingDisk(): Disk {
    const { disk } = this;
    return {
      ...disk,
      open: (path, options) => {
        const file = disk.open(path, options);
        if (!path.endsWith(".snapshot")) return file;
        const read = file.read.bind(file);
        return Object.assign(file, {
          read: (into: Uint8Array, at: number): number => {
            const length = read(into, at);
            this.workBytes += length;
            return length;
          },
        });
      },
    };
  }

  #watchedTransport(): Transport {
    const { clock, network } = this.#world.cluster;
    const [transport, { offers }] = [network.transport(`node-${this.id}`), this];
    return {
      open(local, handler) {
        const offerSnapshot = handler.offerSnapshot.bind(handler);
        handler.offerSnapshot = (from, message, size) => {
          const answer = offerSnapshot(from, message, size);
          const { snapshot: { index }, term } = message;
          offers.push({ index, term, at: clock.now(), isAccepted: E.isRight(answer) });
          return answer;
        };
        return transport.open(local, handler);
      },
    };
  }
}
