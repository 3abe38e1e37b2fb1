// Keeps a job's fence rising after a second cluster, or an old copy of a sole voter, has run the job too. A *fence* is
// the fencing token that a job gets for each run. It is derived from the term.
//
// Suppose that a second cluster has run the job with fence 90, and is then shut down. A database that has seen 90 would
// refuse this cluster's fence 12 for ever. So this cluster stores a minimum term when it meets the other one. The next
// process that joins starts with that term, which raises the term of the whole cluster. Waiting for that join avoids an
// election while both clusters still run.
import type { Action, FormingStep } from "./action.ts";
import type { View } from "./node_view.ts";
import type { Answered } from "./probe.ts";
import type { Running } from "./state.ts";

/** A fence is up to twice the term, and must remain a safe integer. */
export const MAX_TERM = 2 ** 51;

/** Requires a term above all that the peer's cluster may have used. A term may be derived from a date in milliseconds. */
export function requireTermAboveRival(state: Running, view: View, { answer: { standing } }: Answered): FormingStep {
  if (standing === undefined || !state.rivals.has(standing.clusterId)) return [state, []];
  const { foundedAt, restoredAt = 0, term = 0 } = standing;
  return requireTerm(state, view, Math.ceil(Math.max(foundedAt, restoredAt, term)) + 1);
}

/** Stores `minTerm` if it raises the minimum. A node without a job, which is not `isProgram`, needs none. */
export function requireTerm(state: Running, { terms }: View, minTerm: number): FormingStep {
  const isHigher = terms !== undefined && minTerm > Math.max(terms.current, terms.min) && minTerm < MAX_TERM;
  return [state, state.config.isProgram && isHigher ? [{ type: "Store", stored: { minTerm } }] : []];
}

/** The term that a joining process must bring, until the cluster has reached it. */
export function requiredTerm({ terms }: View): number | undefined {
  return terms !== undefined && terms.current < terms.min ? terms.min : undefined;
}

/** Makes a joining process raise its term, if the `members` require a term that none of them has reached yet. */
export function raiseTermFor(members: readonly Answered[]): readonly Action[] {
  const minTerm = Math.max(0, ...members.map(({ answer }) => answer.minTerm ?? 0));
  const term = Math.max(0, ...members.map(({ answer }) => answer.standing?.term ?? 0));
  return term < minTerm ? [{ type: "RaiseTerm", minTerm }] : [];
}
