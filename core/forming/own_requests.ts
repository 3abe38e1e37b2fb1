// The requests that an ephemeral member sends with its survey, to leave or to join again, and what it learns from the
// answers.
//
// A removed member keeps running its node and keeps its data until it has a new id. The others may need its vote to
// learn of the change, and its answers keep empty processes from founding a second cluster.
//
// docs/maintainers/forming.md defines the terms.
import type { Option } from "fp-ts/lib/Option.js";
import { O } from "../fp_ts.ts";
import type { FormingStep } from "./action.ts";
import type { Address } from "./addresses.ts";
import { joinRequest } from "./founding.ts";
import { addressesToAsk, confirmRemoval, isLastVoter, SIGN_OF_LIFE_MS } from "./leaving.ts";
import type { View } from "./node_view.ts";
import { type Answered, answered, type ProbeRequest, type ProbeResult, type Roster } from "./probe.ts";
import type { WhyStopped } from "./reasons.ts";
import { idle, type Running } from "./state.ts";
import { memberOf, ownAddress, sharedName, withExtraAddress } from "./view.ts";

/** The addresses that receive `ownRequest`. */
export function addresseesOf(state: Running, view: View): readonly Address[] {
  const { config: { seeds }, stage } = state;
  if (stage.type === "Leaving") return addressesToAsk(state, stage, view);
  return [...seeds, ...view.members.map(({ address }) => address)];
}

/** The request to leave or to join again, which the survey carries to the leader. */
export function ownRequest(state: Running, view: View): Option<ProbeRequest> {
  // The last voter has nobody to ask. It surveys as usual, so that new processes at a vacant list learn of it.
  if (state.stage.type === "Leaving" && !isLastVoter(view)) {
    return O.some({ incarnation: view.incarnation, address: null, isLeaving: true });
  }
  if (state.stage.type !== "Rejoining") return O.none;
  return O.some({
    ...joinRequest(state.config, O.fromNullable(sharedName(state, view))),
    incarnation: view.successor,
    address: O.toUndefined(ownAddress(state, view)) ?? view.boundAddress,
    cluster: view.cluster,
    clusterId: O.toUndefined(view.clusterId),
  });
}

/** Learns from a survey whether this member has left, was removed, or has been admitted again. */
export function withRosters(state: Running, view: View, results: readonly ProbeResult[]): FormingStep {
  const { config, stage } = state;
  if (!config.isEphemeral) return [state, []];
  const peers = answered(results).filter(({ answer, cluster }) =>
    cluster === view.cluster && (O.isNone(view.clusterId) || answer.standing?.clusterId === view.clusterId.value)
  );
  const removals = removalsIn(view, peers.flatMap(({ answer }) => answer.roster ?? []));
  if (stage.type !== "Leaving" && stage.type !== "Rejoining") {
    return [removals.length > 0 ? { ...state, stage: { type: "Rejoining" } } : state, []];
  }
  // The request must reach the leader, whose address need not be in the list.
  const knownLeader = memberOf(view, O.toUndefined(view.leader))?.address;
  const otherLeaders = peers.flatMap(({ answer }) => answer.leader ?? []).filter((leader) => leader !== knownLeader);
  const informed = otherLeaders.reduce((state, leader) => withExtraAddress(state, leader, SIGN_OF_LIFE_MS), state);
  return stage.type === "Leaving"
    ? confirmRemoval(informed, stage, view, { removals, results })
    : rejoin(informed, view, peers);
}

/** The rosters that show this node's removal. A roster from before its addition has a lower `highestId`. */
export function removalsIn({ id }: View, rosters: readonly Roster[]): readonly Roster[] {
  return rosters.filter(({ highestId, members }) => id <= highestId && !members.includes(id));
}

/** Once the cluster has assigned a new id to this removed member, it stops, and restarts with an empty directory. */
function rejoin(state: Running, view: View, peers: readonly Answered[]): FormingStep {
  const admission = peers.find(({ answer }) => answer.assignedId !== null);
  if (!admission?.answer.assignedId) return [state, []];
  const reason: WhyStopped = { type: "Readmitted", newId: admission.answer.assignedId };
  const gaveWay = { clusterId: O.getOrElse(() => "")(view.clusterId), hadTerms: false, successor: view.successor };
  return [idle(state.config), [
    { type: "StoreGaveWay", gaveWay, reason, contacts: [admission.name] },
    { type: "Stop", reason, restarts: true },
  ]];
}
