// Keeps track of rivals: other clusters that answer at this node's addresses, because a deployment has founded two by
// mistake. A node reports its rivals in its answers to probes. `give_way.ts` decides which of the two clusters stops.
//
// docs/maintainers/forming.md defines the terms.
import type { Option } from "fp-ts/lib/Option.js";
import { O, pipe } from "../fp_ts.ts";
import { type Address, DNS_CACHE_MS, isSame } from "./addresses.ts";
import type { View } from "./node_view.ts";
import type { Answered, ClusterSummary } from "./probe.ts";
import { isListedCluster } from "./listed_cluster.ts";
import type { Rival, Running } from "./state.ts";
import { withExtraAddress } from "./view.ts";

/** How long another cluster is remembered after a probe, and after a refused handshake, which is retried less often. */
export const REMEMBER_PROBED_MS = 10_000;
const REMEMBER_REFUSED_MS = 45_000;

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
export function noteRefusedPeer(before: Running, address: Address, clusterId: Option<string>): Running {
  const state = withExtraAddress(before, address, REMEMBER_REFUSED_MS);
  if (O.isNone(clusterId)) return state;
  const known = rivalOf(state, clusterId.value, address);
  // A cluster that probes can reach is met more often, so it is forgotten sooner once it is gone.
  return withRival(state, clusterId.value, {
    ...known,
    remainingMs: O.isSome(known.standing) ? REMEMBER_PROBED_MS : REMEMBER_REFUSED_MS,
  });
}

/** The rival with this id, or a new one at `address`. */
function rivalOf({ rivals }: Running, clusterId: string, address: Address): Rival {
  return rivals.get(clusterId) ?? { address, ageMs: 0, remainingMs: 0, standing: O.none };
}

function withRival(state: Running, clusterId: string, rival: Rival): Running {
  return { ...state, rivals: new Map(state.rivals).set(clusterId, rival) };
}

/** What this node reports to other clusters about its own. */
export function ownSummary({ rivals }: Running, view: View): Option<ClusterSummary> {
  const { clusterId, foundedAt, restoredAt } = view;
  if (O.isNone(clusterId)) return O.none;
  const hasCommands = hasCommandsIfKnown(view);
  // A node of an older release gives way as soon as `met` lists its cluster, so the condition is checked here too.
  const mayGiveWay = (other: ClusterSummary): boolean =>
    !other.hasCommands && hasCommands !== undefined && (hasCommands || other.foundedAt > foundedAt);
  const met = [...rivals].filter(([, { standing }]) => O.exists(mayGiveWay)(standing)).map(([id]) => id);
  return O.some({ clusterId: clusterId.value, foundedAt, restoredAt, term: view.terms?.current, hasCommands, met });
}

/** Whether a client has changed the cluster's state. An unchanged log proves nothing while the node lags behind. */
function hasCommandsIfKnown({ content, isCurrent }: View): boolean | undefined {
  if (content === "Changed") return true;
  return content === "Unchanged" && isCurrent ? false : undefined;
}

/** Notes the cluster of a node that the survey has reached, if it is a rival. */
export function noteSurveyedPeer(state: Running, view: View, peer: Answered): Running {
  const theirs = rivalSummary(state, view, peer);
  return O.isSome(theirs) ? noteRival(state, peer.address, theirs.value) : state;
}

/** The peer's summary of its cluster, if that is another one that goes by this node's founders or list. */
export function rivalSummary(state: Running, view: View, peer: Answered): Option<ClusterSummary> {
  return pipe(
    O.fromNullable(peer.answer.standing),
    O.filter(({ clusterId }) => O.exists((own) => own !== clusterId)(view.clusterId)),
    O.filter(() => isSame(peer.answer.founders, view.founders) || isListedCluster([peer], listOf(state, view))),
  );
}

export function listOf({ config: { seeds } }: Running, { founders }: View): readonly Address[] {
  return seeds.length > 0 ? seeds : [...founders.values()];
}

/** A summary that reports commands is never replaced. One from a node that is too far behind to know is ignored. */
function noteRival(state: Running, address: Address, theirs: ClusterSummary): Running {
  const known = rivalOf(state, theirs.clusterId, address);
  const isWritten = O.exists(({ hasCommands }: ClusterSummary) => hasCommands === true)(known.standing);
  const standing = theirs.hasCommands === undefined || isWritten ? known.standing : O.some(theirs);
  return withRival(state, theirs.clusterId, { ...known, remainingMs: REMEMBER_PROBED_MS, standing });
}
