// What can be known about an instance of a class that the default codec does not keep.
import { orNull } from "../../base/or_null.ts";

/** The methods that `ReadonlyMap` and `ReadonlySet` share. */
const COLLECTION_METHODS = ["entries", "forEach", "has", "keys", "values", Symbol.iterator];

/**
 * JavaScript cannot list an object's private fields, but the source of its class shows whether it may have any. That is so if
 * the class is built in, if it declares a `#name`, or if it passes `this` to a function, which is how a `WeakMap` holds
 * private data, also in the output of compilers. The functions of `Object`, and `bind`, `call` and `apply`, keep nothing.
 */
const MAY_HIDE_DATA = /\[native code\]|#[\p{ID_Start}_$]|(?<!\bObject\.\w+|\.bind|\.call|\.apply)\(this\s*[,)]/u;

const OPAQUE_PROTOTYPES = new WeakMap<object, boolean>();
const GETTERS = new WeakMap<object, readonly string[]>();

/** Whether the object has the methods of a `Map` or a `Set`, as the collections of Immutable.js have. */
export function isLikeCollection(object: object): object is ReadonlyMap<unknown, unknown> {
  return COLLECTION_METHODS.every((name) => typeof Reflect.get(object, name) === "function") &&
    Number.isSafeInteger(Reflect.get(object, "size"));
}

/** Whether the instance may have data that its enumerable fields do not show. It errs towards true. */
export function isOpaque(instance: object): boolean {
  if (isOpaquePrototype(Object.getPrototypeOf(instance))) return true;
  // A function may hold data in its closure. Some libraries of decimal numbers store the constructor in each instance.
  return Reflect.ownKeys(instance).some((key) => {
    const { enumerable, value } = Object.getOwnPropertyDescriptor(instance, key) ?? {};
    return !enumerable || typeof key === "symbol" || (typeof value === "function" && key !== "constructor");
  });
}

/** An object with the data that an instance shows: its fields, and the results of its class's getters if it hides any. */
export function visibleFieldsOf(instance: object): object {
  if (!isOpaque(instance)) return instance;
  const fields: Record<string, unknown> = { ...instance, message: Reflect.get(instance, "message") }; // as of an error
  for (let at = Object.getPrototypeOf(instance); at && Object.getPrototypeOf(at); at = Object.getPrototypeOf(at)) {
    for (const key of gettersOf(at)) fields[key] = orNull(() => Reflect.get(instance, key));
  }
  return fields;
}

function gettersOf(prototype: object): readonly string[] {
  let getters = GETTERS.get(prototype);
  if (getters === undefined) {
    getters = Object.entries(Object.getOwnPropertyDescriptors(prototype)).flatMap(([key, { get }]) => get ? [key] : []);
    GETTERS.set(prototype, getters);
  }
  return getters;
}

/** Whether nothing can change the instance, as with the constants of an enumeration, whose identity programs compare. */
export function isConstant(instance: object): boolean {
  return Object.isFrozen(instance) && Object.values(instance).every((field) => Object(field) !== field);
}

function isOpaquePrototype(prototype: object | null): boolean {
  const parent: object | null = prototype && Object.getPrototypeOf(prototype);
  if (prototype === null || parent === null) return false;
  let isOpaque = OPAQUE_PROTOTYPES.get(prototype);
  if (isOpaque === undefined) {
    const owner: unknown = Object.hasOwn(prototype, "constructor") ? prototype.constructor : null;
    const source = typeof owner === "function" ? Function.prototype.toString.call(owner) : "";
    isOpaque = MAY_HIDE_DATA.test(source) || isOpaquePrototype(parent);
    OPAQUE_PROTOTYPES.set(prototype, isOpaque);
  }
  return isOpaque;
}
