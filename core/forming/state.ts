// The state of forming in one process. Only what an action has stored survives a restart.
//
// The state holds durations instead of instants, and each is bounded, so that an exhaustive check can visit every state.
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
  /** The configured id and list. None if discovery assigns them. */
  readonly claim: Option<Place>;
  /** Whether the process has an id of its own and waits for an operator to add it. */
  readonly isAddedByOperator: boolean;
  /** The list of discovery. Empty with a claim. */
  readonly seeds: readonly Address[];
  readonly expect: Option<number>;
  readonly address: Option<Address>;
  /** The versions to state in a request to join. */
  readonly versions: Pick<ProbeRequest, "appVersion" | "version">;
  /** Whether this is a process of `replicate` or `runOnLeader`, which may issue fences and has no operator. */
  readonly isProgram: boolean;
  /** When the process may move its data aside to join a cluster. Otherwise it stops. */
  readonly startsOver: "Always" | "AfterGrowth" | "Never";
  /** False if the process has its own clock, which it may not advance until the start is complete. */
  readonly mayWait: boolean;
  readonly isEphemeral: boolean;
  readonly acceptsJoins: boolean;
  readonly electionMs: number;
  readonly waits: Waits;
}

/** The decision to leave a cluster for good. Release 0.4.0 stored none of the optional fields. */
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
  /** The clusters that `sawCluster` rests on, if each of them may still turn out to be another deployment. */
  readonly unconfirmed?: readonly Unconfirmed[];
  /** The term that this cluster must reach, so that its fences exceed those of another cluster that it has met. */
  readonly minTerm?: number;
  readonly gaveWay?: GaveWay;
  /** Whether the directory is known to be an old copy. */
  readonly rolledBack?: boolean;
  /** Whether an ephemeral member has run long enough that the majority may depend on it. */
  readonly isEstablished?: boolean;
}

/** A cluster that a shared name has led to, but that has not found this process under that name. */
export interface Unconfirmed {
  /** Its id, or its name while it has no id. */
  readonly cluster: string;
  readonly addresses: readonly Address[];
  /** For how long it has answered while the name led neither side to the other. */
  readonly unrelatedMs: number;
}

export type Forming = Idle | Searching | Running;

/** No transport is open: the process is starting, or has stopped. */
export interface Idle {
  readonly phase: "Idle";
  readonly config: Config;
}

/** The process is empty and has no id. While `Asking`, it keeps its configured id unless somebody objects. */
export interface Searching {
  readonly phase: "Asking" | "Searching";
  readonly config: Config;
  /** The addresses of the claim, or the seeds. */
  readonly list: readonly Address[];
  readonly sharedName: Option<Address>;
  readonly boundAddress: Address;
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
  readonly sinceSurveyMs: number;
  /** Whether an unknown node has probed this one since the last survey. */
  readonly wasProbed: boolean;
  /** Addresses to survey besides the listed ones, and for how much longer. */
  readonly followUps: ReadonlyMap<Address, number>;
  /** For how long no listed address has led to a connected member. */
  readonly vacantMs: number;
  /** The position in the list of the next address to visit, once the list has been vacant for long. */
  readonly watchTurn: number;
  /** The members that each listed address led to in the last survey, unless it is their own address. */
  readonly occupants: ReadonlyMap<Address, readonly NodeId[]>;
  /** By cluster id. */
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
  /** For how long it has been a voter. */
  readonly voterMs: number;
}

/** An ephemeral member is closing. */
export interface Leaving {
  readonly type: "Leaving";
  readonly remainingMs: number;
  /** For how long its countdowns have been held, because a long election timeout kept it waiting. Absent for 0. */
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
  readonly ageMs: number;
  readonly remainingMs: number;
  /** None if it cannot be probed, as with one certificate per node. */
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
