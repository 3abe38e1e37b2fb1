// The immutable JSON values in which a store keeps its state. Each is built from a patch or read from a snapshot.
//
// Patches and snapshots preserve key order and shared objects, so a reducer that iterates or compares with `===` behaves
// the same in every process.
import { parseJson } from "../../base/parse_json.ts";
import type { TimeSlice } from "../../base/clock/clock.ts";
import { type JsonRules, NotJson, patchBetween } from "./json_diff.ts";
import { type Container, hasNoPrototype, isContainer, type Patch } from "./json_patch.ts";
import { keysOf, mapObject } from "./edit_object.ts";
import { Patcher } from "./patcher.ts";

export { NotJson };

/** Creates deeply frozen values. It recognizes the parts that it created, so the cost follows the change. */
export class FrozenJson {
  readonly #frozen = new WeakSet<object>();
  readonly #patcher = new Patcher(this.#frozen);

  /**
   * Returns the patch from the frozen value `old` to `next`. Throws `NotJson` with a path
   * that starts at `name`.
   */
  diff(old: unknown, next: unknown, name: string, rules: JsonRules = "current"): Patch {
    return patchBetween(old, next, name, this.#frozen, rules);
  }

  /** Returns the frozen value that `patch` builds from the frozen value `old`. */
  apply(old: unknown, patch: Patch): unknown {
    const result = this.applyToDraft(old, patch);
    this.freezeDrafts();
    return result;
  }

  /**
   * Like `apply`, but the result stays a draft until `freezeDrafts` is called. If `old` is a draft, it is changed in place
   * and must not be used again. A series of patches thus copies and freezes each collection only once.
   */
  applyToDraft(old: unknown, patch: Patch): unknown {
    return this.#patcher.applyToDraft(old, patch);
  }

  /** Freezes what `applyToDraft` has returned. Call it before such a value is read or passed on. */
  freezeDrafts(): void {
    this.#patcher.freezeDrafts();
  }

  /** Returns a frozen copy of `next`, which shares the unchanged parts of `old`. Throws `NotJson`. */
  freeze<A>(next: A, name: string, old?: unknown, rules?: JsonRules): A {
    return this.apply(old, this.diff(old, next, name, rules)) as A;
  }

  /** Parses the output of {@linkcode serialize} into a frozen value. */
  async deserialize(text: string, slice: TimeSlice): Promise<unknown> {
    const table: Container[] = [];
    // Older releases wrote the whole table on one line.
    for (const line of text.slice(1, -1).split("\n,")) {
      for (const row of parseJson(`[${line}]`)) {
        table.push(typeof row === "string" ? Object.setPrototypeOf(parseJson(row), null) : row);
      }
      if (slice.isOver) await slice.pause();
    }

    const resolve = (item: unknown): unknown => Array.isArray(item) ? table[item[0]] : item;
    for (const row of table) {
      // The keys are own properties already, so `__proto__` is an ordinary key.
      for (const key of Array.isArray(row) ? row.keys() : Object.keys(row)) row[key] = resolve(row[key]);
      this.#frozen.add(Object.freeze(row));
      if (slice.isOver) await slice.pause();
    }
    return table[0];
  }
}

const LINE_LENGTH = 65_536;

/**
 * Serializes a value, line by line, as a JSON array with one row per object or array, where `[n]` refers to row n. Nested
 * JSON would duplicate shared objects. The row of an object without a prototype is a string that holds its JSON.
 */
export function* serialize(root: object): Generator<string> {
  const rows = new Map<object, number>([[root, 0]]);
  const reference = (item: unknown): unknown => {
    if (!isContainer(item)) return item;
    if (!rows.has(item)) rows.set(item, rows.size);
    return [rows.get(item)];
  };
  let line = "";
  // The iterator also visits the rows that `reference` adds.
  for (const row of rows.keys()) {
    const flat = Array.isArray(row) ? Array.from(row).map(reference) : mapObject(row as Container, reference);
    line += (row === root ? "[" : ",") + JSON.stringify(hasNoPrototype(row) ? JSON.stringify(flat) : flat);
    if (line.length < LINE_LENGTH) continue;
    yield `${line}\n`;
    line = "";
  }
  yield `${line}]`;
}

/** Copies a value that `toJson` accepts, including its `undefined` properties. */
export function copyOf(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(copyOf);
  return isContainer(value) ? mapObject(value, copyOf) : value;
}

const SIZES = new WeakMap<Container, number>();

/** About the length of a frozen value's JSON. Sizes are cached, so after the first call the cost follows the change. */
export function sizeOf(frozen: unknown): number {
  if (!isContainer(frozen)) return String(frozen).length;
  let size = SIZES.get(frozen);
  if (size !== undefined) return size;
  size = 2;
  if (Array.isArray(frozen)) {
    for (const item of frozen) size += sizeOf(item) + 1;
  } else {
    for (const key of keysOf(frozen)) size += key.length + sizeOf(frozen[key]) + '"":,'.length;
  }
  SIZES.set(frozen, size);
  return size;
}
