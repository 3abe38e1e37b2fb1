// The input of `stepForming`: what the shell has observed. Most observations answer one of the actions in `action.ts`.
//
// docs/maintainers/forming.md defines the terms.
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../entry.ts";
import type { Address, Incarnation } from "./addresses.ts";
import type { ProbeRequest, ProbeResult, Roster, Visit } from "./probe.ts";
import type { Place } from "./config.ts";
import type { Stored } from "./stored.ts";
import type { View } from "./node_view.ts";

export type { MemberView, Removed, View } from "./node_view.ts";

/** `stepForming` ignores an observation that does not belong to its current phase. */
export type Observation =
  | Started
  | Misplaced
  | Opened
  | SearchBegan
  /** The action `Search` has failed, because the transport needs an id, as with one certificate per node. */
  | { readonly type: "CannotSearch"; readonly sawCluster: boolean; readonly message: string }
  | Round
  | Contact
  /** Something has happened to the running node, whose current state is `view`. */
  | { readonly type: "InNode"; readonly event: NodeEvent; readonly view: View };

/** The process has started, and has not opened its storage yet. */
export interface Started {
  readonly type: "Started";
  /** The stored place. None for a new directory, and sometimes after a power failure. */
  readonly place: Option<Place>;
  /** Whether this start follows a `StartOver`. */
  readonly isRepeated: boolean;
}

/** The open storage does not belong to the place that was `tried`. */
export interface Misplaced {
  readonly type: "Misplaced";
  readonly tried: Place;
  /** The place that the storage belongs to, if it has one. */
  readonly stored: Option<Place>;
  /** Describes the mismatch for the operator. */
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

/** What can happen to a running node. */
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
  /** A connected peer has reported a change of its `Presence`. If this node is leaving, `roster` has the peer's members. */
  | { readonly type: "Declared"; readonly roster: Option<Roster> }
  /** A handshake with a node of the same founders was refused, by either side. That node has reached `term`. */
  | { readonly type: "MetRefusedTerm"; readonly term: number }
  /** The results of a periodic probe of `name`, which the action `Survey` has sent. */
  | { readonly type: "Surveyed"; readonly name: Address; readonly results: readonly ProbeResult[] }
  /** The results of the action `Verify`, which checks the address of a process that asks to join. */
  | { readonly type: "Verified"; readonly request: JoinRequest; readonly results: readonly ProbeResult[] }
  /** The node of a job or a store has had no leader for a long time. `refusal` is why its peers refuse it, if they do. */
  | { readonly type: "Outage"; readonly refusal: Option<"Outdated" | "WrongData"> }
  /** A graceful shutdown has begun, and waits for the action `Close`. */
  | { readonly type: "Closing" };

/** A probe that asks to add the process at `address`. */
export type JoinRequest = ProbeRequest & { readonly address: Address };
