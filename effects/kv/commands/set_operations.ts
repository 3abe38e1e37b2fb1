// The intersection, union and difference of collections, which the commands for sets and for sorted sets share. They
// run as `Steps`, which yield after each member, so that a large operation can be paused.
import type { Args, Collection } from "../engine/context.ts";
import type { Steps } from "../engine/steps.ts";
import { asLatin1 } from "../engine/words.ts";
import type { Pair } from "../store/pair.ts";
import { sortedIntegers } from "./members.ts";
import { atLeast, parseOptions } from "./parse.ts";

export type SetOperation = "inter" | "union" | "diff";

/** Parses `[LIMIT limit]`, where 0 means no limit. */
export function parseLimit(words: Args): number {
  let limit = 0;
  parseOptions(words, { limit: (word) => limit = atLeast(0, word, "LIMIT can't be negative") });
  return limit || Infinity;
}

/** Computes an intersection, union or difference of sets or sorted sets. It stops after `limit` members. */
export function* combineMembers(
  operation: SetOperation,
  sources: readonly Collection[],
  limit = Infinity,
): Steps<readonly Pair[]> {
  const { candidates, belongsToResult } = planOf(operation, sources);
  const result: Pair[] = [];
  for (const source of candidates) {
    for (const item of sortedIntegers(source) ?? source.tree.items()) {
      if (belongsToResult(item)) {
        source.chargeElements(1);
        result.push(item);
        if (result.length >= limit) return result;
      }
      yield;
    }
  }
  return result;
}

/** How to compute a set operation: visit the members of the `candidates`, and keep those that pass the test. */
interface Plan {
  readonly candidates: readonly Collection[];
  readonly belongsToResult: (item: Pair) => boolean;
}

function planOf(operation: SetOperation, sources: readonly Collection[]): Plan {
  switch (operation) {
    case "inter": {
      const [smallest, ...others] = sources.toSorted((a, b) => a.size - b.size);
      const isInAll = ({ key }: Pair): boolean => others.every(({ tree }) => tree.get(key) !== undefined);
      return { candidates: [smallest], belongsToResult: isInAll };
    }
    case "diff": {
      const [first, ...others] = sources;
      const isInNone = ({ key }: Pair): boolean => others.every(({ tree }) => tree.get(key) === undefined);
      return { candidates: [first], belongsToResult: isInNone };
    }
    case "union":
      return { candidates: sources, belongsToResult: firstOccurrences() };
  }
}

/** Returns a test that each member passes only once. */
function firstOccurrences(): (item: Pair) => boolean {
  const seen = new Set<string>();
  return ({ key }) => {
    const sizeBefore = seen.size;
    seen.add(asLatin1(key));
    return seen.size > sizeBefore;
  };
}
