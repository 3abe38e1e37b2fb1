// Finds how the instances of a user's class can be compared, from the names of its members and from what they do.
import { isInstance } from "../../base/realm.ts";

export interface ClassTraits {
  /** The name of the method that compares two instances. */
  readonly equalsMethod: string | undefined;
  /** The key of the method that lists the items of a collection. */
  readonly items: string | symbol | undefined;
  /** Which of `toJSON` and `toString` it defines. */
  readonly conversions: readonly string[];
  /** Its public getters, its methods such as `getTotal()` and `isOpen()`, and those that fill a cache. */
  readonly accessors: readonly string[];
  /** Returns the public getters and methods that return `field` as it is. */
  readonly membersReturning: (field: string) => readonly string[];
  readonly hasMembers: boolean;
  /** Whether a getter or a conversion needs something other than fields, as it does for a `#private` one. */
  readonly hasPrivateData: boolean;
}

export const INTERNAL_PREFIX = /^[_$]+/;

const EQUALS_METHODS = ["equals", "isEqual", "isSame", "eq"];

// An arbitrary method could have effects, such as deleting a file. So a method that is not named like an accessor is
// called only if its code has one of these forms.
const RETURNS_FIELD = /^[^{]*\{\s*return this\.[\w$]+;?\s*\}$/;
const CACHES_FIELD =
  /return\s*\(?this\.[\w$]+\s*(?:\?\?|\|\|)=|if\s*\((?:!|typeof )?this\.([\w$]+).*this\.\1\s*=[^=].*return this\.\1/s;

const STRING = /(["'`])(?:\\.|(?!\1)[^\\])*\1/;
const COMMENT = /\/\/[^\n]*|\/\*.*?\*\//;
/** A slash begins a regular expression where a value is expected, and is a division elsewhere. */
const REGULAR_EXPRESSION = /(?<=(?:[(,=:;!&|?[{>]|\breturn)\s*)\/(?:\\.|\[(?:\\.|[^\]\\])*\]|[^/\\\n[])+\//;
/** These are matched together, because each may contain the start of another. */
const LITERAL_OR_COMMENT = new RegExp(`${STRING.source}|${COMMENT.source}|${REGULAR_EXPRESSION.source}`, "gs");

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
  // The last prototype of the chain is that of `Object`.
  for (let owner = prototype; Object.getPrototypeOf(owner) !== null; owner = Object.getPrototypeOf(owner)) {
    members = { ...Object.getOwnPropertyDescriptors(owner), ...members };
  }
  const isMethod = (key: string | symbol): boolean => typeof members[key]?.value === "function";
  const names = Object.keys(members).filter((name) => name !== "constructor");
  const hasForm = (name: string, form: RegExp): boolean => form.test(codeOf(members[name].value));
  // A decorator may forward parameters that it does not declare.
  const takesNothing = (name: string): boolean => members[name].value.length === 0 && !hasForm(name, /\barguments\b/);
  const withoutParameters = names.filter((name) =>
    !INTERNAL_PREFIX.test(name) && (members[name].get !== undefined || (isMethod(name) && takesNothing(name)))
  );
  const getters = withoutParameters.filter((name) => !isMethod(name));
  const accessors = withoutParameters.filter((name) =>
    !isMethod(name) || /^(get|is|has)[A-Z]/.test(name) || hasForm(name, CACHES_FIELD)
  );
  const readers = withoutParameters.filter((name) => accessors.includes(name) || hasForm(name, RETURNS_FIELD));
  const conversions = ["toJSON", "toString"].filter(isMethod);
  const returning = new Map<string, readonly string[]>();
  return {
    equalsMethod: EQUALS_METHODS.find(isMethod),
    items: [Symbol.iterator, "toArray"].find(isMethod),
    conversions,
    accessors,
    membersReturning(field) {
      const found = returning.get(field) ?? readers.filter((name) => probe(members[name], field) === FIELD_VALUE);
      returning.set(field, found);
      return found;
    },
    hasMembers: names.length > 0,
    hasPrivateData: [...getters, ...conversions].some((name) => isTypeError(probe(members[name], null))),
  };
}

/** The source of a method without its comments and the contents of its literals, which must not change a verdict. */
function codeOf(method: unknown): string {
  return Function.prototype.toString.call(method).replace(LITERAL_OR_COMMENT, "$1$1");
}

const FIELD_VALUE = Symbol("the value of the field");
const ABORTED = Symbol("aborted");

/**
 * Calls a member on a stand-in that has only `field`, and aborts the call at any other use of `this`. So it can change no
 * instance. Returns what the member returns or throws.
 */
function probe({ get, value }: PropertyDescriptor, field: string | null): unknown {
  const abort = (): never => {
    throw ABORTED;
  };
  const standIn = new Proxy({}, { get: (_, key) => key === field ? FIELD_VALUE : abort(), set: abort });
  try {
    const result: unknown = withoutConsole(() => (get ?? value).call(standIn));
    return isInstance(result, Promise) ? result.catch(() => {}) : result;
  } catch (error) {
    return error;
  }
}

function isTypeError(result: unknown): boolean {
  return Object(result).name === "TypeError";
}

const CONSOLE_METHODS = ["debug", "error", "info", "log", "trace", "warn"] as const;

/** A library may print that a member is deprecated, although only the check has called it. */
export function withoutConsole<A>(work: () => A): A {
  const originals = CONSOLE_METHODS.map((name) => console[name]);
  CONSOLE_METHODS.forEach((name) => Reflect.set(console, name, () => {}));
  try {
    return work();
  } finally {
    CONSOLE_METHODS.forEach((name, i) => Reflect.set(console, name, originals[i]));
  }
}
