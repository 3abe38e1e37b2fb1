// Chooses the next step of a process without data, once it has probed the addresses that it knows.
//
// The answers may come from several clusters, for example because a DNS answer is stale. In order of preference, the
// process takes an id that a cluster has already assigned to it, asks a cluster that matches its list to add it, asks a
// matching cluster that has contacted it, or proposes to found a cluster. The other functions say why a join has not
// happened.
//
// docs/maintainers/forming.md defines the terms.
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../entry.ts";
import { O, pipe } from "../fp_ts.ts";
import type { Address } from "./addresses.ts";
import { mayBeForeign } from "./deployments.ts";
import type { Answered } from "./probe.ts";
import { isListedCluster } from "./listed_cluster.ts";
import type { WhyNotJoined, WhyStartFails } from "./reasons.ts";
import type { Searching } from "./state.ts";
import { versionGap } from "./versions.ts";

/** The nodes of one cluster that have answered. */
export type Cluster = readonly Answered[];

export type Choice =
  /** The node `from` has an id for this process. */
  | { readonly type: "TakeId"; readonly id: NodeId; readonly from: Answered; readonly cluster: Cluster }
  /** More than one candidate is an error in the deployment, which `whyNotAsk` reports. */
  | { readonly type: "Join"; readonly candidates: readonly Cluster[] }
  /** `unlisted` is a node at a listed address whose cluster uses other addresses. */
  | { readonly type: "Propose"; readonly unlisted: Option<Answered> };

export function choose({ config, contacts, list }: Searching, answers: readonly Answered[]): Choice {
  const clusters = clustersIn(answers);
  const assigners = answers.filter(({ answer }) => answer.assignedId !== null);
  const assigner = assigners.find(hasClusterId) ?? assigners.at(0);
  const assigning = clusters.find((cluster) => cluster.some((node) => node === assigner)) ?? [];

  const isAtListedAddress = (cluster: Cluster): boolean => cluster.some(({ name }) => list.includes(name));
  // The other clusters that answered at a listed address, and those among them that match the list.
  const reached = clusters.filter((cluster) => cluster !== assigning && isAtListedAddress(cluster));
  const listed = reached.filter((cluster) => isListedCluster(cluster, list, O.toUndefined(config.address)));
  const calling = clusters.filter((cluster) => hasCalled(cluster, contacts) && isListedCluster(cluster, list));

  return pipe(
    O.fromNullable(assigner),
    O.chain((from: Answered) => takeId(from, assigning, listed)),
    O.alt(() => joinAnyOf(listed)),
    O.alt(() => joinAnyOf(calling)),
    O.getOrElse((): Choice => ({ type: "Propose", unlisted: O.fromNullable(reached.at(0)?.[0]) })),
  );
}

/**
 * Takes the id that `from` has assigned, unless `from` is a founder of a cluster that has no id yet, and one of the
 * `others` has. The process then joins that existing cluster, and abandons the new one.
 */
function takeId(from: Answered, cluster: Cluster, others: readonly Cluster[]): Option<Choice> {
  const id = from.answer.assignedId;
  const comesFirst = hasClusterId(from) || !others.flat().some(hasClusterId);
  return id && comesFirst ? O.some({ type: "TakeId", id, from, cluster }) : O.none;
}

function joinAnyOf(candidates: readonly Cluster[]): Option<Choice> {
  return candidates.length > 0 ? O.some({ type: "Join", candidates }) : O.none;
}

/** Whether a member has contacted this process. A node without a cluster id does not count, because it may be a fellow founder. */
function hasCalled(cluster: Cluster, contacts: readonly Address[]): boolean {
  return cluster.some((node) => contacts.includes(node.name) && hasClusterId(node));
}

/** Whether the node belongs to a cluster whose first leader has committed the cluster's id. */
export function hasClusterId({ answer }: Answered): boolean {
  return answer.standing !== undefined;
}

/**
 * Groups the nodes that have an id by cluster. A node that does not know its cluster's id yet is grouped with the first
 * node that has the same founders and knows that id.
 */
function clustersIn(answers: readonly Answered[]): readonly Cluster[] {
  const nodes = answers.filter(({ answer }) => answer.hasId);
  const keyOf = (node: Answered): string => {
    const informed = [node, ...nodes].find(({ answer, cluster }) => cluster === node.cluster && answer.standing);
    return `${node.cluster} ${informed?.answer.standing?.clusterId}`;
  };
  return [...new Set(nodes.map(keyOf))].map((key) => nodes.filter((node) => keyOf(node) === key));
}

export function leadersOf(cluster: Cluster): readonly Address[] {
  return cluster.flatMap(({ answer }) => answer.leader ?? []);
}

/** Why the process must not ask the first of the candidates to add it. */
export function whyNotAsk(state: Searching, [cluster, ...others]: readonly Cluster[]): Option<WhyNotJoined> {
  const [{ address, name }] = cluster;
  if (others.length > 0) return O.some({ type: "TwoClusters", address, other: others[0][0].address });
  if (!mayBeForeign(state, cluster)) return O.none;
  // If the cluster has no leader, the operator needs to learn that first.
  return O.some(leadersOf(cluster).length > 0 ? { type: "MayBeForeign", address, name } : whyNotAdded(state, cluster));
}

/** The reason for which the cluster will never add this process, so that waiting is pointless. */
export function whyNeverAdded({ config }: Searching, cluster: Cluster): Option<WhyStartFails> {
  const minAppVersion = Math.max(...cluster.map(({ answer }) => answer.minAppVersion ?? 0));
  return pipe(
    versionGap(config.versions, { minAppVersion }),
    O.map((gap): WhyStartFails => ({ type: "Outdated", address: cluster[0].address, gap })),
  );
}

/** The most likely reason for which the cluster has not added this process so far. */
export function whyNotAdded(
  { answer: { address }, config: { isEphemeral } }: Searching,
  cluster: Cluster,
): WhyNotJoined {
  if (!address) return { type: "OwnAddressUnknown" };
  if (leadersOf(cluster).length === 0) return { type: "NoLeader", member: cluster[0].name, isEphemeral };
  const text = cluster.flatMap(({ answer }) => answer.objection ?? []).at(0);
  return text === undefined ? { type: "NotAddedYet", address } : { type: "LeaderObjects", text };
}
