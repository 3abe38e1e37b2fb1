// What `stepForming` asks the shell to do. Actions run in order, and the process may be killed between any two. Where a
// comment says that an action *observes* something, the shell passes that observation back to `stepForming`.
//
// docs/maintainers/forming.md defines the terms.
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../entry.ts";
import type { Address, Incarnation } from "./addresses.ts";
import type { JoinRequest } from "./observation.ts";
import type { Declaration, Probe, ProbeAnswer, ProbeRequest } from "./probe.ts";
import type { Objection, WhyStartFails, WhyStopped, WhyWaiting } from "./reasons.ts";
import type { Forming } from "./state.ts";
import type { Place } from "./config.ts";
import type { GaveWay, Stored } from "./stored.ts";

/** The next state, and the actions to perform. */
export type FormingStep<State extends Forming = Forming> = readonly [State, readonly Action[]];

export type Action =
  /** Makes these fields durable. */
  | { readonly type: "Store"; readonly stored: Stored }
  /** Responds to the probe that was just observed. The shell adds the `objection` to the answer, as a sentence. */
  | { readonly type: "Answer"; readonly answer: ProbeAnswer; readonly objection?: Objection }
  | StartAction
  | NodeAction;

/** The actions before a node runs. */
type StartAction =
  /** Opens the transport without an id, and then observes `SearchBegan`. */
  | { readonly type: "Search" }
  /** Sends the probes, and observes a `Round` with the answers that have arrived within `ms`. */
  | { readonly type: "Ask"; readonly probes: readonly Probe[]; readonly ms: number }
  /** Sends the probes, and observes a `Round` once all have ended. It does not await an address that keeps timing out. */
  | { readonly type: "Probe"; readonly probes: readonly Probe[] }
  | Wait
  /** Stores the node's place and the founders' incarnations. A node that is not a founder also stores `sawCluster`. */
  | {
    readonly type: "Identify";
    readonly place: Place;
    readonly incarnation: Incarnation;
    readonly incarnations: ReadonlyMap<NodeId, Incarnation>;
    readonly declarations: readonly Declaration[];
  }
  /** Opens the storage for a node, and then observes `Opened`. */
  | { readonly type: "StartNode"; readonly place: Place; readonly address: Option<Address> }
  /** Sets the stored term to a number derived from the date, or to `minTerm` if that is higher, so that fences keep growing. */
  | { readonly type: "RaiseTerm"; readonly minTerm?: number }
  | StartOver
  | { readonly type: "Fail"; readonly reason: WhyStartFails };

/** Pauses for `ms` before the next round, and shows the `reason` to the operator. */
export interface Wait {
  readonly type: "Wait";
  readonly state: "Proposing" | "Joining";
  readonly reason: WhyWaiting;
  readonly ms: number;
  /** The cluster that the process has met in the last round. */
  readonly met?: { readonly address: Address; readonly clusterId?: string; readonly leader?: Address };
}

/** Closes the storage, moves the data aside if there is any, and then observes `Started` again. */
export interface StartOver {
  readonly type: "StartOver";
  readonly move: Option<MoveAside>;
}

/** Replaces the contents of the data directory in one atomic step, and keeps the former files. */
export interface MoveAside {
  /** `Premature` means that the node's cluster was founded although the deployment already had one. */
  readonly cause: "Premature" | "LostData" | "Removed";
  /** Part of the former files' new names, to tell them from those of earlier moves. If it is empty, the date is used. */
  readonly label: string;
  /** The number of acknowledged requests that are discarded, which the process must report. */
  readonly acknowledged: number;
  /** What the new directory begins with. */
  readonly stored: Stored;
  /** Whether the new directory begins with a raised term, as after `RaiseTerm`. */
  readonly raisesTerm: boolean;
}

/** The actions of a running node. */
type NodeAction =
  /** Gives the members of an earlier cluster `ms` to call this node, and then observes `Listened`. */
  | { readonly type: "Listen"; readonly ms: number }
  /** Stores the data directories of the founders that have been admitted. */
  | { readonly type: "RememberFounders" }
  /** Lets the node campaign. It does not do so before this action. */
  | { readonly type: "AllowCampaign" }
  /** Sends the probe from a running node, and observes `Surveyed`. */
  | { readonly type: "Survey"; readonly probe: Probe }
  /** Probes `names` before the node that has sent `request` is admitted, and observes `Verified`. */
  | { readonly type: "Verify"; readonly request: JoinRequest; readonly names: readonly Address[] }
  /** Keeps the cluster's versions from rising above those of a node that is about to join. */
  | { readonly type: "HoldVersions"; readonly request: ProbeRequest }
  /** Adds a learner, which is promoted once it has caught up. */
  | { readonly type: "Add"; readonly id: NodeId; readonly request: JoinRequest }
  /** Removes a member that an empty process replaces. */
  | { readonly type: "Remove"; readonly id: NodeId; readonly cause: "Replaced" }
  | Reconfigure
  /** Reports that a member, which may be this node, has a new address. */
  | { readonly type: "Announce"; readonly id: NodeId; readonly address: Address }
  | { readonly type: "ReportObjection"; readonly address: Address; readonly reason: Objection }
  /** Warns the operator that an empty node runs at the address of a member. */
  | { readonly type: "ReportEmpty"; readonly id: NodeId }
  /** Alerts the operator that a node of another cluster runs at `address`. */
  | { readonly type: "RaiseAlarm"; readonly clusterId: string; readonly address: Address }
  /** Closes a job or a store whose node can never serve again. */
  | { readonly type: "Exclude"; readonly cause: Exclusion }
  /** Lets a graceful shutdown continue. */
  | { readonly type: "Close"; readonly outcome: "Stays" | Departure }
  /** Stores that this node has given way to another cluster, with a message for `reason`, and the addresses to try next. */
  | {
    readonly type: "StoreGaveWay";
    readonly gaveWay: Omit<GaveWay, "message">;
    readonly reason: WhyStopped;
    readonly contacts: readonly Address[];
  }
  /** Stops the node at once, which aborts its job. With `restarts`, the process then starts again. */
  | { readonly type: "Stop"; readonly reason: WhyStopped; readonly restarts: boolean };

/** Moves to the wanted voters in one change, which is joint if it affects several members. */
export interface Reconfigure {
  readonly type: "Reconfigure";
  readonly promote: readonly NodeId[];
  /** These voters become learners, and await their next promotion. */
  readonly demote: readonly NodeId[];
  readonly remove: ReadonlyMap<NodeId, "Silent" | "Leaving">;
}

/** How an ephemeral member's attempt to leave has ended. */
export type Departure = "Left" | "LastVoter" | "TimedOut";

/** Why a node can never serve again. */
export type Exclusion = "Removed" | "Outdated" | "WrongData";
