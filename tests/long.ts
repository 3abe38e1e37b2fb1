/**
 * Long tests run only with `RAFTFOLD_LONG=1`, which `deno task test:long` sets.
 *
 * @module
 */
import { isLongRun } from "./guard.ts";
import { isGranted } from "./permissions.ts";

/** Whether this run includes the long tests. */
export const isThorough: boolean = isLongRun;

/** Registers a test that takes more than a second and may need any permission. A shorter test should cover the same behavior. */
export const longTest: (name: string, fn: (t: Deno.TestContext) => void | Promise<void>) => void =
  isThorough && isGranted("read", "write", "run", "env", "net") ? Deno.test : Deno.test.ignore;

/** The number of iterations: `all` in a long run, otherwise `few`. */
export function times(all: number, few: number = Math.ceil(all / 10)): number {
  return isThorough ? all : few;
}
