/**
 * Immutable JSON values that behave identically before and after a snapshot.
 *
 * @module
 */
import { Problem } from "../problem.ts";

/** A value that JSON would drop or change. */
export class NotJson extends Problem {
  override name = "NotJson";
}

/** A fixed limit, so that whether a value is accepted does not depend on a node's free stack. */
const MAX_DEPTH = 200;

/** An object or array. */
type Container = Record<string, unknown>;

/** Validates, copies and freezes values. Parts that it froze earlier are reused, so the cost follows the change. */
export class FrozenJson {
  readonly #frozen = new WeakSet<object>();

  /** Returns a deeply frozen copy. Throws `NotJson` with the path of an invalid value, starting at `name`. */
  freeze<A>(value: A, name: string): A {
    const path: (string | number)[] = [];
    // Null marks an object that is still being copied, which reveals a cycle.
    const copies = new Map<object, object | null>();
    const fail = (found: string): never => {
      const where = name + path.slice(0, 20).map((key) => typeof key === "number" ? `[${key}]` : `.${key}`).join("");
      throw new NotJson(
        `${where} must be JSON (plain object, array, string, finite number, boolean or null), got ${found}.`,
      );
    };
    const child = (item: unknown, key: string | number): unknown => {
      path.push(key);
      const copy = visit(item);
      path.pop();
      return copy;
    };
    const visit = (item: unknown): unknown => {
      if (item === null || typeof item === "string" || typeof item === "boolean") return item;
      // Adding zero turns -0 into 0, as JSON does.
      if (typeof item === "number") return Number.isFinite(item) ? item + 0 : fail(String(item));
      if (typeof item !== "object") return fail(typeof item);
      if (this.#frozen.has(item)) return item;
      if (copies.has(item)) return copies.get(item) ?? fail("a circular reference");
      const defect = path.length < MAX_DEPTH ? describeNonPlain(item) : `more than ${MAX_DEPTH} levels of nesting`;
      if (defect !== undefined) return fail(defect);
      copies.set(item, null);
      const copy = Array.isArray(item) ? Array.from(item, child) : mapValues({ ...item }, child);
      copies.set(item, copy);
      this.#frozen.add(Object.freeze(copy));
      return copy;
    };
    return visit(value) as A;
  }

  /** Parses the output of {@linkcode serialize} into a frozen value. */
  deserialize(text: string): unknown {
    const table: Container[] = JSON.parse(text);
    for (const row of table) {
      mapValues(row, (item) => Array.isArray(item) ? table[item[0]] : item);
      this.#frozen.add(Object.freeze(row));
    }
    return table[0].root;
  }
}

/**
 * Serializes a frozen value as a JSON array with one row per object or array, where `[n]` refers to row n. Nested JSON
 * would duplicate shared objects, so a reducer that compares with `===` would diverge on a restored replica.
 */
export function serialize(root: unknown): string {
  const rows = new Map<object, number>([[{ root }, 0]]);
  const reference = (item: unknown): unknown => {
    if (typeof item !== "object" || item === null) return item;
    if (!rows.has(item)) rows.set(item, rows.size);
    return [rows.get(item)];
  };
  const table: unknown[] = [];
  // The iterator also visits the rows that `reference` adds.
  for (const row of rows.keys()) table.push(Array.isArray(row) ? row.map(reference) : mapValues({ ...row }, reference));
  return JSON.stringify(table);
}

/** Replaces each value in place. The keys are own properties already, so `__proto__` is an ordinary key. */
function mapValues(container: Container, map: (item: unknown, key: string) => unknown): Container {
  for (const key of Object.keys(container)) container[key] = map(container[key], key);
  return container;
}

function describeNonPlain(item: object): string | undefined {
  const prototype = Object.getPrototypeOf(item);
  if (prototype !== null && prototype !== (Array.isArray(item) ? Array.prototype : Object.prototype)) {
    return `an instance of ${prototype.constructor?.name || "a class"}`;
  }
  if (Array.isArray(item) && Object.values(item).length > item.length) return "an array with named properties";
  return Object.getOwnPropertySymbols(item).length > 0 ? "an object with symbol keys" : undefined;
}
