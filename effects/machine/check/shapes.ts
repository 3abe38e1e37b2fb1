// Decides when `checkMachine` should take an extra checkpoint, at which it tests that a snapshot restores the state.
//
// A codec's bug often shows only while the state has a certain shape, such as a field that is set for a few commands,
// or the first row of a table. Testing after every command would be too slow. So this keeps a tree of the paths in the
// state, with the kinds of values that checkpoints have had at each, and reports a state that has a new one.
//
// This is a heuristic, and a miss only means fewer checkpoints. It runs after every command, so it reads only a bounded
// part of the state, from the root down.
import { isInstance } from "../../base/realm.ts";

const MAX_VALUES = 256;

/** A collection with more children is skipped. */
const MAX_CHILDREN = 64;

/** The keys of a table keep changing. So only this many keys get their own path, besides an object's first ones. */
const MAX_LATER_KEYS = 8;

/** The key of all elements of an array or a `Set`, and of the keys that have no path of their own. */
const ANY_KEY = Symbol("any key");

type Child = readonly [key: unknown, value: unknown];

interface Path {
  /** The kinds of values that checkpoints have had here. */
  readonly kinds: Set<string>;
  readonly children: Map<unknown, Path>;
  /** The number of children that get a path of their own. It is fixed when the first object is seen here. */
  maxKeys?: number;
}

export class Shapes {
  readonly #root = newPath();
  /** Counting the keys of a large object is slow, so these paths are skipped until the next checkpoint. */
  readonly #wide = new Set<Path>();
  /** What the state last read has, and no checkpoint has had. */
  #uncovered: { readonly path: Path; readonly kind: string }[] = [];

  /** Reads `state`, and returns whether it has something that no covered state had. */
  isNew(state: unknown): boolean {
    this.#uncovered = [];
    // Breadth-first: the loop also visits what it adds to the queue.
    const queue = [{ path: this.#root, value: state }];
    for (const { path, value } of queue) {
      const kind = kindOf(value);
      if (!path.kinds.has(kind)) this.#uncovered.push({ path, kind });
      if (typeof value !== "object" || value === null) continue;
      if (queue.length >= MAX_VALUES || this.#wide.has(path)) continue;

      const children = childrenOf(value);
      if (children === null) {
        this.#wide.add(path);
        continue;
      }
      path.maxKeys ??= children.length + MAX_LATER_KEYS;
      for (const [key, child] of children) queue.push({ path: childPath(path, key), value: child });
    }
    return this.#uncovered.length > 0;
  }

  /** Notes that the state last read has become a checkpoint. */
  cover(): void {
    for (const { kind, path } of this.#uncovered) path.kinds.add(kind);
    this.#wide.clear();
  }
}

function newPath(): Path {
  return { kinds: new Set(), children: new Map() };
}

function childPath({ children, maxKeys = 0 }: Path, key: unknown): Path {
  const name = children.has(key) || children.size < maxKeys ? key : ANY_KEY;
  const path = children.get(name) ?? newPath();
  children.set(name, path);
  return path;
}

/** Null if there are too many. Getters are not called, because they may be slow or throw. */
function childrenOf(object: object): readonly Child[] | null {
  if (ArrayBuffer.isView(object)) return [];
  if (isInstance(object, Map)) return object.size > MAX_CHILDREN ? null : [...object];
  if (Array.isArray(object) || isInstance(object, Set)) {
    const size = Array.isArray(object) ? object.length : object.size;
    return size > MAX_CHILDREN ? null : [...object].map((element) => [ANY_KEY, element]);
  }
  const keys = Object.keys(object);
  if (keys.length > MAX_CHILDREN) return null;
  return keys.map((key) => [key, Object.getOwnPropertyDescriptor(object, key)?.value]);
}

/** `false`, `0` and `""` are kinds of their own, because a codec that omits a field usually restores one of them. */
function kindOf(value: unknown): string {
  if (!value) return String(value);
  return typeof value === "object" ? Object.getPrototypeOf(value)?.constructor?.name ?? "no prototype" : typeof value;
}
