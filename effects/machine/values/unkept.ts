// Finds a value that the default codec cannot keep, and says where it is.
import { formatValue } from "../../../core/arguments/format_value.ts";
import { kindOf } from "./format.ts";
import { ObjectMap } from "./object_map.ts";

/** The search pauses after this many values. */
export const VALUES_PER_STEP = 10_000;
const MAX_SHOWN_STEPS = 20;

/** An object that the search has entered. */
interface Frame {
  readonly object: object;
  /** Those of a plain object. */
  readonly keys: readonly string[] | null;
  readonly members: IterableIterator<unknown>;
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
  const stack: Frame[] = [];
  for (let value = root, count = 1;; count++) {
    if (count % VALUES_PER_STEP === 0) yield;
    const isObject = typeof value === "object" && value !== null;
    if (typeof value === "function" || typeof value === "symbol" || (isObject && kindOf(value as object) === null)) {
      return `${name}${pathOf(stack)} is ${describeKind(value)}`;
    }
    if (isObject && seen.get(value as object) === undefined) {
      seen.add(value as object, true);
      stack.push(frameOf(value as object));
    }
    let next = stack.at(-1)?.members.next();
    while (next?.done) next = (stack.pop(), stack.at(-1)?.members.next());
    if (next === undefined) return null;
    stack[stack.length - 1].count++;
    value = next.value;
  }
}

/** Whether the shortest path to some object in `root` has more than `levels` steps. */
export function isDeeperThan(levels: number, root: unknown): boolean {
  const seen = new Set<unknown>();
  const isNewObject = (value: unknown): value is object =>
    typeof value === "object" && value !== null && seen.size < seen.add(value).size;
  let objects = [root].filter(isNewObject);
  for (let level = 0; level < levels && objects.length > 0; level++) {
    objects = objects.flatMap((object) => [...frameOf(object).members].filter(isNewObject));
  }
  return objects.length > 0;
}

/** Describes a value without quoting the user's data. */
export function describeKind(value: unknown): string {
  const isObject = typeof value === "object" && value !== null;
  return isObject ? `an instance of ${value.constructor?.name}` : `a value of type ${typeof value}`;
}

function frameOf(object: object): Frame {
  const kind = kindOf(object);
  const keys = kind === "Object" || kind === "Dictionary" ? Object.keys(object) : null;
  const members = keys !== null
    ? fieldsOf(object, keys)
    : kind === "Map"
    ? keysAndValuesOf(object as Map<unknown, unknown>)
    : kind === "Set"
    ? (object as Set<unknown>).values()
    // Unlike an iterator, this skips the holes of a sparse array.
    : (kind === "Array" ? Object.values(object) : []).values();
  return { object, keys, members, count: 0 };
}

function* fieldsOf(object: object, keys: readonly string[]): Generator<unknown> {
  for (const key of keys) yield Reflect.get(object, key);
}

function* keysAndValuesOf(map: ReadonlyMap<unknown, unknown>): Generator<unknown> {
  for (const entry of map) yield* entry;
}

function pathOf(stack: readonly Frame[]): string {
  if (stack.length <= MAX_SHOWN_STEPS) return stack.map(stepOf).join("");
  return `${pathOf(stack.slice(0, MAX_SHOWN_STEPS / 2))}…${pathOf(stack.slice(-MAX_SHOWN_STEPS / 2))}`;
}

/** How a program reaches the member that was read last. */
function stepOf({ count, keys, object }: Frame): string {
  const position = count - 1;
  if (keys !== null) {
    const key = keys[position];
    return /^[A-Za-z_$][\w$]{0,39}$/.test(key) ? `.${key}` : `[${formatValue(key)}]`;
  }
  if (Array.isArray(object)) return `[${Object.keys(object)[position]}]`;
  if (kindOf(object) === "Set") return `[member ${position}]`;
  const entry = Math.floor(position / 2);
  if (position % 2 === 0) return `[key ${entry}]`;
  return `.get(${formatValue([...(object as Map<unknown, unknown>).keys()][entry])})`;
}
