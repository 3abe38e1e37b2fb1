// Shortens a list while a predicate still holds, by delta debugging (ddmin; Zeller, "Yesterday, my program worked.
// Today, it does not. Why?").
import { partsOf } from "../../base/parts_of.ts";

export { partsOf };

/** Options for minimizing. */
export interface MinimizeOptions {
  /** The maximum number of candidates to try. Default: no limit. */
  readonly tries?: number;
  /** Called after each attempt with the number of attempts and the shortest length so far. */
  readonly tried?: (tries: number, length: number) => void;
}

/** A budget of attempts that several searches can share. */
export class Tries {
  /** The number of attempts so far. */
  count = 0;
  readonly #limit: number;
  readonly #tried: MinimizeOptions["tried"];

  /** Without options there is no limit. */
  constructor({ tries = Infinity, tried }: MinimizeOptions = {}) {
    this.#limit = tries;
    this.#tried = tried;
  }

  /** Whether the budget is exhausted. */
  get over(): boolean {
    return this.count >= this.#limit;
  }

  /** Counts an attempt, or a costly one as `weight` attempts. `length` is that of the shortest list so far. */
  take(length: number, weight = 1): void {
    this.count += Math.max(1, Math.min(weight, this.#limit - this.count));
    this.#tried?.(this.count, length);
  }
}

/**
 * Returns a subsequence of `list` for which `holds` is true, and from which no single element can be removed (unless
 * the attempts run out). `holds` must be true for `list`.
 */
export function minimize<A>(
  list: readonly A[],
  holds: (part: readonly A[]) => boolean,
  options: MinimizeOptions | Tries = {},
): readonly A[] {
  return minimizeWith(list, (part) => holds(part) ? part : null, options);
}

/** Like {@linkcode minimize}, but `attempt` returns the part of a candidate that suffices, or null to reject it. */
export function minimizeWith<A>(
  list: readonly A[],
  attempt: (part: readonly A[]) => readonly A[] | null,
  options: MinimizeOptions | Tries = {},
): readonly A[] {
  const tries = options instanceof Tries ? options : new Tries(options);
  let best = list;
  // A removal can make earlier parts removable, so the passes repeat until one removes nothing.
  let previousLength = Infinity;
  while (best.length < previousLength) {
    previousLength = best.length;
    const candidates = partsOf(best);
    let next = candidates.next();
    while (!next.done && !tries.over) {
      tries.take(best.length);
      const accepted = attempt(next.value);
      best = accepted ?? best;
      next = candidates.next(accepted);
    }
  }
  return best;
}
