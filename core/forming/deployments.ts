// What an empty process remembers of the clusters that it meets. It must tell its own deployment from another one with the
// same shared name, as in another namespace.
//
// A stale DNS answer can lead a process to the wrong cluster. But when that cluster resolves the name, it does not find the
// process. So a cluster is confirmed as the process's own once the name *leads back*, and is *unconfirmed* until then.
//
// A process joins a cluster by these rules:
// - With a list of addresses, the cluster must use most of them, or all its founders must be in the list, or it must
//   know the name that the process advertises.
// - With a shared name, the members must also find the process when they resolve that name. If the name does not
//   resolve to the process, it joins once it finds most of the members under the name, or otherwise after a minute.
// - An ephemeral process that has met a cluster founds no other until that cluster proves to be foreign: it keeps
//   answering for 30 s, while neither finds the other under the shared name.
//
// docs/maintainers/forming.md defines the terms.
import { O } from "../fp_ts.ts";
import type { FormingStep } from "./action.ts";
import { DNS_CACHE_MS, isStatic, withContacts } from "./addresses.ts";
import type { Answered } from "./probe.ts";
import type { Searching } from "./state.ts";
import type { Unconfirmed } from "./stored.ts";

/** The TTL of Kubernetes' DNS. The process's own cluster would have found it by then. */
const MAX_UNRELATED_MS = DNS_CACHE_MS / 2;

/** Whether the name leads one of these nodes back to this process. Older releases do not report that. */
function leadsBack(nodes: readonly Answered[]): boolean {
  return nodes.some(({ answer }) => answer.hasFoundProber !== false);
}

/** Whether the cluster of `nodes` may belong to another deployment, so that the process must not ask to join it yet. */
export function mayBeForeign({ answer, found, sharedName, waitedMs }: Searching, nodes: readonly Answered[]): boolean {
  const shared = O.toUndefined(sharedName);
  const usingName = nodes.filter((node) => node.name === shared && node.answer.names?.[0] === shared);
  const memberCounts = usingName.flatMap((node) => node.answer.foundMembers ?? []);
  if (memberCounts.length === 0 || leadsBack(nodes)) return false;

  // The name resolves to this process, so its own cluster would have found it.
  if (found.includes(answer.incarnation)) return true;
  // The name does not list this process, so no cluster can find it. The process trusts the name if it has found most of
  // the members that they find there themselves, or once the DNS caches have expired.
  const reached = new Set(usingName.map((node) => node.answer.incarnation));
  const hasReachedMost = 2 * reached.size > Math.max(...memberCounts);
  return !hasReachedMost && waitedMs < DNS_CACHE_MS;
}

/** Notes the cluster of `nodes`. Its members' addresses are kept, so that it can be probed after the name has moved on. */
function withUnconfirmed(all: readonly Unconfirmed[], nodes: readonly Answered[]): readonly Unconfirmed[] {
  const cluster = nodes.flatMap(({ answer }) => answer.standing?.clusterId ?? []).at(0) ?? `${nodes[0].cluster}`;
  const members = nodes.flatMap(({ answer }) => answer.names ?? []).filter(isStatic);
  const addresses = withContacts(members, nodes.map(({ address }) => address));
  return [...all.filter((one) => one.cluster !== cluster), { cluster, addresses, unrelatedMs: 0 }];
}

/** Drops the clusters that have proved foreign. A silent one stays: it may be this process's own, after a crash. */
export function withoutForeign(
  all: readonly Unconfirmed[],
  answers: readonly Answered[],
  elapsedMs: number,
): readonly Unconfirmed[] {
  return all.map((unconfirmed) => aged(unconfirmed, answers, elapsedMs))
    .filter(({ unrelatedMs }) => unrelatedMs < MAX_UNRELATED_MS);
}

/** Counts the time for which a cluster has answered without finding this process. */
function aged(unconfirmed: Unconfirmed, answers: readonly Answered[], elapsedMs: number): Unconfirmed {
  const members = answers.filter(({ answer, cluster }) =>
    answer.hasId && [answer.standing?.clusterId, cluster].includes(unconfirmed.cluster)
  );
  if (members.length === 0) return unconfirmed;
  return { ...unconfirmed, unrelatedMs: leadsBack(members) ? 0 : unconfirmed.unrelatedMs + elapsedMs };
}

/**
 * Stores that the process has met `clusters`, after which it founds none. A cluster that may be foreign is stored only by
 * an ephemeral process: its own cluster may have shrunk to one voter, and if that voter crashes before it has found the
 * process, the process must not found a new cluster.
 */
export function rememberClusters(state: Searching, clusters: readonly (readonly Answered[])[]): FormingStep<Searching> {
  if (O.isNone(state.sharedName) || clusters.some(leadsBack)) return metCluster(state);
  return state.config.isEphemeral
    ? setUnconfirmed(state, clusters.reduce(withUnconfirmed, state.unconfirmed))
    : [state, []];
}

/** `sawCluster` is also set while there are unconfirmed clusters. Without any, it refers to the process's own. */
function hasMetOwnCluster({ answer, unconfirmed }: Searching): boolean {
  return answer.sawCluster && unconfirmed.length === 0;
}

/** Stores that the process has met its own cluster. */
export function metCluster(state: Searching): FormingStep<Searching> {
  return hasMetOwnCluster(state) ? [state, []] : store({ ...state, unconfirmed: [] }, { sawCluster: true });
}

/** Replaces the unconfirmed clusters, and stores them if one was added or dropped. */
export function setUnconfirmed(before: Searching, unconfirmed: readonly Unconfirmed[]): FormingStep<Searching> {
  if (hasMetOwnCluster(before)) return [before, []];
  const state = { ...before, unconfirmed };
  if (unconfirmed.length === before.unconfirmed.length) return [state, []];
  return store(state, { sawCluster: unconfirmed.length > 0 });
}

/** Stores `sawCluster` with the contacts and the unconfirmed clusters, and reports it in later answers. */
function store(state: Searching, { sawCluster }: { readonly sawCluster: boolean }): FormingStep<Searching> {
  const { answer, contacts, unconfirmed } = state;
  const stored = { sawCluster, contacts, unconfirmed };
  return [{ ...state, answer: { ...answer, sawCluster } }, [{ type: "Store", stored }]];
}
