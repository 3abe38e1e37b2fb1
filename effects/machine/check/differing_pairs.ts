// Searches two captured values (`capture.ts`) for the places at which they differ. `difference.ts` describes such a place.
//
// The search is breadth-first, over *pairs* of values that are in the same place.
import { groupBy } from "../../base/group_by.ts";
import { type Captured, Composite, haveSameKeys, isOfUserClass } from "./composite.ts";
import { isSameValue } from "./composite.ts";

/** The values that two objects have in the same place. */
export interface Pair {
  readonly expected: Captured;
  readonly actual: Captured;
  readonly access: Composite["access"] | "member" | "position";
  readonly key: unknown;
  /** The pair of objects that have these values, or null for the root. */
  readonly parent: Pair | null;
}

/** Decides whether a comparison skips the fields of two instances of one of the user's classes. */
export type SkipsInstances = (expected: Composite, actual: Composite) => boolean;

/** Stands for the value at a place that only the other side has. */
export const MISSING = Symbol("missing");

/** Members of a `Set` are matched by a hash of this many levels. Those that agree so far are matched in their order. */
const HASH_DEPTH = 8;

/** Yields the places at which the values differ, those with the shortest path first. */
export function* differingPairs(
  expected: Captured,
  actual: Captured,
  skips?: SkipsInstances,
  pairItems: PairItems = pairItemsByContent,
): Generator<Pair, void> {
  const queue: Pair[] = [{ expected, actual, parent: null, access: "field", key: null }];
  const compared = new ComparedPairs();
  const hashes = new Map<Composite, number[]>();
  const hash = (member: Captured): number => hashOf(member, HASH_DEPTH, hashes, skips !== undefined);
  // The loop also reaches the pairs that it adds to the queue.
  for (const pair of queue) {
    const { actual, expected } = pair;
    const areObjects = expected instanceof Composite && actual instanceof Composite;
    if (!areObjects || expected.kind !== actual.kind || expected.text !== actual.text) {
      yield pair;
      continue;
    }
    const isSkipped = isOfUserClass(expected) && skips?.(expected, actual);
    if (isSkipped || !compared.addIfNew(expected, actual)) continue;
    const add = childrenOf(pair, queue);
    pairValues(expected, actual, add);
    if (expected.access === "get" || expected.access === "has") pairItems(expected, actual, add, hash);
  }
}

/** Keeps the search out of cycles. Only a shared object can come up twice. */
class ComparedPairs {
  readonly #partners = new Map<Composite, Set<Composite>>();

  /** Returns false if the two have been compared before. */
  addIfNew(expected: Composite, actual: Composite): boolean {
    if (!expected.isShared) return true;
    const partners = this.#partners.get(expected) ?? new Set();
    if (partners.has(actual)) return false;
    this.#partners.set(expected, partners.add(actual));
    return true;
  }
}

/** Returns a function that adds a child of `parent` to `queue`, unless its values are equal primitives. */
function childrenOf(parent: Pair, queue: Pair[]): AddPair {
  return (access, key, expected, actual) => {
    if (!isSameValue(expected, actual)) queue.push({ expected, actual, parent, access, key });
  };
}

type AddPair = (access: Pair["access"], key: unknown, expected: Captured, actual: Captured) => void;

function pairValues(expected: Composite, actual: Composite, add: AddPair): void {
  const { access, keys, values } = expected;
  if (haveSameKeys(keys, actual.keys)) {
    const shorter = Math.min(values.length, actual.values.length);
    for (let i = 0; i < shorter; i++) add(access, access === "index" ? i : keys[i], values[i], actual.values[i]);
    if (values.length > shorter) add(access, shorter, values[shorter], MISSING);
    if (actual.values.length > shorter) add(access, shorter, MISSING, actual.values[shorter]);
    return;
  }
  const others = new Map(actual.keys.map((key, i) => [key, actual.values[i]]));
  keys.forEach((key, i) => {
    add(access, key, values[i], others.has(key) ? others.get(key) : MISSING);
    others.delete(key);
  });
  for (const [key, value] of others) add(access, key, MISSING, value);
}

/** Pairs the items of two maps or sets, beyond the values that `pairValues` finds by their keys. */
type PairItems = (expected: Composite, actual: Composite, add: AddPair, hash: (member: Captured) => number) => void;

export function pairItemsInOrder(expected: Composite, actual: Composite, add: AddPair): void {
  const moved = expected.keys.findIndex((key, i) => !isSameValue(key, actual.keys[i]));
  if (moved >= 0) add("position", moved, expected.keys[moved], actual.keys[moved]);
  expected.members.forEach((member, i) => add("member", i, member, actual.members[i]));
}

/** Objects in a set have no key, so those with equal hashes are paired first, and then the rest with each other. */
function pairItemsByContent(
  expected: Composite,
  actual: Composite,
  add: AddPair,
  hash: (member: Captured) => number,
): void {
  if (expected.members.length + actual.members.length === 0) return;
  const others = groupBy(actual.members.toReversed(), hash);
  const unmatched = expected.members.flatMap((member, position) => {
    const match = others.get(hash(member))?.pop();
    if (match !== undefined) add("member", position, member, match);
    return match === undefined ? [position] : [];
  });
  const leftovers = [...others.values()].flat();
  for (const position of unmatched) add("member", position, expected.members[position], leftovers.pop() ?? MISSING);
  for (const member of leftovers) add("member", actual.members.indexOf(member), MISSING, member);
}

/** Equal values have equal hashes. It adds the hashes of the parts, so that their order does not matter. */
function hashOf(value: Captured, depth: number, known: Map<Composite, number[]>, skipsInstances: boolean): number {
  if (!(value instanceof Composite)) return hashOfText(String(value));
  if (depth === 0 || (skipsInstances && isOfUserClass(value))) return 0;
  const byDepth = known.get(value) ?? [];
  known.set(value, byDepth);
  if (byDepth[depth] !== undefined) return byDepth[depth];
  const { access, keys, members, text, values } = value;
  let sum = hashOfText(text);
  for (let i = 0; i < values.length; i++) {
    sum += hashOfText(
      `${String(access === "index" ? i : keys[i])} ${hashOf(values[i], depth - 1, known, skipsInstances)}`,
    );
  }
  for (const member of members) sum += hashOfText(`${hashOf(member, depth - 1, known, skipsInstances)}`);
  byDepth[depth] = sum;
  return sum;
}

/** FNV-1a. */
function hashOfText(text: string): number {
  let hash = 0x811c9dc5;
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  return hash;
}
