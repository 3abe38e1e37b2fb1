// Finds a value or a property that the default codec cannot keep, and says where it is.
import { finish } from "../../base/steps.ts";
import { kindOf } from "./format.ts";
import { Members } from "./members.ts";
import { findUnkeptProperty, firstKeysOf, type UnkeptProperty } from "./unkept_property.ts";
import { ObjectMap } from "./object_map.ts";
import { findAccessor } from "./unkept_property.ts";
import { describeKind, pathOf, stepToKey, type Subject } from "./value_paths.ts";

/** The search pauses after this many values. */
export const VALUES_PER_STEP = 10_000;
const MAX_SMALL_MEMBERS = 8;
/** All objects are remembered at one of this many levels, which bounds how often a shared one is visited. */
const REMEMBERED_LEVELS = 5;

/** Describes the first such value, as in `state.jobs[2] is an instance of Job`, or returns null. */
export function findUnkept(subject: Subject, root: unknown): string | null {
  return finish(searchUnkept(subject, root));
}

/** Like `findUnkept`, in steps. `root` may change between them, and the search may then miss what has moved. */
export function* searchUnkept(subject: Subject, root: unknown): Generator<void, string | null> {
  const seen = new ObjectMap<true>();
  // The stack is the path to the current value. Its first item only wraps the root.
  const stack = [new Members([root], "Array")];
  const currentPath = (): string => pathOf(subject, stack.slice(1));
  for (let steps = 1; stack.length > 0; steps++) {
    if (steps % VALUES_PER_STEP === 0) yield;
    const parent = stack[stack.length - 1];
    if (parent.isDone) {
      stack.pop();
      continue;
    }
    const value = parent.next();
    if (isKeptPrimitive(value)) continue;
    const object = value as object;
    const kind = typeof value === "object" ? kindOf(object) : null;
    if (kind === null) return `${currentPath()} is ${describeKind(value)}`;
    if (seen.get(object) !== undefined) continue;

    const members = new Members(object, kind);
    const isState = subject.name === "state";
    const firstKeys = firstKeysOf(kind, members.keys, VALUES_PER_STEP);
    let property = findUnkeptProperty(object, kind, firstKeys, isState);
    if (isState && firstKeys !== members.keys) property ??= yield* searchAccessor(object, members.keys ?? []);
    if (property !== null) return `${currentPath()}${stepToKey(subject, object, property.key)} is ${property.what}`;
    if (isWorthRemembering(members, stack.length)) seen.add(object, true);
    stack.push(members);
  }
  return null;
}

function isKeptPrimitive(value: unknown): boolean {
  return Object(value) !== value && typeof value !== "symbol";
}

/** Remembering an object costs more than visiting a small one again. Each cycle gets deep, so it has a remembered object. */
function isWorthRemembering({ length }: Members, depth: number): boolean {
  return length > MAX_SMALL_MEMBERS || depth % REMEMBERED_LEVELS === 0;
}

/** Like `findAccessor`, in steps. */
function* searchAccessor(object: object, keys: readonly string[]): Generator<void, UnkeptProperty | null> {
  for (let start = 0; start < keys.length; start += VALUES_PER_STEP) {
    yield;
    const accessor = findAccessor(object, keys.slice(start, start + VALUES_PER_STEP));
    if (accessor !== null) return accessor;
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
