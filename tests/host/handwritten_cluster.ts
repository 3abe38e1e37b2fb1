// Hosts of handwritten/logic.ts in one process. A seed decides the order in which messages arrive and writes end.
import { assert } from "@std/assert";
import { setImmediate } from "node:timers";
import { type ChangeType, NO_CHANGE, type Proposal, proposal, proposeConfChange, step } from "../../core/mod.ts";
import { Host } from "./handwritten/logic.ts";
import { type Random, seededRandom } from "../../effects/base/random/random.ts";

export function command(text: string): readonly Proposal[] {
  return [proposal(new TextEncoder().encode(text))];
}

export function change(type: ChangeType, id: number): readonly Proposal[] {
  return [proposeConfChange({ ...NO_CHANGE, changes: [{ type, id }] })];
}

/** The arrival of a message or the end of a write. It never happens if its owner crashes first. */
interface Event {
  readonly owner: number;
  readonly happen: () => void;
}

export interface ClusterOptions {
  readonly seed?: number;
  readonly snapshotEvery?: number;
  /** Returns the reducer for each start of a node. */
  readonly stepFor?: (id: number) => typeof step;
}

export class HandwrittenCluster {
  readonly running = new Map<number, Host>();
  /** The commands in each node's state machine. */
  readonly commands = new Map<number, string[]>();
  /** The nodes that receive nothing. */
  readonly unreachable = new Set<number>();
  readonly random: Random;
  readonly #disks = new Map<number, unknown[]>();
  readonly #errors: unknown[] = [];
  #events: Event[] = [];

  constructor(readonly voters: readonly number[], readonly options: ClusterOptions = {}) {
    this.random = seededRandom(options.seed ?? 1);
    for (const id of voters) this.start(id);
  }

  host(id: number): Host {
    const host = this.running.get(id);
    assert(host !== undefined, `node ${id} is not running`);
    return host;
  }

  leader(): Host | undefined {
    const leaders = [...this.running.values()].filter(({ node }) => node.role === "leader");
    return leaders.sort((a, b) => a.node.term - b.node.term).at(-1);
  }

  start(id: number): void {
    this.commands.set(id, []);
    const host = new Host({
      id,
      voters: this.voters,
      stored: this.#disks.get(id) ?? [],
      write: (json, replacesAll) => this.#write(id, json, replacesAll),
      send: (to, json) => this.#events.push({ owner: id, happen: () => this.#receive(to, json) }),
      apply: (command) => this.commands.get(id)?.push(command),
      save: () => JSON.stringify(this.commands.get(id)),
      restore: (state) => this.commands.set(id, JSON.parse(state)),
      snapshotEvery: this.options.snapshotEvery ?? Infinity,
      stop: (error) => this.#errors.push(error),
    }, this.options.stepFor?.(id) ?? step);
    this.running.set(id, host);
  }

  /** Loses the node's unfinished write and its messages in flight. */
  async crash(id: number): Promise<void> {
    await settlePromises();
    this.running.delete(id);
    this.#events = this.#events.filter(({ owner }) => owner !== id);
  }

  /** Lets one event happen. Returns false if there is none. */
  async next(): Promise<boolean> {
    await settlePromises();
    const [event] = this.#events.splice(Math.floor(this.random.next() * this.#events.length), 1);
    event?.happen();
    await settlePromises();
    if (this.#errors.length > 0) throw this.#errors[0];
    return event !== undefined;
  }

  async settle(): Promise<void> {
    while (await this.next());
  }

  /** Ticks the nodes, and lets all that follows happen after each tick. */
  async tick(count: number, ids: readonly number[] = [...this.running.keys()]): Promise<void> {
    for (let i = 0; i < count; i++) {
      for (const id of ids) this.host(id).tick(this.random.next());
      await this.settle();
    }
  }

  async elect(id: number): Promise<Host> {
    while (this.host(id).node.role !== "leader") await this.tick(1, [id]);
    return this.host(id);
  }

  /** Runs until the very moment at which `promise` resolves. No time passes. Undefined if it would need ticks. */
  async until<A>(promise: Promise<A>): Promise<A | undefined> {
    let result: A | undefined;
    promise.then((value) => result = value);
    await settlePromises();
    while (result === undefined && await this.next());
    return result;
  }

  #write(id: number, json: unknown, replacesAll: boolean): Promise<void> {
    return new Promise((resolve) => {
      const happen = (): void => {
        this.#disks.set(id, [...replacesAll ? [] : this.#disks.get(id) ?? [], json]);
        resolve();
      };
      this.#events.push({ owner: id, happen });
    });
  }

  #receive(to: number, json: unknown): void {
    if (this.unreachable.has(to)) return;
    assert(this.running.get(to)?.receive(json) ?? true, `node ${to} refused ${JSON.stringify(json)}`);
  }
}

/** Lets the hosts' promise chains run until they wait for an event. A timer would take a millisecond each time. */
function settlePromises(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
