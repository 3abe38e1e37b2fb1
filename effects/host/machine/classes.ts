// Reads from a user's class how its instances can be compared.

export interface ClassTraits {
  /** The name of the method that compares two instances. */
  readonly equality: string | undefined;
  /** The key of the method that lists the items of a collection. */
  readonly items: string | symbol | undefined;
  /** Which of `toJSON` and `toString` it defines. */
  readonly conversions: readonly string[];
  /** Its getters, its methods such as `getTotal()` and `isOpen()`, and those that return a field that they have cached. */
  readonly accessors: readonly string[];
  /** The fields that a public getter or method returns as they are. */
  readonly exposedFields: readonly string[];
  readonly isNative: boolean;
  readonly hasPrivateFields: boolean;
}

export const INTERNAL_PREFIX = /^[_$]+/;

const EQUALITIES = ["equals", "isEqual", "isSame", "eq"];

/** The use of a `#private` field, also as TypeScript, Babel and esbuild compile it, or of a `WeakMap` in its place. */
const PRIVATE_FIELD = /\bthis\.#|_classPrivateField|__privateGet|\.get\(this\)/;

// Calling an arbitrary method could have effects, so these are recognized by their source.
const RETURNS_FIELD = /^[^{]*\{\s*return this\.([\w$]+);?\s*\}$/;
const CACHES_FIELD =
  /return\s*\(?this\.[\w$]+\s*(?:\?\?|\|\|)=|if\s*\(!?this\.([\w$]+).*this\.\1\s*=[^=].*return this\.\1/s;

const BY_PROTOTYPE = new WeakMap<object, ClassTraits>();

export function classOf(instance: object): ClassTraits {
  const prototype = Object.getPrototypeOf(instance) ?? Object.prototype;
  const known = BY_PROTOTYPE.get(prototype);
  if (known !== undefined) return known;
  const traits = traitsOf(prototype);
  BY_PROTOTYPE.set(prototype, traits);
  return traits;
}

function traitsOf(prototype: object): ClassTraits {
  let members: PropertyDescriptorMap = Object.create(null);
  const sources: string[] = [];
  // The last prototype of the chain is that of `Object`.
  for (let owner = prototype; Object.getPrototypeOf(owner) !== null; owner = Object.getPrototypeOf(owner)) {
    members = { ...Object.getOwnPropertyDescriptors(owner), ...members };
    sources.push(sourceOf(owner.constructor));
  }
  const isMethod = (key: string | symbol): boolean => typeof members[key]?.value === "function";
  const publicNames = Object.keys(members).filter((name) => name !== "constructor" && !INTERNAL_PREFIX.test(name));
  const isAccessor = (name: string): boolean => {
    const { get, value } = members[name];
    return get !== undefined ||
      (value?.length === 0 && !sourceOf(value).includes("arguments") &&
        (/^(get|is|has)[A-Z]/.test(name) || CACHES_FIELD.test(sourceOf(value))));
  };
  const returnedField = (name: string): string | undefined =>
    RETURNS_FIELD.exec(sourceOf(members[name].get ?? members[name].value))?.[1];
  return {
    equality: EQUALITIES.find(isMethod),
    items: [Symbol.iterator, "toArray"].find(isMethod),
    conversions: ["toJSON", "toString"].filter(isMethod),
    accessors: publicNames.filter(isAccessor),
    exposedFields: publicNames.flatMap((name) => returnedField(name) ?? []),
    isNative: sources.some((source) => source.includes("[native code]")),
    hasPrivateFields: sources.some((source) => PRIVATE_FIELD.test(source)),
  };
}

function sourceOf(member: unknown): string {
  return typeof member === "function" ? Function.prototype.toString.call(member) : "";
}
