// The guard keeps a node from serving a state that is known to differ from what it had before, or from what a majority has.
// It is a fold like the protocol: a shell reports events, and executes the actions in order. Both shells use it.
//
// Under the policy `Stop`, it repairs nothing by itself, because a mark shows that two states differ, but not which of them is
// right. The node's snapshot and log stay as they are, so that the old code can still rebuild the old state. `repair.ts` has the
// other policy. The terms and the invariants are in docs/maintainers/integrity.md.
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../entry.ts";
import { O, pipe } from "../fp_ts.ts";
import { codeOf, formatChoice, isForCluster } from "./choice.ts";
import { isCheckable, isSameState, type Mark, markToCheck, sharePart, withMarks } from "./mark.ts";
import { comparableWith, differenceAmong, isInDoubt, isUndecidedAmong } from "./peers.ts";
import { type PeerDifference, type Verdict, verdictOf } from "./peers.ts";
import {
  allMarks,
  type Compare,
  decisiveMarks,
  type Guard,
  type GuardAction,
  type GuardEvent,
  type GuardStart,
  type GuardStep,
  isConfirmed,
  isVouching,
  NOTHING_STORED,
  type Refusal,
  type RepairPolicy,
  type Standing,
  STORE,
  type StoredGuard,
  type StoredRepair,
  type Tail,
  type Unverified,
} from "./guard_state.ts";
import { afterRepair, beginCopy, compareDigests, noteEdit, withDigest } from "./repair.ts";
import type { ReplayedReplies } from "./trail.ts";
import { consultWitnesses } from "./witnesses.ts";

export * from "./guard_state.ts";
export { WITNESS_PERIODS } from "./witnesses.ts";

/** A split stops a node only after this many periods between marks, so that every peer has learned of it by then. */
export const SPLIT_PERIODS = 3;

/** A node in doubt serves for this many periods, because the mark that confirms its state is usually on its way. */
export const DOUBT_PERIODS = 0.4;

/** After a split, a restarted node waits this many periods for a majority, which may need the restart of another node. */
export const RETRY_PERIODS = 60;

const SERVING: Standing = { type: "Serving" };
const SUSPENDED: Standing = { type: "Suspended", splitSince: O.none };
const NOTHING_HEARD: Pick<Guard, "doubtSince" | "reports" | "standing"> = {
  standing: SERVING,
  doubtSince: O.none,
  reports: new Map(),
};

/** Starts under the policy `Repair`. A stored state needs no replay, but a repair that a restart has interrupted continues. */
export function startRepairing(id: NodeId, stored: StoredRepair, awaitsConfirmation: boolean): GuardStep {
  const donors = O.toNullable(stored.doubt);
  const policy: RepairPolicy = {
    ...stored,
    type: "Repair",
    awaitsConfirmation,
    isUnconfirmed: awaitsConfirmation && donors?.length === 0,
    isDisputed: false,
    divergence: null,
    outvotedAt: -Infinity,
  };
  const guard: Guard = { ...NOTHING_STORED, ...NOTHING_HEARD, id, cluster: "", policy, choice: O.none, lastReplied: 0 };
  return [guard, donors === null || donors.length === 0 ? [] : [{ type: "Repair", donors, divergence: O.none }]];
}

/** Starts under the policy `Stop`. */
export function startGuard(stored: StoredGuard, start: GuardStart): GuardStep {
  const { cluster, commit, id, lastReplied } = start;
  const choice = pipe(start.choice, O.filter((given) => isForCluster(given, cluster)));
  const guard: Guard = { ...stored, ...NOTHING_HEARD, id, cluster, policy: { type: "Stop" }, choice, lastReplied };
  const donor = donorOf(guard);
  if (donor !== null) {
    // An empty node has nothing to replace. It gets the chosen state from the leader.
    if (commit === 0) return [startOver(guard), [STORE]];
    return [{ ...guard, standing: { type: "Copying", donor } }, []];
  }
  const verdict = O.toNullable(stored.verdict);
  if (verdict === null) return [{ ...guard, marks: [], standing: firstStanding(stored.marks, start) }, []];
  // Corrected code may reach the majority's mark, or one side of a split, unless a snapshot has fixed the node's own side.
  const mark = verdict.type === "Outvoted" ? verdict.mark : verdict.sides?.find(({ index }) => index > start.applied);
  if (mark === undefined || !isCheckable(mark, start)) return refuseUnlessChosen(guard, verdict);
  // The stored replies are those of the wrong state, so they are not checked.
  return [{ ...guard, marks: [], standing: checking(mark, start, SERVING) }, []];
}

/** The node whose state this node has yet to copy, because of a choice that it has not obeyed. */
function donorOf({ choice, id, obeyed }: Guard): NodeId | null {
  if (O.isNone(choice) || formatChoice(choice.value) === obeyed) return null;
  return choice.value.node === id ? null : choice.value.node;
}

/** A node without a verdict first checks one of its marks, and then replays the tail that follows that mark. */
function firstStanding(marks: readonly Mark[], start: GuardStart): Standing {
  const mark = markToCheck(marks, start);
  const tail: Tail = { first: (mark?.index ?? start.applied) + 1, last: start.lastReplied };
  const next: Standing = tail.first > tail.last ? SERVING : { type: "Replaying", tail };
  return mark === null ? next : checking(mark, start, next);
}

function checking(mark: Mark, { applied }: GuardStart, next: Standing): Standing {
  return { type: "Checking", first: applied + 1, mark, next };
}

export function stepGuard(guard: Guard, event: GuardEvent): GuardStep {
  const { policy, standing } = guard;
  if (standing.type === "Refused") return [guard, []];
  if (event.type === "Heard") return [{ ...guard, reports: new Map(guard.reports).set(event.from, event.report) }, []];
  if (policy.type === "Repair") return stepRepairing(guard, policy, event);
  switch (event.type) {
    case "Checked":
      return check(guard, event.hash);
    case "RepliesCompared":
      return afterReplies(guard, event.replies);
    case "Replayed":
      return endReplay(guard, event.hasOtherReplies);
    case "Marked":
      return addMark(guard, event.mark);
    case "Restored":
      return restore(guard, event.from);
    case "Compare":
      if (standing.type === "Unverified") return verify(guard, standing, event);
      return isVouching(guard) ? compare(withoutFormerMembers(guard, event), event) : [guard, []];
    case "Copying": // a replay rebuilds the state, so these three leave no trace
    case "Edited":
    case "Outvoted":
      return [guard, []];
  }
}

function stepRepairing(guard: Guard, policy: RepairPolicy, event: Exclude<GuardEvent, { type: "Heard" }>): GuardStep {
  switch (event.type) {
    case "Marked":
      return [{ ...guard, marks: withDigest(guard.marks, event.mark) }, []];
    case "Copying":
      return beginCopy(guard, policy, event.index);
    case "Edited":
      return noteEdit(guard, policy, event.voters);
    case "Outvoted":
      return [{ ...guard, policy: { ...policy, doubt: O.some(event.donors) } }, [STORE]];
    case "Restored":
      return afterRepair(guard, policy);
    case "Compare": {
      const [compared, actions] = compareDigests(withoutFormerMembers(guard, event), policy, event);
      const isDisputed = compared.policy.type === "Repair" && compared.policy.isDisputed;
      // A digest may take minutes, and a peer of another release has none to compare. Neither must stop the others.
      const awaited = event.voters.filter((voter) => !event.unreachable?.includes(voter));
      return [withStanding(compared, event, isDisputed, awaited), actions];
    }
    case "Checked": // nothing is replayed
    case "RepliesCompared":
    case "Replayed":
      return [guard, []];
  }
}

/** Any difference between this node and a peer, for an alarm. */
export function differenceOf(guard: Guard): PeerDifference | null {
  return differenceAmong(guard.id, allMarks(guard));
}

/** Whether some voters refuse requests until a further vote decides between their states. */
export function isUndecided(guard: Guard, voters: readonly NodeId[]): boolean {
  return isUndecidedAmong(allMarks(guard), voters);
}

/** The code that lets this node pass one refusal. It is the same at every start that ends in this refusal. */
export function codeFor({ cluster, id }: Pick<Guard, "cluster" | "id">, refusal: Refusal): string {
  return codeOf(cluster, `${id} ${evidenceOf(refusal)}`);
}

function evidenceOf(refusal: Refusal): string {
  switch (refusal.type) {
    case "Split":
      return `${refusal.index}`;
    case "RepliesDiffer":
      return `${refusal.tail.first} to ${refusal.tail.last}`;
    case "Outvoted":
    case "ReplayDiffers":
      return `${refusal.mark.index} ${refusal.mark.hash}`;
  }
}

function check(guard: Guard, hashed: Option<string>): GuardStep {
  if (guard.standing.type !== "Checking") return [guard, []];
  const { first, lacksKind, mark, next } = guard.standing;
  if (lacksKind) return checkOtherKind(guard, guard.standing, hashed);
  if (O.isNone(hashed)) return [{ ...guard, standing: { ...guard.standing, lacksKind: true } }, []];
  const hash = hashed.value;
  const verdict = O.toNullable(guard.verdict);
  if (verdict?.type === "Split") {
    const isSide = verdict.sides?.some((side) => isSameState(hash, side.hash));
    if (!isSide || isChosen(guard, verdict)) return refuseUnlessChosen(guard, verdict);
    // The verdict stays until a majority has this state.
    return [{ ...guard, marks: [{ ...mark, hash }], standing: SUSPENDED }, []];
  }
  if (!isSameState(hash, mark.hash)) {
    return refuseUnlessChosen(guard, verdict ?? { type: "ReplayDiffers", first, mark });
  }
  // This release may have changed one part of the hash, and the next release is compared with this one.
  const checked: Guard = { ...guard, marks: [{ ...mark, hash }], verdict: O.none, standing: next };
  return [checked, verdict !== null || hash !== mark.hash ? [STORE] : []];
}

/** Another kind of hash is no evidence of a change, but it cannot refute the peers either. So the replies are compared. */
function checkOtherKind(
  guard: Guard,
  standing: Extract<Standing, { type: "Checking" }>,
  hash: Option<string>,
): GuardStep {
  if (O.isSome(guard.verdict)) return refuseUnlessChosen(guard, guard.verdict.value);
  const { lastReplied } = guard;
  const { first, mark, next } = standing;
  const isReproduced = O.isSome(hash) && sharePart(hash.value, mark.hash);
  if (isReproduced || lastReplied < first) return [{ ...guard, standing: next }, []];
  const tail: Tail = { first, last: Math.max(lastReplied, mark.index), hasOtherMark: true };
  return [{ ...guard, standing: { type: "Replaying", tail } }, []];
}

/** Other replies count only if a second replay repeats them. */
function afterReplies(guard: Guard, replies: ReplayedReplies): GuardStep {
  if (guard.standing.type !== "Replaying" || replies !== "Changed") return endReplay(guard, false);
  return [{ ...guard, standing: { ...guard.standing, hasChangedReplies: true } }, []];
}

function endReplay(guard: Guard, hasOtherReplies: boolean): GuardStep {
  if (guard.standing.type !== "Replaying") return [guard, []];
  const { tail } = guard.standing;
  const refusal: Refusal = { type: "RepliesDiffer", tail };
  if (isChosen(guard, refusal)) return refuseUnlessChosen(guard, refusal);
  return [{ ...guard, standing: { type: "Unverified", tail, hasOtherReplies, marks: [], until: O.none } }, []];
}

function addMark(guard: Guard, mark: Mark): GuardStep {
  const { standing } = guard;
  if (standing.type === "Unverified") {
    return [{ ...guard, standing: { ...standing, marks: withMarks(standing.marks, [mark]) } }, []];
  }
  return isVouching(guard) ? [{ ...guard, marks: withMarks(guard.marks, [mark]) }, [STORE]] : [guard, []];
}

function isChosen(guard: Guard, refusal: Refusal): boolean {
  return pipe(guard.choice, O.exists(({ code, node }) => node === guard.id && code === codeFor(guard, refusal)));
}

function refuseUnlessChosen(guard: Guard, refusal: Refusal): GuardStep {
  // The snapshot fixes the chosen state, for the next start and for members that are added later.
  if (isChosen(guard, refusal)) return [startOver(guard), [{ type: "TakeSnapshot" }, STORE]];
  return [{ ...guard, standing: { type: "Refused", refusal } }, [{ type: "Stop", refusal }]];
}

function restore(guard: Guard, from: Option<NodeId>): GuardStep {
  const { standing } = guard;
  if (standing.type !== "Copying") return [{ ...startOver(guard), obeyed: guard.obeyed }, [STORE]];
  return O.toNullable(from) === standing.donor ? [startOver(guard), [STORE]] : [guard, []];
}

/** Forgets the history of the state, and notes that the choice has been obeyed. */
function startOver(guard: Guard): Guard {
  const obeyed = pipe(guard.choice, O.match(() => guard.obeyed, formatChoice));
  return { ...guard, ...NOTHING_STORED, obeyed, standing: SERVING, doubtSince: O.none };
}

function withoutFormerMembers(guard: Guard, { members }: Compare): Guard {
  return { ...guard, reports: new Map([...guard.reports].filter(([id]) => members.includes(id))) };
}

function compare(guard: Guard, event: Compare): GuardStep {
  const { now, periodMs, voters } = event;
  const verdict = verdictOf(guard.id, decisiveMarks(guard), voters);
  if (verdict === null && O.isSome(guard.verdict)) return retryAfterSplit(guard, guard.verdict.value, event);
  if (verdict === null) return [withoutVerdict(guard, event), []];
  if (verdict.type === "Outvoted") return stopWithVerdict(guard, verdict, []);
  const splitSince = guard.standing.type === "Suspended" ? guard.standing.splitSince : O.none;
  const since = O.toNullable(splitSince) ?? now;
  if (now - since >= SPLIT_PERIODS * periodMs) return stopAtSplit(guard, verdict.index);
  return [{ ...guard, standing: { type: "Suspended", splitSince: O.some(since) } }, []];
}

function stopAtSplit(guard: Guard, index: number): GuardStep {
  const sides = guard.marks.filter((own) => own.index === index)
    .flatMap((own) => [...comparableWith(own, decisiveMarks(guard)).values()]);
  const keeping = guard.marks.slice(-1).map((mark): GuardAction => ({ type: "KeepState", mark }));
  return stopWithVerdict(guard, { type: "Split", index, sides }, keeping);
}

/** A node that has replayed one side of an earlier split serves once a majority has its state. */
function retryAfterSplit(guard: Guard, split: Verdict, event: Compare): GuardStep {
  const { now, periodMs, voters } = event;
  if (isConfirmed(guard, voters)) return [withoutVerdict({ ...guard, verdict: O.none }, event), [STORE]];
  const since = O.toNullable(guard.doubtSince) ?? now;
  if (now - since >= RETRY_PERIODS * periodMs) return stopWithVerdict(guard, split, []);
  return [{ ...guard, doubtSince: O.some(since), standing: SUSPENDED }, []];
}

/** A peer that lacks this node's choice cannot stop it, but its state still counts against serving. */
function withoutVerdict(guard: Guard, event: Compare): Guard {
  return withStanding(guard, event, verdictOf(guard.id, allMarks(guard), event.voters) !== null, []);
}

/**
 * If only silent voters can decide, either side may be wrong, so both refuse requests. That costs no more than a verdict
 * would, because the side that is right has no quorum without them. Neither stops, so that a returning voter can decide.
 */
function withStanding(guard: Guard, event: Compare, isDisputed: boolean, awaited: readonly NodeId[]): Guard {
  const { now, periodMs, voters } = event;
  const hasDoubt = isInDoubt(guard.id, allMarks(guard), voters, awaited);
  const doubtSince = hasDoubt ? O.some(O.toNullable(guard.doubtSince) ?? now) : O.none;
  const isOverdue = pipe(doubtSince, O.exists((since) => now - since >= DOUBT_PERIODS * periodMs));
  return { ...guard, doubtSince, standing: isDisputed || isOverdue ? SUSPENDED : SERVING };
}

/** Ends the wait of an unverified node once the witnesses have decided. Without a witness, its own stored replies decide. */
function verify(guard: Guard, standing: Unverified, event: Compare): GuardStep {
  const finding = consultWitnesses(guard, standing, event);
  if (finding.type === "Waiting") return [{ ...guard, standing: { ...standing, until: O.some(finding.until) } }, []];
  if (finding.type === "Outvoted") return stopWithVerdict(guard, finding, []);
  if (finding.type === "NoWitness" && standing.hasOtherReplies) {
    return refuseUnlessChosen(guard, { type: "RepliesDiffer", tail: standing.tail });
  }
  return [{ ...guard, marks: withMarks(guard.marks, standing.marks), standing: SERVING }, [STORE]];
}

/** Stores the verdict and stops the node. The actions in `first` come before that. */
function stopWithVerdict(guard: Guard, refusal: Verdict, first: readonly GuardAction[]): GuardStep {
  const stopped: Guard = { ...guard, marks: [], verdict: O.some(refusal), standing: { type: "Refused", refusal } };
  return [stopped, [...first, STORE, { type: "Stop", refusal }]];
}
