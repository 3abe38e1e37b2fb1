// Which of the clusters that have answered an empty process is its own, and why that cluster has not added it yet.
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../entry.ts";
import { O, pipe } from "../fp_ts.ts";
import type { Address } from "./addresses.ts";
import { mayBeForeign } from "./deployments.ts";
import { type Answered, isListedCluster } from "./probe.ts";
import type { WhyNotJoined, WhyStartFails } from "./reasons.ts";
import type { Searching } from "./state.ts";
import { versionGap } from "./versions.ts";

/** The nodes of one cluster that have answered. */
export type Cluster = readonly Answered[];

export type Choice =
  | { readonly type: "TakeId"; readonly id: NodeId; readonly from: Answered; readonly cluster: Cluster }
  | { readonly type: "Join"; readonly candidates: readonly Cluster[] }
  /** `unlisted` is a node that the list leads to, but whose cluster goes by other addresses. */
  | { readonly type: "Propose"; readonly unlisted: Option<Answered> };

export function choose({ config, contacts, list }: Searching, answers: readonly Answered[]): Choice {
  const clusters = clustersIn(answers);
  const assigners = answers.filter(({ answer }) => answer.assignedId !== null);
  const assigner = assigners.find(hasClusterId) ?? assigners.at(0);
  const assigning = clusters.find((cluster) => cluster.some((node) => node === assigner)) ?? [];
  const reached = clusters.filter((cluster) =>
    cluster !== assigning && cluster.some(({ name }) => list.includes(name))
  );
  const listed = reached.filter((cluster) => isListedCluster(cluster, list, O.toUndefined(config.address)));
  return pipe(
    O.fromNullable(assigner),
    O.chain((from: Answered) => takeId(from, assigning, listed)),
    O.alt(() => joinAnyOf(listed)),
    O.alt(() =>
      joinAnyOf(clusters.filter((cluster) => hasCalled(cluster, contacts) && isListedCluster(cluster, list)))
    ),
    O.getOrElse((): Choice => ({ type: "Propose", unlisted: O.fromNullable(reached.at(0)?.[0]) })),
  );
}

/** A founder that has acted on the proposal assigns an id too. While it has no log, an existing cluster comes first. */
function takeId(from: Answered, cluster: Cluster, others: readonly Cluster[]): Option<Choice> {
  const id = from.answer.assignedId;
  const comesFirst = hasClusterId(from) || !others.flat().some(hasClusterId);
  return id && comesFirst ? O.some({ type: "TakeId", id, from, cluster }) : O.none;
}

function joinAnyOf(candidates: readonly Cluster[]): Option<Choice> {
  return candidates.length > 0 ? O.some({ type: "Join", candidates }) : O.none;
}

/** A caller without a cluster id may be an empty node that waits for this one to found the cluster. */
function hasCalled(cluster: Cluster, contacts: readonly Address[]): boolean {
  return cluster.some((node) => contacts.includes(node.name) && hasClusterId(node));
}

export function hasClusterId({ answer }: Answered): boolean {
  return answer.standing !== undefined;
}

/** Groups the nodes that have an id by cluster. One that does not know its cluster's id yet fits any of that name. */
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
  // Without a leader, the remedy for that matters more.
  return O.some(leadersOf(cluster).length > 0 ? { type: "MayBeForeign", address, name } : whyNotAdded(state, cluster));
}

export function whyNeverAdded({ config }: Searching, cluster: Cluster): Option<WhyStartFails> {
  const minAppVersion = Math.max(...cluster.map(({ answer }) => answer.minAppVersion ?? 0));
  return pipe(
    versionGap(config.versions, { minAppVersion }),
    O.map((gap): WhyStartFails => ({ type: "Outdated", address: cluster[0].address, gap })),
  );
}

export function whyNotAdded(
  { answer: { address }, config: { isEphemeral } }: Searching,
  cluster: Cluster,
): WhyNotJoined {
  if (!address) return { type: "OwnAddressUnknown" };
  if (leadersOf(cluster).length === 0) return { type: "NoLeader", member: cluster[0].name, isEphemeral };
  const text = cluster.flatMap(({ answer }) => answer.objection ?? []).at(0);
  return text === undefined ? { type: "NotAddedYet", address } : { type: "LeaderObjects", text };
}
