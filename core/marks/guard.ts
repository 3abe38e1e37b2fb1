// The guard keeps a node from serving a state that is known to differ from what it had before, or from what a majority has.
// It is a fold like the protocol: a shell reports events, and executes the actions in order. Both shells use it.
//
// A mark shows that two states differ, but not which of them is right. So the guard repairs nothing by itself. It stops
// the node, whose snapshot and log stay as they are, so that the old code can still rebuild the old state.
//
// A *mark* is a hash of the state at a log index (`mark.ts`). A *verdict* is the proof, from the peers' marks, that this node is
// outvoted or that no state has a majority (`peers.ts`). A *choice* is an operator's order to keep the state of one node, the
// *donor* (`choice.ts`). The *trail* is the stored hashes of the node's last replies.
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../entry.ts";
import { O, pipe } from "../fp_ts.ts";
import { type Choice, codeOf, formatChoice, isForCluster } from "./choice.ts";
import { isCheckable, isSameState, type Mark, marksToStore, markToCheck, withMarks } from "./mark.ts";
import type { ReplayStart } from "./mark.ts";
import { comparableWith, type Comparison, comparisonsAmong, differenceAmong, isInDoubt, verdictOf } from "./peers.ts";
import type { PeerDifference, Verdict } from "./peers.ts";

/** A split stops a node only after this many periods between marks, so that every peer has learned of it by then. */
export const SPLIT_PERIODS = 3;

/** A node in doubt serves for this many periods, because the mark that confirms its state is usually on its way. */
export const DOUBT_PERIODS = 0.4;

/** Without a witness, other replies stop a killed node. So it waits this many periods for one, which may acquit it. */
export const WITNESS_PERIODS = 2;

/** What a node keeps across restarts. */
export interface StoredGuard {
  readonly marks: readonly Mark[];
  /** It replaces the marks, so that a restart cannot forget it. */
  readonly verdict: Option<Verdict>;
  /** The last choice that this node has obeyed, or "". */
  readonly obeyed: string;
}

export const NOTHING_STORED: StoredGuard = { marks: [], verdict: O.none, obeyed: "" };

/** What a node tells its peers. */
export interface GuardReport {
  readonly marks: readonly Mark[];
  /** The choice with which it was started, or "". */
  readonly choice: string;
}

/** Why a node stops. */
export type Refusal =
  | Verdict
  /** The replay from entry `first` has not reproduced the node's own `mark`. */
  | { readonly type: "ReplayDiffers"; readonly first: number; readonly mark: Mark }
  /** The replay of the tail has given other replies than before, and no peer has confirmed the state. */
  | { readonly type: "RepliesDiffer"; readonly tail: Tail };

/** The entries that a killed node has applied after its last mark or snapshot. */
export interface Tail {
  readonly first: number;
  readonly last: number;
}

/** A killed node has replayed its tail. It holds its replies back until a *witness*, a voter that kept running, has decided. */
export interface Unverified {
  readonly type: "Unverified";
  readonly tail: Tail;
  readonly hasOtherReplies: boolean;
  /** The marks since then. They are neither stored nor reported, so that killed nodes cannot confirm each other. */
  readonly marks: readonly Mark[];
  /** When it stops waiting for a witness. The first comparison sets this. */
  readonly until: Option<number>;
}

/** What the node may do now. A start passes through the first three that apply, in this order. */
export type Standing =
  /** The replay from entry `first` has yet to reach `mark`. The node answers nothing. */
  | { readonly type: "Checking"; readonly first: number; readonly mark: Mark; readonly next: Standing }
  /** The replay has yet to reach the end of the tail. The node answers nothing. */
  | { readonly type: "Replaying"; readonly tail: Tail }
  | Unverified
  /** The node answers nothing until it has the state of `donor`. */
  | { readonly type: "Copying"; readonly donor: NodeId }
  | { readonly type: "Serving" }
  /** The node refuses requests, but it keeps running, because its peers still need it. */
  | { readonly type: "Suspended"; readonly splitSince: Option<number> }
  | { readonly type: "Refused"; readonly refusal: Refusal };

export interface Guard extends StoredGuard {
  readonly id: NodeId;
  /** A name that all members of the cluster share. */
  readonly cluster: string;
  readonly choice: Option<Choice>;
  readonly standing: Standing;
  /** Since when a voter has another state, without a majority on this node's side. */
  readonly doubtSince: Option<number>;
  /** The last report of each member. It outlasts the connection, because a peer that has stopped is still a witness. */
  readonly reports: ReadonlyMap<NodeId, GuardReport>;
}

export type GuardEvent =
  /** The replay has reached the mark. A state that cannot be hashed in that way has no `hash`. */
  | { readonly type: "Checked"; readonly hash: Option<string> }
  /** The replay has reached the end of the tail. Replies that a second replay does not repeat do not count as other ones. */
  | { readonly type: "Replayed"; readonly hasOtherReplies: boolean }
  | { readonly type: "Marked"; readonly mark: Mark }
  /** A peer's snapshot has replaced the state. `from` is set if this node has asked for it. */
  | { readonly type: "Restored"; readonly from: Option<NodeId> }
  | { readonly type: "Heard"; readonly from: NodeId; readonly report: GuardReport }
  /** Follows each mark and report, and recurs while `isWaiting`. `periodMs` is the usual time between marks. */
  | {
    readonly type: "Compare";
    readonly members: readonly NodeId[];
    readonly voters: readonly NodeId[];
    readonly now: number;
    readonly periodMs: number;
    /** How long a witness may take to report a mark. The wait begins anew while this node `isHashing` for that comparison. */
    readonly waitMs: number;
    readonly isHashing: boolean;
    /** Whether a leader has named an index for that comparison, which this node has yet to reach. */
    readonly isCatchingUp: boolean;
  };

export type GuardAction =
  /** Store `storedOf(guard)`. */
  | { readonly type: "Store" }
  /** Take a snapshot, because no replay could rebuild this state. A failure does not cancel the later actions. */
  | { readonly type: "TakeSnapshot" }
  | { readonly type: "Stop"; readonly refusal: Refusal };

export type GuardStep = readonly [Guard, readonly GuardAction[]];

export interface GuardStart extends ReplayStart {
  readonly id: NodeId;
  readonly cluster: string;
  readonly choice: Option<Choice>;
  /** The end of the stored trail, or 0. */
  readonly lastReplied: number;
}

const SERVING: Standing = { type: "Serving" };
const STORE: GuardAction = { type: "Store" };

export function startGuard(stored: StoredGuard, start: GuardStart): GuardStep {
  const { applied, cluster, commit, id, lastReplied } = start;
  const choice = pipe(start.choice, O.filter((given) => isForCluster(given, cluster)));
  const guard: Guard = {
    ...stored,
    id,
    cluster,
    choice,
    standing: SERVING,
    doubtSince: O.none,
    reports: new Map(),
  };
  if (O.isSome(choice) && choice.value.node !== id && formatChoice(choice.value) !== stored.obeyed) {
    // An empty node has nothing to replace. It gets the chosen state from the leader.
    if (commit === 0) return [startOver(guard), [STORE]];
    return [{ ...guard, standing: { type: "Copying", donor: choice.value.node } }, []];
  }
  const verdict = O.toNullable(stored.verdict);
  if (verdict !== null && !(verdict.type === "Outvoted" && isCheckable(verdict.mark, start))) {
    return refuseUnlessChosen(guard, verdict);
  }
  const mark = verdict === null ? markToCheck(stored.marks, start) : verdict.mark;
  const tail: Tail = { first: (mark?.index ?? applied) + 1, last: lastReplied };
  // After a verdict, the stored replies are those of the wrong state.
  const next: Standing = tail.first > tail.last || verdict !== null ? SERVING : { type: "Replaying", tail };
  const standing: Standing = mark === null ? next : { type: "Checking", first: applied + 1, mark, next };
  return [{ ...guard, marks: [], standing }, []];
}

export function stepGuard(guard: Guard, event: GuardEvent): GuardStep {
  if (guard.standing.type === "Refused") return [guard, []];
  switch (event.type) {
    case "Checked":
      return check(guard, event.hash);
    case "Replayed":
      return endReplay(guard, event.hasOtherReplies);
    case "Marked":
      return addMark(guard, event.mark);
    case "Restored":
      return restore(guard, event.from);
    case "Heard":
      return [{ ...guard, reports: new Map(guard.reports).set(event.from, event.report) }, []];
    case "Compare":
      if (guard.standing.type === "Unverified") return verify(guard, guard.standing, event);
      return isVouching(guard) ? compare(guard, event) : [guard, []];
  }
}

/** Whether the state has a history that the node vouches for. */
export function isVouching({ standing }: Guard): boolean {
  return standing.type === "Serving" || standing.type === "Suspended";
}

export function takesMarks(guard: Guard): boolean {
  return isVouching(guard) || guard.standing.type === "Unverified";
}

/** Whether time, or a change of the members, may change the standing without any new mark. */
export function isWaiting({ doubtSince, standing }: Guard): boolean {
  return standing.type === "Suspended" || standing.type === "Unverified" || O.isSome(doubtSince);
}

export function storedOf({ marks, obeyed, verdict }: Guard): StoredGuard {
  return { marks: marksToStore(marks), verdict, obeyed };
}

export function reportOf(guard: Guard): GuardReport {
  const marks = isVouching(guard) ? guard.marks : [];
  return { marks, choice: pipe(guard.choice, O.match(() => "", formatChoice)) };
}

/** Any difference between this node and a peer, for an alarm. */
export function differenceOf(guard: Guard): PeerDifference | null {
  return differenceAmong(guard.id, marksOf(guard, () => true));
}

/** The states of this node and its peers, which settle a difference in their replies. */
export function comparisonsOf(guard: Guard): readonly Comparison[] {
  return comparisonsAmong(guard.id, marksOf(guard, () => true));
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

function check(guard: Guard, hash: Option<string>): GuardStep {
  if (guard.standing.type !== "Checking") return [guard, []];
  const { first, mark, next } = guard.standing;
  const verdict = O.toNullable(guard.verdict);
  // A state that cannot be hashed is no evidence of a change, but it cannot refute the peers either.
  if (O.isNone(hash)) return verdict === null ? [{ ...guard, standing: next }, []] : refuseUnlessChosen(guard, verdict);
  if (!isSameState(hash.value, mark.hash)) {
    return refuseUnlessChosen(guard, verdict ?? { type: "ReplayDiffers", first, mark });
  }
  // This release may have changed one part of the hash, and the next release is compared with this one.
  const checked: Guard = { ...guard, marks: [{ ...mark, hash: hash.value }], verdict: O.none, standing: next };
  return [checked, verdict !== null || hash.value !== mark.hash ? [STORE] : []];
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

type Compare = Extract<GuardEvent, { type: "Compare" }>;

function compare(before: Guard, event: Compare): GuardStep {
  const { members, now, periodMs, voters } = event;
  const guard: Guard = { ...before, reports: new Map([...before.reports].filter(([id]) => members.includes(id))) };
  const verdict = verdictOf(guard.id, decisiveMarks(guard), voters);
  if (verdict === null) return [withoutVerdict(guard, event), []];
  if (verdict.type === "Outvoted") return convict(guard, verdict, []);
  const since = (guard.standing.type === "Suspended" ? O.toNullable(guard.standing.splitSince) : null) ?? now;
  if (now - since >= SPLIT_PERIODS * periodMs) return convict(guard, verdict, [{ type: "TakeSnapshot" }]);
  return [{ ...guard, standing: { type: "Suspended", splitSince: O.some(since) } }, []];
}

/**
 * If only silent voters can decide, either side may be wrong, so both refuse requests. That costs no more than a verdict
 * would, because the side that is right has no quorum without them. Neither stops, so that a returning voter can decide.
 */
function withoutVerdict(guard: Guard, { now, periodMs, voters }: Compare): Guard {
  const marks = marksOf(guard, () => true);
  const doubtSince = isInDoubt(guard.id, marks, voters) ? O.some(O.toNullable(guard.doubtSince) ?? now) : O.none;
  const isDisputed = verdictOf(guard.id, marks, voters) !== null ||
    pipe(doubtSince, O.exists((since) => now - since >= DOUBT_PERIODS * periodMs));
  return { ...guard, doubtSince, standing: isDisputed ? { type: "Suspended", splitSince: O.none } : SERVING };
}

/** One witness with the same state acquits the node. Without any witness, its own stored replies decide. */
function verify(guard: Guard, standing: Unverified, event: Compare): GuardStep {
  const { isCatchingUp, isHashing, now, periodMs, voters } = event;
  const others = voters.filter((voter) => voter !== guard.id);
  const testimonies = standing.marks.map((own) => ({
    own,
    witnesses: [...comparableWith(own, decisiveMarks(guard))].filter(([id]) => others.includes(id)),
  }));
  const acquitted: GuardStep = [{ ...guard, marks: withMarks(guard.marks, standing.marks), standing: SERVING }, [
    STORE,
  ]];
  if (testimonies.some(({ own, witnesses }) => witnesses.some(([, { hash }]) => isSameState(hash, own.hash)))) {
    return acquitted;
  }
  const waitMs = Math.max(event.waitMs, standing.hasOtherReplies ? WITNESS_PERIODS * periodMs : 0);
  const isProgressing = isHashing || (isCatchingUp && standing.hasOtherReplies);
  const until = isProgressing || O.isNone(standing.until) ? now + waitMs : standing.until.value;
  const isOver = now >= until || others.length === 0;
  const against = testimonies.findLast(({ witnesses }) => witnesses.length > 0);
  if (against !== undefined && (isOver || against.witnesses.length === others.length)) {
    const [[, { hash }]] = against.witnesses;
    const majority = against.witnesses.filter(([, mark]) => isSameState(mark.hash, hash)).map(([id]) => id);
    return convict(guard, { type: "Outvoted", mark: { ...against.own, hash }, majority }, []);
  }
  if (!isOver) return [{ ...guard, standing: { ...standing, until: O.some(until) } }, []];
  return standing.hasOtherReplies
    ? refuseUnlessChosen(guard, { type: "RepliesDiffer", tail: standing.tail })
    : acquitted;
}

function convict(guard: Guard, refusal: Verdict, first: readonly GuardAction[]): GuardStep {
  const convicted: Guard = { ...guard, marks: [], verdict: O.some(refusal), standing: { type: "Refused", refusal } };
  return [convicted, [...first, STORE, { type: "Stop", refusal }]];
}

/** Nodes get a choice one after the other. Those that lack it so far must not stop the chosen node, which they will copy. */
function decisiveMarks(guard: Guard): ReadonlyMap<NodeId, readonly Mark[]> {
  const { choice } = reportOf(guard);
  return marksOf(guard, (report) => choice === "" || report.choice === choice);
}

/** The marks of this node, and of the peers whose reports count. */
function marksOf(guard: Guard, counts: (report: GuardReport) => boolean): ReadonlyMap<NodeId, readonly Mark[]> {
  const reports = [...guard.reports].filter(([, report]) => counts(report));
  return new Map(reports.map(([id, { marks }]) => [id, marks])).set(guard.id, reportOf(guard).marks);
}
