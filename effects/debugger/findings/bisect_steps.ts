// Finds the step at which a condition on a node's state begins to hold.
import { countUpTo } from "../../base/collections/binary_search.ts";

/** The first of `steps` for which `holds` is true, given that it then stays true. Bisects, because each test replays. */
export function firstStepFrom(steps: readonly number[], holds: (step: number) => boolean): number | undefined {
  // The results, as numbers, are sorted: zeros and then ones. So the number of zeros is the position of the first one.
  const countBefore = countUpTo(steps.length, (i) => holds(steps[i]) ? 1 : 0, 0);
  return steps.at(countBefore);
}
