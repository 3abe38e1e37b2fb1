// Finds a value that the default codec cannot keep, and says where it is.
import { formatValue } from "../../../core/arguments/format_value.ts";
import { type Kind, kindOf } from "./format.ts";
import { ObjectMap } from "./object_map.ts";

/** The search pauses after this many values. */
export const VALUES_PER_STEP = 10_000;
const MAX_SHOWN_STEPS = 20;
const MAX_SMALL_MEMBERS = 8;
/** All objects are remembered at one of this many levels, which bounds how often a shared one is visited. */
const REMEMBERED_LEVELS = 5;
const MAX_DENSE_LENGTH = 2 ** 24;
const NONE: readonly never[] = [];

/** An object that the search has entered. */
interface Frame {
  readonly object: object;
  /** Those of a plain object. */
  readonly keys: readonly string[] | null;
  /** The members of any other object. A `Map` has its keys and values in turn. */
  readonly items: readonly unknown[];
  /** The number of members that have been read. */
  count: number;
}

/** Describes the first such value, as in `state.jobs[2] is an instance of Job`, or returns null. `name` stands for `root`. */
export function findUnkept(name: string, root: unknown): string | null {
  const search = searchUnkept(name, root);
  for (;;) {
    const { done, value } = search.next();
    if (done) return value;
  }
}

/** Like `findUnkept`, in steps. `root` may change between them, and the search may then miss what has moved. */
export function* searchUnkept(name: string, root: unknown): Generator<void, string | null> {
  const seen = new ObjectMap<true>();
  const stack: Frame[] = [{ object: [], keys: null, items: [root], count: 0 }];
  for (let steps = 1; stack.length > 0; steps++) {
    if (steps % VALUES_PER_STEP === 0) yield;
    const frame = stack[stack.length - 1];
    if (frame.count >= (frame.keys ?? frame.items).length) {
      stack.pop();
      continue;
    }
    const value = memberOf(frame, frame.count++);
    if (typeof value !== "function" && typeof value !== "symbol" && (typeof value !== "object" || value === null)) {
      continue;
    }
    const kind = typeof value === "object" ? kindOf(value) : null;
    if (kind === null) return `${name}${pathOf(stack.slice(1))} is ${describeKind(value)}`;
    if (seen.get(value as object) !== undefined) continue;
    const next = frameOf(value as object, kind);
    // Remembering an object costs more than visiting a small one again. Each cycle has a remembered one, since it gets deep.
    const isSmall = (next.keys ?? next.items).length <= MAX_SMALL_MEMBERS && stack.length % REMEMBERED_LEVELS !== 0;
    if (!isSmall) seen.add(next.object, true);
    stack.push(next);
  }
  return null;
}

/** Whether the shortest path to some object in `root` has more than `levels` steps. */
export function isDeeperThan(levels: number, root: unknown): boolean {
  const seen = new Set<unknown>();
  const isNewObject = (value: unknown): value is object =>
    typeof value === "object" && value !== null && seen.size < seen.add(value).size;
  let objects = [root].filter(isNewObject);
  for (let level = 0; level < levels && objects.length > 0; level++) {
    objects = objects.flatMap((object) => membersOf(frameOf(object, kindOf(object))).filter(isNewObject));
  }
  return objects.length > 0;
}

/** Describes a value without quoting the user's data. */
export function describeKind(value: unknown): string {
  const isObject = typeof value === "object" && value !== null;
  return isObject ? `an instance of ${value.constructor?.name}` : `a value of type ${typeof value}`;
}

function frameOf(object: object, kind: Kind | null): Frame {
  const hasFields = kind === "Object" || kind === "Dictionary";
  return {
    object,
    keys: hasFields ? Object.keys(object) : null,
    items: hasFields ? NONE : itemsOf(object, kind),
    count: 0,
  };
}

function itemsOf(object: object, kind: Kind | null): readonly unknown[] {
  if (kind === "Set") return [...object as Set<unknown>];
  if (kind === "Array") return visitable(object as readonly unknown[]);
  const items: unknown[] = [];
  if (kind === "Map") (object as Map<unknown, unknown>).forEach((value, key) => items.push(key, value));
  return items;
}

/** A very long array is probably sparse, and its holes would take too long to visit. */
function visitable(array: readonly unknown[]): readonly unknown[] {
  return array.length > MAX_DENSE_LENGTH ? Object.values(array) : array;
}

function memberOf({ items, keys, object }: Frame, position: number): unknown {
  return keys === null ? items[position] : (object as Record<string, unknown>)[keys[position]];
}

function membersOf(frame: Frame): readonly unknown[] {
  return (frame.keys ?? frame.items).map((_, position) => memberOf(frame, position));
}

function pathOf(stack: readonly Frame[]): string {
  if (stack.length <= MAX_SHOWN_STEPS) return stack.map(stepOf).join("");
  return `${pathOf(stack.slice(0, MAX_SHOWN_STEPS / 2))}…${pathOf(stack.slice(-MAX_SHOWN_STEPS / 2))}`;
}

/** How a program reaches the member that was read last. */
function stepOf({ count, items, keys, object }: Frame): string {
  const position = count - 1;
  if (keys !== null) {
    const key = keys[position];
    return /^[A-Za-z_$][\w$]{0,39}$/.test(key) ? `.${key}` : `[${formatValue(key)}]`;
  }
  if (Array.isArray(object)) return `[${items === object ? position : Object.keys(object)[position]}]`;
  if (kindOf(object) === "Set") return `[member ${position}]`;
  return position % 2 === 0 ? `[key ${position / 2}]` : `.get(${formatValue(items[position - 1])})`;
}
