// What hashes, sets and sorted sets share. Their trees are keyed by `hash(member) · member`, so a hash value is a
// cursor that works on every node without stored state.
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import { compareBytes } from "../../base/bytes.ts";
import type { Collection, Context, Handler } from "../engine/context.ts";
import { fail, SYNTAX_ERROR } from "../engine/errors.ts";
import { bulk, forProtocol, integer, list, pairList, type RespReply, text } from "../engine/reply.ts";
import { mapSteps, type Steps } from "../engine/steps.ts";
import { hash48, readUint48, UINT48, withUint48 } from "../engine/words.ts";
import type { KeyType } from "../machine/key_space.ts";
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
    const { pattern, count } = scanOptions(found.exists ? words : [], false);
    const all = compact(found);
    const results = [] as RespReply[];
    let left = all?.length ?? Math.min(count, context.limits.maxScanCount);
    let last = 0;
    for (const item of all ?? found.tree.items(found.tree.rank(withUint48(cursor)))) {
      const hash = readUint48(item.key);
      if (left-- <= 0 && hash !== last) return list([text(`${hash}`), list(results)]);
      if (matches(context, pattern, memberOf(item))) results.push(...replies(item).map((one) => forProtocol(one, 2)));
      last = hash;
      yield;
    }
    return list([text("0"), list(results)]);
  };
}

/** `HRANDFIELD`, `SRANDMEMBER` and `ZRANDMEMBER`. `option` asks for values or scores. */
export function randomMembers({ type, compact, replies }: Members, option?: string): Handler {
  return function* (context, [key, word, ...words]) {
    if (option === undefined && words.length > 0) fail(SYNTAX_ERROR);
    const count = word === undefined ? 1 : symmetricInt(word);
    if (words.length > 1 || words.length === 1 && keyword(words[0]) !== option) fail(SYNTAX_ERROR);
    if (count < -MAX_SAMPLES) fail(`value is out of range: count must be at least -${MAX_SAMPLES}`);
    const found = context.find(key, type);
    const items = (count >= found.size ? compact(found) : undefined) ?? (yield* sample(context, found, count));
    found.derive(words.length * items.length);
    if (word === undefined) return bulk(items[0] && memberOf(items[0]));
    return words.length === 0 ? list(yield* memberReplies(items)) : pairList(yield* flatReplies(items, replies));
  };
}

/** Up to `count` distinct random items, or exactly `-count` with repetitions. */
export function* sample(context: Context, source: Collection, count: number): Steps<readonly Pair[]> {
  const { size, tree } = source;
  const items: Pair[] = [];
  // A Fisher-Yates shuffle that stores only the ranks it has displaced.
  const displaced = new Map<number, number>();
  for (let left = size; left > 0 && items.length < Math.abs(count);) {
    const rank = Math.floor(context.random() * left);
    source.pin();
    items.push(tree.at(displaced.get(rank) ?? rank));
    if (count > 0) displaced.set(rank, displaced.get(--left) ?? left);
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
export function affected(collection: Collection, event: string, count: number): RespReply {
  if (count > 0) collection.changed(event);
  return integer(count);
}
