// The simulated world of 0.4.0's programs, with stores that record the runs of their job.
import assert from "node:assert/strict";
import * as raft from "../../../../mod.ts";
import { addressOf, IDS, World as BaseWorld } from "../ec0f4964/world.ts";

export * from "../ec0f4964/world.ts";

export type List = readonly string[];
export type Store = raft.ReplicatedStore<List, string>;
export type Options = Partial<raft.ReplicateOptions<List>>;
export type Job = (run: Run) => unknown;

/** Appends the action to the list. The action "clear" empties the list, and "nothing" leaves it as it is. */
export function append(list: List, item: string): List {
  return item === "clear" ? [] : item === "nothing" ? list : [...list, item];
}

export interface Run {
  /** The process, which is also the node's id unless the process has joined or rejoined. */
  readonly id: number;
  readonly signal: AbortSignal;
  readonly fence: number;
  readonly store: Store;
  readonly firstState: List;
  readonly startedAt: number;
  abortedAt?: number;
}

export const idle: Job = () => {};

export function aborted({ signal }: Run): Promise<unknown> {
  return new Promise((resolve) => signal.addEventListener("abort", resolve));
}

/** `applied`, or the reason of the request's `StoreError`. */
export function reasonOf(request: Promise<unknown>): Promise<string> {
  return request.then(() => "applied", (error) => error instanceof raft.StoreError ? error.reason : `${error}`);
}

export function assertRising(numbers: readonly number[]): void {
  assert(numbers.length > 1 && numbers.every((n, i) => i === 0 || n > numbers[i - 1]), `Not rising: ${numbers}`);
}

/** Registers a program that runs in a world of its own. */
export function program(name: string, run: (world: World) => Promise<void>): void {
  Deno.test(`0.5.0: ${name}`, async () => {
    await using world = new World();
    await run(world);
  });
}

export class World extends BaseWorld {
  readonly runs: Run[] = [];
  /** The latest handle of each process. */
  readonly stores: Store[] = [];

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  get running(): number[] {
    return this.runs.filter(({ signal }) => !signal.aborted).map(({ id }) => id);
  }

  recorded(id: number, job: Job = idle): raft.StoreJob<List, string> {
    return (signal, fence, store) => {
      const run: Run = { id, signal, fence, store, firstState: store.state, startedAt: this.clock.now() };
      signal.addEventListener("abort", () => run.abortedAt = this.clock.now());
      this.runs.push(run);
      return job(run);
    };
  }

  /** Starts process `id` of `size` without advancing the clock. */
  async starting(id: number, job?: Job, options: Options = {}, size = 3): Promise<Store> {
    const all = { ...this.member(id, size), ...options } as raft.ReplicateOptions<List>;
    return this.stores[id] = await raft.replicate(all, append, [], job && this.recorded(id, job));
  }

  store(id: number, job?: Job, options: Options = {}, size = 3): Promise<Store> {
    return this.own(this.starting(id, job, options, size));
  }

  /** Starts three processes, and waits until each serves. */
  async three(job?: Job, options: (id: number) => Options = () => ({})): Promise<Store[]> {
    const stores = await this.all(IDS.map((id) => this.starting(id, job, options(id))));
    for (const store of stores) await this.own(store);
    await this.all(stores.map((store) => store.read()));
    return stores;
  }

  /** Waits for a run, counted from 1. */
  async run(number: number, ms?: number): Promise<Run> {
    await this.until(() => this.runs.length >= number, ms);
    return this.runs[number - 1];
  }

  /** Delays everything that process `id` sends or receives. */
  setRoundTrip(id: number, ms: number): void {
    const delay = { minDelayMs: ms / 2, maxDelayMs: ms / 2 };
    for (const other of othersThan(id)) {
      this.network.set(delay, { from: id, to: other });
      this.network.set(delay, { from: other, to: id });
    }
  }

  warnings(id: number): string[] {
    return this.logs.filter((line) => line.id === id && line.level === "warn").map(({ text }) => text);
  }
}

export const othersThan = (id: number): number[] => IDS.filter((other) => other !== id);

/** With its own clock, a process looks for an existing cluster only if it is given its `address`. */
export const addressed = (id: number): Options => ({ address: addressOf(id) });
