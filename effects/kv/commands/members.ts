// The commands and helpers that hashes, sets and sorted sets share: scanning, random sampling and counting.
//
// All three keep their members in a tree whose keys are a 48-bit hash of the member, followed by the member. The hash
// of the next member therefore serves as a scan cursor, which works on every node without stored state.
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import { compareBytes } from "../../base/bytes.ts";
import type { Args, Collection, Context, Handler } from "../engine/context.ts";
import { fail, SYNTAX_ERROR } from "../engine/errors.ts";
import { bulk, forProtocol, integer, list, pairList, type RespReply, text } from "../engine/reply.ts";
import { mapSteps, type Steps } from "../engine/steps.ts";
import { hash48, readUint48, UINT48, withUint48 } from "../engine/words.ts";
import type { KeyType } from "../machine/attributes.ts";
import { parseInt64 } from "../machine/int64.ts";
import type { Pair } from "../store/pair.ts";
import { keyword, symmetricInt } from "./parse.ts";
import { matches, parseCursor, scanOptions } from "./scan.ts";

/** Up to these sizes Redis uses a compact encoding, whose order applications can observe. */
export const MAX_COMPACT = 512;
export const MAX_COMPACT_ZSET = 128;

const MAX_SAMPLES = 1_000_000;

export function memberKey(member: Bytes): Bytes {
  return withUint48(hash48(member), member);
}

export function memberOf({ key }: Pair): Bytes {
  return key.subarray(UINT48);
}

export function byKey(a: Pair, b: Pair): number {
  return compareBytes(a.key, b.key);
}

/** The items of a small set of integers in numeric order; undefined for any other set. */
export function sortedIntegers({ size, tree }: Collection): readonly Pair[] | undefined {
  if (size > MAX_COMPACT) return undefined;
  const numbered: (readonly [bigint, Pair])[] = [];
  for (const item of tree.items()) {
    const number = parseInt64(memberOf(item));
    if (O.isNone(number)) return undefined;
    numbered.push([number.value, item]);
  }
  return numbered.sort(([a], [b]) => a < b ? -1 : 1).map(([, item]) => item);
}

/** How the generic commands present one collection type. */
export interface Members {
  readonly type: KeyType;
  /** All items in the order of Redis' compact encoding, if Redis would use it. */
  readonly compact: (collection: Collection) => readonly Pair[] | undefined;
  /** The member, followed by its value or score if it has one. */
  readonly replies: (item: Pair) => readonly RespReply[];
}

/** `HSCAN`, `SSCAN` and `ZSCAN`. */
export function scanMembers({ type, compact, replies }: Members): Handler {
  return function* (context, [key, word, ...words]) {
    const cursor = parseCursor(word);
    const found = context.find(key, type);
    const { pattern, count } = scanOptions(found.exists ? words : [], { allowsType: false });
    // Like Redis, this returns a compact collection in one reply, whatever the cursor and the count.
    const compactItems = compact(found);
    const items = compactItems ?? found.tree.items(found.tree.rank(withUint48(cursor)));
    const maxVisited = compactItems?.length ?? Math.min(count, context.limits.maxScanCount);

    const results: RespReply[] = [];
    let visited = 0;
    let previousHash = 0;
    for (const item of items) {
      const hash = readUint48(item.key);
      // A cursor cannot point between two members with the same hash, so they must be in one reply.
      if (visited >= maxVisited && hash !== previousHash) return list([text(`${hash}`), list(results)]);
      if (matches(context, pattern, memberOf(item))) {
        // Scores are strings in the reply to a scan, even in RESP3.
        results.push(...replies(item).map((reply) => forProtocol(reply, 2)));
      }
      visited++;
      previousHash = hash;
      yield;
    }
    return list([text("0"), list(results)]);
  };
}

/** `HRANDFIELD`, `SRANDMEMBER` and `ZRANDMEMBER`. `valuesOption` is the keyword that asks for values or scores. */
export function randomMembers({ type, compact, replies }: Members, valuesOption?: string): Handler {
  return function* (context, [key, countWord, ...options]) {
    const { count, withValues } = parseSampling(countWord, options, valuesOption);
    const found = context.find(key, type);
    const allInOrder = count >= found.size ? compact(found) : undefined;
    const items = allInOrder ?? (yield* sample(context, found, count));
    found.chargeElements(withValues ? items.length : 0);
    if (countWord === undefined) return bulk(items[0] && memberOf(items[0]));
    return withValues ? pairList(yield* flatReplies(items, replies)) : list(yield* memberReplies(items));
  };
}

interface Sampling {
  /** Negative if members may repeat. */
  readonly count: number;
  readonly withValues: boolean;
}

/** Parses `[count [WITHVALUES]]`. The checks are in Redis' order, which decides the error of a request with two faults. */
function parseSampling(countWord: Bytes | undefined, options: Args, valuesOption: string | undefined): Sampling {
  const withValues = options.length > 0;
  if (withValues && valuesOption === undefined) fail(SYNTAX_ERROR);
  const count = countWord === undefined ? 1 : symmetricInt(countWord);
  if (options.length > 1) fail(SYNTAX_ERROR);
  if (withValues && keyword(options[0]) !== valuesOption) fail(SYNTAX_ERROR);
  if (count < -MAX_SAMPLES) fail(`value is out of range: count must be at least -${MAX_SAMPLES}`);
  return { count, withValues };
}

/** Picks up to `count` distinct random items. A negative `count` picks exactly `-count` items, which may repeat. */
export function* sample(context: Context, source: Collection, count: number): Steps<readonly Pair[]> {
  const { size, tree } = source;
  const items: Pair[] = [];
  // A Fisher-Yates shuffle that stores only the ranks it has displaced.
  const displaced = new Map<number, number>();
  let remaining = size;
  while (remaining > 0 && items.length < Math.abs(count)) {
    const rank = Math.floor(context.random() * remaining);
    source.chargeLookup();
    items.push(tree.at(displaced.get(rank) ?? rank));
    if (count > 0) {
      remaining--;
      displaced.set(rank, displaced.get(remaining) ?? remaining);
    }
    yield;
  }
  return items;
}

export function memberReplies(items: Iterable<Pair>): Steps<RespReply[]> {
  return mapSteps(items, (item) => bulk(memberOf(item)));
}

export function* flatReplies<A>(items: Iterable<A>, convert: (item: A) => readonly RespReply[]): Steps<RespReply[]> {
  const replies: RespReply[] = [];
  for (const item of items) {
    replies.push(...convert(item));
    yield;
  }
  return replies;
}

/** `HLEN`, `LLEN`, `SCARD`, `ZCARD` and `XLEN`. */
export function cardinality(type: KeyType): Handler {
  return (context, [key]) => integer(context.find(key, type).size);
}

/** Completes a write that affected `count` elements, and replies with that number. */
export function replyAffected(collection: Collection, event: string, count: number): RespReply {
  if (count > 0) collection.changed(event);
  return integer(count);
}
