// Finds a value or a property that the default codec cannot keep, and says where it is.
import { formatValue } from "../../../core/arguments/format_value.ts";
import { finish } from "../../base/steps.ts";
import { kindOf } from "./format.ts";
import {
  ACCESSOR,
  findUnkeptProperty,
  firstKeysOf,
  isAccessor,
  isIndex,
  Members,
  type UnkeptProperty,
} from "./members.ts";
import { ObjectMap } from "./object_map.ts";

/** The search pauses after this many values. */
export const VALUES_PER_STEP = 10_000;
const MAX_SHOWN_STEPS = 20;
const MAX_SMALL_MEMBERS = 8;
/** All objects are remembered at one of this many levels, which bounds how often a shared one is visited. */
const REMEMBERED_LEVELS = 5;

const IDENTIFIER = /^[A-Za-z_$][\w$]{0,39}$/;

/** What a value is for. */
export interface Subject {
  /** Stands for the value in its paths. */
  readonly name: "state" | "command" | "reply" | "query" | "answer" | "value";
  /** The only keys that a path may show, if it goes to a log. Any other may be a user's data. Default: all keys. */
  readonly publicKeys?: ReadonlySet<string>;
}

/** Describes the first such value, as in `state.jobs[2] is an instance of Job`, or returns null. */
export function findUnkept(subject: Subject, root: unknown): string | null {
  return finish(searchUnkept(subject, root));
}

/** Like `findUnkept`, in steps. `root` may change between them, and the search may then miss what has moved. */
export function* searchUnkept(subject: Subject, root: unknown): Generator<void, string | null> {
  const seen = new ObjectMap<true>();
  // The stack is the path to the current value. Its first item only wraps the root, so `pathOf` gets the rest.
  const stack = [new Members([root], "Array")];
  for (let steps = 1; stack.length > 0; steps++) {
    if (steps % VALUES_PER_STEP === 0) yield;
    const parent = stack[stack.length - 1];
    if (parent.isDone) {
      stack.pop();
      continue;
    }
    const value = parent.next();
    const isKeptPrimitive = Object(value) !== value && typeof value !== "symbol";
    if (isKeptPrimitive) continue;
    const object = value as object;
    const kind = typeof value === "object" ? kindOf(object) : null;
    if (kind === null) return `${pathOf(subject, stack.slice(1))} is ${describeKind(value)}`;
    if (seen.get(object) !== undefined) continue;
    const members = new Members(object, kind);
    const isState = subject.name === "state";
    const firstKeys = firstKeysOf(kind, members.keys, VALUES_PER_STEP);
    let property = findUnkeptProperty(object, kind, firstKeys, isState);
    if (isState && firstKeys !== members.keys) property ??= yield* searchAccessor(object, members.keys ?? []);
    if (property !== null) {
      return `${pathOf(subject, stack.slice(1))}${stepToKey(subject, object, property.key)} is ${property.what}`;
    }
    // Remembering an object costs more than visiting a small one again. Each cycle has a remembered one, since it gets deep.
    const isSmall = members.length <= MAX_SMALL_MEMBERS && stack.length % REMEMBERED_LEVELS !== 0;
    if (!isSmall) seen.add(object, true);
    stack.push(members);
  }
  return null;
}

function* searchAccessor(object: object, keys: readonly string[]): Generator<void, UnkeptProperty | null> {
  for (const [i, key] of keys.entries()) {
    if (i % VALUES_PER_STEP === 0) yield;
    if (isAccessor(object, key)) return { key, what: ACCESSOR };
  }
  return null;
}

/** Whether the shortest path to some object in `root` has more than `levels` steps. */
export function isDeeperThan(levels: number, root: unknown): boolean {
  const seen = new Set<unknown>();
  const isNewObject = (value: unknown): value is object => {
    if (typeof value !== "object" || value === null || seen.has(value)) return false;
    seen.add(value);
    return true;
  };
  let objects = [root].filter(isNewObject);
  for (let level = 0; level < levels && objects.length > 0; level++) {
    objects = objects.flatMap((object) => {
      const members = new Members(object, kindOf(object));
      return Array.from({ length: members.length }, () => members.next()).filter(isNewObject);
    });
  }
  return objects.length > 0;
}

/** Describes a value without quoting the user's data. */
export function describeKind(value: unknown): string {
  const isObject = typeof value === "object" && value !== null;
  return isObject ? `an instance of ${value.constructor?.name}` : `a value of type ${typeof value}`;
}

/** How a program reaches a property, such as `.name` or `[3]`. */
export function stepToKey({ publicKeys }: Subject, object: object, key: string | symbol): string {
  if (typeof key === "symbol") return publicKeys === undefined ? `[${String(key)}]` : "[a symbol]";
  if (publicKeys?.has(key) === false) return "[…]";
  if (Array.isArray(object) && isIndex(key)) return `[${key}]`;
  return IDENTIFIER.test(key) ? `.${key}` : `[${formatValue(key)}]`;
}

function pathOf(subject: Subject, stack: readonly Members[]): string {
  const steps = (part: readonly Members[]): string => part.map((members) => stepToLast(subject, members)).join("");
  if (stack.length <= MAX_SHOWN_STEPS) return `${subject.name}${steps(stack)}`;
  return `${subject.name}${steps(stack.slice(0, MAX_SHOWN_STEPS / 2))}…${steps(stack.slice(-MAX_SHOWN_STEPS / 2))}`;
}

/** How a program reaches the member that was read last. */
function stepToLast(subject: Subject, { count, items, kind, lastKey, object }: Members): string {
  if (lastKey !== null) return stepToKey(subject, object, lastKey);
  const position = count - 1;
  if (kind === "Array") return `[${position}]`;
  if (kind === "Set") return `[member ${position}]`;
  if (position % 2 === 0) return `[key ${position / 2}]`;
  const key = items[position - 1];
  const isPublic = subject.publicKeys === undefined || (typeof key === "string" && subject.publicKeys.has(key));
  return `.get(${isPublic ? formatValue(key) : "…"})`;
}
