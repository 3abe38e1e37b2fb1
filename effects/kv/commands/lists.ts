// The Redis commands for lists. A list is a tree whose items have empty keys, and are addressed by their rank: the
// position from the left, starting at 0.
import { type Bytes, NO_BYTES } from "../../../core/entry.ts";
import { equalBytes } from "../../base/bytes.ts";
import type { Args, Collection, Context, DataCommand, Handler } from "../engine/context.ts";
import { command } from "../engine/definition.ts";
import { fail, FAILURES, wrongArity } from "../engine/errors.ts";
import { bulk, integer, list, NIL, NO_LIST, OK, type RespReply, ZERO } from "../engine/reply.ts";
import { mapSteps, type Steps } from "../engine/steps.ts";
import { copyWord } from "../engine/words.ts";
import { cardinality, replyAffected } from "./members.ts";
import { atLeast, int, isFirstKeyword, parseMultiPop, parseOptions, ranksOf, timeout } from "./parse.ts";

/** An end of a list, named by the first letter of its commands and events. */
type End = "l" | "r";

const ZERO_RANK = "RANK can't be zero: use 1 to start from the first match, 2 from the second ... " +
  "or use negative to start from the end of the list";

export const LIST_COMMANDS: readonly DataCommand[] = [
  command("LPUSH key element [element ...]", "1.0.0 O(1) write denyoom fast", "Prepends elements", push("l")),
  command("RPUSH key element [element ...]", "1.0.0 O(1) write denyoom fast", "Appends elements", push("r")),
  command(
    "LPUSHX key element [element ...]",
    "2.2.0 O(1) write denyoom fast",
    "Prepends elements if the list exists",
    pushIfExists("l"),
  ),
  command(
    "RPUSHX key element [element ...]",
    "2.2.0 O(1) write denyoom fast",
    "Appends elements if the list exists",
    pushIfExists("r"),
  ),
  command("LPOP key [count]", "1.0.0 O(N) write fast", "Removes and returns the first elements", pop("l")),
  command("RPOP key [count]", "1.0.0 O(N) write fast", "Removes and returns the last elements", pop("r")),
  command(
    "BLPOP key [key ...] timeout",
    "2.0.0 O(N) write noscript blocking",
    "Waits for a first element and pops it",
    blockingPop("l"),
  ),
  command(
    "BRPOP key [key ...] timeout",
    "2.0.0 O(N) write noscript blocking",
    "Waits for a last element and pops it",
    blockingPop("r"),
  ),
  command(
    "LMPOP numkeys key [key ...] <LEFT | RIGHT> [COUNT count]",
    "7.0.0 O(N+M) write movablekeys",
    "Pops from the first non-empty list",
    popFromAny,
  ),
  command(
    "BLMPOP timeout numkeys key [key ...] <LEFT | RIGHT> [COUNT count]",
    "7.0.0 O(N+M) write blocking movablekeys",
    "Waits for a non-empty list and pops from it",
    (context, args) => popFromAny(context, args.slice(1), args[0]),
  ),
  command(
    "RPOPLPUSH source destination",
    "1.2.0 O(1) write denyoom",
    "Moves the last element to the head of a list",
    (context, args) => move(context, args, "r", "l"),
  ),
  command(
    "BRPOPLPUSH source destination timeout",
    "2.2.0 O(1) write denyoom noscript blocking",
    "Waits for a last element and moves it",
    (context, args) => move(context, args, "r", "l", timeout(args[2])),
  ),
  command(
    "LMOVE source destination <LEFT | RIGHT> <LEFT | RIGHT>",
    "6.2.0 O(1) write denyoom",
    "Moves an element between lists",
    (context, args) => move(context, args, endOf(args[2]), endOf(args[3])),
  ),
  command(
    "BLMOVE source destination <LEFT | RIGHT> <LEFT | RIGHT> timeout",
    "6.2.0 O(1) write denyoom noscript blocking",
    "Waits for an element and moves it",
    (context, args) => move(context, args, endOf(args[2]), endOf(args[3]), timeout(args[4])),
  ),
  command("LLEN key", "1.0.0 O(1) readonly fast", "Returns the length of a list", cardinality("list")),
  command("LINDEX key index", "1.0.0 O(N) readonly", "Returns an element", (context, [key, index]) => {
    const found = context.find(key, "list");
    const rank = found.exists ? rankOf(found, index) : undefined;
    return rank === undefined ? NIL : bulk(found.tree.at(rank).value);
  }),
  command(
    "LSET key index element",
    "1.0.0 O(N) write denyoom",
    "Replaces an element",
    (context, [key, index, element]) => {
      const found = context.find(key, "list");
      if (!found.exists) fail(FAILURES.NoKey);
      const rank = rankOf(found, index) ?? fail("index out of range");
      found.tree.remove(rank, rank + 1);
      insertElement(found, rank, element);
      found.changed("lset");
      return OK;
    },
  ),
  command(
    "LRANGE key start stop",
    "1.0.0 O(S+N) readonly",
    "Returns a range of elements",
    function* (context, [key, first, last]) {
      const start = int(first);
      const stop = int(last);
      const { size, tree } = context.find(key, "list");
      return list(yield* mapSteps(tree.items(...ranksOf(size, start, stop)), ({ value }) => bulk(value)));
    },
  ),
  command(
    "LTRIM key start stop",
    "1.0.0 O(N) write",
    "Keeps only a range of elements",
    (context, [key, first, last]) => {
      const start = int(first);
      const stop = int(last);
      const found = context.find(key, "list");
      const [from, to] = ranksOf(found.size, start, stop);
      found.tree.remove(to, found.size);
      found.tree.remove(0, from);
      found.changed("ltrim");
      return OK;
    },
  ),
  command(
    "LINSERT key <BEFORE | AFTER> pivot element",
    "2.2.0 O(N) write denyoom",
    "Inserts an element next to another",
    function* (context, [key, where, pivot, element]) {
      const isBefore = isFirstKeyword(where, "before", "after");
      const found = context.find(key, "list");
      const [rank] = yield* search(found, pivot, { from: "l", count: 1 });
      if (rank === undefined) return integer(found.exists ? -1 : 0);
      insertElement(found, isBefore ? rank : rank + 1, element);
      return replyAffected(found, "linsert", found.size);
    },
  ),
  command(
    "LREM key count element",
    "1.0.0 O(N+M) write",
    "Removes occurrences of an element",
    function* (context, [key, word, element]) {
      const count = int(word);
      const found = context.find(key, "list");
      const ranks = yield* search(found, element, { from: count < 0 ? "r" : "l", count: Math.abs(count) || Infinity });
      // Removing the highest rank first keeps the other ranks valid.
      yield* mapSteps(count < 0 ? ranks : ranks.reverse(), (rank) => found.tree.remove(rank, rank + 1));
      return replyAffected(found, "lrem", ranks.length);
    },
  ),
  command(
    "LPOS key element [RANK rank] [COUNT count] [MAXLEN length]",
    "6.0.6 O(N) readonly",
    "Returns the indexes of an element",
    findPositions,
  ),
];

export function insertElement({ tree }: Collection, rank: number, element: Bytes): void {
  tree.insert(rank, { key: NO_BYTES, value: copyWord(element) });
}

function endOf(word: Bytes): End {
  return isFirstKeyword(word, "left", "right") ? "l" : "r";
}

/** Resolves an index, which counts from the right if it is negative. Returns undefined if it is out of range. */
function rankOf({ size }: Collection, word: Bytes): number | undefined {
  const index = int(word);
  return index < -size || index >= size ? undefined : (index + size) % size;
}

function push(end: End): Handler {
  return (context, [key, ...elements]) => pushAll(context.findOrCreate(key, "list"), end, elements);
}

function pushIfExists(end: End): Handler {
  return (context, [key, ...elements]) => {
    const target = context.find(key, "list");
    return target.exists ? pushAll(target, end, elements) : ZERO;
  };
}

function* pushAll(target: Collection, end: End, elements: Args): Steps<RespReply> {
  yield* mapSteps(elements, (element) => insertElement(target, end === "l" ? 0 : target.size, element));
  return replyAffected(target, `${end}push`, target.size);
}

/** Removes up to `count` elements from one end, and returns them. */
function* take(source: Collection, end: End, count: number): Steps<RespReply[]> {
  const { size, tree } = source;
  const [from, to] = end === "l" ? [0, Math.min(count, size)] : [Math.max(0, size - count), size];
  const elements = yield* mapSteps(tree.items(from, to, end === "r"), ({ value }) => bulk(value));
  tree.remove(from, to);
  if (from < to) source.changed(`${end}pop`);
  return elements;
}

function pop(end: End): Handler {
  return function* (context, [key, word, extra]) {
    if (extra !== undefined) fail(wrongArity(`${end}pop`));
    const count = word && atLeast(0, word);
    const source = context.find(key, "list");
    if (count === undefined) return (yield* take(source, end, 1))[0] ?? NIL;
    return source.exists ? list(yield* take(source, end, count)) : NO_LIST;
  };
}

function blockingPop(end: End): Handler {
  return function* (context, args) {
    const timeoutMs = timeout(args[args.length - 1]);
    const source = yield* context.firstOf(args.slice(0, -1), "list");
    return source === undefined ? context.block(timeoutMs) : list([bulk(source.key), ...yield* take(source, end, 1)]);
  };
}

/** `LMPOP`, or `BLMPOP` if a timeout in `seconds` is given. */
function* popFromAny(context: Context, args: Args, seconds?: Bytes): Steps<RespReply> {
  const { keys, isFirst, count } = parseMultiPop(args, "left", "right");
  const timeoutMs = seconds && timeout(seconds);
  const source = yield* context.firstOf(keys, "list");
  if (source === undefined) return timeoutMs === undefined ? NO_LIST : context.block(timeoutMs);
  return list([bulk(source.key), list(yield* take(source, isFirst ? "l" : "r", count))]);
}

/** Moves one element between lists. With `timeoutMs`, it blocks while the source is empty. */
function* move(context: Context, [key, destination]: Args, from: End, to: End, timeoutMs?: number): Steps<RespReply> {
  const source = yield* context.firstOf([key], "list");
  if (source === undefined) return timeoutMs === undefined ? NIL : context.block(timeoutMs, NIL);
  const target = context.findOrCreate(destination, "list");
  const rank = from === "l" ? 0 : source.size - 1;
  const { value } = source.tree.at(rank);
  source.tree.remove(rank, rank + 1);
  insertElement(target, to === "l" ? 0 : target.size, value);
  target.changed(`${to}push`);
  source.changed(`${from}pop`);
  return bulk(value);
}

/** `LPOS`. A `COUNT` or `MAXLEN` of 0 means no limit. */
function* findPositions(context: Context, [key, element, ...words]: Args): Steps<RespReply> {
  // `RANK n` starts at the nth match, counted from the right if it is negative.
  let firstMatch = 1;
  let count: number | undefined;
  let maxLength = Infinity;
  parseOptions(words, {
    rank: (word) => firstMatch = int(word) || fail(ZERO_RANK),
    count: (word) => count = atLeast(0, word, "COUNT can't be negative") || Infinity,
    maxlen: (word) => maxLength = atLeast(0, word, "MAXLEN can't be negative") || Infinity,
  });
  const skipped = Math.abs(firstMatch) - 1;
  const ranks = yield* search(context.find(key, "list"), element, {
    from: firstMatch < 0 ? "r" : "l",
    count: skipped + (count ?? 1),
    maxLength,
  });
  const replies = ranks.slice(skipped).map(integer);
  return count === undefined ? replies[0] ?? NIL : list(replies);
}

/** A search yields after this many elements, so that other tasks can run. */
const COMPARISONS_PER_STEP = 16;

interface SearchOptions {
  readonly from: End;
  /** The maximum number of occurrences to find. */
  readonly count: number;
  /** The maximum number of elements to compare. */
  readonly maxLength?: number;
}

/** The ranks at which `element` occurs, in the order of the search. */
function* search({ size, tree }: Collection, element: Bytes, options: SearchOptions): Steps<number[]> {
  const { from, count, maxLength = Infinity } = options;
  const isReversed = from === "r";
  const ranks: number[] = [];
  let seen = 0;
  for (const { value } of tree.scan(isReversed)) {
    if (equalBytes(value, element)) ranks.push(isReversed ? size - 1 - seen : seen);
    seen++;
    if (ranks.length >= count || seen >= maxLength) break;
    if (seen % COMPARISONS_PER_STEP === 0) yield;
  }
  return ranks;
}
