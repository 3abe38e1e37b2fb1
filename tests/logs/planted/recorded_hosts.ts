// A seeded run of `startHost` with numbered lines, into which a test can plant a cause. It also notes what really happened.
import { type HostStorage, memoryHostStorage, startHost } from "../../../effects/host/mod.ts";
import { entryOf } from "../../../effects/base/collections/entry_of.ts";
import { type RecordedLog, recordLog } from "../../../effects/logs/public.ts";
import { SimulatedClock } from "../../../effects/base/clock/simulated_clock.ts";
import { type Random, seededRandom } from "../../../effects/base/random/random.ts";
import { TEXT_MACHINE, type TextHost, type TextOptions } from "../../host/host_cluster.ts";

/** The fields of an encoded message that the tests read or alter. */
export interface Packet {
  readonly type: string;
  readonly from: number;
  readonly to: number;
  readonly commit?: number;
  readonly index?: number;
  readonly entries?: readonly { readonly data?: string }[];
  readonly text?: string;
  readonly storageIds?: string;
}

/** As from a network that strips this field. A host then cannot tell a stranger from its peer. */
export function withoutStorageIds({ storageIds: _, ...packet }: Packet): Packet {
  return packet;
}

export interface Line {
  readonly node: number;
  readonly text: string;
}

export interface HostsOptions {
  readonly seed: number;
  readonly voters?: readonly number[];
  /** Whether each start of a node gets a recorder. Otherwise the cluster has one. */
  readonly hasRecorderPerProcess?: boolean;
  readonly hasTimes?: boolean;
  /** Options of `startHost` that replace the usual ones. */
  readonly overrides?: (id: number, hosts: RecordedHosts) => TextOptions;
  /** The delay of a message. Default: 5 ms. */
  readonly delayMs?: (hosts: RecordedHosts) => number;
  /** Clusters that run together share a clock, and may share their output or their recorders. */
  readonly clock?: SimulatedClock;
  readonly lines?: Line[];
  readonly recorders?: Map<number, RecordedLog>;
}

const MAX_ELECTION_MS = 8_000;
const FIRST_DATE = Date.UTC(2027, 0, 1);

export class RecordedHosts {
  readonly clock: SimulatedClock;
  readonly voters: readonly number[];
  readonly lines: Line[];
  readonly hosts = new Map<number, TextHost>();
  readonly storages = new Map<number, HostStorage>();
  readonly crashes: { readonly node: number; readonly at: number }[] = [];
  readonly electionTimes: number[] = [];
  /** Returns what arrives in place of a message, or null if it is lost. */
  network: (packet: Packet) => Packet | null = (packet) => packet;
  /** How long the process, which runs all nodes, has been blocked. */
  blockedMs = 0;
  readonly #options: HostsOptions;
  readonly #random: Random;
  readonly #recorders: Map<number, RecordedLog>;
  #starts = 0;
  #commands = 0;

  constructor(options: HostsOptions) {
    this.#options = options;
    this.#random = seededRandom(options.seed);
    this.#recorders = options.recorders ?? new Map();
    this.clock = options.clock ?? new SimulatedClock();
    this.voters = options.voters ?? [1, 2, 3];
    this.lines = options.lines ?? [];
  }

  readonly now = (): number => FIRST_DATE + this.clock.now() + this.blockedMs;

  /** A random integer below `limit`. */
  draw(limit: number): number {
    return Math.floor(this.#random.next() * limit);
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.clock.after(ms, resolve));
  }

  async start(ids: readonly number[] = this.voters): Promise<void> {
    for (const id of ids) {
      const { clock, voters } = this;
      const storage = entryOf(this.storages, id, memoryHostStorage);
      const send = (to: number, json: unknown): void => {
        const packet = this.network(JSON.parse(JSON.stringify(json)));
        if (packet !== null) clock.after(this.#options.delayMs?.(this) ?? 5, () => this.hosts.get(to)?.receive(packet));
      };
      const step = this.#recordingStep(id);
      const options = {
        id,
        voters,
        clock,
        storage,
        send,
        step,
        random: this.#random,
        machine: TEXT_MACHINE,
        onWarning() {},
        strictReplay: false, // it would refuse a start before the log shows the planted cause
        ...this.#options.overrides?.(id, this),
      };
      const host = await startHost(options);
      // A planted cause may stop a node, which its log then shows.
      host.stopped.catch(() => this.hosts.delete(id));
      this.hosts.set(id, host);
    }
  }

  /** A log does not distinguish this from a crash. */
  async stop(ids: readonly number[] = [...this.hosts.keys()]): Promise<void> {
    for (const node of ids) {
      await this.hosts.get(node)?.close();
      this.hosts.delete(node);
    }
  }

  crash(ids: readonly number[] = this.voters): Promise<void> {
    this.crashes.push(...ids.map((node) => ({ node, at: this.now() })));
    return this.stop(ids);
  }

  get leader(): TextHost | undefined {
    return [...this.hosts.values()].find(({ node }) => node.role === "leader");
  }

  /** Proposes commands without waiting for their results, which a planted cause may prevent. */
  async work(commands: number): Promise<void> {
    for (let ms = 0; this.leader === undefined && ms < MAX_ELECTION_MS; ms += 50) await this.sleep(50);
    for (let i = 0; i < commands; i++) {
      this.leader?.propose(`command ${this.#commands++} of ${this.#options.seed}`);
      await this.sleep(60 + this.draw(60));
    }
  }

  #recordingStep(node: number): RecordedLog["step"] {
    const { hasRecorderPerProcess, hasTimes, seed } = this.#options;
    const key = hasRecorderPerProcess ? ++this.#starts : 0;
    const { step } = entryOf(this.#recorders, key, () =>
      recordLog({
        numbered: { id: `s${seed}p${key}` },
        write: (text) => this.lines.push({ node, text }),
        ...hasTimes && { now: this.now },
      }));
    return (before, message) => {
      const result = step(before, message);
      if (before.role !== "leader" && result[0].role === "leader") this.electionTimes.push(this.now());
      return result;
    };
  }
}
