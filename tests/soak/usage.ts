// Measures the resources that this process holds, in Deno, Node and Bun.
import { getEventListeners } from "node:events";
import { readdirSync, statSync } from "node:fs";
import process from "node:process";
import { setTimeout as delay } from "node:timers/promises";
import type { Usage } from "./growth.ts";
import type { World } from "./world.ts";

/** A heartbeat or fsync may be in flight, and finalizers run only after a collection, so the lowest reading counts. */
const READINGS = 10;
/** A collection is slow, so only the last readings include the heap. */
const HEAP_READINGS = 2;

export async function measure(world: World): Promise<Usage> {
  const readings: Usage[] = [];
  while (readings.length < READINGS) {
    await delay(5);
    readings.push({
      heap: readings.length < READINGS - HEAP_READINGS ? Infinity : liveBytes(),
      resident: process.memoryUsage().rss,
      disk: bytesIn(world.setup.directory),
      descriptors: readdirSync("/dev/fd").length,
      timers: world.clock.timers,
      listeners: getEventListeners(world.signal, "abort").length +
        process.eventNames().reduce((sum: number, name) => sum + process.listenerCount(name), 0),
    });
  }
  const lowest = (name: string): number => Math.min(...readings.map((reading) => Reflect.get(reading, name)));
  return Object.fromEntries(Object.keys(readings[0]).map((name) => [name, lowest(name)])) as Usage;
}

/** Collects garbage, and returns the size of the heap and its buffers. */
function liveBytes(): number {
  if ("Bun" in globalThis) return Reflect.get(globalThis, "Bun").gc(true);
  Reflect.get(globalThis, "gc")();
  const { external, heapUsed } = process.memoryUsage();
  return heapUsed + external;
}

function bytesIn(path: string): number {
  const found = statSync(path);
  return found.isDirectory()
    ? readdirSync(path).reduce((sum, name) => sum + bytesIn(`${path}/${name}`), 0)
    : found.size;
}
