// Iteration over keys, in byte order. Clients need numeric cursors, so a cursor is the hash of the position at which a
// scan resumes, and a replicated registry maps it back.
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
import { MIN_ENTRY_BYTES } from "../machine/key_space.ts";
import { ITEM_BYTES } from "../machine/tree.ts";
import { int, keyword, parseOptions } from "./parse.ts";

const PAGE = 256;
const RANDOM_AMONG = 100;
const CURSOR = fromLatin1("savecursor");

export const SCAN_COMMANDS: readonly DataCommand[] = [
  command(
    "SCAN cursor [MATCH pattern] [COUNT count] [TYPE type]",
    "2.8.0 O(1) readonly",
    "Iterates over keys",
    function* (context, [word, ...words]) {
      const cursor = parseCursor(word);
      const { pattern, count, type } = scanOptions(words, true);
      const start = cursor === 0 ? NO_BYTES : context.lookUp("cursors", withUint48(cursor)) ?? fail(UNKNOWN_CURSOR);
      const keys: RespReply[] = [];
      let left = Math.min(count, context.limits.maxScanCount);
      let last = NO_BYTES;
      let next = 0;
      yield* visitKeys(context, start, literalPrefix(pattern), left + 1, (key) => {
        if (left-- <= 0) next = saveCursor(context, key.subarray(0, commonPrefix(last, key) + 1));
        else if (
          matches(context, pattern, key) && (!type || (context.space.describe(key)?.type ?? "string") === type)
        ) keys.push(bulk(key));
        last = key;
        return next === 0;
      });
      return list([text(`${next}`), list(keys)]);
    },
  ),
  command(
    "SAVECURSOR position",
    "0.2.0 O(1) may_replicate noscript internal",
    "Replicates a SCAN cursor",
    (context, [position]) => integer(saveCursor(context, position)),
  ),
  command("KEYS pattern", "1.0.0 O(N) readonly", "Returns all keys that match", function* (context, [pattern]) {
    const keys = [] as RespReply[];
    const { maxKeys } = context.limits;
    yield* visitKeys(
      context,
      NO_BYTES,
      literalPrefix(pattern),
      PAGE,
      (key) => !matches(context, pattern, key) || keys.push(bulk(key)) <= maxKeys,
    );
    return keys.length > maxKeys ? fail(`more than ${maxKeys} keys match: use SCAN`) : list(keys);
  }),
  command("RANDOMKEY", "1.0.0 O(1) readonly", "Returns a random key", function* (context) {
    // A write may depend on the key, so in the log, every release must choose the same one.
    const isInLog = context.environment.followUps === undefined;
    const keys = isInLog ? yield* firstKeys(context, NO_BYTES, RANDOM_AMONG) : yield* randomGroup(context);
    for (const key of keys) context.space.journal.borrow(key.length);
    return bulk(pick(context, keys));
  }),
];

export const UNKNOWN_CURSOR: ErrorReply = error("ERR unknown or expired cursor: restart the scan with 0");

export function parseCursor(word: Bytes): number {
  const digits = asLatin1(word, 32);
  if (!/^([+-]?\d{1,20})?$/.test(digits) || BigInt(digits.replace(/^[+-]/, "")) >> 64n > 0n) fail("invalid cursor");
  return Math.min(Math.abs(Number(digits)), 0xffff_ffff_ffff);
}

export function scanOptions(words: Args, allowsType: boolean): { pattern: Bytes; count: number; type: string } {
  const options = { pattern: fromLatin1("*"), count: 10, type: "" };
  parseOptions(words, {
    match: (word) => options.pattern = word,
    count: (word) => options.count = int(word) < 1 ? fail(SYNTAX_ERROR) : int(word),
    type: allowsType && ((word) => options.type = keyword(word) || "none"),
  });
  return options;
}

/** Matches a glob and charges for a result. Matching cannot pause, so an expensive one is charged by its worst case. */
export function matches({ space }: Context, pattern: Bytes, name: Bytes): boolean {
  const worstCase = pattern.length * name.length;
  if (worstCase > 1 << 20) space.journal.charge(4 * worstCase);
  const isMatch = matchesGlob(pattern, name);
  if (!isMatch) return false;
  space.journal.charge(name.length);
  space.journal.borrow(ITEM_BYTES + name.length);
  return true;
}

/** Visits the live keys with `prefix` from `start` on, until `visit` returns false. */
function* visitKeys(
  { space }: Context,
  start: Bytes,
  prefix: Bytes,
  expected: number,
  visit: (key: Bytes) => boolean,
): Steps<void> {
  for (let next = O.some(compareBytes(start, prefix) > 0 ? start : prefix); O.isSome(next);) {
    const found = space.store.scan("default", next.value, Math.min(expected, PAGE));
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
  yield* visitKeys(context, start, prefix, count, (key) => keys.push(key) < count);
  return keys;
}

/** A store cannot find a key by its rank, so this extends a prefix by random bytes until few keys have it. */
function* randomGroup(context: Context): Steps<readonly Bytes[]> {
  let prefix = NO_BYTES;
  let isNarrower = true;
  for (;;) {
    if (isNarrower) {
      const keys = yield* firstKeys(context, prefix, RANDOM_AMONG + 1);
      if (keys.length <= RANDOM_AMONG) return keys;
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
  for (let nextByte = -1; nextByte <= 0xff;) {
    const start = nextByte < 0 ? prefix : concatBytes([prefix, Uint8Array.of(nextByte)]);
    const [key] = yield* firstKeys(context, prefix, 1, start);
    if (key === undefined) break;
    branches.push(key.subarray(0, prefix.length + 1));
    nextByte = key.length === prefix.length ? 0 : key[prefix.length] + 1;
  }
  return branches;
}

function saveCursor({ environment, limits }: Context, position: Bytes): number {
  const cursor = hash48(position);
  environment.registries[0].cursors.put(withUint48(cursor), position, 16 * limits.maxCursors * MIN_ENTRY_BYTES);
  environment.followUps?.push([CURSOR, position]);
  return cursor;
}
