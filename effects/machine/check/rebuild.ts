// Turns two captured values back into objects, so that the methods of their classes can be called. The originals may have
// been updated in place since, and a method that fills a cache must not change a machine's state.
import { isInstance } from "../../base/realm.ts";
import { capture, type Captured, Composite } from "./capture.ts";

export interface Rebuilt {
  readonly object: object;
  /** Captures a method's result. Parts of the rebuilt value become the composites from which they were made. */
  readonly captureResult: (result: unknown) => Captured;
}

/** An object that both values have, such as a library's sentinel, may be recognized by its identity. It is kept. */
export function rebuildBoth(expected: Captured, actual: Captured): ReadonlyMap<Composite, Rebuilt> {
  const sides = [compositesIn(expected), compositesIn(actual)];
  const sources = sides.map((side) => new Set(side.map(({ source }) => source)));
  const rebuilt = new Map<Composite, Rebuilt>();
  const objectOf = (value: Captured): unknown => value instanceof Composite ? rebuilt.get(value)?.object : value;
  for (const side of sides) {
    const origins = new Map<object, Composite>();
    const captureResult = (result: unknown): Captured => capture(result, origins).root;
    for (const composite of side) {
      const object = sources.every((set) => set.has(composite.source)) ? composite.source : allocate(composite);
      origins.set(object, composite);
      rebuilt.set(composite, { object, captureResult });
    }
    for (const [object, composite] of origins) if (object !== composite.source) fill(object, composite, objectOf);
  }
  return rebuilt;
}

function compositesIn(root: Captured): readonly Composite[] {
  const found = new Set<Composite>();
  const add = (value: Captured): unknown => value instanceof Composite && found.add(value);
  add(root);
  for (const { members, values } of found) {
    if (Array.isArray(values)) values.forEach(add);
    members.forEach(add);
  }
  return [...found];
}

function allocate({ access, source, text, values }: Composite): object {
  if (isInstance(source, Date)) return new Date(text);
  if (typeof source === "function" || text !== "") return source;
  if (ArrayBuffer.isView(values)) return Uint8Array.prototype.slice.call(values);
  const empty = access === "field" ? {} : access === "index" ? [] : access === "get" ? new Map() : new Set();
  return Object.setPrototypeOf(empty, Object.getPrototypeOf(source));
}

function fill(object: object, composite: Composite, objectOf: (value: Captured) => unknown): void {
  const { access, keys, members, source, values } = composite;
  if (!Array.isArray(values)) return;
  if (access === "index") Object.assign(object, values.map(objectOf));
  else if (access === "has") {
    for (const item of [...keys, ...members]) {
      Set.prototype.add.call(object, objectOf(item));
    }
  } else if (access === "get") {
    const entries = [...keys.map((key, i) => [key, values[i]]), ...members.map((entry) => Object(entry).values)];
    for (const [key, value] of entries) Map.prototype.set.call(object, objectOf(key), objectOf(value));
  } else {
    const field = { configurable: true, enumerable: true, writable: true };
    keys.forEach((key, i) => Reflect.defineProperty(object, String(key), { ...field, value: objectOf(values[i]) }));
    // Methods may need a brand or a setting that a capture leaves out.
    for (const key of Reflect.ownKeys(source)) {
      const { enumerable, value } = Object.getOwnPropertyDescriptor(source, key) ?? {};
      const isCaptured = (typeof key === "string" && enumerable) || Object.hasOwn(object, key);
      if (!isCaptured) Reflect.defineProperty(object, key, { ...field, enumerable, value });
    }
  }
}
