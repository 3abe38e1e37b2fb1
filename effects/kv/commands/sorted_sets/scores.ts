// How a sorted set is stored, and the operations that keep its two trees consistent. The main tree maps
// `memberKey(member)` to the score. The secondary tree has the keys `orderKey(score, member)` and empty values, so that
// a member's rank in that tree is its rank in the sorted set.
import { type Bytes, NO_BYTES } from "../../../../core/entry.ts";
import type { Collection, Context } from "../../engine/context.ts";
import { bulk, double, integer, list, pairList, type RespReply } from "../../engine/reply.ts";
import { mapSteps, sortSteps, type Steps } from "../../engine/steps.ts";
import { newWord } from "../../engine/words.ts";
import type { Tree } from "../../machine/tree.ts";
import type { Pair } from "../../store/pair.ts";
import { byKey, flatReplies, memberKey } from "../members.ts";
import type { Ranks } from "../parse.ts";

export interface Scored {
  readonly member: Bytes;
  readonly score: number;
}

export const SCORE_BYTES = 8;
const DOUBLE = new DataView(new ArrayBuffer(SCORE_BYTES));

/** Encodes a score so that byte order is numeric order, followed by `member`. */
export function orderKey(score: number, member: Bytes = NO_BYTES): Bytes {
  const key = newWord(SCORE_BYTES + member.length);
  DOUBLE.setFloat64(0, score === 0 ? 0 : score); // -0 sorts as 0
  for (let i = 0; i < SCORE_BYTES; i++) key[i] = DOUBLE.getUint8(i) ^ flipMask(score < 0, i);
  key.set(member, SCORE_BYTES);
  return key;
}

/** The bits to flip in byte `i` of a double: all of a negative one, whose order is reversed, or else only the sign. */
function flipMask(isNegative: boolean, i: number): number {
  if (isNegative) return 0xff;
  return i === 0 ? 0x80 : 0;
}

/** The smallest key above all members with this score. */
export function orderKeyAfter(score: number): Bytes {
  const key = orderKey(score);
  // Adds one to the big-endian number.
  let i = SCORE_BYTES - 1;
  while (key[i] === 0xff) key[i--] = 0;
  key[i]++;
  return key;
}

export function decodeScore(key: Bytes): number {
  const isNegative = key[0] < 0x80;
  for (let i = 0; i < SCORE_BYTES; i++) DOUBLE.setUint8(i, key[i] ^ flipMask(isNegative, i));
  return DOUBLE.getFloat64(0);
}

export function scoreOf({ tree }: Collection, member: Bytes): number | undefined {
  const stored = tree.get(memberKey(member));
  return stored && decodeScore(stored);
}

/** `old` is the member's current score, if it has one. */
export function setScore({ tree, secondary }: Collection, { member, score }: Scored, old?: number): void {
  if (old !== undefined) secondary.delete(orderKey(old, member));
  tree.put(memberKey(member), orderKey(score));
  secondary.put(orderKey(score, member), NO_BYTES);
}

export function readRanks(zset: Collection, [from, to]: Ranks, isReversed = false): Steps<Scored[]> {
  zset.chargeElements(to - from);
  return mapSteps(
    zset.secondary.items(from, to, isReversed),
    ({ key }) => ({ member: key.subarray(SCORE_BYTES), score: decodeScore(key) }),
  );
}

/** Removes and returns a range of members. */
export function* takeRanks(zset: Collection, ranks: Ranks, event: string, isReversed = false): Steps<Scored[]> {
  const removed = yield* readRanks(zset, ranks, isReversed);
  yield* mapSteps(removed, ({ member }) => zset.tree.delete(memberKey(member)));
  zset.secondary.remove(...ranks);
  if (removed.length > 0) zset.changed(event);
  return removed;
}

/** Replaces `key` with a sorted set of distinct members. */
export function* storeScored(
  context: Context,
  key: Bytes,
  members: readonly Scored[],
  event: string,
): Steps<RespReply> {
  const target = context.create(key, "zset");
  if (target.fillsPages) {
    target.chargeElements(2 * members.length);
    const fill = function* (tree: Tree, toItem: (scored: Scored) => Pair): Steps<void> {
      yield* tree.fill(yield* sortSteps(yield* mapSteps(members, toItem), byKey));
    };
    yield* fill(target.tree, ({ member, score }) => ({ key: memberKey(member), value: orderKey(score) }));
    yield* fill(target.secondary, ({ member, score }) => ({ key: orderKey(score, member), value: NO_BYTES }));
  } else yield* mapSteps(members, (scored) => setScore(target, scored));
  target.changed(event);
  return integer(members.length);
}

export function withScore({ member, score }: Scored): RespReply[] {
  return [bulk(member), double(score)];
}

export function* scoredReply(members: readonly Scored[], withScores: boolean): Steps<RespReply> {
  return withScores
    ? pairList(yield* flatReplies(members, withScore))
    : list(yield* mapSteps(members, ({ member }) => bulk(member)));
}
