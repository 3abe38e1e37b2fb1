/**
 * Pure discovery policy: how a node without an id finds its place, and how a leader makes room for it.
 *
 * The first `expect` listed addresses are the founders. They bootstrap only when every one of them answers without data,
 * so one surviving founder, even an unreachable one, prevents a second cluster. Any other empty node gets an unused id
 * from the leader, because under an old id it could repeat a vote that it has forgotten.
 *
 * @module
 */
import * as t from "io-ts";
import type { NodeId } from "../../../../core/entry.ts";
import type { Address, Incarnation } from "../../storage/storage.ts";
import { clusterOf } from "../identity.ts";
import type { ClusterRecord } from "./record.ts";
import { byNode, NATURAL } from "./record_codec.ts";

/** A probe from a node without an id. If it has an address, it is also a request to join. */
export interface ProbeRequest {
  readonly incarnation: Incarnation;
  readonly address: Address | null;
}

/** The answer to a probe. */
export interface ProbeAnswer {
  /** The incarnation of the answering node. A node recognizes its own address by it. */
  readonly incarnation: Incarnation;
  /** The initial members of the cluster that the answering node belongs to or intends to bootstrap. */
  readonly founders: ReadonlyMap<NodeId, Address>;
  /** Whether the answering node already has an id. */
  readonly hasId: boolean;
  /** Whether the answering node has ever met a node with an id. If so, it never takes part in a bootstrap. */
  readonly sawCluster: boolean;
  /** The id under which the answering node knows the prober's incarnation. */
  readonly assignedId: NodeId | null;
  /** The founders' incarnations. A founder inherits them with its id, so that any founder can assign the other ids. */
  readonly incarnations: ReadonlyMap<NodeId, Incarnation>;
  /** The leader's address, which need not be listed. */
  readonly leader: Address | null;
}

const NULLABLE_STRING = t.union([t.string, t.null]);
const INCARNATION = t.refinement(t.string, (value) => /^[0-9a-f]{16}$/.test(value));

/** The JSON form of a probe. */
export const PROBE_REQUEST: t.Type<ProbeRequest, unknown> = t.type({
  incarnation: INCARNATION,
  address: NULLABLE_STRING,
});

/** The JSON form of an answer. */
export const PROBE_ANSWER: t.Type<ProbeAnswer, unknown> = t.type({
  incarnation: INCARNATION,
  founders: byNode(t.string),
  hasId: t.boolean,
  sawCluster: t.boolean,
  assignedId: t.union([NATURAL, t.null]),
  incarnations: byNode(t.string),
  leader: NULLABLE_STRING,
});

/** A node's place in a cluster. */
export interface Placement {
  readonly type: "Start";
  readonly id: NodeId;
  readonly founders: ReadonlyMap<NodeId, Address>;
  /** The incarnations that took part in the bootstrap. Only these may use the founders' ids. */
  readonly incarnations: ReadonlyMap<NodeId, Incarnation>;
}

/** The next step of a node without an id. */
export type DiscoveryStep = Placement | { readonly type: "Wait"; readonly reason: string };

/** Numbers the founders from 1 in natural order, so that nodes agree even if their lists are ordered differently. */
export function foundersOf(peers: readonly Address[], expect: number): ReadonlyMap<NodeId, Address> {
  const key = (address: Address): string => address.replace(/\d+/g, (digits) => digits.padStart(8, "0"));
  const sorted = peers.slice(0, expect).sort((a, b) => key(a) < key(b) ? -1 : 1);
  return new Map(sorted.map((address, i) => [i + 1, address]));
}

/** Decides on the answers to one round of probes. */
export function planDiscovery(
  self: ProbeRequest,
  founders: ReadonlyMap<NodeId, Address>,
  answers: ReadonlyMap<Address, ProbeAnswer>,
): DiscoveryStep {
  const wait = (reason: string): DiscoveryStep => ({ type: "Wait", reason });
  for (const { assignedId: id, founders, incarnations } of answers.values()) {
    if (id !== null) return { type: "Start", id, founders, incarnations: founders.has(id) ? incarnations : new Map() };
  }
  if ([...answers.values()].some(({ hasId }) => hasId)) {
    return wait(
      self.address === null
        ? "no listed address reaches this node yet; a node that is not listed must advertise its address"
        : `a cluster exists but has not added this node yet; its leader must use discovery and reach ${self.address}`,
    );
  }
  const incarnations = new Map<NodeId, Incarnation>();
  for (const [id, address] of founders) {
    const answer = answers.get(address);
    if (answer === undefined) return wait(`all ${founders.size} initial members must answer, and ${address} has not`);
    if (answer.sawCluster) {
      return wait(
        `${address} has met an existing cluster; start that cluster, or stop all nodes and empty their data directories`,
      );
    }
    if (clusterOf(answer.founders) !== clusterOf(founders)) {
      return wait(`${address} has a different peer list or expected size`);
    }
    incarnations.set(id, answer.incarnation);
  }
  if (new Set(incarnations.values()).size < founders.size) return wait("two listed addresses reach the same node");
  const own = [...incarnations].find(([, incarnation]) => incarnation === self.incarnation);
  return own ? { type: "Start", id: own[0], founders, incarnations } : wait("the initial members are bootstrapping");
}

/** The leader's next step for a join request. */
export interface JoinStep {
  readonly type: "Remove" | "Add";
  readonly id: NodeId;
}

/**
 * Plans the join of a node that answers at `addresses`, or returns null if there is nothing to do now. A silent member
 * at one of them has lost its volume. It is removed first, because adding first would raise the quorum while that
 * member cannot contribute to it.
 */
export function planJoin(
  record: ClusterRecord,
  founders: Iterable<NodeId>,
  { addresses, incarnation }: { readonly incarnation: Incarnation; readonly addresses: readonly Address[] },
  isLive: (id: NodeId) => boolean,
): JoinStep | null {
  if ([...record.incarnations.values()].includes(incarnation)) return null;
  for (const [id, memberAddress] of record.addresses) {
    if (addresses.includes(memberAddress)) return isLive(id) ? null : { type: "Remove", id };
  }
  return { type: "Add", id: Math.max(...founders, ...record.addresses.keys(), ...record.removed) + 1 };
}
