// Decides whether this node gives way to a rival cluster. A node that gives way stops, sets its data aside, and joins
// the rival.
//
// Giving way cannot be undone. A node does so only if each cluster reaches the other, or if its list merely extends the
// other's, in which case it would have joined at its start. A node with a change in its log never gives way, so the
// majority that holds a committed change keeps running.
//
// docs/maintainers/forming.md defines the terms.
import type { Option } from "fp-ts/lib/Option.js";
import { O, pipe } from "../fp_ts.ts";
import type { FormingStep } from "./action.ts";
import { DNS_CACHE_MS, hasGrown, isSame, isStatic, withContacts } from "./addresses.ts";
import type { View } from "./node_view.ts";
import type { Answered, ClusterSummary } from "./probe.ts";
import type { WhyStopped } from "./reasons.ts";
import { mayStartOver } from "./open_storage.ts";
import { idle, type Rival, type Running } from "./state.ts";
import { idOf, sharedName } from "./view.ts";
import { listOf, noteSurveyedPeer, rivalSummary } from "./rivals.ts";

/** Each reason has a `check` function below. */
type WhyGiveWay = "ListHasGrown" | "Abandoned" | "Premature";

/** Notes a node that the survey has reached, and gives way to its cluster if a rule demands it. */
export function compareClusters(before: Running, view: View, peer: Answered): FormingStep {
  const state = noteSurveyedPeer(before, view, peer);
  const why = whyGiveWay(state, view, peer);
  return O.isSome(why) ? giveWay(state, view, peer, why.value) : [state, []];
}

function whyGiveWay(state: Running, view: View, peer: Answered): Option<WhyGiveWay> {
  return pipe(
    checkGrowth(state, view, peer),
    O.alt(() => checkAbandoned(view, peer)),
    O.alt(() => checkPremature(state, view, peer)),
  );
}

/** This node's list extends that of the peer's cluster, so the node would have joined it at its start. */
function checkGrowth(state: Running, view: View, { answer }: Answered): Option<WhyGiveWay> {
  const isAppended = answer.hasId && hasGrown(answer.founders, view.founders);
  return isAppended && !state.hasMetAllListed && view.content === "Unchanged" ? O.some("ListHasGrown") : O.none;
}

/** A fellow founder has ended up in another cluster while this node was away. No stale name can fake its incarnation. */
function checkAbandoned(view: View, { answer }: Answered): Option<WhyGiveWay> {
  const isElsewhere = answer.standing !== undefined && !isSame(answer.founders, view.founders);
  return view.isEmpty && isElsewhere && idOf(view, answer.incarnation) !== undefined ? O.some("Abandoned") : O.none;
}

/** Each cluster reaches the other, and this one is unchanged and should never have been founded. */
function checkPremature(state: Running, view: View, peer: Answered): Option<WhyGiveWay> {
  return pipe(
    rivalSummary(state, view, peer),
    O.filter(({ met }) => O.exists((own: string) => met.includes(own))(view.clusterId)),
    O.filter(() => view.content === "Unchanged" && !givesWayItself(state, view, peer)),
    O.chainNullableK(({ clusterId }) => state.rivals.get(clusterId)),
    O.filter((rival) => isSameDeployment(state, view, peer, rival)),
    O.chain(({ standing }) => standing),
    O.filter((other) => isPremature(state, view, other)),
    O.map((): WhyGiveWay => "Premature"),
  );
}

/** Whether the peer's cluster will give way by `checkGrowth`, whatever the dates say. This one then must not. */
function givesWayItself({ config }: Running, { founders }: View, { answer, name }: Answered): boolean {
  return hasGrown(founders, answer.founders) && !config.seeds.includes(name);
}

/**
 * Whether the rival belongs to this deployment. Stale DNS answers can lead two deployments to each other, so under DNS
 * names, the rival must still be there after the caches have expired. A sole founder does not wait for that: it has very
 * likely lost its disk, and its first write would make the split permanent.
 */
function isSameDeployment(state: Running, view: View, { name }: Answered, { ageMs }: Rival): boolean {
  if (listOf(state, view).every(isStatic) || view.founders.size === 1) return true;
  const shared = sharedName(state, view);
  return ageMs >= DNS_CACHE_MS && (shared === undefined || shared === name);
}

/**
 * Whether this cluster was founded although `other` existed.
 *
 * If all listed nodes have been members of this cluster, none of them can hold older data, so it is not premature. A shared
 * name or a single member does not show who is listed, so then the dates decide. A cluster that was restored later from an
 * older backup, as in a drill, does not count as older.
 */
function isPremature(state: Running, view: View, other: ClusterSummary): boolean {
  if (other.foundedAt >= view.foundedAt) return false;
  if (!state.hasMetAllListed) return true;
  const isListUnknown = sharedName(state, view) !== undefined || view.members.length === 1;
  // A restored cluster has no founding date.
  const restoredAt = other.restoredAt ?? (other.foundedAt === 0 ? Infinity : 0);
  return isListUnknown && restoredAt < view.foundedAt;
}

/** The decision is stored, or a restarted node could accept a write before it meets the other cluster again. */
function giveWay({ config }: Running, view: View, { address, answer, name }: Answered, why: WhyGiveWay): FormingStep {
  const { hadTerms, requestCount: acknowledged } = view;
  const reason: WhyStopped = { type: "GivesWay", to: address, acknowledged };
  const clusterId = O.getOrElse(() => "")(view.clusterId);
  const gaveWay = { clusterId, isGrowth: why === "ListHasGrown", hadTerms, acknowledged };
  return [idle(config), [
    { type: "StoreGaveWay", gaveWay, reason, contacts: withContacts([name], [answer.leader ?? name]) },
    { type: "Stop", reason, restarts: mayStartOver(config, gaveWay) },
  ]];
}
