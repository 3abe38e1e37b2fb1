// Tests of values from callers without type checking. They are apart from types.ts, which `/host` does not need to load.

export type Guard = (value: unknown) => boolean;

export const isFunction: Guard = (value) => typeof value === "function";

export function hasMethod(name: string): Guard {
  return (value) => isFunction(Object(value)[name]);
}
