// The workload W9: three whole nodes in one process, in simulated time, with disks and a network in memory. It counts
// the bytes that a write allocates, which unlike its CPU time does not depend on the machine or its load.
import * as E from "fp-ts/lib/Either.js";
import { getHeapStatistics } from "node:v8";
import { SimulatedClock } from "../../../effects/base/clock/simulated_clock.ts";
import { startNode } from "../../../effects/runtime/start_node.ts";
import { Problem } from "../../../effects/base/problem.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { memoryStorage } from "../../../effects/runtime/storage/memory_storage.ts";
import { memoryNetwork } from "../../../effects/runtime/transport/memory/memory_network.ts";
import { mapMachine } from "./library_target.ts";

const CALLERS = 64;
const KEYS = Array.from({ length: 10_000 }, (_, i) => `key${i}`);
const VALUE = "v".repeat(64);

/** Optimized code allocates less, so the compiler gets this many writes first. */
const WARM_UP = 50_000;

export interface Allocation {
  /** The number of measured writes. */
  readonly ops: number;
  /** The bytes that all three nodes and the callers allocate on the JavaScript heap, per write. */
  readonly bytesPerWrite: number;
}

/** Proposes `ops` JSON commands on the leader, from 64 callers. */
export async function measureAllocation(ops: number, warmUp = WARM_UP): Promise<Allocation> {
  const clock = new SimulatedClock();
  const network = memoryNetwork(clock, seededRandom(1), { minDelayMs: 0.5, maxDelayMs: 0.5 });
  const cluster = new Map([1, 2, 3].map((id) => [id, `node-${id}`]));
  const nodes = await clock.waitFor(Promise.all([...cluster].map(([id, address]) => {
    const components = { clock, random: seededRandom(id), storage: memoryStorage(), stateMachine: mapMachine() };
    return startNode({ id, cluster, transport: network.transport(address), ...components });
  })));
  await clock.waitFor(nodes[0].barrier({ timeoutMs: 30_000 }));
  const leader = nodes.find((node) => node.status().role === "leader") ?? nodes[0];

  async function write(count: number): Promise<void> {
    const call = async (): Promise<void> => {
      while (count-- > 0) {
        const result = await leader.propose([KEYS[count % KEYS.length], VALUE]);
        if (E.isLeft(result)) throw new Problem(`Cannot measure: a write failed with ${result.left.type}.`);
      }
    };
    await clock.waitFor(Promise.all(Array.from({ length: CALLERS }, call)), Infinity);
  }

  try {
    await write(warmUp);
    const before = allocatedBytes();
    await write(ops);
    return { ops, bytesPerWrite: Math.round((allocatedBytes() - before) / ops) };
  } finally {
    await clock.waitFor(Promise.all(nodes.map((node) => node.close({ transferLeadership: false }))));
  }
}

function allocatedBytes(): number {
  const statistics = getHeapStatistics();
  if ("total_allocated_bytes" in statistics) return Number(statistics.total_allocated_bytes);
  throw new Problem("Cannot measure: this runtime does not count allocated bytes. Use Deno 2.9 or later.");
}
