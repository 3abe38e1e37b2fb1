// The Redis commands for streams, without consumer groups. A stream's main tree maps entry ids to their encoded fields.
// Its secondary tree holds three counters, each stored in the format of an id.
import type { Bytes } from "../../../core/entry.ts";
import { Reader } from "../../wire/reader.ts";
import { Writer } from "../../wire/writer.ts";
import { readList, writeList } from "../engine/call_codec.ts";
import type { Args, Collection, Context, DataCommand, Handler } from "../engine/context.ts";
import { command, parentCommand } from "../engine/definition.ts";
import { fail, FAILURES, SYNTAX_ERROR, wrongArity } from "../engine/errors.ts";
import { bulk, integer, list, map, NIL, NO_LIST, OK, type RespReply, text, ZERO } from "../engine/reply.ts";
import { countSteps, mapSteps, type Steps } from "../engine/steps.ts";
import { copyWord, fromLatin1, isWord } from "../engine/words.ts";
import type { Pair } from "../store/pair.ts";
import { cardinality, replyAffected } from "./members.ts";
import { int, int64, keyword, MAX_MS, parseOptions } from "./parse.ts";
import { decodeId, encodeId, formatId, MAX_ID, parseBound, parseId } from "./stream_ids.ts";

/** The keys of the counters in the secondary tree. */
const LAST_ID = Uint8Array.of(0);
const ENTRIES_ADDED = Uint8Array.of(1);
const MAX_DELETED_ID = Uint8Array.of(2);

/** `~` trims only whole blocks of this many entries, the size of a node in Redis. */
const TRIM_UNIT = 100;
const TRIM = "<MAXLEN | MINID> [= | ~] threshold [LIMIT count]";

const SCRATCH_BYTES = 1_024;
const scratch = new Writer(SCRATCH_BYTES);

export const STREAM_COMMANDS: readonly DataCommand[] = [
  command(
    `XADD key [NOMKSTREAM] [${TRIM}] id field value [field value ...]`,
    "5.0.0 O(1) write denyoom fast",
    "Appends an entry",
    add,
  ),
  command(`XTRIM key ${TRIM}`, "5.0.0 O(N) write", "Removes the oldest entries", (context, args) => {
    const options = parseTrim(args, "xtrim");
    return trim(context.find(args[0], "stream"), options);
  }),
  command("XLEN key", "5.0.0 O(1) readonly fast", "Returns the number of entries", cardinality("stream")),
  command("XDEL key id [id ...]", "5.0.0 O(1) write fast", "Deletes entries", function* (context, [key, ...words]) {
    const stream = context.find(key, "stream");
    const ids = yield* mapSteps(stream.exists ? words : [], parseId);
    const deleted = yield* countSteps(ids, (id) => {
      if (stream.tree.delete(encodeId(id)) === undefined) return false;
      if (id > counter(stream, MAX_DELETED_ID)) stream.secondary.put(MAX_DELETED_ID, encodeId(id));
      return true;
    });
    return replyAffected(stream, "xdel", deleted);
  }),
  command(
    "XRANGE key start end [COUNT count]",
    "5.0.0 O(N) readonly",
    "Returns a range of entries",
    range("ascending"),
  ),
  command(
    "XREVRANGE key end start [COUNT count]",
    "5.0.0 O(N) readonly",
    "Returns a range of entries, newest first",
    range("descending"),
  ),
  command(
    "XREAD [COUNT count] [BLOCK milliseconds] STREAMS key [key ...] id [id ...]",
    "5.0.0 O(N) readonly blocking movablekeys",
    "Returns or waits for newer entries",
    read,
  ),
  command(
    "XSETID key id [ENTRIESADDED count] [MAXDELETEDID id]",
    "5.0.0 O(1) write denyoom fast",
    "Sets the last id",
    setId,
  ),
  parentCommand("xinfo", "Describes streams", [
    command(
      "XINFO|STREAM key [FULL [COUNT count]]",
      "5.0.0 O(1) readonly",
      "Describes a stream",
      describeStream,
    ),
    command(
      "XINFO|GROUPS key",
      "5.0.0 O(1) readonly",
      "Is not supported",
      () => fail("RaftKV does not support consumer groups"),
    ),
    command(
      "XINFO|CONSUMERS key group",
      "5.0.0 O(1) readonly",
      "Is not supported",
      () => fail("RaftKV does not support consumer groups"),
    ),
  ]),
];

function counter({ secondary }: Collection, name: Bytes): bigint {
  const stored = secondary.get(name);
  return stored === undefined ? 0n : decodeId(stored);
}

interface TrimOptions {
  /** A maximum length, or a minimum id. */
  threshold?: number | bigint;
  isApproximate: boolean;
  limit?: number;
  /** False with `NOMKSTREAM`. */
  creates: boolean;
  /** The arguments after the options. */
  rest: Args;
}

/** Parses the options that follow the key. For `XADD`, they end at the first word that is not an option. */
function parseTrim(args: Args, name: "xadd" | "xtrim"): TrimOptions {
  const isAdd = name === "xadd";
  const options: TrimOptions = { isApproximate: false, creates: true, rest: [] };
  let at = 1;
  for (; at < args.length; at++) {
    const option = keyword(args[at]);
    const wordsLeft = args.length - 1 - at;
    if ((option === "maxlen" || option === "minid") && wordsLeft > 0) {
      if (options.threshold !== undefined) {
        fail("syntax error, MAXLEN and MINID options at the same time are not compatible");
      }
      const hasOperator = wordsLeft > 1 && /^[~=]$/.test(keyword(args[at + 1]));
      if (hasOperator) options.isApproximate = isWord(args[++at], "~");
      const word = args[++at];
      options.threshold = option === "maxlen" ? parseCount(word, "MAXLEN") : parseId(word);
    } else if (option === "limit" && wordsLeft > 0) options.limit = parseCount(args[++at], "LIMIT");
    else if (!isAdd) fail(SYNTAX_ERROR);
    else if (option === "nomkstream") options.creates = false;
    else break;
  }
  options.rest = args.slice(at);

  const { threshold, limit, isApproximate } = options;
  if (limit && threshold === undefined) {
    fail("syntax error, LIMIT cannot be used without specifying a trimming strategy");
  }
  if (!isAdd && threshold === undefined) fail("syntax error, XTRIM must be called with a trimming strategy");
  if (limit !== undefined && !isApproximate) fail("syntax error, LIMIT cannot be used without the special ~ option");
  return options;
}

function parseCount(word: Bytes, option: string): number {
  const value = int(word);
  return value < 0 ? fail(`The ${option} argument must be >= 0.`) : value;
}

function trim(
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

function add(context: Context, args: Args): RespReply {
  const options = parseTrim(args, "xadd");
  const [word = fail(wrongArity("xadd")), ...fields] = options.rest;
  // The id is `*`, `time-*`, or explicit.
  const isAutomatic = isWord(word, "*");
  const hasOnlyTime = !isAutomatic && /^\d+-\*$/.test(keyword(word));
  let id = isAutomatic
    ? BigInt(Math.floor(context.space.time)) << 64n
    : parseId(hasOnlyTime ? word.subarray(0, -2) : word);
  if (fields.length === 0 || fields.length % 2 !== 0) fail(wrongArity("xadd"));
  if (id === 0n && !isAutomatic && !hasOnlyTime) fail("The ID specified in XADD must be greater than 0-0");

  const stream = context.findOrCreate(args[0], "stream");
  if (!stream.exists && !options.creates) return NIL;
  const last = counter(stream, LAST_ID);
  if (last === MAX_ID) fail("The stream has exhausted the last possible ID, unable to add more items");
  const successor = last + 1n;
  const mayUseSuccessor = isAutomatic || (hasOnlyTime && (id >> 64n) === (successor >> 64n));
  if (id <= last && mayUseSuccessor) id = successor;
  if (id <= last) fail("The ID specified in XADD is equal or smaller than the target stream top item");

  const key = encodeId(id);
  stream.tree.put(key, encodeFields(fields));
  stream.secondary.put(LAST_ID, key);
  stream.secondary.put(ENTRIES_ADDED, encodeId(counter(stream, ENTRIES_ADDED) + 1n));
  stream.changed("xadd");
  trim(stream, options);
  return bulk(formatId(id));
}

function encodeFields(fields: Args): Bytes {
  const isSmall = fields.reduce((sum, { length }) => sum + length + 1, 0) <= SCRATCH_BYTES;
  const writer = isSmall ? scratch : new Writer(SCRATCH_BYTES);
  writer.reset();
  writeList(writer, fields, (_, field) => writer.bytes(field));
  return copyWord(writer.view());
}

function entryReply(stream: Collection, { key, value }: Pair): RespReply {
  stream.chargeElements(1 + new Reader(value).count());
  return list([bulk(formatId(decodeId(key))), list(readList(new Reader(value), (reader) => bulk(reader.bytes())))]);
}

/** Up to `count` entries with ids in [first, last]. */
function entries(
  stream: Collection,
  first: bigint,
  last: bigint,
  count: number,
  isReversed = false,
): Steps<RespReply[]> {
  const { size, tree } = stream;
  const [from, to] = [first, last + 1n].map((id) => id > MAX_ID ? size : tree.rank(encodeId(id)));
  return mapSteps(
    isReversed ? tree.items(Math.max(from, to - count), to, true) : tree.items(from, Math.min(to, from + count)),
    (item) => entryReply(stream, item),
  );
}

function range(order: "ascending" | "descending"): Handler {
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

function* read(context: Context, args: Args): Steps<RespReply> {
  // `STREAMS` is followed by `length` keys from `start` on, and then by one id for each key.
  const start = args.findIndex((word, i) => i % 2 === 0 && isWord(word, "streams")) + 1;
  const { count, timeoutMs } = parseReadOptions(context, start > 0 ? args.slice(0, start - 1) : args);
  const length = (args.length - start) / 2;
  if (start === 0 || length === 0) fail(SYNTAX_ERROR);
  if (!Number.isInteger(length)) {
    fail("Unbalanced XREAD list of streams: for each stream key an ID or '$' must be specified.");
  }
  // A retry must wait for entries after the id that `$` means now.
  const retry = [...args];
  const items: RespReply[] = [];
  for (let i = start; i < start + length; i++, yield) {
    if (context.call.isRetry && context.space.describe(args[i])?.type !== "stream") continue;
    const stream = context.find(args[i], "stream");
    const word = args[i + length];
    if (isWord(word, ">")) fail("RaftKV does not support consumer groups");
    const after = isWord(word, "$") ? counter(stream, LAST_ID) : parseId(word);
    retry[i + length] = formatId(after);
    const newer = yield* entries(stream, after + 1n, MAX_ID, count);
    if (newer.length > 0) items.push(bulk(args[i]), list(newer));
  }
  if (items.length > 0) return { type: "Entries", items };
  return timeoutMs === undefined ? NO_LIST : context.block(timeoutMs, NO_LIST, [fromLatin1("xread"), ...retry]);
}

function setId(context: Context, [key, word, ...words]: Args): RespReply {
  const id = parseId(word);
  let added = -1n;
  let maxDeleted = 0n;
  parseOptions(words, {
    entriesadded: (count) => {
      added = int64(count);
      if (added < 0n) fail("entries_added must be positive");
    },
    maxdeletedid: (other) => {
      maxDeleted = parseId(other);
      if (maxDeleted > id) {
        fail("The ID specified in XSETID is smaller than the provided max_deleted_entry_id");
      }
    },
  });
  const stream = context.find(key, "stream");
  const { exists, secondary, size, tree } = stream;
  if (!exists) fail(FAILURES.NoKey);
  if (id < counter(stream, MAX_DELETED_ID)) {
    fail("The ID specified in XSETID is smaller than current max_deleted_entry_id");
  }
  if (size > 0 && id < decodeId(tree.at(size - 1).key)) {
    fail("The ID specified in XSETID is smaller than the target stream top item");
  }
  if (added >= 0n && added < size) {
    fail("The entries_added specified in XSETID is smaller than the target stream length");
  }
  secondary.put(LAST_ID, encodeId(id));
  if (added >= 0n) secondary.put(ENTRIES_ADDED, encodeId(added));
  if (maxDeleted > 0n) secondary.put(MAX_DELETED_ID, encodeId(maxDeleted));
  stream.changed("xsetid");
  return OK;
}

function* describeStream(context: Context, [, key, full, ...words]: Args): Steps<RespReply> {
  const stream = context.find(key, "stream");
  const { exists, size, tree } = stream;
  if (!exists) fail(FAILURES.NoKey);
  if (full !== undefined && !isWord(full, "full")) fail(SYNTAX_ERROR);
  let count = 10;
  parseOptions(words, { count: (word) => count = int(word) < 0 ? count : int(word) || Infinity });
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
