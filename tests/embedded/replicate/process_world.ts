// Simulated time, disks and network for processes that use only the public API.
import assert from "node:assert/strict";
import * as raft from "../../../mod.ts";

export const IDS = [1, 2, 3];

export const addressOf = (id: number): string => `10.0.0.${id}:7001`;

export class World {
  readonly clock = new raft.SimulatedClock();
  readonly network = raft.memoryNetwork(this.clock, raft.seededRandom(1), { minDelayMs: 1, maxDelayMs: 2 });
  readonly disks = new Map<number, raft.MemoryDisk>();
  readonly logs: { id: number; level: raft.LogLevel; text: string }[] = [];
  readonly #closers: (() => unknown)[] = [];
  #seed = 1;

  /** The options that replace the environment of process `id`. Its disk survives restarts. */
  environment(id: number) {
    const disk = this.disks.get(id) ?? raft.memoryDisk();
    this.disks.set(id, disk);
    return {
      clock: this.clock,
      random: this.random(),
      storage: raft.fileStorage("data", { disk, clock: this.clock }),
      transport: this.network.transport(addressOf(id)),
      logger: this.logger(id),
    };
  }

  /** The options of `replicate` and `runOnLeader` for process `id` of `size`. */
  member(id: number, size = 3) {
    return { ...this.environment(id), id, cluster: Array.from({ length: size }, (_, i) => addressOf(i + 1)) };
  }

  random(): raft.Random {
    return raft.seededRandom(++this.#seed);
  }

  logger(id: number): raft.Logger {
    return { log: (level, text, fields) => this.logs.push({ id, level, text: `${text} ${Deno.inspect(fields)}` }) };
  }

  errors(id?: number): string[] {
    return this.logs.filter((line) => line.level === "error" && (id ?? line.id) === line.id).map(({ text }) => text);
  }

  /** Waits for a handle to start, and closes it when the program ends. */
  async own<H extends { close(): unknown }>(starting: H | Promise<H>): Promise<H> {
    const handle = await this.wait(Promise.resolve(starting));
    this.#closers.push(() => handle.close());
    return handle;
  }

  wait<A>(promise: Promise<A>, ms = 120_000): Promise<A> {
    return this.clock.waitFor(promise, ms);
  }

  all<A>(promises: readonly Promise<A>[]): Promise<A[]> {
    return this.wait(Promise.all(promises));
  }

  async until(condition: () => boolean, ms = 20_000): Promise<void> {
    assert(await this.clock.runUntil(condition, ms), `Not within ${ms} ms: ${condition}`);
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.clock.after(ms, resolve));
  }

  /** Requires that `work` takes from `minMs` to `maxMs`. */
  async takes<A>(minMs: number, maxMs: number, work: () => Promise<A>): Promise<A> {
    const start = this.clock.now();
    const result = await this.wait(work());
    const ms = this.clock.now() - start;
    assert(minMs <= ms && ms <= maxMs, `Expected ${minMs} to ${maxMs} ms, got ${ms}.`);
    return result;
  }

  isolate(id: number): void {
    this.network.partition([[id], [1, 2, 3, 4, 5].filter((other) => other !== id)]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.wait(Promise.allSettled(this.#closers.map((close) => close())));
  }
}

export const range = (count: number, from = 1): number[] => Array.from({ length: count }, (_, i) => from + i);
