// A service of `stateMachineOf` on simulated time, whose nodes can be deployed, killed and restored.
import { assert } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import process from "node:process";
import * as raft from "../../../../../effects/mod.ts";
import { contentOf } from "../../../../../effects/base/disk/content_of.ts";
import type { HostMachine } from "../../../../../effects/host/mod.ts";
import { right } from "../../../../support/either.ts";

export const IDS = [1, 2, 3];
export const FOLDER = "data";
/** The period of marks with default settings. */
export const PERIOD_MS = 5_000;

export type Command = number | string;
export interface State {
  rows: Record<string, unknown>;
  version?: number;
  count?: number;
}
export type Machine = HostMachine<State, Command, null>;
export type ServiceNode = raft.RaftNode<Command, null, null | undefined, State>;
export type Options = Partial<Parameters<typeof raft.startNode<Command, null, null | undefined, State>>[0]> & {
  /** The release of raftfold. Default: the current code. */
  readonly library?: typeof raft;
  /** The value of RAFTFOLD_KEEP_STATE. */
  readonly keep?: string;
};

/** Stores a row for each number. No reply shows the row, so only marks can notice a difference. */
export function storing(row: (n: number) => unknown): Machine {
  return {
    initial: { rows: {} },
    apply(state, command) {
      if (typeof command === "number") state.rows[`row ${command}`] = row(command);
      return [state, null];
    },
  };
}

export const fee = (percent: number): Machine => storing((n) => ({ amount: n, fee: n * percent }));

export const STATE_CODEC: raft.Codec<State> = {
  encode: (state) => new TextEncoder().encode(JSON.stringify(state)),
  decode: (bytes) => E.right(JSON.parse(new TextDecoder().decode(bytes))),
};

/** The values of RAFTFOLD_KEEP_STATE that an error prints. The last one keeps the state of its own node. */
export function choicesIn(error: string): readonly string[] {
  return [...error.matchAll(/RAFTFOLD_KEEP_STATE=(\S+)/g)].map(([, value]) => value);
}

/** Test files run side by side in one process, so this replaces `process.env` instead of changing the environment. */
function withVariable(value: string | undefined): Disposable {
  const original = Object.getOwnPropertyDescriptor(process, "env")!;
  if (value !== undefined) {
    Object.defineProperty(process, "env", { value: { RAFTFOLD_KEEP_STATE: value }, configurable: true });
  }
  return { [Symbol.dispose]: () => void Object.defineProperty(process, "env", original) };
}

export interface LoggedError {
  readonly id: number;
  readonly message: string;
  readonly fields: raft.LogFields;
}

export class Service implements AsyncDisposable {
  readonly clock = new raft.SimulatedClock();
  readonly nodes = new Map<number, ServiceNode>();
  readonly disks = new Map<number, raft.MemoryDisk>();
  readonly errors: LoggedError[] = [];
  readonly warnings: string[] = [];
  /** The error of each node that has stopped by itself since its last start. */
  readonly refusals = new Map<number, string>();
  readonly random: raft.Random;
  readonly network: raft.MemoryNetwork;
  readonly cluster: ReadonlyMap<number, string>;
  /** The number of the last command. */
  written = 0;

  constructor({ seed = 1, size = 3 } = {}) {
    this.random = raft.seededRandom(seed);
    this.network = raft.memoryNetwork(this.clock, this.random, { minDelayMs: 1, maxDelayMs: 3 });
    this.cluster = new Map(Array.from({ length: size }, (_, i) => [i + 1, `n${i + 1}`]));
  }

  static async started(machine: Machine, options: Options = {}, size = 3): Promise<Service> {
    const service = new Service({ size });
    for (const id of service.cluster.keys()) await service.start(id, machine, options);
    return service;
  }

  wait<A>(promise: Promise<A>): Promise<A> {
    return this.clock.waitFor(promise, 120_000);
  }

  node(id: number): ServiceNode {
    const node = this.nodes.get(id);
    assert(node !== undefined, `node ${id} has not been started`);
    return node;
  }

  disk(id: number): raft.MemoryDisk {
    const disk = this.disks.get(id) ?? raft.memoryDisk();
    this.disks.set(id, disk);
    return disk;
  }

  /** Makes each batch take time. On a simulated clock, a replay would otherwise end before any request arrives. */
  slow(inner: NonNullable<Options["stateMachine"]>): typeof inner {
    const pause = () => new Promise<void>((resolve) => this.clock.after(10, resolve));
    return { ...inner, apply: (batch) => pause().then(() => inner.apply(batch)) };
  }

  /** Closes the node gracefully if it runs, and starts it with this code. */
  async start(id: number, machine: Machine, { keep, library = raft, ...options }: Options = {}): Promise<ServiceNode> {
    await this.close(id);
    this.refusals.delete(id);
    using _ = withVariable(keep);
    const node = await this.wait(library.startNode({
      id,
      cluster: this.cluster,
      join: !this.cluster.has(id),
      storage: library.fileStorage(FOLDER, { disk: this.disk(id), clock: this.clock }),
      transport: this.network.transport(`n${id}`),
      stateMachine: library.stateMachineOf(machine),
      clock: this.clock,
      random: raft.seededRandom(Math.floor(this.random.next() * 2 ** 30)),
      logger: {
        log: (level, message, fields = {}) => {
          if (level === "error") this.errors.push({ id, message, fields });
          if (level === "warn") this.warnings.push(message);
        },
      },
      ...options,
    }));
    this.nodes.set(id, node);
    void node.stopped.then((reason) => reason.type === "StateMachineFailed" && this.refusals.set(id, reason.message));
    return node;
  }

  async close(id: number): Promise<void> {
    const node = this.nodes.get(id);
    this.nodes.delete(id);
    if (node !== undefined) await this.wait(node.close());
  }

  /** Cuts the power. What the closing node still writes goes to the old disk. */
  async kill(...ids: readonly number[]): Promise<void> {
    for (const id of ids) this.disks.set(id, this.disk(id).crash(this.random));
    await this.wait(Promise.all(ids.map((id) => this.node(id).close({ transferLeadership: false }))));
    for (const id of ids) this.nodes.delete(id);
  }

  /** Ends the processes, as `kill -9` does. The page cache survives, so the disks keep what was not synced. */
  async killProcess(...ids: readonly number[]): Promise<void> {
    const files: raft.DiskFile[] = [];
    for (const id of ids) {
      const [disk, copy] = [this.disk(id), raft.memoryDisk()];
      copy.makeFolder(FOLDER);
      for (const path of disk.list(FOLDER).map((name) => `${FOLDER}/${name}`)) {
        const file = copy.open(path, { create: true });
        file.write(contentOf(disk.open(path)), 0);
        files.push(file);
      }
      copy.syncFolder(FOLDER);
      this.disks.set(id, copy);
    }
    await Promise.all(files.map((file) => file.sync().then(() => file.close())));
    await this.wait(Promise.all(ids.map((id) => this.node(id).close({ transferLeadership: false }))));
    for (const id of ids) this.nodes.delete(id);
  }

  async propose(command: Command, at = 1): Promise<void> {
    right(await this.wait(this.node(at).propose(command, { timeoutMs: 30_000 })));
  }

  /** Writes `count` rows, `gapMs` apart. */
  async write(count: number, { at = 1, gapMs = 0 } = {}): Promise<void> {
    for (let i = 0; i < count; i++) {
      await this.propose(++this.written, at);
      await this.clock.advance(gapMs);
    }
  }

  /** Long enough for every node to mark its state, and to compare it with its peers. */
  settle(): Promise<void> {
    return this.clock.advance(2.5 * PERIOD_MS);
  }

  async state(id: number): Promise<State> {
    return right(await this.wait(this.node(id).read(null, { timeoutMs: 30_000 })));
  }

  /** Waits until the node has stopped by itself, and returns its error. */
  async refusal(id: number): Promise<string> {
    const reason = await this.wait(this.node(id).stopped);
    assert(reason.type === "StateMachineFailed", reason.type);
    return reason.message;
  }

  /** The nodes that have stopped by themselves. */
  get stopped(): readonly number[] {
    return [...this.refusals.keys()].sort();
  }

  /** The nodes that report `replicasDiffer`. */
  get alarmed(): readonly number[] {
    return [...this.nodes].filter(([, node]) => node.status().integrity?.problem === "replicasDiffer")
      .map(([id]) => id).sort();
  }

  /** Every alarm that was logged, including one with which a node has stopped, but not a requested repair. */
  get alarms(): readonly LoggedError[] {
    return this.errors.filter(({ fields, message }) => /^Integrity problem/.test(String(fields.why ?? message)))
      .filter(({ message }) => !message.includes("needs repair from a peer"));
  }

  async repair(id: number, donor: number): Promise<void> {
    right(await this.wait(this.node(id).repairFrom!(donor)));
    await this.clock.runUntil(() => this.node(id).status().integrity?.problem !== "stateCorrupt", 60_000);
  }

  /**
   * Takes a backup, and replaces every directory with it. No node runs afterwards. `libraries` has the nodes that will
   * start with an older release, which cannot open what a newer one has restored.
   */
  async restoreFromBackup(library: typeof raft = raft): Promise<void> {
    const file = right(await this.wait(this.node(1).backup({ timeoutMs: 30_000 })));
    const shelf = raft.memoryDisk();
    const bytes = new Uint8Array(file.size);
    file.read(bytes, 0);
    file.close();
    shelf.open("service.backup", { create: true }).write(bytes, 0);
    for (const id of [...this.nodes.keys()]) await this.close(id);
    this.disks.clear();
    for (const id of this.cluster.keys()) {
      const { fileStorage, openBackup, restoreBackup } = library;
      const backup = right(openBackup(shelf, "service.backup", this.clock));
      const storage = fileStorage(FOLDER, { disk: this.disk(id), clock: this.clock });
      right(await this.wait(restoreBackup(backup, storage, { id, members: this.cluster, random: this.random })()));
      backup.close();
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.wait(Promise.all([...this.nodes.values()].map((node) => node.close({ transferLeadership: false }))));
  }
}
