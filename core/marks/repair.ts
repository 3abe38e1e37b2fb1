// The guard's policy for a state that is stored, and not rebuilt by a replay: an outvoted node gets a peer's state instead of
// stopping. The terms and the invariants are in docs/maintainers/integrity.md.
import type { NodeId } from "../entry.ts";
import { O } from "../fp_ts.ts";
import {
  type Compare,
  comparisonsOf,
  type Guard,
  type GuardAction,
  type GuardReport,
  type GuardStep,
  isConfirmed,
  type RepairPolicy,
  reportOf,
  STORE,
} from "./guard_state.ts";
import type { Mark } from "./mark.ts";
import { byIndex, type Divergence, groupsOf, tallyVotes, type Votes } from "./peers.ts";

/** A digest may take a minute, so a node keeps more of them than of other marks. */
const MAX_DIGESTS = 32;

/** A replica that is outvoted again this soon has a machine that is not deterministic, which no repair can fix. */
export const REPAIR_COOLDOWN_MS: number = 60 * 60_000;

/** An idle state is hashed again at the same index, because its storage may have changed it. The later hash counts. */
export function withDigest(marks: readonly Mark[], mark: Mark): readonly Mark[] {
  return [...marks.filter(({ index }) => index !== mark.index), mark]
    .toSorted((a, b) => a.index - b.index)
    .slice(-MAX_DIGESTS);
}

/** A peer's snapshot is about to replace the state, which then shares any fault of that peer. */
export function beginCopy(guard: Guard, policy: RepairPolicy, index: number): GuardStep {
  return [{ ...guard, marks: [], policy: { ...policy, copiedAt: Math.max(index, policy.copiedAt) } }, [STORE]];
}

/** No earlier digest says anything about a state that another program has written to. It also explains a second repair. */
export function noteEdit(guard: Guard, policy: RepairPolicy, voters: readonly NodeId[]): GuardStep {
  const isAlone = voters.length === 1 && voters[0] === guard.id;
  const isUnconfirmed = policy.isUnconfirmed || (policy.awaitsConfirmation && !isAlone);
  const edited: RepairPolicy = { ...policy, isUnconfirmed, outvotedAt: -Infinity };
  return withSuspicion({ ...guard, marks: [], policy: edited }, edited, []);
}

/** A stored state outlasts a restart, and so must a doubt about it. */
function withSuspicion(guard: Guard, policy: RepairPolicy, actions: readonly GuardAction[]): GuardStep {
  const { awaitsConfirmation, doubt, isDisputed, isUnconfirmed } = policy;
  const isDecided = isDisputed || O.exists(isNotEmpty)(doubt);
  if (!awaitsConfirmation || isDecided || isUnconfirmed === O.isSome(doubt)) return [guard, actions];
  return [{ ...guard, policy: { ...policy, doubt: isUnconfirmed ? O.some([]) : O.none } }, [STORE]];
}

function isNotEmpty(donors: readonly NodeId[]): boolean {
  return donors.length > 0;
}

export function afterRepair(guard: Guard, policy: RepairPolicy): GuardStep {
  const cleared: RepairPolicy = { ...policy, divergence: null, doubt: O.none, isDisputed: false, isUnconfirmed: false };
  return [{ ...guard, marks: [], policy: cleared, doubtSince: O.none, standing: { type: "Serving" } }, [STORE]];
}

/** Draws all conclusions from the reports, except for the standing. */
export function compareDigests(guard: Guard, before: RepairPolicy, event: Compare): GuardStep {
  const { isReplacing = false, now, outgoing = [], unreachable = [], voters } = event;
  // Only a peer that still answers can be a donor, or show that a difference has ended.
  const reports = new Map([...guard.reports].filter(([id]) => !unreachable.includes(id))).set(
    guard.id,
    reportOf(guard),
  );
  const agreedAt = lastAgreement(reports, [guard.id, ...voters, ...outgoing]);
  const found = findDivergence(reports, voters, agreedAt);
  // A copy counts again once all voters have had its state. Its earlier digests must not count, so they are dropped.
  const endsCopy = before.copiedAt > 0 && agreedAt >= before.copiedAt && !isReplacing;
  const marks = endsCopy ? guard.marks.filter(({ index }) => index >= agreedAt) : guard.marks;
  const policy: RepairPolicy = {
    ...before,
    copiedAt: endsCopy ? 0 : before.copiedAt,
    // The first index stays while the same nodes differ, so that the alarm stays one ongoing problem.
    divergence: sidesOf(found) === sidesOf(before.divergence) ? before.divergence : found,
    isDisputed: isDisputed(guard, before.isDisputed, voters),
    isUnconfirmed: before.isUnconfirmed && !isConfirmed(guard, voters),
  };
  const isOutvoted = found !== null && found.majority.length > 0 && found.differing.includes(guard.id);
  if (!isOutvoted || isReplacing || now - before.outvotedAt < REPAIR_COOLDOWN_MS) {
    return withSuspicion({ ...guard, marks, policy }, policy, endsCopy ? [STORE] : []);
  }
  const repair: GuardAction = { type: "Repair", donors: found.majority, divergence: O.some(found) };
  return [{ ...guard, marks, policy: { ...policy, doubt: O.some(found.majority), outvotedAt: now } }, [STORE, repair]];
}

/** A digest covers the whole state, so the latest index at which anything is decided counts. Copies count too. */
function isDisputed(guard: Guard, wasDisputed: boolean, voters: readonly NodeId[]): boolean {
  const comparisons = comparisonsOf(guard);
  const decided = comparisons.map(([, votes]) => tallyVotes(votes.get(guard.id) ?? "", votes, voters).type)
    .find((type) => type !== "Open");
  if (decided !== undefined) return decided !== "Confirmed";
  return wasDisputed && comparisons.some(([, votes]) => groupsOf(votes).length > 1);
}

/** Finds the latest index after `settledAt` at which replicas differ, preferring one at which a majority agrees. */
export function findDivergence(
  reports: ReadonlyMap<NodeId, GuardReport>,
  voters: readonly NodeId[],
  settledAt: number,
): Divergence | null {
  const copies = [...reports].filter(([, { isCopy }]) => isCopy).map(([id]) => id);
  const isWitness = (id: NodeId): boolean => voters.includes(id) && !copies.includes(id);
  const divergences = votesIn(reports).flatMap(([index, digests]): readonly Divergence[] => {
    const groups = groupsOf(digests);
    if (groups.length === 1 || index <= settledAt) return [];
    const majority = groups.find((group) => 2 * group.filter(isWitness).length > voters.length) ?? [];
    return [{
      index,
      digests,
      majority,
      copies,
      differing: [...digests.keys()].filter((id) => !majority.includes(id)),
    }];
  });
  return divergences.find(({ majority }) => majority.length > 0) ?? divergences.at(0) ?? null;
}

/** The latest index at which all of `required` have a digest and no node has a different one, or -1. */
function lastAgreement(reports: ReadonlyMap<NodeId, GuardReport>, required: readonly NodeId[]): number {
  const agreed = votesIn(reports).find(([, digests]) =>
    required.every((id) => digests.has(id)) && groupsOf(digests).length === 1
  );
  return agreed?.[0] ?? -1;
}

function votesIn(reports: ReadonlyMap<NodeId, GuardReport>): readonly (readonly [number, Votes])[] {
  return byIndex(
    new Map([...reports].map(([id, { marks }]) => [id, new Map(marks.map((one) => [one.index, one.hash]))])),
  );
}

function sidesOf(divergence: Divergence | null): string {
  return `${divergence?.differing}/${divergence?.majority}`;
}
