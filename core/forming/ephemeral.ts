// Ephemeral members: processes that may never return with their data. This file has their stages: when one is ready, and
// how it joins again after a removal. `wanted_voters.ts` decides who votes, and `leaving.ts` when a leaver may close.
//
// A removed process keeps running its node and keeps its data: the others may need its vote to learn of the change, and
// its answers keep empty processes from founding a second cluster.
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../entry.ts";
import { O } from "../fp_ts.ts";
import type { FormingStep } from "./action.ts";
import type { Address, Founders } from "./addresses.ts";
import { awaitedFounders } from "./founders.ts";
import { joinRequest } from "./founding.ts";
import { addressesToAsk, awaitsTransfer, confirmRemoval, isLastVoter, RECENT_MS, tickLeaving } from "./leaving.ts";
import type { MemberView, View } from "./observation.ts";
import { clusterFacts, reconfigure, tickPresence } from "./presence.ts";
import { type Answered, answered, type ProbeRequest, type ProbeResult, type Roster } from "./probe.ts";
import type { WhyStopped } from "./reasons.ts";
import { idle, type Running, type Settling, type Stage } from "./state.ts";
import { inOrder, isSoleVoter, memberOf, ownAddress, sharedName, votersOf, withFollowUp } from "./view.ts";
import { newestExpect, whyUnpromoted } from "./wanted_voters.ts";

/** What a running node waits for while it is not an ordinary member. */
export type MemberWait =
  | { readonly type: "EarlierMembers" | "Successor" | "Removal" | "Readmission" | "Leader" | "Promotion" | "Age" }
  | { readonly type: "Founders"; readonly founders: Founders }
  | { readonly type: "DoubtfulVoters"; readonly ids: readonly NodeId[]; readonly needsOperator: boolean };

export function tickEphemeral(state: Running, view: View, elapsedMs: number): FormingStep {
  return inOrder(state, [
    (state) => tickPresence(state, view, elapsedMs),
    (state) => tickStage(state, view, elapsedMs),
    (state) => changeVoters(state, view),
  ]);
}

export function changeVoters(state: Running, view: View): FormingStep {
  return [state, awaitsTransfer(state, view) ? [] : reconfigure(state, view)];
}

/** A connected peer has declared its presence, or has reported its roster to this leaving node. */
export function declared(state: Running, view: View, roster: Option<Roster>): FormingStep {
  const { stage } = state;
  return stage.type === "Leaving" && O.isSome(roster)
    ? confirmRemoval(state, stage, view, { removals: removalsIn(view, [roster.value]), results: [] })
    : changeVoters(state, view);
}

/** An ephemeral member is `Settling` from its join until it is ready, and `Rejoining` after its removal. */
function tickStage(state: Running, view: View, elapsedMs: number): FormingStep {
  const { config, stage } = state;
  const enter = (stage: Stage): FormingStep => [{ ...state, stage }, []];
  if (stage.type === "Leaving") return tickLeaving(state, stage, view, elapsedMs);
  if (!config.isEphemeral || stage.type === "Rejoining") return [state, []];
  if (view.isRemoved) return enter({ type: "Rejoining" });
  if (view.awaitsPromotion) return enter({ type: "Settling", voterMs: 0 });
  if (stage.type !== "Settling") return [state, []];

  const wait = whyUnready(state, stage, view);
  if (O.isNone(wait)) return enter({ type: "Member" });
  if (wait.value.type !== "DoubtfulVoters") return enter(stage);
  return enter({ ...stage, voterMs: Math.min(stage.voterMs + elapsedMs, RECENT_MS) });
}

/** Why it is not yet safe to stop an old process in favor of this one. */
function whyUnready(state: Running, { voterMs }: Settling, view: View): Option<MemberWait> {
  if (O.isNone(view.leader)) return O.some({ type: "Leader" });
  // In a joint configuration, the former voters must still have a majority of their own.
  if (!memberOf(view, view.id)?.isVoter || view.isJoint) {
    return O.some({ type: isTooYoung(state, view, view.leader.value) ? "Age" : "Promotion" });
  }
  const ids = doubtfulVoters(state, view, voterMs).map(({ id }) => id);
  const needsOperator = !view.supports.ephemeralMembers;
  return ids.length === 0 ? O.none : O.some({ type: "DoubtfulVoters", ids, needsOperator });
}

function isTooYoung(state: Running, view: View, leader: NodeId): boolean {
  const cluster = clusterFacts(state, view, leader);
  const voters = cluster.members.filter(({ id, isVoter }) => isVoter || id === view.id);
  return !view.isEstablished && O.toUndefined(whyUnpromoted(cluster, voters))?.type === "TooManyYoungVoters";
}

/**
 * The voters whose removal may be pending: there are too many, and these have not been heard in the last `ms`. Until all
 * members support ephemeral ones, an operator removes those that are replaced, so any voter may be due.
 */
function doubtfulVoters(state: Running, view: View, ms: number): readonly MemberView[] {
  const isRecorded = view.supports.ephemeralMembers;
  const expect = isRecorded ? newestExpect(votersOf(view)) : ownExpect(state, view);
  const voters = votersOf(view);
  if (voters.length <= expect) return [];
  return voters.filter(({ ephemeralExpect, isConnected, silentMs }) =>
    (ephemeralExpect > 0 || !isRecorded) && (!isConnected || silentMs > ms)
  );
}

/** The `expect` that this node declares to its peers, or 0 if it is not ephemeral. */
export function ownExpect(state: Running, view: View): number {
  return joinRequest(state.config, O.fromNullable(sharedName(state, view))).ephemeralExpect ?? 0;
}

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
  // The list need not lead to the leader.
  const informed = peers.flatMap(({ answer }) => answer.leader ?? [])
    .filter((leader) =>
      !view.members.some(({ address, id }) => address === leader && id === O.toUndefined(view.leader))
    )
    .reduce((state, leader) => withFollowUp(state, leader, RECENT_MS), state);
  return stage.type === "Leaving"
    ? confirmRemoval(informed, stage, view, { removals, results })
    : rejoin(informed, view, peers);
}

function removalsIn({ id }: View, rosters: readonly Roster[]): readonly Roster[] {
  return rosters.filter(({ highestId, members }) => id <= highestId && !members.includes(id));
}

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

export function waitOf(state: Running, view: View): Option<MemberWait> {
  const { stage } = state;
  switch (stage.type) {
    case "Member":
      return O.none;
    case "Listening":
      return O.some({ type: "EarlierMembers" });
    case "Founding": {
      const awaited = awaitedFounders(view);
      return O.some({ type: "Founders", founders: new Map([...view.founders].filter(([id]) => awaited.includes(id))) });
    }
    case "Leaving":
      return O.some({ type: isSoleVoter(view) ? "Successor" : "Removal" });
    case "Rejoining":
      return O.some({ type: "Readmission" });
    case "Settling":
      return O.alt((): Option<MemberWait> => O.some({ type: "Promotion" }))(whyUnready(state, stage, view));
  }
}
