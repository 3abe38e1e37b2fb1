// When a running node stops because its own data is wrong. Normally its peers keep such a node from serving, by
// refusing its handshake. A sole voter needs no peer to serve, so it must stop itself.
//
// docs/maintainers/forming.md defines the terms.
import type { Option } from "fp-ts/lib/Option.js";
import { O, pipe } from "../fp_ts.ts";
import type { Action, FormingStep } from "./action.ts";
import type { Address } from "./addresses.ts";
import type { View } from "./node_view.ts";
import type { Answered } from "./probe.ts";
import { isListedCluster } from "./listed_cluster.ts";
import type { WhyStopped } from "./reasons.ts";
import { REMEMBER_PROBED_MS } from "./rivals.ts";
import { mayStartOver } from "./open_storage.ts";
import { idle, type Running } from "./state.ts";
import { isSoleFounder } from "./config.ts";
import { versionGap } from "./versions.ts";
import { isSoleVoter, leads, withExtraAddress } from "./view.ts";

/** Whether the answer comes from a node with this cluster's id. */
export function isOwnCluster({ clusterId }: View, { answer: { standing } }: Answered): boolean {
  return O.exists((own) => own === standing?.clusterId)(clusterId);
}

/** Stores that an empty node has met an existing cluster. It then supports no candidate with an empty log. */
export function metCluster(state: Running, view: View, address: Option<Address>): FormingStep {
  if (!view.isEmpty || view.sawCluster) return [state, []];
  const store: Action = {
    type: "Store",
    stored: { sawCluster: true, contacts: O.isSome(address) ? [address.value] : [] },
  };
  const [next, actions] = stopIfWrong(state, view, true);
  return [next, [store, ...actions]];
}

/** Stops a sole founder that has lost its data, and a sole voter that has learned that its data is outdated. */
export function stopIfWrong(state: Running, view: View, sawCluster: boolean): FormingStep {
  if (isSoleFounder(view) && view.isEmpty && sawCluster) {
    return stop(state, { type: "LostData" }, { restarts: mayStartOver(state.config, {}) });
  }
  return view.isOldCopy || view.isRemoved ? stopIfAlone(state, view) : [state, []];
}

/** Whether a node of this cluster has members that this node has never heard of, and no longer has this node. */
export function isAhead(view: View, peer: Answered): boolean {
  const { roster } = peer.answer;
  return isOwnCluster(view, peer) && roster !== undefined && roster.highestId > view.highestId &&
    !roster.members.includes(view.id);
}

/**
 * Stops a sole voter if the peer runs on a copy of its directory. The two have the same id, so they never exchange a
 * handshake that could refuse one. A node surveys as soon as it starts, so the later one usually stops. Nothing is stored,
 * because either one may be the original.
 */
export function stopIfCopied(state: Running, view: View, peer: Answered): FormingStep {
  const { address, answer: { incarnation, leader, startToken = view.startToken } } = peer;
  const isCopy = incarnation === view.incarnation && startToken !== view.startToken && isOwnCluster(view, peer);
  if (!isCopy || !isSoleVoter(view) || !isListedCluster([peer], state.config.seeds)) return [state, []];
  // A copy without a leader does no harm yet, and must not stop a node that serves.
  return leader !== null
    ? stop(state, { type: "Copied", address })
    : [withExtraAddress(state, address, REMEMBER_PROBED_MS), []];
}

/** Stops a removed member whose version has become too old to join again. Its requests would delay the next rollout. */
export function stopIfOutdated(state: Running, view: View, peer: Answered): FormingStep {
  return pipe(
    versionGap(state.config.versions, peer.answer),
    O.filter(() => state.stage.type === "Rejoining" && isOwnCluster(view, peer)),
    O.match((): FormingStep => [state, []], (gap) => stop(state, { type: "Outdated", gap })),
  );
}

/**
 * Stops a sole voter whose data is an old copy. That finding is stored, or the node would serve again after each restart
 * until a peer has reached it.
 */
export function stopIfAlone(state: Running, view: View): FormingStep {
  if (!leads(view) || !isSoleVoter(view)) return [state, []];
  const [next, actions] = stop(state, { type: "OldCopy" });
  return [next, view.isOldCopy ? actions : [{ type: "Store", stored: { rolledBack: true } }, ...actions]];
}

function stop({ config }: Running, reason: WhyStopped, { restarts } = { restarts: false }): FormingStep {
  return [idle(config), [{ type: "Stop", reason, restarts }]];
}
