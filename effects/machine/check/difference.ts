// Finds where two captured values (`capture.ts`) differ, and describes that place for `checkMachine`'s error.
//
// The search is breadth-first, over pairs of values that are in the same place, so it finds the shortest path first.
// The order of an object's keys is ignored, and so is the sign of zero. If either matters to a machine, a later reply
// or state shows it. The order of a `Map` or a `Set` has a comparison of its own.
import { groupBy } from "../../base/group_by.ts";
import { type Captured, Composite, haveSameKeys, isOfUserClass } from "./capture.ts";

export interface Difference {
  /** As a program would write it, such as `.users.get("ada")[2]`. */
  readonly path: string;
  /** The same path as keys, unless it leads through something other than objects and arrays. */
  readonly keys: readonly string[] | null;
  /** Short descriptions of both values. */
  readonly expected: string;
  readonly actual: string;
}

/** The values that two objects have in the same place. */
interface Pair {
  readonly expected: Captured;
  readonly actual: Captured;
  readonly access: Composite["access"] | "member" | "position";
  readonly key: unknown;
  /** The pair of objects that have these values, or null for the root. */
  readonly parent: Pair | null;
}

/** Decides whether a comparison skips the fields of two instances of one of the user's classes. */
export type SkipsInstances = (expected: Composite, actual: Composite) => boolean;

const MISSING = Symbol("missing");

/** Members of a `Set` are matched by a hash of this many levels. Those that agree so far are matched in their order. */
const HASH_DEPTH = 8;

const MAX_SHOWN_DEPTH = 3;
const MAX_SHOWN_CHARS = 80;
const MAX_SHOWN_PARTS = 27;
const MAX_SHOWN_STEPS = 20;

/** Returns the difference with the shortest path, or null if the values are equal. */
export function findDifference(expected: Captured, actual: Captured, skips?: SkipsInstances): Difference | null {
  if (isSame(expected, actual)) return null;
  const [first] = differingPairs(expected, actual, skips);
  return first === undefined ? null : describe(first);
}

/** For values that `findDifference` holds equal, returns where a `Map` or a `Set` has another order, or null. */
export function findOtherOrder(expected: Captured, actual: Captured): Difference | null {
  const [first] = differingPairs(expected, actual, undefined, pairItemsInOrder);
  return first === undefined ? null : describe(first);
}

/** Returns the path of a field that only `expected` has, or null. */
export function findMissingField(expected: Captured, actual: Captured): string | null {
  for (const pair of differingPairs(expected, actual)) {
    if (pair.access === "field" && pair.actual === MISSING) return describe(pair).path;
  }
  return null;
}

function* differingPairs(
  expected: Captured,
  actual: Captured,
  skips?: SkipsInstances,
  pairItems: PairItems = pairItemsByContent,
): Generator<Pair, void> {
  const queue: Pair[] = [{ expected, actual, parent: null, access: "field", key: null }];
  const compared = new Map<Composite, Set<Composite>>();
  const hashes = new Map<Composite, number[]>();
  const hash = (member: Captured): number => hashOf(member, HASH_DEPTH, hashes, skips !== undefined);
  for (const pair of queue) {
    const { actual, expected } = pair;
    const areObjects = expected instanceof Composite && actual instanceof Composite;
    if (!areObjects || expected.kind !== actual.kind || expected.text !== actual.text) {
      yield pair;
      continue;
    }
    if (isOfUserClass(expected) && skips?.(expected, actual)) continue;
    if (expected.isShared) {
      const partners = compared.get(expected) ?? new Set();
      if (partners.has(actual)) continue;
      compared.set(expected, partners.add(actual));
    }
    const add = (access: Pair["access"], key: unknown, expected: Captured, actual: Captured): void => {
      if (!isSame(expected, actual)) queue.push({ expected, actual, parent: pair, access, key });
    };
    pairValues(expected, actual, add);
    if (expected.access === "get" || expected.access === "has") pairItems(expected, actual, add, hash);
  }
}

type AddPair = (access: Pair["access"], key: unknown, expected: Captured, actual: Captured) => void;

function isSame(a: Captured, b: Captured): boolean {
  return a === b || Object.is(a, b);
}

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

function pairItemsInOrder(expected: Composite, actual: Composite, add: AddPair): void {
  const moved = expected.keys.findIndex((key, i) => !isSame(key, actual.keys[i]));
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

function describe(pair: Pair): Difference {
  const pairs: Pair[] = [];
  for (let at = pair; at.parent !== null; at = at.parent) pairs.push(at);
  const steps = pairs.reverse().map(stepOf);
  const isPlain = pairs.every(({ access }) => access === "field" || access === "index");
  const keys = isPlain ? pairs.map(({ key }) => String(key)) : null;
  if (steps.length > MAX_SHOWN_STEPS) steps.splice(MAX_SHOWN_STEPS / 2, steps.length - MAX_SHOWN_STEPS, "…");
  const { access, actual, expected } = pair;
  const skipped = typeof expected === "string" && typeof actual === "string" ? skippablePrefix(expected, actual) : 0;
  const showWhole = (value: Captured): string => {
    if (value === MISSING) return access === "has" ? "false" : "missing";
    return skipped > 0 ? `…${show(String(value).slice(skipped))}` : show(value);
  };
  return { path: steps.join(""), keys, expected: showWhole(expected), actual: showWhole(actual) };
}

/** Long strings are shown from shortly before their first difference. */
function skippablePrefix(a: string, b: string): number {
  let length = 0;
  while (length < a.length && a[length] === b[length]) length++;
  return Math.max(0, length - MAX_SHOWN_CHARS / 2);
}

function stepOf({ access, key }: Pair): string {
  switch (access) {
    case "field":
      return /^[A-Za-z_$][\w$]*$/.test(String(key)) ? `.${key}` : `[${show(key)}]`;
    case "index":
      return `[${key}]`;
    case "get":
    case "has":
      return `.${access}(${show(key)})`;
    case "member":
      return `[member ${key}]`;
    case "position":
      return `[key at position ${key}]`;
  }
}

/** Describes a captured value in one short line. */
export function show(value: Captured, maxChars = MAX_SHOWN_CHARS): string {
  const text = showToDepth(value, MAX_SHOWN_DEPTH);
  return text.length > maxChars ? `${text.slice(0, maxChars)}…` : text;
}

function showToDepth(value: Captured, depth: number): string {
  if (typeof value === "string") {
    return JSON.stringify(value.slice(0, MAX_SHOWN_CHARS)) + (value.length > MAX_SHOWN_CHARS ? "…" : "");
  }
  if (!(value instanceof Composite)) return typeof value === "bigint" ? `${value}n` : String(value);
  const { access, keys, kind, members, text, values } = value;
  if (text !== "") return `${kind} ${text}`;
  const showPart = (i: number): string => {
    if (access === "has") return showToDepth(keys[i], 0);
    return `${access === "index" ? "" : `${String(keys[i])}: `}${showToDepth(values[i], depth - 1)}`;
  };
  const parts: string[] = [];
  if (depth > 0) {
    for (let i = 0; i < Math.min(values.length, MAX_SHOWN_PARTS); i++) parts.push(showPart(i));
    for (const member of members.slice(0, MAX_SHOWN_PARTS)) parts.push(showToDepth(member, depth - 1));
  }
  if (depth === 0 || Math.max(values.length, members.length) > MAX_SHOWN_PARTS) parts.push("…");
  const name = kind === "Object" || kind === "Array" ? "" : `${kind} `;
  return access === "index" ? `${name}[${parts.join(", ")}]` : `${name}{${parts.join(", ")}}`;
}
