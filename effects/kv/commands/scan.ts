// The Redis commands that iterate over keys, in byte order.
//
// A scan resumes at a position, which is a prefix of the next key, but clients need numeric cursors. A cursor is
// therefore the hash of the position, and the `cursors` registry maps it back. `SCAN` is a read, so it saves the cursor
// locally, and the server replicates it with the internal command `SAVECURSOR`. The scan can then continue on any node.
import * as O from "fp-ts/lib/Option.js";
import { type Bytes, NO_BYTES } from "../../../core/entry.ts";
import { compareBytes, concatBytes } from "../../base/bytes.ts";
import { isInstance } from "../../base/realm.ts";
import type { Args, Context, DataCommand } from "../engine/context.ts";
import { command } from "../engine/definition.ts";
import { fail, SYNTAX_ERROR } from "../engine/errors.ts";
import { literalPrefix, matchesGlob } from "../engine/glob.ts";
import { bulk, error, type ErrorReply, integer, list, type RespReply, text } from "../engine/reply.ts";
import { awaited, type Steps } from "../engine/steps.ts";
import { asLatin1, commonPrefix, fromLatin1, hash48, withUint48 } from "../engine/words.ts";
import { MIN_ENTRY_BYTES } from "../machine/registries.ts";
import { ITEM_BYTES } from "../machine/tree.ts";
import { int, keyword, parseOptions } from "./parse.ts";

const KEYS_PER_PAGE = 256;
const MAX_RANDOM_CANDIDATES = 100;
const SAVECURSOR = fromLatin1("savecursor");

export const SCAN_COMMANDS: readonly DataCommand[] = [
  command(
    "SCAN cursor [MATCH pattern] [COUNT count] [TYPE type]",
    "2.8.0 O(1) readonly",
    "Iterates over keys",
    scan,
  ),
  command(
    "SAVECURSOR position",
    "0.2.0 O(1) may_replicate noscript internal",
    "Replicates a SCAN cursor",
    (context, [position]) => integer(saveCursor(context, position)),
  ),
  command("KEYS pattern", "1.0.0 O(N) readonly", "Returns all keys that match", listKeys),
  command("RANDOMKEY", "1.0.0 O(1) readonly", "Returns a random key", function* (context) {
    // A write may depend on the key, so in the log, every release must choose the same one.
    const isInLog = context.environment.followUps === undefined;
    const keys = isInLog ? yield* firstKeys(context, NO_BYTES, MAX_RANDOM_CANDIDATES) : yield* randomGroup(context);
    for (const key of keys) context.space.journal.borrow(key.length);
    return bulk(pick(context, keys));
  }),
];

export const UNKNOWN_CURSOR: ErrorReply = error("ERR unknown or expired cursor: restart the scan with 0");

function* scan(context: Context, [cursorWord, ...words]: Args): Steps<RespReply> {
  const cursor = parseCursor(cursorWord);
  const { pattern, count, type } = scanOptions(words, { allowsType: true });
  const start = cursor === 0 ? NO_BYTES : context.lookUp("cursors", withUint48(cursor)) ?? fail(UNKNOWN_CURSOR);
  const hasType = (key: Bytes): boolean => type === "" || (context.space.describe(key)?.type ?? "string") === type;

  const keys: RespReply[] = [];
  let remaining = Math.min(count, context.limits.maxScanCount);
  let previousKey = NO_BYTES;
  let nextCursor = 0;
  yield* visitKeys(context, { start, prefix: literalPrefix(pattern), expectedCount: remaining + 1 }, (key) => {
    if (remaining <= 0) {
      // The shortest prefix of this key that sorts after the previous key.
      nextCursor = saveCursor(context, key.subarray(0, commonPrefix(previousKey, key) + 1));
      return false;
    }
    if (matches(context, pattern, key) && hasType(key)) keys.push(bulk(key));
    remaining--;
    previousKey = key;
    return true;
  });
  return list([text(`${nextCursor}`), list(keys)]);
}

function* listKeys(context: Context, [pattern]: Args): Steps<RespReply> {
  const { maxKeys } = context.limits;
  const keys: RespReply[] = [];
  const range = { start: NO_BYTES, prefix: literalPrefix(pattern), expectedCount: KEYS_PER_PAGE };
  yield* visitKeys(context, range, (key) => {
    if (matches(context, pattern, key)) keys.push(bulk(key));
    return keys.length <= maxKeys;
  });
  if (keys.length > maxKeys) fail(`more than ${maxKeys} keys match: use SCAN`);
  return list(keys);
}

/** Accepts every 64-bit cursor, as Redis does, and clamps it to the 48 bits of a hash. */
export function parseCursor(word: Bytes): number {
  const digits = asLatin1(word, 32);
  const isValid = /^([+-]?\d{1,20})?$/.test(digits) && BigInt(digits.replace(/^[+-]/, "")) < 2n ** 64n;
  if (!isValid) fail("invalid cursor");
  return Math.min(Math.abs(Number(digits)), 0xffff_ffff_ffff);
}

interface ScanOptions {
  readonly pattern: Bytes;
  readonly count: number;
  /** The type of the keys to return, or empty for any type. */
  readonly type: string;
}

export function scanOptions(words: Args, { allowsType }: { readonly allowsType: boolean }): ScanOptions {
  const options = { pattern: fromLatin1("*"), count: 10, type: "" };
  parseOptions(words, {
    match: (word) => options.pattern = word,
    count: (word) => options.count = int(word) < 1 ? fail(SYNTAX_ERROR) : int(word),
    type: allowsType && ((word) => options.type = keyword(word) || "none"),
  });
  return options;
}

/**
 * Whether `name` matches the glob `pattern`. A match counts towards the request's limits. So does the worst case of an
 * expensive comparison, because it cannot pause.
 */
export function matches({ space }: Context, pattern: Bytes, name: Bytes): boolean {
  const worstCase = pattern.length * name.length;
  if (worstCase > 1 << 20) space.journal.charge(4 * worstCase);
  const isMatch = matchesGlob(pattern, name);
  if (!isMatch) return false;
  space.journal.charge(name.length);
  space.journal.borrow(ITEM_BYTES + name.length);
  return true;
}

interface KeyRange {
  readonly start: Bytes;
  readonly prefix: Bytes;
  /** How many keys the caller is likely to visit, which sizes the reads from the store. */
  readonly expectedCount: number;
}

/** Visits the unexpired keys that have `prefix`, from `start` on, until `visit` returns false. */
function* visitKeys(
  { space }: Context,
  { start, prefix, expectedCount }: KeyRange,
  visit: (key: Bytes) => boolean,
): Steps<void> {
  for (let next = O.some(compareBytes(start, prefix) > 0 ? start : prefix); O.isSome(next);) {
    const found = space.store.scan("default", next.value, Math.min(expectedCount, KEYS_PER_PAGE));
    const page = isInstance(found, Promise) ? yield* awaited(found) : found;
    for (const { key } of page.pairs) {
      if (commonPrefix(prefix, key) < prefix.length) return;
      yield;
      if (space.isExpired("default", key)) continue;
      if (!visit(key.slice())) return;
    }
    next = page.next;
  }
}

function pick<A>(context: Context, items: readonly A[]): A {
  return items[Math.floor(context.random() * items.length)];
}

/** The first `count` keys that have `prefix`, from `start` on. */
function* firstKeys(context: Context, prefix: Bytes, count: number, start: Bytes = prefix): Steps<readonly Bytes[]> {
  const keys: Bytes[] = [];
  yield* visitKeys(context, { start, prefix, expectedCount: count }, (key) => keys.push(key) < count);
  return keys;
}

/**
 * Returns a random group of neighboring keys. A store cannot find a key by its rank, so this extends a prefix one
 * random byte at a time, until few keys have that prefix.
 */
function* randomGroup(context: Context): Steps<readonly Bytes[]> {
  let prefix = NO_BYTES;
  let isNarrower = true;
  for (;;) {
    if (isNarrower) {
      const keys = yield* firstKeys(context, prefix, MAX_RANDOM_CANDIDATES + 1);
      if (keys.length <= MAX_RANDOM_CANDIDATES) return keys;
    }
    const branches = yield* branchesOf(context, prefix);
    const branch = pick(context, branches);
    if (branch.length === prefix.length) return [branch];
    isNarrower = branches.length > 1;
    prefix = branch;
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

function saveCursor({ environment, limits }: Context, position: Bytes): number {
  const cursor = hash48(position);
  environment.registries[0].cursors.put(withUint48(cursor), position, 16 * limits.maxCursors * MIN_ENTRY_BYTES);
  environment.followUps?.push([SAVECURSOR, position]);
  return cursor;
}
