// Reads objects that users pass in, which may have fields of their own with the same names as our later additions.

/** Returns the value to use for a member, or undefined if the value is the user's own field. */
export type MemberFilter = (value: unknown) => unknown;

export const method: MemberFilter = (value) => typeof value === "function" ? value : undefined;

/** Accepts an object that has the method `name`. */
export function objectWith(name: string): MemberFilter {
  return (value) => method(Object(value)[name]) && value;
}

/** Returns `object` itself if no member collides, and otherwise a live view of it without the colliding fields. */
export function withoutCollisions<A extends object>(object: A, filters: Readonly<Record<string, MemberFilter>>): A {
  const isInstance = Object.getPrototypeOf(object) !== Object.prototype;
  const collides = ([name, filter]: [string, MemberFilter]): boolean => {
    const value = Reflect.get(object, name);
    // A class declares its fields before it assigns them.
    return value === undefined ? isInstance && name in object : filter(value) !== value;
  };
  if (!Object.entries(filters).some(collides)) return object;
  // The target is empty, because a proxy must report the true fields of a frozen target.
  return new Proxy({} as A, {
    get(_, name) {
      const own = Reflect.get(object, name);
      const value = typeof name === "string" && Object.hasOwn(filters, name) ? filters[name](own) : own;
      return typeof value === "function" ? value.bind(object) : value;
    },
  });
}
