// Keeps a job's fence rising after a second cluster, or an old copy of a sole voter, has run the job too.
//
// A fence is derived from the term. The other cluster may have given out higher fences, and a resource that has seen one would
// refuse this cluster's job for ever. Its processes forget their fences when the operator empties them. So this cluster stores
// a minimum term when it meets them, and the next process that joins raises the term to it. Waiting for that join avoids an
// election while the conflict still lasts.
import type { Action, FormingStep } from "./action.ts";
import type { View } from "./observation.ts";
import type { Answered } from "./probe.ts";
import type { Running } from "./state.ts";

/** A fence is up to twice the term, and must remain a safe integer. */
export const MAX_TERM = 2 ** 51;

/** Requires a term above all fences of a rival cluster. They count from its founding, its restore or its term. */
export function outrankCluster(state: Running, view: View, { answer: { standing } }: Answered): FormingStep {
  if (standing === undefined || !state.rivals.has(standing.clusterId)) return [state, []];
  const { foundedAt, restoredAt = 0, term = 0 } = standing;
  return requireTerm(state, view, Math.ceil(Math.max(foundedAt, restoredAt, term)) + 1);
}

/** Stores `minTerm` if it raises the minimum. Only the nodes of a program have jobs. */
export function requireTerm(state: Running, { terms }: View, minTerm: number): FormingStep {
  const isHigher = terms !== undefined && minTerm > Math.max(terms.current, terms.min) && minTerm < MAX_TERM;
  return [state, state.config.isProgram && isHigher ? [{ type: "Store", stored: { minTerm } }] : []];
}

/** The term that a joining process must bring, until the cluster has reached it. */
export function requiredTerm({ terms }: View): number | undefined {
  return terms !== undefined && terms.current < terms.min ? terms.min : undefined;
}

/** The action of a joining process. The highest term of any member counts, so one that merely lags causes no election. */
export function raiseTermFor(members: readonly Answered[]): readonly Action[] {
  const minTerm = Math.max(0, ...members.map(({ answer }) => answer.minTerm ?? 0));
  const term = Math.max(0, ...members.map(({ answer }) => answer.standing?.term ?? 0));
  return term < minTerm ? [{ type: "RaiseTerm", minTerm }] : [];
}
