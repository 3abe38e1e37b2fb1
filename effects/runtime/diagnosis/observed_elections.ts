// Reconstructs elections and leadership transfers from the observations of several nodes. In an observation, `by` is
// the observing node, and `before` the previous leader. A *nomination* is a leader's request that a voter take over,
// which it sends when it has lost its quorum.
import type { Cause } from "../findings/finding.ts";
import { groupBy } from "../../base/group_by.ts";
import type { Election } from "./evidence.ts";
import { type NodeReport, tieBreakersIn } from "./node_report.ts";
import { overlaps } from "./span.ts";
import { type Context, DEFAULT_TIMEOUT_MS, followsStall, type NodeObservation, select } from "./node_observations.ts";

/** The time from a nomination to the election of the nominee. */
const NOMINATION_MS = 250;

/** Combines the observations of each term into one election, at the time of the earliest. */
export function electionsIn(entries: readonly NodeObservation[]): readonly Election[] {
  const byTerm = groupBy(select(entries, "Elected"), ({ term }) => term);
  return Array.from(byTerm.values(), (observations) => {
    const [{ from: at, leader: node, term }] = observations;
    const before = observations.find((other) => other.before !== null)?.before ?? null;
    const moveReason = observations.find((other) => other.moveReason !== undefined)?.moveReason;
    const isTimeUnknown = observations.every((other) => isLearnedLate(other, entries));
    return { node, term, at, before, moveReason, ...isTimeUnknown && { isTimeUnknown } };
  });
}

/**
 * Whether the observer may have learned of an election long after it, because it was stalled or could not hear the
 * winner. For example, a leader is paused for 20 s and replaced after 2 s. It records the election 18 s late.
 */
function isLearnedLate(election: NodeObservation<"Elected">, entries: readonly NodeObservation[]): boolean {
  const { by, leader } = election;
  if (by === leader) return false;
  const silences = select(entries, "Unreachable").filter((other) => other.by === by && other.peer === leader);
  return followsStall(election, entries) || silences.some((other) => overlaps(other, election, DEFAULT_TIMEOUT_MS));
}

/** The leadership transfer that an observed election shows, or null. */
export function transferIn(election: NodeObservation<"Elected">, { entries, reports }: Context): Cause | null {
  const { before, by, handedOver } = election;
  if (before === null) return null;
  if (handedOver === null && isPassedOn(election, entries, reports)) {
    return { type: "HandedOver", from: before, to: election.leader };
  }
  if (!handedOver) return null;

  // A leader that loses its quorum nominates a voter that it no longer hears, and that is no transfer.
  const isNomination = select(entries, "Unreachable").some((silence) =>
    silence.by === before && silence.peer === by && silence.from < election.from &&
    overlaps(silence, election, NOMINATION_MS)
  );
  if (isNomination) return null;
  const transfer = { type: "HandedOver", from: before, to: by } as const;
  const mayBeNomination = election.moveReason === undefined && !reports.some(({ id }) => id === before);
  return mayBeNomination ? { ...transfer, mayBeNomination } : transfer;
}

/**
 * Only the winner of an election knows that it was a transfer, and it forgets that when it restarts. A tie-breaker that
 * sees its successor before anyone could have timed out has passed leadership on itself.
 */
function isPassedOn(
  { before, by, from, term }: NodeObservation<"Elected">,
  entries: readonly NodeObservation[],
  reports: readonly NodeReport[],
): boolean {
  if (by !== before || !tieBreakersIn(reports).includes(by)) return false;
  const wins = select(entries, "Elected").filter(({ handedOver }) => handedOver !== null);
  const timeoutMs = reports.find(({ id }) => id === by)?.timing?.electionMs ?? DEFAULT_TIMEOUT_MS;
  return !wins.some((win) => win.term === term) &&
    wins.some((win) => win.by === by && win.term === term - 1 && from - win.from < timeoutMs);
}
