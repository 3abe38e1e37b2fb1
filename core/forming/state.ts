// The state of forming in one process. Only what an action has stored survives a restart.
//
// The state holds durations instead of instants, and each is bounded, so that an exhaustive check can visit every state.
//
// The *list* is the configured addresses, and a *shared name* is a list of one DNS name that resolves to all processes. A *probe*
// asks the process at an address who it is. The *survey* is the probes that a running node sends to its list periodically, to find
// new processes and *rivals*, which are other clusters at the same addresses. `step.ts` shows the phases.
import type { Option } from "fp-ts/lib/Option.js";
import type { Waits } from "../blocking.ts";
import type { NodeId } from "../entry.ts";
import type { Address, Founders, Incarnation } from "./addresses.ts";
import type { ProbeAnswer, ProbeRequest, Roster, Standing } from "./probe.ts";
import type { Objection } from "./reasons.ts";

/** A node's id, and the cluster in which it has that id. */
export interface Place {
  readonly id: NodeId;
  readonly founders: Founders;
}

/** Everything in which entry points and their options differ. */
export interface Config {
  /** The id and the founders that the program has configured. None if discovery assigns them. */
  readonly claim: Option<Place>;
  /** Whether the process has an id of its own and waits for an operator to add it. */
  readonly isAddedByOperator: boolean;
  /** The addresses at which discovery looks for the cluster. Empty if there is a `claim`. */
  readonly seeds: readonly Address[];
  /** The number of processes that found a new cluster. */
  readonly expect: Option<number>;
  /** The address that this process advertises, if the program has configured one. */
  readonly address: Option<Address>;
  /** The versions to state in a request to join. */
  readonly versions: Pick<ProbeRequest, "appVersion" | "version">;
  /** Whether this is a process of `replicate` or `runOnLeader`, which may issue fences and has no operator. */
  readonly isProgram: boolean;
  /**
   * When the process may move its data aside to join another cluster. Otherwise it stops. `AfterGrowth` allows that only if its
   * list has been extended since the other cluster was founded.
   */
  readonly startsOver: "Always" | "AfterGrowth" | "Never";
  /** False if the process has its own clock, which it may not advance until the start is complete. */
  readonly mayWait: boolean;
  /** Whether the process may never return with its data, and so leaves the cluster when it closes. */
  readonly isEphemeral: boolean;
  /** Whether this node, as the leader, adds the processes that ask to join. */
  readonly acceptsJoins: boolean;
  readonly electionMs: number;
  readonly waits: Waits;
}

/**
 * The stored decision to leave a cluster for good, usually because it is *premature*: it was founded although the deployment
 * already had a cluster. Release 0.4.0 stored none of the optional fields.
 */
export interface GaveWay {
  /** Empty if the node had not learned an id yet. */
  readonly clusterId: string;
  readonly message: string;
  /** Whether the original cluster began with fewer members than this node lists. */
  readonly isGrowth?: boolean;
  /** Whether the premature cluster held an election, and so may have issued a fence. */
  readonly hadTerms?: boolean;
  /** How many requests the premature cluster may have acknowledged. None of them changed its state. */
  readonly acknowledged?: number;
  /** The incarnation under which the same cluster has admitted a removed ephemeral member again. */
  readonly successor?: Incarnation;
}

/** What forming stores in a data directory, besides the place. */
export interface Stored {
  readonly incarnation?: Incarnation;
  /** Whether the process met a cluster while its log was empty. It then never founds one. */
  readonly sawCluster?: boolean;
  /** Addresses of that cluster, which the configured list may not lead to. */
  readonly contacts?: readonly Address[];
  /** The clusters that the process has met, unless it knows that one is its own. If all prove foreign, `sawCluster` is cleared. */
  readonly unconfirmed?: readonly Unconfirmed[];
  /** The term that this cluster must reach, so that its fences exceed those of another cluster that it has met. */
  readonly minTerm?: number;
  readonly gaveWay?: GaveWay;
  /** Whether the directory is known to be an old copy. */
  readonly rolledBack?: boolean;
  /** Whether an ephemeral member has run long enough that the majority may depend on it. */
  readonly isEstablished?: boolean;
}

/**
 * A cluster that this process has found under the shared name, but that has not found this process there. The DNS answer may have
 * been stale, so the cluster may belong to another deployment (`deployments.ts`).
 */
export interface Unconfirmed {
  /** Its id, or its name while it has no id. */
  readonly cluster: string;
  readonly addresses: readonly Address[];
  /** For how long the cluster has answered probes without finding this process. After 30 s, it counts as foreign. */
  readonly unrelatedMs: number;
}

export type Forming = Idle | Searching | Running;

/** No transport is open: the process is starting, or has stopped. */
export interface Idle {
  readonly phase: "Idle";
  readonly config: Config;
}

/** The process is empty and has no id. While `Asking`, it keeps its configured id unless a fellow founder reports that the id is taken. */
export interface Searching {
  readonly phase: "Asking" | "Searching";
  readonly config: Config;
  /** The addresses of the claim, or the seeds. */
  readonly list: readonly Address[];
  readonly sharedName: Option<Address>;
  readonly boundAddress: Address;
  /** The addresses outside the list from which members of a cluster have contacted this process. */
  readonly contacts: readonly Address[];
  readonly unconfirmed: readonly Unconfirmed[];
  /** The time from the beginning of the search to the last round. */
  readonly waitedMs: number;
  /** What this node answers to probes. `founders` and `incarnations` are the cluster that it proposes. */
  readonly answer: ProbeAnswer;
  /** The request to join. It has no address until the cluster is identified, so no leader can act on it. */
  readonly request: ProbeRequest;
  /** The addresses of that cluster's nodes, which alone receive the request. */
  readonly members: readonly Address[];
  /** The nodes that the listed addresses led to in the last round. */
  readonly found: readonly Incarnation[];
  /**
   * The nodes that this one has proposed as founders under a shared name. Any of them may have acted on the proposal,
   * so it must answer once more, even if the name has stopped resolving to it.
   */
  readonly proposed: ReadonlyMap<Incarnation, Address>;
  /** Whether a leader has answered whose cluster began with a shorter list. */
  readonly isAppended: boolean;
}

/** The process runs a Raft node. */
export interface Running {
  readonly phase: "Running";
  readonly config: Config;
  readonly stage: Stage;
  /** Whether every listed node has been a member. Until then, an absent one may turn out to hold the original data. */
  readonly isComplete: boolean;
  /** The time since the last survey. */
  readonly sinceSurveyMs: number;
  /** Whether an unknown node has probed this one since the last survey. */
  readonly wasProbed: boolean;
  /** Addresses to survey besides the listed ones, and for how much longer. */
  readonly followUps: ReadonlyMap<Address, number>;
  /** For how long no listed address has led to a connected member. */
  readonly vacantMs: number;
  /** Once `vacantMs` has reached an hour, each survey probes only one address. This is the position of the next one. */
  readonly watchTurn: number;
  /** The members that each listed address led to in the last survey, unless it is their own address. */
  readonly occupants: ReadonlyMap<Address, readonly NodeId[]>;
  /** The other clusters that answer at this node's addresses, by their ids. */
  readonly rivals: ReadonlyMap<string, Rival>;
  /** The processes that could join, by the seed that led to them in the last survey. */
  readonly joiners: ReadonlyMap<Address, readonly Incarnation[]>;
  /** The address at which this node found itself, if the recorded one is outdated. */
  readonly foundAddress: Option<Address>;
  /** Why this leader has not added each waiting node. */
  readonly objections: ReadonlyMap<Incarnation, Objection>;
  /** The highest id that this node has removed. Before the cluster record exists, removed ids are not replicated. */
  readonly highestRemovedId: NodeId;
  /** For how long each member has been silent while this node heard a leader. */
  readonly silences: ReadonlyMap<NodeId, number>;
  /** The members that have asked to leave in a probe, and for how much longer that counts. */
  readonly leavers: ReadonlyMap<NodeId, number>;
}

export type Stage =
  /** A sole founder waits for members of an earlier cluster to dial it. */
  | { readonly type: "Listening" }
  /** One of several founders is empty, and waits for the others. */
  | { readonly type: "Founding" }
  | Settling
  | { readonly type: "Member" }
  /** An ephemeral member was removed. It keeps its data, and asks to join again. */
  | { readonly type: "Rejoining" }
  | Leaving;

/** An ephemeral member is not ready yet. */
export interface Settling {
  readonly type: "Settling";
  /** For how long the member has been a voter. */
  readonly voterMs: number;
}

/** An ephemeral member is closing. */
export interface Leaving {
  readonly type: "Leaving";
  /** The time until the member gives up waiting for its removal. */
  readonly remainingMs: number;
  /** For how long the other timers have been stopped, to wait for a blocked voter or an election. Absent for 0. */
  readonly heldMs?: number;
  /** How much longer the last voter waits for a sign of a process that could take over. */
  readonly lingerMs: number;
  /** For how long it has kept leading beside a voter that could take over. */
  readonly transferMs: number;
  /** The members' addresses when it began to leave. A name that still lists one of them announces no new process. */
  readonly known: readonly Address[];
  /** The rosters that no longer list this node, by the node that reported them. */
  readonly confirmations: ReadonlyMap<NodeId, Roster>;
}

/** Another cluster that answers at this node's addresses. */
export interface Rival {
  readonly address: Address;
  /** The time since this node first met the cluster, up to the lifetime of a DNS answer. */
  readonly ageMs: number;
  /** The time until this node forgets the cluster, unless it meets it again. */
  readonly remainingMs: number;
  /** The cluster's summary of itself. None if it cannot be probed, as with one certificate per node. */
  readonly standing: Option<Standing>;
}

export function idle(config: Config): Idle {
  return { phase: "Idle", config };
}

/** The stage of a node that may campaign. */
export function firstStage({ isEphemeral }: Config): Stage {
  return isEphemeral ? { type: "Settling", voterMs: 0 } : { type: "Member" };
}

export function isSoleFounder({ founders, id }: Place): boolean {
  return founders.size === 1 && founders.has(id);
}

/** Subtracts `elapsedMs` from each remaining time, and drops the entries that have expired. */
export function countDown<Key>(remaining: ReadonlyMap<Key, number>, elapsedMs: number): ReadonlyMap<Key, number> {
  return new Map([...remaining].flatMap(([key, ms]) => ms > elapsedMs ? [[key, ms - elapsedMs]] : []));
}
