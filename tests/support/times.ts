// Scales the iterations of randomized and exhaustive tests.
import { isFullRun } from "./tiers.ts";

export { isFullRun };

/** The number of iterations: `all` with `RAFTFOLD_LONG=1`, otherwise `few`. */
export function times(all: number, few: number = Math.ceil(all / 10)): number {
  return isFullRun ? all : few;
}
