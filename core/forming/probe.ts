// The probes with which processes find each other. A probe asks the process at an address who it is, and needs no
// handshake. Probes and their answers are JSON on the wire, hence the null and optional fields.
//
// DNS proves nothing: an answer may be late or stale, and its IP address may have passed to another node or cluster.
// Nodes are therefore recognized by their incarnations, and clusters by the addresses that they themselves report.
//
// docs/maintainers/forming.md defines the terms.
import type { NodeId } from "../entry.ts";
import type { Address, Founders, Incarnation } from "./addresses.ts";

/** The content of a probe that asks whether a cluster has an id for the sender. With an address, it also asks to join. */
export interface ProbeRequest {
  readonly incarnation: Incarnation;
  readonly address: Address | null;
  /** Whether `address` comes from the node's own configuration, and not merely from a lookup. */
  readonly isConfigured?: boolean;
  /** The name of the cluster to join, in case the probed address has come to lead elsewhere. */
  readonly cluster?: string;
  /** The id that the node is configured with, to ask whether it may still use it. */
  readonly claimedId?: NodeId;
  /** The `appVersion` that the node will start with, in a request to join. */
  readonly appVersion?: number;
  /** The highest cluster version that the node supports, in a request to join. */
  readonly version?: number;
  /** The `expect` of a node that joins as an ephemeral member. */
  readonly ephemeralExpect?: number;
  /** The id of the only cluster that may add the node, which still holds data of it. */
  readonly clusterId?: string;
  /** Whether the node is an ephemeral member that asks to be removed. */
  readonly isLeaving?: boolean;
}

/** The answer to a probe. Older releases omit the optional fields. */
export interface ProbeAnswer {
  /** The incarnation of the answering node. A node recognizes its own address by it. */
  readonly incarnation: Incarnation;
  /** The initial members of the cluster that the answering node belongs to or proposes to bootstrap. */
  readonly founders: Founders;
  /** The founders' incarnations. A founder inherits them with its id, so that any founder can assign the other ids. */
  readonly incarnations: ReadonlyMap<NodeId, Incarnation>;
  /** Whether the answering node already has an id. */
  readonly hasId: boolean;
  /** Whether the answering node has ever met its cluster. If so, it never takes part in a bootstrap. */
  readonly sawCluster: boolean;
  /** The id under which the answering node knows the prober's incarnation. */
  readonly assignedId: NodeId | null;
  /** The leader's address, which need not be listed. */
  readonly leader: Address | null;
  /** The address that the answering node goes by, if it knows it. */
  readonly address?: Address | null;
  /** The node's discovery list, and its members' addresses. */
  readonly names?: readonly Address[];
  /** Whether the answering node has found the prober through its own discovery list. */
  readonly hasFoundProber?: boolean;
  /** How many members the answering node finds under its shared name, if it has one. */
  readonly foundMembers?: number;
  /** The term to which a joining process must raise its own, and thereby the cluster's. */
  readonly minTerm?: number;
  /** Whether another data directory has used the prober's `claimedId`. */
  readonly isIdTaken?: boolean;
  /** The lowest `appVersion` that the cluster admits. */
  readonly minAppVersion?: number;
  /** Why the leader does not add the prober. */
  readonly objection?: string;
  /** A summary of the node's cluster. It is present once the node knows that cluster's id. */
  readonly standing?: ClusterSummary;
  /** The members that the node has stored. */
  readonly roster?: Roster;
  /** The incarnation under which a removed ephemeral member asks to join again. */
  readonly successor?: Incarnation;
  /** Distinguishes running nodes whose directories are copies of each other. */
  readonly startToken?: string;
  /** An empty ephemeral process gives its own declaration. A founder passes on the founders' to the other founders. */
  readonly declarations?: readonly Declaration[];
}

/**
 * What an ephemeral founder reports about itself before the cluster exists. If that founder is lost before its first
 * handshake, the others still know that it is ephemeral, and may remove it.
 */
export type Declaration = Pick<ProbeRequest, "appVersion" | "ephemeralExpect" | "incarnation" | "version">;

/** A cluster's summary of itself. If two clusters meet, their summaries decide which one gives way (`rivals.ts`). */
export interface ClusterSummary {
  readonly clusterId: string;
  /** The earliest first start of any member, in Unix milliseconds, or 0 if it is unknown. */
  readonly foundedAt: number;
  /** When the cluster was last restored or recovered, or 0. Older releases do not send it. */
  readonly restoredAt?: number;
  /** The node's term. Older releases do not send it. */
  readonly term?: number;
  /** Whether a program may have changed the cluster's state. Absent while the node is too far behind to know. */
  readonly hasCommands?: boolean;
  /** The ids of the other clusters that the node has recently found at its listed addresses, and that should give way. */
  readonly met: readonly string[];
}

/** The members, as a node has stored them durably. Ids are assigned in ascending order, and never twice. */
export interface Roster {
  /** The node that reports them. */
  readonly from: NodeId;
  readonly voters: readonly NodeId[];
  readonly members: readonly NodeId[];
  readonly highestId: NodeId;
}

/** A probe from a member with a log. It reveals the cluster to a node whose own list does not lead there. */
export interface Visit {
  readonly from: Address;
  /** The address that the member meant to reach. */
  readonly to: Address;
  readonly founders: Founders;
  /** The member's list, if none of its addresses leads to a member. */
  readonly vacantList?: readonly Address[];
}

/** A probe to send to every address that `name` resolves to. */
export interface Probe {
  readonly name: Address;
  readonly payload?: ProbeRequest | Visit;
}

/** The result of probing one of the addresses that a name resolves to. */
export interface ProbeResult {
  /** The address as it was listed. */
  readonly name: Address;
  /** The address that was dialed. */
  readonly address: Address;
  readonly answer?: ProbeAnswer;
  /** The cluster name, which is a hash of the answer's founders. */
  readonly cluster?: string;
  /** Why there is no answer. */
  readonly error?: string;
}

/** A result with an answer. */
export type Answered = ProbeResult & { readonly answer: ProbeAnswer };

export function answered(results: readonly ProbeResult[]): readonly Answered[] {
  return results.filter((one): one is Answered => one.answer !== undefined);
}

/** The incarnation under which the answering process can join: that of its empty directory, or of its next one. */
export function joinerOf({ hasId, incarnation, successor }: ProbeAnswer): Incarnation | undefined {
  return hasId ? successor : incarnation;
}
