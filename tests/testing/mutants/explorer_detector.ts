// Runs a model checker detector.
import { explore } from "../../../effects/testing/explore/explore.ts";
import type { Exploration, Found } from "./detector.ts";

/** Explores until an invariant is violated or a goal proves unreachable. */
export async function runDetector({ bounds, keepUseless, limit, recovery }: Exploration): Promise<Found> {
  const { counterexample, exhausted, goals, states: count } = await explore(bounds, {
    maxStates: limit,
    keepUseless,
    recovery,
  });
  if (counterexample !== null) return { check: counterexample.check, sentence: counterexample.sentence, count };
  const missed = exhausted ? goals.find(({ trace }) => trace === null) : undefined;
  return missed === undefined
    ? { check: null, sentence: "", count }
    : { check: "Goals are in reach", sentence: `not so that ${missed.name}`, count };
}
