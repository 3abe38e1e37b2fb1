// The state of forming in one process. `step.ts` shows the phases. Only what an action has stored survives a restart.
//
// The state holds durations instead of instants, and each is bounded, so that an exhaustive check can visit every
// state.
//
// docs/maintainers/forming.md defines the terms.
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../entry.ts";
import type { Address, Incarnation } from "./addresses.ts";
import type { ClusterSummary, ProbeAnswer, ProbeRequest } from "./probe.ts";
import type { Objection } from "./reasons.ts";
import type { Unconfirmed } from "./stored.ts";
import type { Config } from "./config.ts";
import type { Stage } from "./stages.ts";

export type { Config, Place } from "./config.ts";
export type { GaveWay, Stored } from "./stored.ts";

export type Forming = Idle | Searching | Running;

/** No transport is open: the process is starting, or has stopped. */
export interface Idle {
  readonly phase: "Idle";
  readonly config: Config;
}

/** A process without data that looks for its cluster. It sends probes in rounds, and decides after each round. */
export interface Searching {
  /** While `Asking`, the process has a configured id, and asks the other founders whether that id is taken. */
  readonly phase: "Asking" | "Searching";
  readonly config: Config;
  /** The addresses to probe: those of the configured founders, or else the seeds. */
  readonly list: readonly Address[];
  /** The only seed, if that is a DNS name that resolves to all processes. */
  readonly sharedName: Option<Address>;
  /** The address on which the transport listens. */
  readonly boundAddress: Address;
  /** The addresses outside the list from which members of a cluster have contacted this process. */
  readonly contacts: readonly Address[];
  /** The clusters that the process has met, but that may belong to another deployment. */
  readonly unconfirmed: readonly Unconfirmed[];
  /** The time from the beginning of the search to the last round. */
  readonly waitedMs: number;
  /** What this process answers to probes. Its `founders` and `incarnations` describe the cluster that it proposes. */
  readonly answer: ProbeAnswer;
  /** The request to join. It has no address until the process has chosen a cluster, so that no leader can act on it. */
  readonly request: ProbeRequest;
  /** The addresses of the chosen cluster's nodes. Only they receive `request`. */
  readonly members: readonly Address[];
  /** The processes that answered at the listed addresses in the last round. */
  readonly found: readonly Incarnation[];
  /**
   * The processes that this one has proposed as founders under a shared name. One of them may have founded the cluster
   * already, so each must answer once more, even if the name no longer resolves to it.
   */
  readonly proposed: ReadonlyMap<Incarnation, Address>;
  /** Whether this process was appended to the list of a cluster that exists, as a leader's answer has shown. */
  readonly isAppended: boolean;
}

/** The process runs a Raft node. */
export interface Running {
  readonly phase: "Running";
  readonly config: Config;
  readonly stage: Stage;

  // The survey (`survey.ts`).
  /** Whether every listed node has been a member. Until then, an absent one may turn out to hold the original data. */
  readonly hasMetAllListed: boolean;
  /** The time since the last survey. `Infinity` makes the next tick send one. */
  readonly sinceSurveyMs: number;
  /** Whether an unknown process has probed this node since the last survey. The next survey then comes early. */
  readonly hasNewProber: boolean;
  /** The addresses to survey besides the listed ones, each with the milliseconds for which that continues. */
  readonly extraAddresses: ReadonlyMap<Address, number>;
  /** For how long no seed has led to a connected member, or 0 if one does. */
  readonly listVacantMs: number;
  /** Once `listVacantMs` has reached an hour, each survey probes only one address. This is the index of the next one. */
  readonly nextVisit: number;
  /** The members that answered at each seed in the last survey, except for a member whose own address it is. */
  readonly membersBySeed: ReadonlyMap<Address, readonly NodeId[]>;
  /** The processes that could join, by the seed at which they answered in the last survey. */
  readonly joiners: ReadonlyMap<Address, readonly Incarnation[]>;
  /** The address at which this node has found itself, if the one in the log is outdated. */
  readonly ownNewAddress: Option<Address>;
  /** The other clusters that answer at this node's addresses, by their ids. */
  readonly rivals: ReadonlyMap<string, Rival>;

  // Adding processes (`joins.ts`).
  /** Why this leader has not added each waiting process. */
  readonly objections: ReadonlyMap<Incarnation, Objection>;
  /** The highest id that this node has removed, or 0. A new cluster does not replicate that yet, and must not reuse it. */
  readonly highestRemovedId: NodeId;

  // Removing ephemeral members (`presence.ts`).
  /** For how many milliseconds each member has been silent while this node heard a leader. */
  readonly silences: ReadonlyMap<NodeId, number>;
  /** The members that have asked to leave in a probe, each with the milliseconds until that request expires. */
  readonly leavers: ReadonlyMap<NodeId, number>;
}

/** Another cluster that answers at this node's addresses. */
export interface Rival {
  readonly address: Address;
  /** The time since this node first met the cluster, up to the lifetime of a DNS answer. */
  readonly ageMs: number;
  /** The time until this node forgets the cluster, unless it meets it again. */
  readonly remainingMs: number;
  /** The cluster's summary of itself. None if it cannot be probed, as with one certificate per node. */
  readonly standing: Option<ClusterSummary>;
}

/** The state of a process that is starting or has stopped. */
export function idle(config: Config): Idle {
  return { phase: "Idle", config };
}

/** Subtracts `elapsedMs` from each remaining time, and drops the entries that have expired. */
export function countDown<Key>(remaining: ReadonlyMap<Key, number>, elapsedMs: number): ReadonlyMap<Key, number> {
  return new Map([...remaining].flatMap(([key, ms]) => ms > elapsedMs ? [[key, ms - elapsedMs]] : []));
}
