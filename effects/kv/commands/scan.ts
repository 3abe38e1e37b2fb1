// The Redis commands that iterate over keys, in byte order.
//
// A scan resumes at a position, which is a prefix of the next key, but clients need numeric cursors. A cursor is
// therefore the hash of the position, and the `cursors` registry maps it back. `SCAN` is a read, so it saves the cursor
// locally, and the server replicates it with the internal command `SAVECURSOR`. The scan can then continue on any node.
import { type Bytes, NO_BYTES } from "../../../core/entry.ts";
import type { Args, Context, DataCommand } from "../engine/context.ts";
import { command } from "../engine/definition.ts";
import { fail, SYNTAX_ERROR } from "../engine/errors.ts";
import { literalPrefix, matchesGlob } from "../engine/glob.ts";
import { bulk, error, type ErrorReply, integer, list, type RespReply, text } from "../engine/reply.ts";
import type { Steps } from "../engine/steps.ts";
import { asLatin1, commonPrefix, fromLatin1, hash48, withUint48 } from "../engine/words.ts";
import { MIN_ENTRY_BYTES } from "../machine/registries.ts";
import { ITEM_BYTES } from "../machine/tree.ts";
import { int, keyword, parseOptions } from "./parse.ts";
import { KEYS_PER_PAGE, visitKeys } from "./visit_keys.ts";
import { randomKey } from "./random_key.ts";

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
  command("RANDOMKEY", "1.0.0 O(1) readonly", "Returns a random key", randomKey),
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

/** Registers the cursor for `position`, and returns it. A query also asks the server to replicate the cursor. */
function saveCursor({ environment, limits }: Context, position: Bytes): number {
  const cursor = hash48(position);
  const [writable] = environment.registries;
  const maxRegistryBytes = 16 * limits.maxCursors * MIN_ENTRY_BYTES;
  writable.cursors.put(withUint48(cursor), position, maxRegistryBytes);
  environment.followUps?.push([SAVECURSOR, position]);
  return cursor;
}
