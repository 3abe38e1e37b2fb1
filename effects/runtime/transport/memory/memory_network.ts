/**
 * An in-process network for tests and simulations. It drops, duplicates, delays and reorders messages using an injected
 * clock and random source, so a seed reproduces a run.
 *
 * Messages are encoded and decoded as on a real network, so nodes share no objects.
 *
 * @module
 */
import type { Clock } from "../../clock/clock.ts";
import type { Random } from "../../random/random.ts";
import type { LinkConditions } from "./network_conditions.ts";
import { MemoryFabric } from "./memory_fabric.ts";
import type { MemoryNetwork } from "./memory_parts.ts";

export type { MemoryNetwork };

/**
 * Creates an in-memory network driven by `clock` and `random`. By default it delivers every message without delay.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { SimulatedClock } from "../../clock/simulated_clock.ts";
 * import { seededRandom } from "../../random/random.ts";
 * import { memoryNetwork } from "./memory_network.ts";
 *
 * const network = memoryNetwork(new SimulatedClock(), seededRandom(1), { mostDelayMs: 20, loss: 0.1 });
 * const transport = network.transport("node-1:7000"); // for `startNode`
 * network.cut(1, 2);
 * assertEquals(typeof transport.open, "function");
 * ```
 */
export function memoryNetwork(
  clock: Clock,
  random: Pick<Random, "next">,
  conditions: Partial<LinkConditions> = {},
): MemoryNetwork {
  return new MemoryFabric(clock, random, conditions);
}
