// Decides which of two clusters gives way, if a deployment has founded both by mistake. The other cluster is the *rival*. A node
// that gives way stops, sets its data aside, and joins the rival. A `Standing` is a cluster's summary for this comparison.
//
// Giving way cannot be undone. A node does so only if each cluster reaches the other, or if its list merely extends the
// other's, in which case it would have joined at its start. A node with a change in its log never gives way, so the
// majority that holds a committed change keeps running.
import type { Option } from "fp-ts/lib/Option.js";
import { O, pipe } from "../fp_ts.ts";
import type { FormingStep } from "./action.ts";
import { type Address, DNS_CACHE_MS, hasGrown, isSame, isStatic, withContacts } from "./addresses.ts";
import type { View } from "./observation.ts";
import { type Answered, isListedCluster, type Standing } from "./probe.ts";
import type { WhyStopped } from "./reasons.ts";
import { mayStartOver } from "./start.ts";
import { idle, type Rival, type Running } from "./state.ts";
import { idOf, sharedName, withFollowUp } from "./view.ts";

/** How long another cluster is remembered after a probe, and after a refused handshake, which is retried less often. */
export const PROBED_MS = 10_000;
const REFUSED_MS = 45_000;

/** Ages the rivals, and forgets those that have not been met for long. */
export function tickRivals(state: Running, elapsedMs: number): Running {
  const older = (rival: Rival): Rival => ({
    ...rival,
    ageMs: Math.min(rival.ageMs + elapsedMs, DNS_CACHE_MS),
    remainingMs: rival.remainingMs - elapsedMs,
  });
  const remaining = [...state.rivals].filter(([, { remainingMs }]) => remainingMs >= elapsedMs);
  return { ...state, rivals: new Map(remaining.map(([id, rival]) => [id, older(rival)])) };
}

/** Notes a peer whose handshake has shown another history. */
export function metStranger(before: Running, address: Address, clusterId: Option<string>): Running {
  const state = withFollowUp(before, address, REFUSED_MS);
  if (O.isNone(clusterId)) return state;
  const known = rivalOf(state, clusterId.value, address);
  // If probes reach the cluster, they also notice soon that it is gone, whichever of the two came last.
  return withRival(state, clusterId.value, {
    ...known,
    remainingMs: O.isSome(known.standing) ? PROBED_MS : REFUSED_MS,
  });
}

function rivalOf({ rivals }: Running, clusterId: string, address: Address): Rival {
  return rivals.get(clusterId) ?? { address, ageMs: 0, remainingMs: 0, standing: O.none };
}

function withRival(state: Running, clusterId: string, rival: Rival): Running {
  return { ...state, rivals: new Map(state.rivals).set(clusterId, rival) };
}

/** What this node reports to other clusters about its own. */
export function standingOf({ rivals }: Running, view: View): Option<Standing> {
  const { clusterId, foundedAt, restoredAt } = view;
  if (O.isNone(clusterId)) return O.none;
  const hasCommands = hasCommandsIfKnown(view);
  // Older releases give way on this alone.
  const mayGiveWay = (other: Standing): boolean =>
    !other.hasCommands && hasCommands !== undefined && (hasCommands || other.foundedAt > foundedAt);
  const met = [...rivals].filter(([, { standing }]) => O.exists(mayGiveWay)(standing)).map(([id]) => id);
  return O.some({ clusterId: clusterId.value, foundedAt, restoredAt, term: view.terms?.current, hasCommands, met });
}

/** An unchanged log proves nothing while the node lags behind its leader. */
function hasCommandsIfKnown({ content, isCurrent }: View): boolean | undefined {
  if (content === "Changed") return true;
  return content === "Unchanged" && isCurrent ? false : undefined;
}

/** Notes a node of another cluster that the survey has reached, and gives way to that cluster if a rule demands it. */
export function metNode(before: Running, view: View, peer: Answered): FormingStep {
  const theirs = rivalSummary(before, view, peer);
  const state = O.isSome(theirs) ? noteRival(before, peer.address, theirs.value) : before;
  const why = whyGiveWay(state, view, peer);
  return O.isSome(why) ? giveWay(state, view, peer, why.value) : [state, []];
}

/** The peer's summary of its cluster, if that is another one that goes by this node's founders or list. */
function rivalSummary(state: Running, view: View, peer: Answered): Option<Standing> {
  return pipe(
    O.fromNullable(peer.answer.standing),
    O.filter(({ clusterId }) => O.exists((own) => own !== clusterId)(view.clusterId)),
    O.filter(() => isSame(peer.answer.founders, view.founders) || isListedCluster([peer], listOf(state, view))),
  );
}

function listOf({ config: { seeds } }: Running, { founders }: View): readonly Address[] {
  return seeds.length > 0 ? seeds : [...founders.values()];
}

/** Once any node of the rival has reported a command, that standing is kept. A node that does not know changes nothing. */
function noteRival(state: Running, address: Address, theirs: Standing): Running {
  const known = rivalOf(state, theirs.clusterId, address);
  const isWritten = O.exists(({ hasCommands }: Standing) => hasCommands === true)(known.standing);
  const standing = theirs.hasCommands === undefined || isWritten ? known.standing : O.some(theirs);
  return withRival(state, theirs.clusterId, { ...known, remainingMs: PROBED_MS, standing });
}

type WhyGiveWay = "ListHasGrown" | "Abandoned" | "Premature";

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
  return isAppended && !state.isComplete && view.content === "Unchanged" ? O.some("ListHasGrown") : O.none;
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

/** A cluster with a longer list gives way whatever the dates say. */
function givesWayItself({ config }: Running, { founders }: View, { answer, name }: Answered): boolean {
  return hasGrown(founders, answer.founders) && !config.seeds.includes(name);
}

/**
 * Stale answers can cross two deployments, so names count only after the caches have expired. A sole founder does not
 * wait, because it has very likely started over, and its first write would make the split permanent.
 */
function isSameDeployment(state: Running, view: View, { name }: Answered, { ageMs }: Rival): boolean {
  if (listOf(state, view).every(isStatic) || view.founders.size === 1) return true;
  const shared = sharedName(state, view);
  return ageMs >= DNS_CACHE_MS && (shared === undefined || shared === name);
}

/**
 * Whether this cluster was founded although `other` existed. One that has run with all its listed members is established.
 * A shared name and a sole founder do not show who is listed, so there the dates alone decide, and a copy that was made
 * later, as in a restore drill, is not older.
 */
function isPremature(state: Running, view: View, other: Standing): boolean {
  if (other.foundedAt >= view.foundedAt) return false;
  if (!state.isComplete) return true;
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
