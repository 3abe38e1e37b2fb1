// Runtime checks of values that come from callers without type checking. They are not in `types.ts`, so that the entry
// point `/host` can use them without loading that file.

export type Guard = (value: unknown) => boolean;

export const isFunction: Guard = (value) => typeof value === "function";

export function hasMethod(name: string): Guard {
  return (value) => isFunction(Object(value)[name]);
}
