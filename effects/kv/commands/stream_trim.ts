// Trimming removes the oldest entries of a stream, down to a maximum length or up to a minimum id. `XTRIM` and `XADD`
// do so.
import type { Bytes } from "../../../core/entry.ts";
import type { Args, Collection } from "../engine/context.ts";
import { fail, SYNTAX_ERROR } from "../engine/errors.ts";
import type { RespReply } from "../engine/reply.ts";
import { isWord } from "../engine/words.ts";
import { replyAffected } from "./members.ts";
import { int, keyword } from "./parse.ts";
import { encodeId, parseId } from "./stream_ids.ts";
import { counter, ENTRIES_ADDED } from "./stream_storage.ts";

/** `~` trims only whole blocks of this many entries, the size of a node in Redis. */
const TRIM_UNIT = 100;

/** The options of `XTRIM`, which `XADD` also accepts. */
export interface TrimOptions {
  /** A number is the `MAXLEN`, and a bigint is the `MINID`. */
  threshold?: number | bigint;
  /** Set by `~`. */
  isApproximate: boolean;
  /** The maximum number of entries that an approximate trim removes. 0 means no limit. */
  limit?: number;
}

/** Parses the arguments of `XTRIM` that follow the key. */
export function parseTrim(args: Args): TrimOptions {
  const options: TrimOptions = { isApproximate: false };
  let at = 1;
  while (at < args.length) at = readTrimOption(args, at, options) ?? fail(SYNTAX_ERROR);
  checkTrimOptions(options, "xtrim");
  return options;
}

/** Stores the option at `at` in `options`. Returns the position after it, or undefined if it is not a trim option. */
export function readTrimOption(args: Args, at: number, options: TrimOptions): number | undefined {
  const name = keyword(args[at]);
  const wordsLeft = args.length - 1 - at;
  if (wordsLeft === 0) return undefined;
  if (name === "limit") {
    options.limit = parseCount(args[at + 1], "LIMIT");
    return at + 2;
  }
  if (name !== "maxlen" && name !== "minid") return undefined;
  if (options.threshold !== undefined) {
    fail("syntax error, MAXLEN and MINID options at the same time are not compatible");
  }
  const hasOperator = wordsLeft > 1 && /^[~=]$/.test(keyword(args[at + 1]));
  if (hasOperator) options.isApproximate = isWord(args[at + 1], "~");
  const thresholdAt = hasOperator ? at + 2 : at + 1;
  options.threshold = name === "maxlen" ? parseCount(args[thresholdAt], "MAXLEN") : parseId(args[thresholdAt]);
  return thresholdAt + 1;
}

export function checkTrimOptions({ threshold, limit, isApproximate }: TrimOptions, name: "xadd" | "xtrim"): void {
  if (threshold === undefined) {
    if (limit) fail("syntax error, LIMIT cannot be used without specifying a trimming strategy");
    if (name === "xtrim") fail("syntax error, XTRIM must be called with a trimming strategy");
  }
  if (limit !== undefined && !isApproximate) fail("syntax error, LIMIT cannot be used without the special ~ option");
}

function parseCount(word: Bytes, option: string): number {
  const value = int(word);
  return value < 0 ? fail(`The ${option} argument must be >= 0.`) : value;
}

/** Removes the oldest entries, and replies with their number. */
export function trim(
  stream: Collection,
  { threshold = Infinity, isApproximate, limit = 100 * TRIM_UNIT }: TrimOptions,
): RespReply {
  const { size, tree } = stream;
  let count = typeof threshold === "number" ? Math.max(0, size - threshold) : tree.rank(encodeId(threshold));
  if (isApproximate) count = Math.min(count, limit || Infinity);
  if (isApproximate && count > 0 && count < size) {
    // Blocks are counted from the first entry that was ever added.
    const removedEarlier = Number(counter(stream, ENTRIES_ADDED)) - size;
    count = Math.max(0, count - (removedEarlier + count) % TRIM_UNIT);
  }
  tree.remove(0, count);
  return replyAffected(stream, "xtrim", count);
}
