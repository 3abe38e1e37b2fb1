// A cluster with archives, in simulated time. Its machine sums numbers in memory.
import fs from "node:fs";
import { join } from "node:path";
import { type ArchivedCommand, replayArchive, type ReplayOptions } from "../../effects/archive/mod.ts";
import * as raft from "../../effects/mod.ts";
import { listingOf } from "../../effects/runtime/archive/format.ts";
import { startNodeHandle } from "../../effects/runtime/start_node.ts";
import { right } from "../support/either.ts";
import { TestVolume } from "./volume.ts";

export type Machine = raft.StateMachine<number, string, null | undefined, number>;
type Node = Awaited<ReturnType<typeof startNodeHandle<number, string, null | undefined, number>>>;
export type Settings = Partial<raft.NodeSettings<number, string, null | undefined, number>>;

export function summing(add = (sum: number, n: number): number => sum + n, word = "total"): Machine {
  return raft.stateMachineOf({
    initial: 0,
    apply: (sum: number, n: number) => [add(sum, n), `${word} ${add(sum, n)}`],
  });
}

/** Collects log lines. */
export class Lines implements raft.Logger {
  text = "";

  log(level: string, message: string, fields?: object): void {
    this.text += `${level} ${message} ${JSON.stringify(fields ?? {})}\n`;
  }
}

export class ArchivingCluster implements AsyncDisposable {
  readonly clock = new raft.SimulatedClock();
  readonly volume = new TestVolume();
  readonly network = raft.memoryNetwork(this.clock, raft.seededRandom(1), { minDelayMs: 0.2, maxDelayMs: 1 });
  readonly nodes = new Map<number, Node>();
  readonly storages = new Map<number, raft.Storage>();
  readonly lines = new Lines();
  readonly members: ReadonlyMap<number, string>;
  /** Each acknowledged command, with the date of its reply and the sum after it. */
  readonly acknowledged: { readonly date: number; readonly sum: number }[] = [];
  readonly #settings: (id: number) => Settings;
  #starts = 0;

  /** By default, all nodes share the volume's root. */
  constructor(size: number, settings: (id: number, cluster: ArchivingCluster) => Settings = () => ({})) {
    this.members = new Map(Array.from({ length: size }, (_, i) => [i + 1, `node-${i + 1}`]));
    this.#settings = (id) => settings(id, this);
  }

  static async started(...args: ConstructorParameters<typeof ArchivingCluster>): Promise<ArchivingCluster> {
    const cluster = new ArchivingCluster(...args);
    for (const id of cluster.members.keys()) await cluster.start(id);
    return cluster;
  }

  get sum(): number {
    return this.acknowledged.at(-1)?.sum ?? 0;
  }

  /** Creates a directory for one node's archive. */
  directoryOf(id: number): string {
    const directory = join(this.volume.root, `node-${id}`);
    fs.mkdirSync(directory, { recursive: true });
    return directory;
  }

  async start(id: number, settings: Settings = {}): Promise<void> {
    if (!this.storages.has(id)) this.storages.set(id, raft.memoryStorage());
    const node = await startNodeHandle({
      id,
      cluster: this.members,
      storage: this.storages.get(id)!,
      transport: this.network.transport(`node-${id}`),
      stateMachine: summing(),
      clock: this.clock,
      random: raft.seededRandom(++this.#starts),
      logger: this.lines,
      archive: { directory: this.volume.root },
      ...this.#settings(id),
      ...settings,
    });
    this.nodes.set(id, node);
  }

  node(id = 1): Node {
    return this.nodes.get(id)!;
  }

  status(id = 1): raft.ArchiveStatus {
    return this.node(id).status().archive!;
  }

  async stop(id: number): Promise<void> {
    await this.clock.waitFor(this.node(id).close({ transferLeadership: false }));
    this.nodes.delete(id);
  }

  async stopAll(): Promise<void> {
    for (const id of [...this.nodes.keys()]) await this.stop(id);
  }

  /** Proposes 1 `count` times, with a pause after each reply. */
  async add(count: number, pauseMs = 0, at = 1): Promise<void> {
    for (let i = 0; i < count; i++) {
      const reply = right(await this.clock.waitFor(this.node(at).propose(1, { timeoutMs: 30_000 })));
      this.acknowledged.push({ date: this.clock.date(), sum: Number(reply.split(" ")[1]) });
      if (pauseMs > 0) await this.clock.advance(pauseMs);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.volume.heal();
    await this.stopAll().finally(() => this.volume[Symbol.dispose]());
  }
}

/** Replays into a new machine, and returns the result with the sum and the log. */
export async function replay(
  path: string,
  options: ReplayOptions<number, string, null | undefined, number> = {},
  machine = summing(),
) {
  const logger = new Lines();
  const result = await replayArchive(machine, path, { logger, ...options });
  return { ...result, sum: await machine.query(null), log: logger.text };
}

export async function commandsIn(
  path: string,
  options: Parameters<typeof replay>[1] = {},
): Promise<readonly ArchivedCommand<number, string>[]> {
  const commands: ArchivedCommand<number, string>[] = [];
  await replay(path, { ...options, onCommand: (applied) => commands.push(applied) });
  return commands;
}

export function filesIn(folder: string): ReturnType<typeof listingOf> {
  return listingOf(fs.readdirSync(folder));
}
