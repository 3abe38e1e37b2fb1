// Keeps the memory for a long message log small, and refuses a log before it exhausts the heap, which would abort the
// process with nothing but a stack trace.
//
// V8 lets garbage grow to three times the live objects, and more dead buffers pile up outside the heap. Forcing a
// collection changes process-wide state, so the library does not do it.
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { MAX_SAVED_LINE_CHARS } from "../../logs/mod.ts";
import { BadInput } from "../../base/input/bad_input.ts";

const MIB = 2 ** 20;

/** V8's limit includes up to this much for new objects. */
const MAX_YOUNG_BYTES = 96 * MIB;

/** Once live objects pass 80% of the heap, V8 gives up after a few more collections. */
const MAX_USED_SHARE = 0.85;

/** Garbage is collected once memory has grown by this much, or by the size of the live objects if that is more. */
const MIN_GROWTH_BYTES = 32 * MIB;

export class HeapFull extends BadInput {}

/** Returns a function to call regularly while a log is read or checked. It throws a {@linkcode HeapFull}. */
export function heapGuard(): () => void {
  let collect: (() => void) | undefined;
  let youngBytes: number | undefined;
  let collectAtBytes = oldBytes() + getHeapStatistics().external_memory + 2 * MIN_GROWTH_BYTES;
  return () => {
    const { external_memory: external, heap_size_limit: limit } = getHeapStatistics();
    const old = oldBytes();
    // The exact limit takes time to measure, so that waits until the heap is half full.
    if (2 * old > limit - MAX_YOUNG_BYTES) youngBytes ??= measureYoungBytes();
    const oldLimit = limit - (youngBytes ?? MAX_YOUNG_BYTES);
    if (old + external < collectAtBytes && old < MAX_USED_SHARE * oldLimit) return;
    collect ??= exposeCollector();
    collect?.();
    const live = oldBytes();
    if (live >= MAX_USED_SHARE * oldLimit) throw tooLarge(Math.round(oldLimit / MIB));
    collectAtBytes = live + getHeapStatistics().external_memory + Math.max(MIN_GROWTH_BYTES, live);
  };
}

/** V8's flag adds `gc` only to contexts that are created afterwards. */
function exposeCollector(): (() => void) | undefined {
  setFlagsFromString("--expose-gc");
  return runInNewContext("globalThis.gc");
}

/** The longest line that can be read. Its parts, its whole text and its parsed values are in the heap at once. */
export function maxLineChars(): number {
  return Math.min(MAX_SAVED_LINE_CHARS, Math.floor(getHeapStatistics().heap_size_limit / 6));
}

/**
 * The part of the limit that is reserved for new objects. It depends on how the limit was set, and V8 does not report
 * it. But its three spaces for new objects grow to their full size while objects survive, which takes about 0.2 s.
 */
function measureYoungBytes(): number {
  // Allocate 256 MiB in blocks of 64 KiB, of which the latest 64 stay alive.
  const block = new Array<number>(8_192).fill(0.5);
  const survivors: number[][] = [];
  for (let i = 0; i < 4_096; i++) survivors[i % 64] = block.slice();
  const space = getHeapSpaceStatistics().find(({ space_name: name }) => name === "new_large_object_space");
  return Math.min(MAX_YOUNG_BYTES, 3 * Math.ceil((space?.space_available_size ?? Infinity) / MIB) * MIB);
}

function oldBytes(): number {
  const spaces = getHeapSpaceStatistics().filter(({ space_name: name }) => !name.startsWith("new_"));
  return spaces.reduce((sum, space) => sum + space.space_used_size, 0);
}

function tooLarge(mib: number): HeapFull {
  return new HeapFull(
    `The log does not fit into the JavaScript heap of ${mib} MiB. Pass a shorter one, such as its first lines, or ` +
      `raise the limit with DENO_V8_FLAGS=--max-old-space-size=${2 * mib}. ` +
      '"Limits" in docs/reference/message-logs.md says what takes memory.',
  );
}
