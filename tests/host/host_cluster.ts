// Hosts of `startHost` in one process, on a simulated clock.
import { assert, assertEquals } from "@std/assert";
import type { HostMachine, HostStorage, HostWrite, RunningHost, StartHostOptions } from "../../effects/host/mod.ts";
import { memoryHostStorage, startHost } from "../../effects/host/mod.ts";
import { SimulatedClock } from "../../effects/base/clock/simulated_clock.ts";
import { type Random, seededRandom } from "../../effects/base/random/random.ts";
import { right } from "../support/either.ts";

export type TextHost = RunningHost<string, string, number>;
export type TextOptions = Partial<StartHostOptions<string, string, number>>;

/** Appends each command to a text, and replies with the new length. */
export const TEXT_MACHINE: HostMachine<string, string, number> = {
  initial: "",
  apply: (text, command) => [text + command, text.length + command.length],
};

/** Counts the commands, however large they are. */
export const COUNTER: HostMachine<string, string, number> = {
  initial: "",
  apply: (count) => [`${Number(count) + 1}`, 0],
};

export const DISK_ERROR = new Error("the disk is full");

export interface Envelope {
  readonly type: string;
  readonly from: number;
  readonly to: number;
  readonly term: number;
  readonly entries?: readonly unknown[];
  readonly storageIds?: string;
  readonly keepsValues?: boolean;
}

export class HostCluster implements AsyncDisposable {
  readonly clock = new SimulatedClock();
  readonly random: Random;
  readonly running = new Map<number, TextHost>();
  readonly isolated = new Set<number>();
  /** The next write of these nodes fails, and may or may not be stored. */
  readonly failingDisks = new Set<number>();
  readonly sent: Envelope[] = [];
  readonly writes: { readonly id: number; readonly write: HostWrite }[] = [];
  /** The delay of each copy of a message. Null delivers it from inside `send`. */
  delaysOf: (message: Envelope) => readonly (number | null)[] = () => [1];
  writeMs: (id: number) => number = () => 1;
  /** What the network delivers of a message. */
  carry: (message: Envelope) => Envelope = (message) => message;
  /** What the storage of a node keeps of a write. */
  keep: (write: HostWrite, id: number) => HostWrite = (write) => write;
  /** Called when `receive` returns false. By default, that fails the test. */
  onRefused: (message: Envelope) => void = (message) => void this.#errors.push(message);
  /** Called when anything but `DISK_ERROR` has stopped a host. By default, that fails the test. */
  onStopped: (id: number, error: Error) => void = (_, error) => void this.#errors.push(error);
  readonly #disks = new Map<number, HostStorage>();
  readonly #errors: unknown[] = [];

  constructor(
    readonly voters: readonly number[],
    readonly optionsFor: (id: number) => TextOptions = () => ({}),
    seed = 1,
  ) {
    this.random = seededRandom(seed);
  }

  /** Starts the voters, and makes node 1 their leader. */
  static async ledBy1(voters: readonly number[] = [1, 2, 3], options: TextOptions = {}): Promise<HostCluster> {
    const cluster = new HostCluster(voters, () => options);
    for (const id of voters) await cluster.start(id);
    const { id } = right(await cluster.until(cluster.host(1).waitForLeader()));
    right(await cluster.until(cluster.host(id).transferLeadership(1)));
    await cluster.clock.advance(250);
    return cluster;
  }

  /** Founds the cluster, and then stops `absent` before it has any entry. */
  async foundWithout(absent: number): Promise<void> {
    const { delaysOf } = this;
    this.delaysOf = ({ from, to, type }) => {
      const isVote = type.endsWith("VoteResponse") ? from === absent : type.endsWith("Vote") && to === absent;
      return isVote || (from !== absent && to !== absent) ? [1] : [];
    };
    for (const id of this.voters) await this.start(id);
    assert(await this.clock.runUntil(() => this.leader() !== undefined, 60_000), "no leader was elected");
    this.crash(absent);
    this.delaysOf = delaysOf;
  }

  host(id: number): TextHost {
    const host = this.running.get(id);
    assert(host !== undefined, `node ${id} is not running`);
    return host;
  }

  leader(): TextHost | undefined {
    const leaders = [...this.running.values()].filter(({ node }) => node.role === "leader");
    return leaders.sort((a, b) => a.node.term - b.node.term).at(-1);
  }

  until<A>(promise: Promise<A>): Promise<A> {
    return this.clock.waitFor(promise);
  }

  async start(id: number): Promise<TextHost> {
    const disk = this.#disks.get(id) ?? memoryHostStorage();
    this.#disks.set(id, disk);
    const host: TextHost = await startHost({
      id,
      voters: this.voters,
      storage: {
        read: disk.read,
        write: async (write) => {
          await new Promise<void>((resolve) => this.clock.after(this.writeMs(id), resolve));
          if (this.running.get(id) !== host) return;
          const fails = this.failingDisks.delete(id);
          if (!fails || this.random.next() < 0.5) disk.write(JSON.parse(JSON.stringify(this.keep(write, id))));
          if (fails) throw DISK_ERROR;
          this.writes.push({ id, write });
        },
      },
      send: (_, json) => this.#send(JSON.parse(JSON.stringify(json))),
      machine: TEXT_MACHINE,
      clock: this.clock,
      random: this.random,
      ...this.optionsFor(id),
    });
    host.stopped.catch((error) => {
      if (error.cause.cause !== DISK_ERROR) this.onStopped(id, error);
      this.running.delete(id);
    });
    this.running.set(id, host);
    return host;
  }

  /** Loses the node's unfinished writes. */
  crash(id: number): void {
    this.running.get(id)?.close();
    this.running.delete(id);
  }

  /** Stops the node, and gives it an empty storage. Returns a function that stops it again, and gives it the old one back. */
  wipe(id: number): () => void {
    const disk = this.#disks.get(id) ?? memoryHostStorage();
    this.crash(id);
    this.#disks.delete(id);
    return () => {
      this.crash(id);
      this.#disks.set(id, disk);
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.until(Promise.all([...this.running.values()].map((host) => host.close())));
    assertEquals(this.#errors, []);
  }

  #send(message: Envelope): void {
    this.sent.push(message);
    const arrive = (): void => {
      if (this.isolated.has(message.from) || this.isolated.has(message.to)) return;
      if (this.running.get(message.to)?.receive(this.carry(message)) === false) this.onRefused(message);
    };
    for (const ms of this.delaysOf(message)) {
      if (ms === null) arrive();
      else this.clock.after(ms, arrive);
    }
  }
}
