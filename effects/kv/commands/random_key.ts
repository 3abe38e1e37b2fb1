// `RANDOMKEY`, which picks one of a small group of neighboring keys.
import { type Bytes, NO_BYTES } from "../../../core/entry.ts";
import { concatBytes } from "../../base/bytes.ts";
import type { Context } from "../engine/context.ts";
import { bulk, type RespReply } from "../engine/reply.ts";
import type { Steps } from "../engine/steps.ts";
import { visitKeys } from "./visit_keys.ts";

const MAX_RANDOM_CANDIDATES = 100;

export function* randomKey(context: Context): Steps<RespReply> {
  // Only queries have `followUps`. In the log, a write may depend on the key, so every release must choose the same one.
  const isInLog = context.environment.followUps === undefined;
  const keys = isInLog ? yield* firstKeys(context, NO_BYTES, MAX_RANDOM_CANDIDATES) : yield* randomGroup(context);
  for (const key of keys) context.space.journal.borrow(key.length);
  return bulk(pick(context, keys));
}

/**
 * Returns a random group of neighboring keys. A store cannot find a key by its rank, so this extends a prefix one
 * random byte at a time, until few keys have that prefix.
 */
function* randomGroup(context: Context): Steps<readonly Bytes[]> {
  let prefix = NO_BYTES;
  for (;;) {
    const keys = yield* firstKeys(context, prefix, MAX_RANDOM_CANDIDATES + 1);
    if (keys.length <= MAX_RANDOM_CANDIDATES) return keys;
    // A prefix with a single branch has the same keys as that branch, so the keys need not be counted again.
    let branches: readonly Bytes[];
    do {
      branches = yield* branchesOf(context, prefix);
      const branch = pick(context, branches);
      const isWholeKey = branch.length === prefix.length;
      if (isWholeKey) return [branch];
      prefix = branch;
    } while (branches.length === 1);
  }
}

/** The prefixes of keys that are one byte longer than `prefix`, and `prefix` itself if it is a key. */
function* branchesOf(context: Context, prefix: Bytes): Steps<readonly Bytes[]> {
  const branches: Bytes[] = [];
  let start = prefix;
  for (;;) {
    const [key] = yield* firstKeys(context, prefix, 1, start);
    if (key === undefined) break;
    branches.push(key.subarray(0, prefix.length + 1));
    const nextByte = key.length === prefix.length ? 0 : key[prefix.length] + 1;
    if (nextByte > 0xff) break;
    start = concatBytes([prefix, Uint8Array.of(nextByte)]);
  }
  return branches;
}

/** The first `count` keys that have `prefix`, from `start` on. */
function* firstKeys(context: Context, prefix: Bytes, count: number, start: Bytes = prefix): Steps<readonly Bytes[]> {
  const keys: Bytes[] = [];
  yield* visitKeys(context, { start, prefix, expectedCount: count }, (key) => keys.push(key) < count);
  return keys;
}

function pick<A>(context: Context, items: readonly A[]): A {
  return items[Math.floor(context.random() * items.length)];
}
