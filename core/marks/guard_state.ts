// The state of the guard (`guard.ts`), with its events and actions, and what a shell reads from it.
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../entry.ts";
import { O, pipe } from "../fp_ts.ts";
import { type Choice, formatChoice } from "./choice.ts";
import { type Mark, type MarkKind, marksToStore } from "./mark.ts";
import type { ReplayStart } from "./mark.ts";
import { type Comparison, comparisonsAmong, type Divergence, tallyVotes, type Verdict } from "./peers.ts";
import type { ReplayedReplies } from "./trail.ts";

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
  /** Whether its state has come from a peer, and has not matched every voter since. */
  readonly isCopy?: boolean;
}

/** What happens to a node that is outvoted. */
export type Policy = { readonly type: "Stop" } | RepairPolicy;

/** What a node keeps across restarts under the policy `Repair`. */
export interface StoredRepair {
  /** The index of the peer's snapshot from which the state has come, or 0 if it is no copy. */
  readonly copiedAt: number;
  /** Set while the state may be wrong. It lists the donors once they have outvoted the node. */
  readonly doubt: Option<readonly NodeId[]>;
}

export interface RepairPolicy extends StoredRepair {
  readonly type: "Repair";
  /** Whether an edit withholds the state until a majority has its digest. */
  readonly awaitsConfirmation: boolean;
  /** Whether the node has restarted in doubt or was edited, and no majority has had its digest since. */
  readonly isUnconfirmed: boolean;
  /** Whether a majority has had another digest, or none could reach one, and nothing has settled that since. */
  readonly isDisputed: boolean;
  readonly divergence: Divergence | null;
  /** When the last repair began. */
  readonly outvotedAt: number;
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
  /** Set if the node has a mark among them, but of a kind that this release cannot compute. */
  readonly hasOtherMark?: true;
}

/** A killed node has replayed its tail. It holds its replies back until a *witness*, a voter that kept running, has decided. */
export interface Unverified {
  readonly type: "Unverified";
  readonly tail: Tail;
  /** Whether the replay has given other replies than the node had given before it was killed. */
  readonly hasOtherReplies: boolean;
  /** The marks since then. They are neither stored nor reported, so that killed nodes cannot confirm each other. */
  readonly marks: readonly Mark[];
  /** When it stops waiting for a witness. The first comparison sets this. */
  readonly until: Option<number>;
}

/** What the node may do now. A start passes through `Checking`, `Replaying` and `Unverified`, where they apply. */
export type Standing =
  /** The replay from entry `first` has yet to reach `mark`. The node answers nothing. */
  | {
    readonly type: "Checking";
    readonly first: number;
    readonly mark: Mark;
    readonly next: Standing;
    /** Set once the state has turned out to have no hash of the mark's kind. */
    readonly lacksKind?: true;
  }
  /** The replay has yet to reach the end of the tail. The node answers nothing. */
  | { readonly type: "Replaying"; readonly tail: Tail; readonly hasChangedReplies?: true }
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
  readonly policy: Policy;
  readonly choice: Option<Choice>;
  /** The end of the trail that the last run has stored, or 0. */
  readonly lastReplied: number;
  readonly standing: Standing;
  /** Since when a voter has another state, without a majority on this node's side. */
  readonly doubtSince: Option<number>;
  /** The last report of each member. It outlasts the connection, because a peer that has stopped is still a witness. */
  readonly reports: ReadonlyMap<NodeId, GuardReport>;
}

/** What the guard must learn before the replay continues. The event of the answer follows each. */
export type ReplayCheck =
  /** `Checked`. Without a `kind`, it means the kind that the node takes now. */
  | { readonly type: "Hash"; readonly kind: Option<MarkKind> }
  /** `RepliesCompared`, with the stored trail. A mark has confirmed the state at `confirmed`. */
  | { readonly type: "CompareReplies"; readonly confirmed: number }
  /** `Replayed`, after a second replay up to `last`. */
  | { readonly type: "ReplayAgain"; readonly last: number };

export type GuardEvent =
  /** A state that cannot be hashed in that way has no `hash`. */
  | { readonly type: "Checked"; readonly hash: Option<string> }
  | { readonly type: "RepliesCompared"; readonly replies: ReplayedReplies }
  /** Replies that a second replay does not repeat do not count as other ones. */
  | { readonly type: "Replayed"; readonly hasOtherReplies: boolean }
  /** The next three concern only the policy `Repair`. A peer's snapshot at `index` is about to replace the state. */
  | { readonly type: "Copying"; readonly index: number }
  /** Another program has written to the state. */
  | { readonly type: "Edited"; readonly voters: readonly NodeId[] }
  /** The confirmer (`core/confirm/`) has found the state to be wrong. */
  | { readonly type: "Outvoted"; readonly donors: readonly NodeId[] }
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
    /** The rest concerns only the policy `Repair`. These members have not answered the last request for their digests. */
    readonly unreachable?: readonly NodeId[];
    /** The old voters of a joint configuration. */
    readonly outgoing?: readonly NodeId[];
    /** Whether the state awaits a snapshot already. */
    readonly isReplacing?: boolean;
  };

export type Compare = Extract<GuardEvent, { type: "Compare" }>;

export type GuardAction =
  /** Store `storedOf(guard)`, or the `StoredRepair` of its policy. */
  | { readonly type: "Store" }
  /** Take a snapshot, because no replay could rebuild this state. A failure does not cancel the later actions. */
  | { readonly type: "TakeSnapshot" }
  /** Like `TakeSnapshot`, unless a second replay reproduces `mark`. The log then stays, from which corrected code can start. */
  | { readonly type: "KeepState"; readonly mark: Mark }
  | { readonly type: "Stop"; readonly refusal: Refusal }
  /** Replace the state with that of one of the `donors`. There is no `divergence` if a restart has interrupted the repair. */
  | { readonly type: "Repair"; readonly donors: readonly NodeId[]; readonly divergence: Option<Divergence> };

export const STORE: GuardAction = { type: "Store" };

export type GuardStep = readonly [Guard, readonly GuardAction[]];

export interface GuardStart extends ReplayStart {
  readonly id: NodeId;
  readonly cluster: string;
  readonly choice: Option<Choice>;
  /** The end of the stored trail, or 0. */
  readonly lastReplied: number;
}

/** Whether the node has checked its state after the start, and so stores and reports its marks. */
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
  const report = { marks, choice: pipe(guard.choice, O.match(() => "", formatChoice)) };
  return guard.policy.type === "Repair" ? { ...report, isCopy: guard.policy.copiedAt > 0 } : report;
}

/** The states of this node and its peers, which settle a difference in their replies. */
export function comparisonsOf(guard: Guard): readonly Comparison[] {
  return comparisonsAmong(guard.id, allMarks(guard));
}

/** Whether a majority has had one of this node's marks. */
export function isConfirmed(guard: Guard, voters: readonly NodeId[]): boolean {
  return comparisonsOf(guard).some(([, votes]) =>
    tallyVotes(votes.get(guard.id) ?? "", votes, voters).type === "Confirmed"
  );
}

/** Whether the node accepts requests, but holds their answers back until its peers have confirmed its state. */
export function awaitsPeers({ policy, standing }: Guard): boolean {
  return standing.type === "Unverified" || (policy.type === "Repair" && policy.isUnconfirmed);
}

/** The index from which on a killed node needs a comparison of the states, or 0. */
export function wantedIndex({ standing }: Guard, members: readonly NodeId[]): number {
  return standing.type === "Unverified" && members.length > 1 ? standing.tail.last : 0;
}

/** Call with each applied index during the replay, and again after each answer. */
export function dueCheck({ standing }: Guard, index: number): ReplayCheck | null {
  if (standing.type === "Checking" && standing.mark.index === index) {
    return { type: "Hash", kind: standing.lacksKind ? O.none : O.some(standing.mark.kind) };
  }
  if (standing.type !== "Replaying" || standing.tail.last !== index) return null;
  const { first, last } = standing.tail;
  return standing.hasChangedReplies ? { type: "ReplayAgain", last } : { type: "CompareReplies", confirmed: first - 1 };
}

/**
 * The marks of this node, and of the peers that may outvote it. Nodes are restarted with a choice one after the other.
 * Those that lack it so far must not stop the chosen node, which they will copy.
 */
export function decisiveMarks(guard: Guard): ReadonlyMap<NodeId, readonly Mark[]> {
  const { choice } = reportOf(guard);
  return marksOf(guard, (report) => choice === "" || report.choice === choice);
}

/** The marks of this node and of all its peers. */
export function allMarks(guard: Guard): ReadonlyMap<NodeId, readonly Mark[]> {
  return marksOf(guard, () => true);
}

/** The marks of this node, and of the peers whose reports count. */
function marksOf(guard: Guard, counts: (report: GuardReport) => boolean): ReadonlyMap<NodeId, readonly Mark[]> {
  const reports = [...guard.reports].filter(([, report]) => counts(report));
  return new Map(reports.map(([id, { marks }]) => [id, marks])).set(guard.id, reportOf(guard).marks);
}
