// Finds a property of one object that the default codec cannot keep, whatever its value is. `unkept.ts` searches a whole value.
import { isViewKind, type Kind } from "./format.ts";

type Accessors = Record<"__lookupGetter__" | "__lookupSetter__", (this: object, key: PropertyKey) => unknown>;

/** These are several times as fast as `getOwnPropertyDescriptor`, because they allocate nothing. */
const { __lookupGetter__: getterOf, __lookupSetter__: setterOf } = Object.prototype as Accessors;

/** A property that the default codec cannot keep, whatever its value is. */
export interface UnkeptProperty {
  readonly key: string | symbol;
  /** Completes "state.count is …". */
  readonly what: string;
}

/**
 * `keys` is the result of `keysOf`. A getter is refused only in a state, where `apply` may expect it to follow later changes.
 * Elsewhere it becomes its value.
 */
export function findUnkeptProperty(
  object: object,
  kind: Kind,
  keys: readonly string[] | null,
  isState: boolean,
): UnkeptProperty | null {
  for (const key of Object.getOwnPropertySymbols(object)) {
    if (Object.prototype.propertyIsEnumerable.call(object, key)) {
      return { key, what: "a field with a symbol as its key" };
    }
  }
  if (kind === "Object" || kind === "Array" || kind === "Dictionary") {
    return isState ? findAccessor(object, keys) : null;
  }
  if (keys !== null && keys.length > 0) return { key: keys[0], what: `a field of an instance of ${kind}` };
  // Only a state keeps the buffer of a view.
  const isLost = isState && isViewKind(kind) && !isBare((object as ArrayBufferView).buffer);
  return isLost ? { key: "buffer", what: "a buffer with a field" } : null;
}

/** `keys` is null for a dense array, whose indexes are then checked. */
export function findAccessor(object: object, keys: readonly string[] | null): UnkeptProperty | null {
  const count = (keys ?? object as readonly unknown[]).length;
  for (let i = 0; i < count; i++) {
    const key = keys === null ? i : keys[i];
    if (isAccessor(object, key)) return { key: String(key), what: "a getter or a setter" };
  }
  return null;
}

/**
 * The first `count` keys of a plain object, or all keys of any other. Checking a million keys at once would block the event
 * loop, so a walk in steps gives these to `findUnkeptProperty`, and checks the later ones only for accessors.
 */
export function firstKeysOf(kind: Kind, keys: readonly string[] | null, count: number): readonly string[] | null {
  const isPlain = kind === "Object" || kind === "Dictionary";
  return isPlain && keys !== null && keys.length > count ? keys.slice(0, count) : keys;
}

/** Whether a buffer has nothing but its bytes. */
export function isBare(buffer: ArrayBufferLike): boolean {
  return findUnkeptProperty(buffer, "ArrayBuffer", Object.keys(buffer), false) === null;
}

export function isAccessor(object: object, key: string | number): boolean {
  if (getterOf.call(object, key) !== undefined) return true;
  return (object as Record<string, unknown>)[key] === undefined && setterOf.call(object, key) !== undefined;
}
