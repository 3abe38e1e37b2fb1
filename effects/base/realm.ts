// Jest runs a test and its imports in a realm of their own, while Node's modules and `structuredClone` return errors,
// promises and maps of the main realm. `instanceof` is false for those.

interface BuiltInClass<Instance> {
  new (...args: never[]): unknown;
  readonly prototype: Instance;
}

/** Like `value instanceof type` for a built-in class, but also true for an instance from another realm. */
export function isInstance<Instance>(value: unknown, type: BuiltInClass<Instance>): value is Instance {
  return value instanceof type ||
    (typeof value === "object" && value !== null && !(value instanceof Object) && inheritsFrom(value, type.name));
}

function inheritsFrom(value: object, className: string): boolean {
  const prototype: object | null = Object.getPrototypeOf(value);
  return prototype !== null && (prototype.constructor?.name === className || inheritsFrom(prototype, className));
}
