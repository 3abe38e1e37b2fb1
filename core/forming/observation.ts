// The input of `stepForming`: what the shell has observed. Most observations answer one of the actions in `action.ts`.
//
// A *place* is a node's id together with its cluster's *founders*, the initial members. An *incarnation* is the random id of a
// data directory. A *probe* asks the process at an address who it is. `step.ts` has the phases, and the other terms.
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../entry.ts";
import type { Address, Incarnation } from "./addresses.ts";
import type { Presence } from "./handshake.ts";
import type { Declaration, ProbeRequest, ProbeResult, Roster, Visit } from "./probe.ts";
import type { Place, Stored } from "./state.ts";

/** `stepForming` ignores an observation that does not belong to its current phase. */
export type Observation =
  | Started
  | Misplaced
  | Opened
  | SearchBegan
  /** The transport cannot open without an id, as with one certificate per node. */
  | { readonly type: "CannotSearch"; readonly sawCluster: boolean; readonly message: string }
  | Round
  | Contact
  /** Something has happened to the running node, whose current state is `view`. */
  | { readonly type: "InNode"; readonly event: NodeEvent; readonly view: View };

/** The process has started, and has not opened its storage yet. */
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
  /** Whether the directory has never had a log entry or a snapshot. */
  readonly isEmpty: boolean;
  /** The peers whose data directories the node has stored. */
  readonly known: readonly NodeId[];
}

/** The transport is open, so that a process without an id can send and answer probes. */
export interface SearchBegan {
  readonly type: "SearchBegan";
  readonly stored: Stored & { readonly incarnation: Incarnation };
  /** The address on which the transport listens. */
  readonly boundAddress: Address;
  /** Whether the transport can resolve a DNS name to all its addresses. */
  readonly canResolve: boolean;
}

/** The results of one round of probes, which the action `Ask` or `Probe` has sent. */
export interface Round {
  readonly type: "Round";
  readonly results: readonly ProbeResult[];
  /** The time since the search began. */
  readonly waitedMs: number;
}

/** Another process has reached this one. */
export type Contact =
  /** A probe has arrived, and needs an `Answer`. It may ask to join or to leave. */
  | { readonly type: "Probed"; readonly request: Option<ProbeRequest> }
  /** A member of a cluster has sent a probe that names its own address and its founders. */
  | { readonly type: "Visited"; readonly visit: Visit }
  /** A node with the same founders has dialed this address for an id that this process does not have. */
  | { readonly type: "Dialed"; readonly address: Address };

export type NodeEvent =
  | Contact
  /** Time has passed, not counting pauses of the process. With 0, only the view has changed. */
  | { readonly type: "Tick"; readonly elapsedMs: number }
  /** The wait of the action `Listen` has ended, and no member of an earlier cluster has called. */
  | { readonly type: "Listened" }
  /** A handshake, even a refused one, has shown a peer with a log. */
  | { readonly type: "MetCluster"; readonly address: Option<Address> }
  /** A peer was refused because its log belongs to another cluster. That cluster's id is given if it has the same founders. */
  | { readonly type: "MetStranger"; readonly address: Address; readonly clusterId: Option<string> }
  /** An admitted peer has reported a change of its `Presence`, or has sent its list of members to this leaving node. */
  | { readonly type: "Declared"; readonly roster: Option<Roster> }
  /** A handshake with a node of the same founders was refused, by either side. That node has reached `term`. */
  | { readonly type: "MetRefusedTerm"; readonly term: number }
  /** The results of a periodic probe of `name`, which the action `Survey` has sent. */
  | { readonly type: "Surveyed"; readonly name: Address; readonly results: readonly ProbeResult[] }
  /** The results of the action `Verify`, which checks the address of a process that asks to join. */
  | { readonly type: "Verified"; readonly request: JoinRequest; readonly results: readonly ProbeResult[] }
  /** A program's node has had no leader for a long time. */
  | { readonly type: "Outage"; readonly refusal: Option<"Outdated" | "WrongData"> }
  /** A graceful shutdown has begun, and waits for the action `Close`. */
  | { readonly type: "Closing" };

export type JoinRequest = ProbeRequest & { readonly address: Address };

/** The running node, as far as forming depends on it. */
export interface View extends Place, IdentityView, LogView, MembershipView {}

/** Who this node and its cluster are. */
interface IdentityView {
  readonly incarnation: Incarnation;
  /** A random string that is new at each start. It distinguishes two processes that run on copies of one directory. */
  readonly startToken: string;
  /** An unused incarnation, in case this node is removed and joins again with a new directory. */
  readonly successor: Incarnation;
  /** The cluster name, which is a hash of the founders. */
  readonly cluster: string;
  /** The cluster's random id. None until the first leader has assigned it. */
  readonly clusterId: Option<string>;
  /** The earliest first start of any member, in Unix milliseconds, or 0 if it is unknown. */
  readonly foundedAt: number;
  /** When the cluster was last restored or recovered, in Unix milliseconds, or 0. */
  readonly restoredAt: number;
  /** The address on which the transport listens. */
  readonly boundAddress: Address;
  /** Whether the transport can resolve a DNS name to all its addresses. */
  readonly canResolve: boolean;
  /** The time since this node started. */
  readonly uptimeMs: number;
}

/** What this node's data directory holds. */
interface LogView {
  /** Whether the node has never had a log entry or a snapshot. */
  readonly isEmpty: boolean;
  /** Whether the node has met an existing cluster while it was empty. It then never founds one. */
  readonly sawCluster: boolean;
  /** Whether a peer has found that this directory is an outdated copy of the member's real one. */
  readonly isOldCopy: boolean;
  /** Whether this cluster has held an election, and so may have given a fence to a job. */
  readonly hadTerms: boolean;
  /** The node's term, and the stored `minTerm` or 0 (`fences.ts`). If this is absent, the node never raises its term. */
  readonly terms?: { readonly current: number; readonly min: number };
  /** Whether the node has a leader, and has applied its whole log. */
  readonly isCurrent: boolean;
  /** Whether this node has received the state as of its own addition, and its release can read that state. */
  readonly canReadState: boolean;
  /** Whether the log, committed or not, changes the program's state. A snapshot counts as a change. */
  readonly content: "Changed" | "Unchanged" | "Unknown";
  /** How many of the program's requests an unchanged log holds. */
  readonly requestCount: number;
}

/** The members, and this node's role among them. */
interface MembershipView {
  readonly leader: Option<NodeId>;
  readonly members: readonly MemberView[];
  /** Whether this node has been removed from the cluster. */
  readonly isRemoved: boolean;
  /** Whether this node is a learner that a leader will promote. */
  readonly awaitsPromotion: boolean;
  /** Whether this ephemeral member has run for long enough that the majority may depend on it. */
  readonly isEstablished: boolean;
  /** Whether this leader has a change of members that is not applied yet. */
  readonly isChangingMembers: boolean;
  readonly isJoint: boolean;
  /** The data directory of each member that this node has met, or that the log names. */
  readonly incarnations: ReadonlyMap<NodeId, Incarnation>;
  /** The versions and the `expect` that the ephemeral founders have declared. Only a founder knows them. */
  readonly declarations: readonly Declaration[];
  readonly removed: Removed;
  /** The highest id of any member, past or present. */
  readonly highestId: NodeId;
  /** The members as this node has stored them durably, which may lag behind `members`. */
  readonly roster: Roster;
  /** The application version and the cluster version that a peer must have. */
  readonly minAppVersion: number;
  readonly minVersion: number;
  /** The features that the cluster version allows. */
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
