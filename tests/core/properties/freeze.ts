import { Log } from "../../../core/mod.ts";

/** Storage that log versions share and append to. Appends are invisible to other versions. */
const PRIVATE_OF_LOG: ReadonlySet<PropertyKey> = new Set(["chunks"]);

/**
 * Recursively freezes `value`. Skips byte arrays, which cannot be frozen, and a log's shared chunks, but not its
 * entries.
 */
export function deepFreeze<T>(value: T): T {
  freezeAll(value);
  return value;
}

function freezeAll(value: unknown): void {
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value) || Object.isFrozen(value)) return;
  Object.freeze(value);
  if (value instanceof Log) {
    for (let index = value.first; index <= value.last.index; index++) freezeAll(value.at(index));
  }
  for (const [name, member] of Object.entries(value)) {
    if (!(value instanceof Log && PRIVATE_OF_LOG.has(name))) freezeAll(member);
  }
}
