// An offline stand-in for the part of `jsr:@std/testing/mock` that the tests use.

// deno-lint-ignore-file no-explicit-any
import { assertEquals } from "../assert/mod.ts";

/** A function that records its calls. */
export interface Spy<Self = any, Args extends unknown[] = any[], Return = any> {
  (this: Self, ...args: Args): Return;
  calls: { args: Args; returned?: Return }[];
}

/** A spy that replaces a method until it is restored or disposed. */
export type Stub<Self = any, Args extends unknown[] = any[], Return = any> =
  & Spy<Self, Args, Return>
  & Disposable
  & { restore(): void };

type ArgsOf<F> = F extends (...args: infer Args) => unknown ? Args : unknown[];
type ReturnOf<F> = F extends (...args: any[]) => infer Return ? Return : unknown;

/** Records the calls of a function or method without changing its behavior. */
export function spy<Args extends unknown[] = any[], Return = undefined>(
  fn?: (...args: Args) => Return,
): Spy<any, Args, Return>;
export function spy<Self, Key extends keyof Self>(
  self: Self,
  key: Key,
): Stub<Self, ArgsOf<Self[Key]>, ReturnOf<Self[Key]>>;
export function spy(target?: any, key?: PropertyKey): Spy {
  if (key !== undefined) return stub(target, key, target[key]);
  const calls: Spy["calls"] = [];
  return Object.assign(function (this: unknown, ...args: unknown[]) {
    const call: Spy["calls"][number] = { args };
    calls.push(call);
    return call.returned = target?.apply(this, args);
  }, { calls });
}

/** Replaces a method and records its calls. */
export function stub<Self, Key extends keyof Self>(
  self: Self,
  key: Key,
  fn?: (this: Self, ...args: ArgsOf<Self[Key]>) => ReturnOf<Self[Key]>,
): Stub<Self, ArgsOf<Self[Key]>, ReturnOf<Self[Key]>> {
  const original = Object.getOwnPropertyDescriptor(self, key);
  const restore = (): void => {
    if (original === undefined) delete self[key];
    else Object.defineProperty(self, key, original);
  };
  const value = Object.assign(spy(fn), { restore, [Symbol.dispose]: restore });
  Object.defineProperty(self, key, { configurable: true, writable: true, value });
  return value;
}

/** Asserts the number of calls. */
export function assertSpyCalls(spied: Spy<any, any, any>, expected: number): void {
  assertEquals(spied.calls.length, expected, "unexpected number of calls");
}
