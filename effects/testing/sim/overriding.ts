/**
 * Replaces some members of `target`. Unlike a spread, it forwards getters, optional hooks and the methods of a class, which
 * keep their receiver.
 */
export function overriding<A extends object>(target: A, overrides: Partial<A>): A {
  // The proxy's own target is a copy, in case `target` is frozen.
  return new Proxy({ ...target }, {
    get(_, name) {
      if (Object.hasOwn(overrides, name)) return Reflect.get(overrides, name);
      const member: unknown = Reflect.get(target, name);
      return typeof member === "function" ? member.bind(target) : member;
    },
  });
}
