// The state of the guard (`guard.ts`), with its events and actions. The guard keeps a node from serving a state that is
// known to differ from what it had before, or from what a majority has.
//
// A *mark* is a hash of the state at a log index (`mark.ts`). A *verdict* is the proof, from the peers' marks, that
// this node is outvoted or that no state has a majority (`peers.ts`). A *choice* is an operator's order to keep the
// state of one node, the *donor* (`choice.ts`). The *trail* is the stored hashes of the node's last replies.
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../entry.ts";
import { O, pipe } from "../fp_ts.ts";
import { type Choice, formatChoice } from "./choice.ts";
import { type Mark, marksToStore } from "./mark.ts";
import type { ReplayStart } from "./mark.ts";
import type { Verdict } from "./peers.ts";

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
  /** The replay has reached the mark. */
  | { readonly type: "Checked"; readonly hash: string }
  /**
   * In place of `Checked`, if the state has no hash of the mark's kind, as after a release has added a codec. `hash` has the
   * present kind, and `lastReplied` is the end of the stored trail.
   */
  | { readonly type: "CheckedOtherKind"; readonly hash: Option<string>; readonly lastReplied: number }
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

export type Compare = Extract<GuardEvent, { type: "Compare" }>;

export type GuardAction =
  /** Store `storedOf(guard)`. */
  | { readonly type: "Store" }
  /** Take a snapshot, because no replay could rebuild this state. A failure does not cancel the later actions. */
  | { readonly type: "TakeSnapshot" }
  /** Like `TakeSnapshot`, unless a second replay reproduces `mark`. The log then stays, from which corrected code can start. */
  | { readonly type: "KeepState"; readonly mark: Mark }
  | { readonly type: "Stop"; readonly refusal: Refusal };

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
  return { marks, choice: pipe(guard.choice, O.match(() => "", formatChoice)) };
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
