// Runs the handwritten host on simulated time with injected faults, and records each run as one shared log and as a file
// per node. A mistake is planted by patching its source.
import { assert } from "@std/assert";
import { type ChangeType, NO_CHANGE, proposal, proposeConfChange, type step } from "../../core/mod.ts";
import { Host } from "../host/handwritten/logic.ts";
import { recordLog } from "../../effects/logs/public.ts";
import { seededRandom } from "../../effects/base/random/random.ts";
import type { Files } from "./recorded_runs.ts";

export const EXAMPLE = new URL("../host/handwritten/", import.meta.url);

const WRITE = "if (hasData) await this.#shell.write(Persist.encode(persist), replacesAll);";

/** Each mistake replaces one piece of the example's logic. */
export const EXAMPLE_MISTAKES = {
  "does not wait for its write": [WRITE, WRITE.replace("await ", "")],
  "replies before its write": [
    `${WRITE}\n        for (const message of persist.then) this.#deliver(message);`,
    `const isReply = (one: raft.Message) => "to" in one && one.to !== this.node.id;
     for (const message of persist.then) if (isReply(message)) this.#deliver(message);
     ${WRITE}
     for (const message of persist.then) if (!isReply(message)) this.#deliver(message);`,
  ],
  "drops the log's tail when it compacts": ["entries: log.slice(snapshot.index + 1, log.lastIndex),", "entries: [],"],
  "stores the first voters in its snapshots": [
    "configuration: this.#members,",
    "configuration: raft.ofVoters(...this.#shell.voters),",
  ],
  "steps a stale state after an await": [WRITE, `const { node } = this; ${WRITE} this.node = node;`],
  "does not restore a snapshot": ["this.#shell.restore(decoder.decode(snapshot.data), snapshot.index);", ""],
  "applies membership changes only as leader": [
    "if (raft.isConfChange(entry)) this.#changeMembers(entry);",
    'if (raft.isConfChange(entry)) this.node.role === "leader" && this.#changeMembers(entry);',
  ],
  "vetoes membership changes as follower": [
    "if (E.isRight(change) && E.isRight(changed)) {",
    'if (E.isRight(change) && E.isRight(changed) && this.node.role === "leader") {',
  ],
  "reports one index too many as applied": [
    '"Applied", index: this.#applied }',
    '"Applied", index: this.#applied + 1 }',
  ],
  "takes snapshots at its last index": ["...log.idAt(this.#applied),", "...log.last,"],
} as const satisfies Record<string, readonly [string, string]>;

export type ExampleMistake = keyof typeof EXAMPLE_MISTAKES;

/** The source of the example's logic with a mistake. */
export async function sourceWith(mistake: ExampleMistake): Promise<string> {
  const source = await Deno.readTextFile(new URL("logic.ts", EXAMPLE));
  const [correct, wrong] = EXAMPLE_MISTAKES[mistake];
  assert(source.includes(correct), `the example no longer has the code for "${mistake}"`);
  // The warnings about refused messages would flood the output.
  return source.replace(correct, () => wrong).replace("console.warn(", "String(");
}

/** A URL from which `source` is imported as if it were a file of the example. */
export function exampleModule(source: string): string {
  const resolved = source.replace(
    / from "(.*)";/g,
    (_, name: string) => ` from "${name.startsWith(".") ? new URL(name, EXAMPLE) : import.meta.resolve(name)}";`,
  );
  return `data:application/typescript,${encodeURIComponent(resolved)}`;
}

export async function hostThat(mistake: ExampleMistake): Promise<typeof Host> {
  return (await import(exampleModule(await sourceWith(mistake)))).Host;
}

export const START_MS = Date.UTC(2026, 0, 1, 8);
export const TICK_MS = 100;

/** A fault, in the time of the shared log. A crash lasts until the next start, if there is one. */
export interface Fault {
  readonly kind: "crash" | "pause" | "partition";
  readonly node: number;
  readonly from: number;
  to: number;
}

interface Process {
  readonly id: number;
  host?: Host;
  step: typeof step;
  pausedUntil: number;
}

export interface TimedOptions {
  readonly snapshotEvery?: number;
  /** By node, how far its clock is ahead. */
  readonly skews?: ReadonlyMap<number, number>;
  /** A node whose clock is set forward or back while it runs, as by NTP. `at` is in the time of the shared log. */
  readonly clockJump?: { readonly node: number; readonly at: number; readonly byMs: number };
  /** Whether each node states a digest of its state machine after each command. */
  readonly statesDigests?: boolean;
  /** The share of messages that the network loses at random. */
  readonly loss?: number;
}

export class TimedCluster {
  now = START_MS;
  /** The class of the nodes that start from now on. */
  hostClass: typeof Host = Host;
  readonly faults: Fault[] = [];
  readonly shared: string[] = [];
  /** The messages that the network has carried, with the time of sending. */
  readonly carried: { readonly from: number; readonly to: number; readonly at: number }[] = [];
  readonly disks = new Map<number, readonly unknown[]>();
  readonly random: () => number;
  readonly #files = new Map<string, string[]>();
  readonly #sharedLog = recordLog({ now: () => this.now, write: (line) => this.shared.push(line) });
  readonly #running = new Map<number, Process>();
  readonly #events: { readonly at: number; readonly happen: () => void }[] = [];
  #commands = 0;

  constructor(seed: number, readonly options: TimedOptions = {}) {
    this.random = seededRandom(seed).next;
  }

  get filePerNode(): Files {
    return new Map([...this.#files].map(([name, lines]) => [name, `${lines.join("\n")}\n`]));
  }

  get running(): readonly number[] {
    return [...this.#running.keys()];
  }

  get leader(): Host | undefined {
    const hosts = this.running.flatMap((id) => this.host(id) ?? []);
    return hosts.filter(({ node }) => node.role === "leader").sort((a, b) => a.node.term - b.node.term).at(-1);
  }

  host(id: number): Host | undefined {
    return this.#running.get(id)?.host;
  }

  /** How far the node's clock is ahead at a time of the shared log. */
  aheadMs(id: number, at: number): number {
    const { clockJump, skews } = this.options;
    return (skews?.get(id) ?? 0) + (clockJump?.node === id && at >= clockJump.at ? clockJump.byMs : 0);
  }

  /** A node that cannot start stays down. */
  start(id: number, voters: readonly number[] = [1, 2, 3]): void {
    const process: Process = { id, step: this.#newLog(id), pausedUntil: 0 };
    let digest = 0;
    try {
      process.host = new this.hostClass({
        id,
        voters,
        stored: this.disks.get(id) ?? [],
        write: (json, replacesAll) =>
          new Promise((resolve) =>
            this.#later(process, 1 + 7 * this.random(), () => {
              this.disks.set(id, [...replacesAll ? [] : this.disks.get(id) ?? [], json]);
              resolve();
            })
          ),
        send: (to, json) => this.#send(id, to, json),
        apply: (command, index) => {
          digest = (31 * digest + command.length + index) % 1_000_003;
          if (!this.options.statesDigests || process.host === undefined) return;
          for (const lines of [this.shared, this.#fileOf(id)]) lines.push(`raftfold: applied ${id} ${index} ${digest}`);
        },
        save: () => String(digest),
        restore: (state) => digest = Number(state),
        snapshotEvery: this.options.snapshotEvery ?? Infinity,
        stop: () => this.crash(id),
      }, (node, message) => process.step(node, message));
    } catch {
      return;
    }
    this.#running.set(id, process);
    for (const fault of this.faults) {
      if (fault.kind === "crash" && fault.node === id) fault.to = Math.min(fault.to, this.now);
    }
    const tick = (): void => {
      process.host?.tick(this.random());
      this.#later(process, TICK_MS, tick);
    };
    this.#later(process, TICK_MS * this.random(), tick);
  }

  crash(id: number): void {
    if (this.#running.delete(id)) this.faults.push({ kind: "crash", node: id, from: this.now, to: Infinity });
  }

  pause(id: number, ms: number): void {
    const process = this.#running.get(id);
    if (process === undefined) return;
    process.pausedUntil = this.now + ms;
    this.faults.push({ kind: "pause", node: id, from: this.now, to: this.now + ms });
  }

  partition(id: number, ms: number): void {
    this.faults.push({ kind: "partition", node: id, from: this.now, to: this.now + ms });
  }

  /** The running node begins a new log with a header, as it would after a rotation. */
  beginNewLog(id: number): void {
    const process = this.#running.get(id);
    if (process !== undefined) process.step = this.#newLog(id);
  }

  propose(): void {
    this.#atLeader((host) => host.propose([proposal(new TextEncoder().encode(`k${++this.#commands}=v`))]));
  }

  change(type: ChangeType, id: number): void {
    this.#atLeader((host) => host.propose([proposeConfChange({ ...NO_CHANGE, changes: [{ type, id }] })]));
  }

  async run(ms: number): Promise<void> {
    const end = this.now + Math.round(ms);
    await settlePromises();
    for (let next = this.#events.at(0); next !== undefined && next.at <= end; next = this.#events.at(0)) {
      this.#events.shift();
      this.now = next.at;
      next.happen();
      await settlePromises();
    }
    this.now = end;
  }

  /** Runs with a command every `everyMs` on average. */
  async work(ms: number, everyMs = 300): Promise<void> {
    for (const end = this.now + Math.round(ms); this.now < end;) {
      this.propose();
      await this.run(Math.min(end - this.now, 1 + 2 * everyMs * this.random()));
    }
  }

  #atLeader(request: (host: Host) => unknown): void {
    const { leader } = this;
    if (leader !== undefined && this.#running.get(leader.node.id)!.pausedUntil <= this.now) request(leader);
  }

  #fileOf(id: number): string[] {
    const lines = this.#files.get(`node-${id}.jsonl`) ?? [];
    this.#files.set(`node-${id}.jsonl`, lines);
    return lines;
  }

  #newLog(id: number): typeof step {
    const now = (): number => this.now + this.aheadMs(id, this.now);
    return recordLog({ now, write: (line) => this.#fileOf(id).push(line), step: this.#sharedLog.step }).step;
  }

  #send(from: number, to: number, json: unknown): void {
    const isCut = this.faults.some((one) =>
      one.kind === "partition" && this.now < one.to && (one.node === from || one.node === to)
    );
    const receiver = this.#running.get(to);
    const { loss } = this.options;
    if (isCut || receiver === undefined || (loss !== undefined && this.random() < loss)) return;
    this.carried.push({ from, to, at: this.now });
    this.#later(receiver, 2, () => receiver.host?.receive(json));
  }

  /** The work waits while the process is paused, and is lost if it crashes. */
  #later(process: Process, ms: number, work: () => void): void {
    const at = this.now + Math.ceil(ms);
    const happen = (): void => {
      if (this.#running.get(process.id) !== process) return;
      if (process.pausedUntil > this.now) this.#later(process, process.pausedUntil - this.now, work);
      else work();
    };
    this.#events.splice(this.#events.findLastIndex((event) => event.at <= at) + 1, 0, { at, happen });
  }
}

async function settlePromises(): Promise<void> {
  for (let i = 0; i < 8; i++) await null;
}

export interface StormOptions extends TimedOptions {
  readonly hostClass?: typeof Host;
  /** The number of faults and membership changes. */
  readonly rounds?: number;
  /** The correct example runs until the shared log has this many lines. Each later start is one of `hostClass`. */
  readonly correctLines?: number;
}

/** A run with commands, snapshots, crashes, pauses, partitions, new log files and membership changes. */
export async function storm(seed: number, options: StormOptions = {}): Promise<TimedCluster> {
  const { correctLines = 0, hostClass = Host, rounds = 6 } = options;
  const cluster = new TimedCluster(seed, { snapshotEvery: 7, ...options });
  const { random } = cluster;
  const pick = <A>(values: readonly A[]): A => values[Math.floor(random() * values.length)];
  const ids = [1, 2, 3];
  const everyMs = correctLines > 0 ? 60 : 300;

  async function outage(nodes: readonly number[]): Promise<void> {
    for (const id of nodes) {
      // A snapshot during a burst has entries after it, and a crash right after a command finds a write in flight.
      for (let count = Math.ceil(7 * random()); count > 0; count--) await cluster.work(2, 1_000);
      await cluster.run(nodes.length > 1 ? 1_500 * random() : 1 + 60 * random() ** 2);
      cluster.crash(id);
    }
    await cluster.work(4_000 * random(), everyMs);
    for (const id of nodes) cluster.start(id);
  }
  const events: readonly (() => unknown)[] = [
    () => outage([pick(ids)]),
    () => outage([cluster.leader?.node.id ?? 1]),
    () => outage([...new Set([pick(ids), pick(ids)])]),
    () => cluster.pause(pick(ids), 500 + Math.round(2_500 * random())),
    () => cluster.partition(pick(ids), 500 + Math.round(2_500 * random())),
    () => cluster.beginNewLog(pick(ids)),
    () => {
      if (ids.length === 5) return;
      cluster.start(ids[ids.push(ids.length + 1) - 1]);
      cluster.change("addNode", ids.length);
    },
  ];
  async function round(): Promise<void> {
    await pick(ids.length === 4 && cluster.shared.length < correctLines ? events.slice(0, -1) : events)();
    await cluster.work(4_000, everyMs);
  }

  if (correctLines === 0) cluster.hostClass = hostClass;
  for (const id of ids) cluster.start(id);
  await cluster.work(3_000, everyMs);
  while (cluster.shared.length < correctLines) await round();
  cluster.hostClass = hostClass;
  for (const id of correctLines > 0 ? [...ids] : []) await outage([id]);
  for (let i = 0; i < rounds; i++) await round();
  return cluster;
}
