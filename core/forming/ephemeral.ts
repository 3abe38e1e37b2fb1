// Ephemeral members: processes that may never return with their data. This file moves one through its stages, and
// decides when it is ready. `wanted_voters.ts` decides who votes, `leaving.ts` when a member may close, and
// `own_requests.ts` how a removed member joins again.
//
// docs/maintainers/forming.md defines the terms, except for these:
// - `expect` is the configured size of the cluster.
// - A member that has joined is *established* once it has run for 30 s.
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../entry.ts";
import { O } from "../fp_ts.ts";
import type { FormingStep } from "./action.ts";
import type { Founders } from "./addresses.ts";
import { awaitedFounders } from "./founders.ts";
import { joinRequest } from "./founding.ts";
import { awaitsTransfer, confirmRemoval, SIGN_OF_LIFE_MS, tickLeaving } from "./leaving.ts";
import type { MemberView, View } from "./node_view.ts";
import { clusterFacts, reconfigure, tickPresence } from "./presence.ts";
import type { Roster } from "./probe.ts";
import type { Running } from "./state.ts";
import type { Settling, Stage } from "./stages.ts";
import { inOrder, isSoleVoter, memberOf, sharedName, votersOf } from "./view.ts";
import { newestExpect, whyUnpromoted } from "./wanted_voters.ts";
import { removalsIn } from "./own_requests.ts";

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

/** Lets a leader move to the wanted voters, unless it is about to transfer its leadership. */
export function changeVoters(state: Running, view: View): FormingStep {
  return [state, awaitsTransfer(state, view) ? [] : reconfigure(state, view)];
}

/** A connected peer has declared its presence, or has reported its roster to this leaving node. */
export function onDeclared(state: Running, view: View, roster: Option<Roster>): FormingStep {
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
  // `voterMs` counts only while the member is a voter, and waits to hear from the other voters.
  if (wait.value.type !== "DoubtfulVoters") return enter(stage);
  return enter({ ...stage, voterMs: Math.min(stage.voterMs + elapsedMs, SIGN_OF_LIFE_MS) });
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

/** Whether this learner gets no vote because the established members would then lose their majority. */
function isTooYoung(state: Running, view: View, leader: NodeId): boolean {
  const cluster = clusterFacts(state, view, leader);
  const voters = cluster.members.filter(({ id, isVoter }) => isVoter || id === view.id);
  return !view.isEstablished && O.toUndefined(whyUnpromoted(cluster, voters))?.type === "TooManyYoungVoters";
}

/**
 * The voters whose removal may be pending: there are more voters than expected, and these have not been heard in the last
 * `ms`. Normally only an ephemeral voter can be removed. While the cluster version is too low to record who is ephemeral,
 * an operator removes the replaced voters, so any voter may be affected.
 */
function doubtfulVoters(state: Running, view: View, ms: number): readonly MemberView[] {
  const isRecorded = view.supports.ephemeralMembers;
  const expect = isRecorded ? newestExpect(votersOf(view)) : ownExpect(state, view);
  const voters = votersOf(view);
  if (voters.length <= expect) return [];
  const removable = isRecorded ? voters.filter(({ ephemeralExpect }) => ephemeralExpect > 0) : voters;
  return removable.filter(({ isConnected, silentMs }) => !isConnected || silentMs > ms);
}

/** The `expect` that this node declares to its peers, or 0 if it is not ephemeral. */
export function ownExpect(state: Running, view: View): number {
  return joinRequest(state.config, O.fromNullable(sharedName(state, view))).ephemeralExpect ?? 0;
}

/** What the node waits for, as its status reports it. None for an ordinary member. */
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
