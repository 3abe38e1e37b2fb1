// Refuses a message log before it exhausts the heap, which would abort the process with nothing but a stack trace.
import { getHeapSpaceStatistics, getHeapStatistics } from "node:v8";
import { BadInput } from "../../runtime/input/bad_input.ts";

const MIB = 2 ** 20;

/** V8's limit includes up to this much for new objects. */
const MAX_YOUNG_BYTES = 96 * MIB;

/** V8 collects garbage long before this share is used, and gives up soon after it. */
const MAX_USED_SHARE = 0.8;

/** Call regularly while a log is read or checked. Throws a {@linkcode BadInput}. */
export function requireFreeHeap(): void {
  const { heap_size_limit: limit, used_heap_size: used } = getHeapStatistics();
  const oldLimit = Math.max(limit - MAX_YOUNG_BYTES, limit / 4);
  if (used < MAX_USED_SHARE * oldLimit) return;
  const young = getHeapSpaceStatistics().filter(({ space_name: name }) => name.startsWith("new_"));
  if (young.reduce((old, space) => old - space.space_used_size, used) < MAX_USED_SHARE * oldLimit) return;
  const mib = Math.round(oldLimit / MIB);
  throw new BadInput(
    `The log does not fit into the JavaScript heap of ${mib} MiB. Pass a shorter one, such as its first lines, or ` +
      `raise the limit with DENO_V8_FLAGS=--max-old-space-size=${2 * mib}. ` +
      '"Speed" in docs/reference/message-logs.md says what takes memory.',
  );
}
