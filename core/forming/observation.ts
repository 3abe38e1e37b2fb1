// What the shell reports to `stepForming`.
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../entry.ts";
import type { Address, Incarnation } from "./addresses.ts";
import type { Presence } from "./handshake.ts";
import type { Declaration, ProbeRequest, ProbeResult, Roster, Visit } from "./probe.ts";
import type { Place, Stored } from "./state.ts";

/** An observation that does not fit the phase is ignored. Those of a running node come with a view of it. */
export type Observation =
  | Started
  | Misplaced
  | Opened
  | SearchBegan
  /** The transport cannot open without an id, as with one certificate per node. */
  | { readonly type: "CannotSearch"; readonly sawCluster: boolean; readonly message: string }
  | Round
  | Contact
  | { readonly type: "InNode"; readonly event: NodeEvent; readonly view: View };

export interface Started {
  readonly type: "Started";
  /** The stored place, if it is known. */
  readonly place: Option<Place>;
  /** Whether this start follows a `StartOver`. */
  readonly isRepeated: boolean;
}

/** The open storage does not belong to the place that was `tried`. */
export interface Misplaced {
  readonly type: "Misplaced";
  readonly tried: Place;
  readonly stored: Option<Place>;
  readonly message: string;
}

/** The storage is open for a node that is about to run at `place`. */
export interface Opened {
  readonly type: "Opened";
  readonly place: Place;
  readonly stored: Stored;
  /** Whether the directory has no place yet. */
  readonly isNew: boolean;
  readonly isEmpty: boolean;
  /** The peers whose data directories the node has stored. */
  readonly known: readonly NodeId[];
}

/** The transport is open without an id. */
export interface SearchBegan {
  readonly type: "SearchBegan";
  readonly stored: Stored & { readonly incarnation: Incarnation };
  readonly boundAddress: Address;
  readonly canResolve: boolean;
}

/** The results of `Ask` or `Probe`. */
export interface Round {
  readonly type: "Round";
  readonly results: readonly ProbeResult[];
  /** The time since the search began. */
  readonly waitedMs: number;
}

/** Another process has reached this one. */
export type Contact =
  | { readonly type: "Probed"; readonly request: Option<ProbeRequest> }
  | { readonly type: "Visited"; readonly visit: Visit }
  /** A node with the same founders has dialed this address for an id that this process does not have. */
  | { readonly type: "Dialed"; readonly address: Address };

export type NodeEvent =
  | Contact
  /** Time has passed, not counting pauses of the process. With 0, only the view has changed. */
  | { readonly type: "Tick"; readonly elapsedMs: number }
  | { readonly type: "Listened" }
  /** A handshake, even a refused one, has shown a peer with a log. */
  | { readonly type: "MetCluster"; readonly address: Option<Address> }
  /** A peer was refused for its history. Its cluster's id is given if it has the same founders. */
  | { readonly type: "MetStranger"; readonly address: Address; readonly clusterId: Option<string> }
  /** An admitted peer has sent a profile with its presence or its roster. */
  | { readonly type: "Declared"; readonly roster: Option<Roster> }
  /** A handshake with a node of the same founders was refused, by either side. */
  | { readonly type: "MetRefusedTerm"; readonly term: number }
  | { readonly type: "Surveyed"; readonly name: Address; readonly results: readonly ProbeResult[] }
  | { readonly type: "Verified"; readonly request: JoinRequest; readonly results: readonly ProbeResult[] }
  /** A program's node has had no leader for a long time. */
  | { readonly type: "Outage"; readonly refusal: Option<"Outdated" | "WrongData"> }
  | { readonly type: "Closing" };

export type JoinRequest = ProbeRequest & { readonly address: Address };

/** The running node, as far as forming depends on it. */
export interface View extends Place {
  readonly incarnation: Incarnation;
  /** Random, and new at each start. */
  readonly startToken: string;
  /** An unused incarnation, in case this node needs a new directory. */
  readonly successor: Incarnation;
  /** The cluster name, which is a hash of the founders. */
  readonly cluster: string;
  /** None until the first leader has assigned it. */
  readonly clusterId: Option<string>;
  readonly foundedAt: number;
  readonly restoredAt: number;
  readonly boundAddress: Address;
  readonly canResolve: boolean;
  readonly sawCluster: boolean;
  /** Whether the node has never had a log entry or a snapshot. */
  readonly isEmpty: boolean;
  readonly isOldCopy: boolean;
  readonly isRemoved: boolean;
  readonly hadTerms: boolean;
  /** The node's term, and the stored `minTerm` or 0. Without them, the node ignores other clusters' fences. */
  readonly terms?: { readonly current: number; readonly min: number };
  readonly leader: Option<NodeId>;
  /** Whether the node has a leader, and has applied its whole log. */
  readonly isCurrent: boolean;
  /** Whether this leader has a change of members that is not applied yet. */
  readonly isChangingMembers: boolean;
  readonly isJoint: boolean;
  /** Whether this node is a learner that a leader will promote. */
  readonly awaitsPromotion: boolean;
  /** The time since this node started. */
  readonly uptimeMs: number;
  /** Whether this node has received the state as of its own addition, and its release can read that state. */
  readonly canReadState: boolean;
  /** As in `Stored`. */
  readonly isEstablished: boolean;
  /** Whether the log, committed or not, changes the program's state. A snapshot counts as a change. */
  readonly content: "Changed" | "Unchanged" | "Unknown";
  /** How many of the program's requests an unchanged log holds. */
  readonly requestCount: number;
  readonly members: readonly MemberView[];
  /** The data directory of each member that this node has met, or that the log names. */
  readonly incarnations: ReadonlyMap<NodeId, Incarnation>;
  /** Those of the ephemeral founders, if this node is a founder. */
  readonly declarations: readonly Declaration[];
  readonly removed: Removed;
  /** The highest id of any member, past or present. */
  readonly highestId: NodeId;
  readonly roster: Roster;
  readonly minAppVersion: number;
  /** The cluster version that a peer must support. */
  readonly minVersion: number;
  /** What the cluster version allows. */
  readonly supports: { readonly ephemeralMembers: boolean; readonly presence: boolean };
}

/** The former members. Ephemeral ones are not listed, because every deploy adds more. */
export interface Removed {
  readonly ids: ReadonlySet<NodeId>;
  /** The highest id of a former ephemeral member, or 0. */
  readonly upTo: NodeId;
}

export interface MemberView {
  readonly id: NodeId;
  readonly address: Address;
  readonly isVoter: boolean;
  /** True for the node itself. */
  readonly isConnected: boolean;
  /** The time since the member's last message. 0 for the node itself. */
  readonly silentMs: number;
  /** Whether this node leads, and the member is a learner that awaits its promotion and has caught up. */
  readonly isPromotable: boolean;
  /** Whether the member has last reported that it waits for an absent founder. */
  readonly missesFounders: boolean;
  /** The member's latest declaration. None for the node itself. */
  readonly presence: Option<Presence>;
  /** The member's `expect` if the log records it as ephemeral, and otherwise 0. */
  readonly ephemeralExpect: number;
}
