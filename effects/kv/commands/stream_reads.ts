// The commands that read streams: `XRANGE`, `XREVRANGE`, `XREAD` and `XINFO STREAM`.
import type { Args, Context, Handler } from "../engine/context.ts";
import { fail, FAILURES, SYNTAX_ERROR } from "../engine/errors.ts";
import { bulk, integer, list, map, NIL, NO_LIST, type RespReply, text, ZERO } from "../engine/reply.ts";
import type { Steps } from "../engine/steps.ts";
import { fromLatin1, isWord } from "../engine/words.ts";
import { int, MAX_MS, parseOptions } from "./parse.ts";
import { decodeId, formatId, MAX_ID, parseBound, parseId } from "./stream_ids.ts";
import { counter, entries, ENTRIES_ADDED, entryReply, LAST_ID, MAX_DELETED_ID } from "./stream_storage.ts";

const DEFAULT_INFO_COUNT = 10;

/** `XRANGE` and `XREVRANGE`. */
export function range(order: "ascending" | "descending"): Handler {
  const isReversed = order === "descending";
  return function* (context, [key, a, b, ...words]) {
    const first = parseBound(isReversed ? b : a, "start");
    const last = parseBound(isReversed ? a : b, "end");
    let count = Infinity;
    parseOptions(words, { count: (word) => count = Math.max(0, int(word)) });
    const stream = context.find(key, "stream");
    return count === 0 && stream.exists ? NO_LIST : list(yield* entries(stream, first, last, count, isReversed));
  };
}

interface ReadOptions {
  readonly count: number;
  /** Undefined without `BLOCK`. */
  readonly timeoutMs?: number;
}

function parseReadOptions(context: Context, words: Args): ReadOptions {
  let count = Infinity;
  let timeoutMs: number | undefined;
  parseOptions(words, {
    count: (word) => count = Math.max(0, int(word)) || Infinity,
    block(word) {
      if (context.isInScript) fail("xread command is not allowed with BLOCK option from scripts");
      timeoutMs = Math.min(MAX_MS, int(word, "timeout is not an integer or out of range"));
      if (timeoutMs < 0) fail("timeout is negative");
    },
  });
  return { count, timeoutMs };
}

/** `XREAD`. */
export function* read(context: Context, args: Args): Steps<RespReply> {
  // Every option has one value, so the keyword `STREAMS` is at an even position. The keys follow, then one id for each.
  const keywordAt = args.findIndex((word, i) => i % 2 === 0 && isWord(word, "streams"));
  const { count, timeoutMs } = parseReadOptions(context, keywordAt < 0 ? args : args.slice(0, keywordAt));
  const keysAt = keywordAt + 1;
  const keyCount = (args.length - keysAt) / 2;
  if (keywordAt < 0 || keyCount === 0) fail(SYNTAX_ERROR);
  if (!Number.isInteger(keyCount)) {
    fail("Unbalanced XREAD list of streams: for each stream key an ID or '$' must be specified.");
  }
  // A blocked request is retried. The retry must wait for entries after the id that `$` means now.
  const retry = [...args];
  const items: RespReply[] = [];
  // The `yield` lets other work run after each key. A retry skips a key that is no longer a stream.
  for (let i = keysAt; i < keysAt + keyCount; i++, yield) {
    if (context.call.isRetry && context.space.describe(args[i])?.type !== "stream") continue;
    const stream = context.find(args[i], "stream");
    const word = args[i + keyCount];
    if (isWord(word, ">")) fail("RaftKV does not support consumer groups");
    const after = isWord(word, "$") ? counter(stream, LAST_ID) : parseId(word);
    retry[i + keyCount] = formatId(after);
    const newer = yield* entries(stream, after + 1n, MAX_ID, count);
    if (newer.length > 0) items.push(bulk(args[i]), list(newer));
  }
  if (items.length > 0) return { type: "Entries", items };
  return timeoutMs === undefined ? NO_LIST : context.block(timeoutMs, NO_LIST, [fromLatin1("xread"), ...retry]);
}

/** The number of entries that `XINFO STREAM FULL` lists. A negative `COUNT` is ignored, and 0 means no limit. */
function parseInfoCount(words: Args): number {
  let count = DEFAULT_INFO_COUNT;
  parseOptions(words, {
    count(word) {
      const given = int(word);
      if (given >= 0) count = given === 0 ? Infinity : given;
    },
  });
  return count;
}

/** `XINFO STREAM`. */
export function* describeStream(context: Context, [, key, full, ...words]: Args): Steps<RespReply> {
  const stream = context.find(key, "stream");
  const { exists, size, tree } = stream;
  if (!exists) fail(FAILURES.NoKey);
  if (full !== undefined && !isWord(full, "full")) fail(SYNTAX_ERROR);
  const count = parseInfoCount(words);
  const fields = {
    "length": integer(size),
    "radix-tree-keys": ZERO,
    "radix-tree-nodes": ZERO,
    "last-generated-id": bulk(formatId(counter(stream, LAST_ID))),
    "max-deleted-entry-id": bulk(formatId(counter(stream, MAX_DELETED_ID))),
    "entries-added": integer(BigInt.asIntN(64, counter(stream, ENTRIES_ADDED))),
    "recorded-first-entry-id": bulk(formatId(size > 0 ? decodeId(tree.at(0).key) : 0n)),
  };
  const details = full !== undefined
    ? { "entries": list(yield* entries(stream, 0n, MAX_ID, count)), "groups": list([]) }
    : {
      "groups": ZERO,
      "first-entry": size > 0 ? entryReply(stream, tree.at(0)) : NIL,
      "last-entry": size > 0 ? entryReply(stream, tree.at(size - 1)) : NIL,
    };
  return map(Object.entries({ ...fields, ...details }).flatMap(([name, value]) => [text(name), value]));
}
