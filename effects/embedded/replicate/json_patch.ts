// The format of the patches in which `replicate` logs the changes of its state. `json_diff.ts` computes a patch, and
// `patcher.ts` applies it.

/**
 * JSON that builds a new value from its counterpart, the old value in the same place. Patches are stored in the log, so
 * this format is permanent.
 *
 * ```text
 * null, true, 1, "a"                 that value
 * { key: patch }                     an object with these keys
 * [SAME]                             the counterpart
 * [EDIT, [key…], key, patch, …]      the counterpart without the listed keys, and then with the others set
 * [ARRAY, item…]                     an array, where each item is a patch or one of:
 *   [RANGE, start, count]              elements of the counterpart
 *   [ELEMENT, index, patch]            a patch of one element of the counterpart
 * [MOVED, key…]                      the object or array at this path of the old state
 * [REPEATED, n]                      the nth object or array that this patch has completed
 * [BARE, patch]                      that object without a prototype, from cluster version 5
 * ```
 */
export type Patch = null | boolean | number | string | Patch[] | { [key: string]: Patch };

export const SAME = 0;
export const EDIT = 1;
export const ARRAY = 2;
export const RANGE = 3;
export const ELEMENT = 4;
export const MOVED = 5;
export const REPEATED = 6;
export const BARE = 7;

/** An object or array. */
export type Container = Record<string | number, unknown>;

/** Applies a nested patch to its counterpart, the old value in the same place. */
export type Build = (patch: Patch, counterpart: unknown) => unknown;

export function isContainer(value: unknown): value is Container {
  return typeof value === "object" && value !== null;
}

export function hasNoPrototype(item: object): boolean {
  return Object.getPrototypeOf(item) === null && !Array.isArray(item);
}

/** Whether JavaScript orders this key numerically, before all other keys of an object. */
export function isArrayIndex(key: string): boolean {
  return String(Number(key) >>> 0) === key && key !== "4294967295";
}

/** An own property of `parent`, or undefined. */
export function childOf(parent: unknown, key: string | number): unknown {
  return isContainer(parent) && Object.hasOwn(parent, key) ? parent[key] : undefined;
}
