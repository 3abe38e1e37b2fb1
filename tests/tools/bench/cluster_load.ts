// A load generator for any key-value cluster. Each client has one request in flight.
import { systemClock, wait } from "../../../effects/base/clock/clock.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";

/** A running cluster under test. */
export interface Target {
  /** The client addresses of the nodes, the leader's first. */
  readonly addresses: readonly string[];
  readonly pids: readonly number[];
  readonly connect: (address: string) => LoadClient | Promise<LoadClient>;
}

export interface LoadClient {
  /** Writes `value`, or reads linearizably if it is null. Returns whether the request succeeded. */
  request(key: string, value: string | null): Promise<boolean>;
  close(): void;
}

export interface LoadOptions {
  readonly clients: number;
  /** The share of writes, from 0 to 1. */
  readonly writes: number;
  /** The measured duration. A warm-up of a quarter of this time precedes it. */
  readonly seconds: number;
  /** Default: 64. */
  readonly valueBytes?: number;
  /** Keys are drawn at random from this many. Default: 10,000. */
  readonly keys?: number;
  /** Whether clients are spread over all nodes. Default: all use the leader. */
  readonly allNodes?: boolean;
  /** Poisson arrivals per second. Default: each client sends again as soon as it has a reply. */
  readonly arrivals?: number;
}

export interface Load {
  /** Successful requests per second. */
  readonly rate: number;
  /** Percentiles of the latency in milliseconds. */
  readonly p50: number;
  readonly p99: number;
  /** CPU milliseconds of all servers per 1,000 requests. Null if the OS does not report CPU time. */
  readonly cpu: number | null;
  /** The highest peak resident memory of any server. Null if the OS does not report it. */
  readonly memoryMiB: number | null;
  /** Like `memoryMiB`, but at the end of the load instead of at its peak. */
  readonly residentMiB: number | null;
  /** The number of error replies. */
  readonly failures: number;
}

/** Runs the clients and returns throughput, latency, CPU time and memory. */
export async function load({ addresses, connect, pids }: Target, options: LoadOptions): Promise<Load> {
  const { allNodes = false, arrivals, keys = 10_000, seconds, valueBytes = 64, writes } = options;
  const clients = await Promise.all(
    Array.from({ length: options.clients }, (_, i) => connect(addresses[allNodes ? i % addresses.length : 0])),
  );
  const [random, value] = [seededRandom(1), "v".repeat(valueBytes)];
  if (writes < 1) {
    await Promise.all(clients.map(async (client, i) => {
      for (let key = i; key < keys; key += clients.length) await client.request(`key${key}`, value);
    }));
  }

  let nextArrival = performance.now();
  const from = nextArrival + seconds * 250;
  const to = from + seconds * 1_000;
  const latencies: number[] = [];
  let failures = 0;
  async function run(client: LoadClient): Promise<void> {
    for (let began = performance.now(); began < to; began = performance.now()) {
      if (arrivals !== undefined) {
        const due = nextArrival -= Math.log(1 - random.next()) * 1_000 / arrivals;
        // Time spent waiting for a free client counts as latency; the imprecision of the timer does not.
        began = due <= began ? due : await wait(due - began, systemClock).then(() => performance.now());
      }
      const ok = await client.request(`key${Math.floor(random.next() * keys)}`, random.next() < writes ? value : null);
      const ended = performance.now();
      if (!ok) failures++;
      else if (ended >= from) latencies.push(ended - began);
    }
  }
  const [before] = await Promise.all([
    wait(seconds * 250, systemClock).then(() => cpuSeconds(pids)),
    ...clients.map(run),
  ])
    .finally(() => clients.forEach((client) => client.close()));
  const rate = latencies.length * 1_000 / (performance.now() - from);
  const after = cpuSeconds(pids);
  const sorted = Float64Array.from(latencies).sort();
  const [p50, p99] = [0.5, 0.99].map((share) => sorted[Math.floor(sorted.length * share)] ?? NaN);
  const cpu = before === null || after === null ? null : (after - before) * 1e6 / latencies.length;
  return { rate, p50, p99, cpu, memoryMiB: memoryMiB(pids, "VmHWM"), residentMiB: memoryMiB(pids, "VmRSS"), failures };
}

/** The largest value of the field among the processes (Linux only). */
export function memoryMiB(pids: readonly number[], field: "VmHWM" | "VmRSS"): number | null {
  try {
    return Math.max(
      ...pids.map((pid) =>
        Number(RegExp(`${field}:\\s*(\\d+)`).exec(Deno.readTextFileSync(`/proc/${pid}/status`))?.[1])
      ),
    ) / 1024;
  } catch {
    return null;
  }
}

/** CPU seconds that the processes have used so far, with their threads (Linux only). */
export function cpuSeconds(pids: readonly number[]): number | null {
  try {
    let ticks = 0;
    for (const pid of pids) {
      const fields = Deno.readTextFileSync(`/proc/${pid}/stat`).split(") ")[1].split(" ");
      ticks += Number(fields[11]) + Number(fields[12]);
    }
    return ticks / 100;
  } catch {
    return null;
  }
}
