// Forming while a node runs: which rules see each event, what the node answers to probes, and when it must stop because
// its own data is wrong.
import type { Option } from "fp-ts/lib/Option.js";
import { O, pipe } from "../fp_ts.ts";
import type { Action, FormingStep } from "./action.ts";
import { type Address, isPartOf, isSame } from "./addresses.ts";
import { changeVoters, declared, tickEphemeral, withRosters } from "./ephemeral.ts";
import { outrankCluster, requiredTerm, requireTerm } from "./fences.ts";
import { tickFounding } from "./founders.ts";
import { hasFound, requestedJoin, verifiedJoin } from "./joins.ts";
import { beginLeaving, heardRequest } from "./leaving.ts";
import type { NodeEvent, View } from "./observation.ts";
import { type Answered, answered, isListedCluster, type ProbeAnswer, type ProbeRequest, type Visit } from "./probe.ts";
import type { WhyStopped } from "./reasons.ts";
import { metNode, metStranger, PROBED_MS, standingOf, tickRivals } from "./rivals.ts";
import { mayStartOver } from "./start.ts";
import { firstStage, idle, isSoleFounder, type Running } from "./state.ts";
import { membersAt, surveyed, tickSurvey, watchesList } from "./survey.ts";
import { versionGap } from "./versions.ts";
import { idOf, inOrder, isSoleVoter, isUsed, leads, memberOf, ownAddress, sharedName, withFollowUp } from "./view.ts";

export function stepRunning(state: Running, event: NodeEvent, view: View): FormingStep {
  switch (event.type) {
    case "Tick":
      return inOrder(state, [
        (state) => stopIfWrong(state, view, view.sawCluster),
        (state) => tickFounding(state, view),
        (state) => [tickRivals(state, event.elapsedMs), []],
        (state) => tickEphemeral(state, view, event.elapsedMs),
        (state) => tickSurvey(state, view, event.elapsedMs),
      ]);
    case "Listened":
      if (state.stage.type !== "Listening") return [state, []];
      return [{ ...state, stage: firstStage(state.config) }, [{ type: "AllowCampaign" }]];
    case "MetCluster":
      return metCluster(state, view, event.address);
    case "Dialed":
      // Founders may swap addresses, but only a cluster that has replaced its sole founder knows another id there.
      if (!isSoleFounder(view)) return [state, []];
      return view.isEmpty
        ? metCluster(state, view, O.some(event.address))
        : [withFollowUp(state, event.address, PROBED_MS), []];
    case "Visited":
      return visited(state, view, event.visit);
    case "MetStranger":
      return [metStranger(state, event.address, event.clusterId), []];
    case "MetRefusedTerm":
      return requireTerm(state, view, event.term);
    case "Probed":
      return probed(state, view, O.toUndefined(event.request));
    case "Surveyed":
      return inOrder(state, [
        (state) => surveyed(state, view, event.name, answered(event.results)),
        ...answered(event.results).map((one) => (state: Running) => learnFrom(state, view, one)),
        (state) => withRosters(state, view, event.results),
      ]);
    case "Declared":
      return declared(state, view, event.roster);
    case "Verified":
      return verifiedJoin(state, view, event.request, answered(event.results));
    case "Outage": {
      // A removed process may be waiting to be added again.
      const isRemoved = view.isRemoved && !state.config.isAddedByOperator && !state.config.isEphemeral;
      const cause = isRemoved ? "Removed" : O.toUndefined(event.refusal);
      return [state, cause === undefined || state.stage.type === "Rejoining" ? [] : [{ type: "Exclude", cause }]];
    }
    case "Closing":
      return state.config.isEphemeral && state.stage.type !== "Listening"
        ? stepRunning(beginLeaving(state, view), { type: "Tick", elapsedMs: 0 }, view)
        : [state, [{ type: "Close", outcome: "Stays" }]];
  }
}

/** Applies every rule that concerns the answer of one surveyed node. */
function learnFrom(state: Running, view: View, peer: Answered): FormingStep {
  return inOrder(state, [
    (state) => stopIfCopied(state, view, peer),
    (state) => metNode(state, view, peer),
    (state) => outrankCluster(state, view, peer),
    (state) => isAhead(view, peer) ? stopIfAlone(state, view) : [state, []],
    (state) => stopIfOutdated(state, view, peer),
  ]);
}

/** Whether no timer runs but that of the slow survey. While all members answer, a tick each second is then enough. */
export function isAtRest(state: Running): boolean {
  const { followUps, leavers, rivals, stage, wasProbed } = state;
  return stage.type === "Member" && !wasProbed && followUps.size + leavers.size + rivals.size === 0 &&
    !watchesList(state);
}

/** Follows up a visitor that meant this founder, and whose cluster began with the same list or a longer one. */
function visited(state: Running, view: View, { founders, from, to }: Visit): FormingStep {
  if (to !== view.founders.get(view.id) || !isPartOf(view.founders, founders)) return [state, []];
  if (view.isEmpty && isSame(view.founders, founders)) return metCluster(state, view, O.some(from));
  return [withFollowUp(state, from, PROBED_MS), []];
}

/** Once this is stored, the reducer of an empty node supports no candidate with an empty log. */
function metCluster(state: Running, view: View, address: Option<Address>): FormingStep {
  if (!view.isEmpty || view.sawCluster) return [state, []];
  const store: Action = {
    type: "Store",
    stored: { sawCluster: true, contacts: O.isSome(address) ? [address.value] : [] },
  };
  const [next, actions] = stopIfWrong(state, view, true);
  return [next, [store, ...actions]];
}

/** Peers keep a node with wrong data from serving by refusing it. A sole voter needs no peer, so it must stop itself. */
function stopIfWrong(state: Running, view: View, sawCluster: boolean): FormingStep {
  if (isSoleFounder(view) && view.isEmpty && sawCluster) {
    return stop(state, { type: "LostData" }, { restarts: mayStartOver(state.config, {}) });
  }
  return view.isOldCopy || view.isRemoved ? stopIfAlone(state, view) : [state, []];
}

/** Whether a node of this cluster has members that this node has never heard of, and no longer has this node. */
function isAhead(view: View, peer: Answered): boolean {
  const { roster } = peer.answer;
  return isOwnCluster(view, peer) && roster !== undefined && roster.highestId > view.highestId &&
    !roster.members.includes(view.id);
}

export function isOwnCluster({ clusterId }: View, { answer: { standing } }: Answered): boolean {
  return O.exists((own) => own === standing?.clusterId)(clusterId);
}

/**
 * Copies of a sole voter's directory are one member to each other, so no handshake can refuse them. A node surveys as
 * soon as it starts, so the later copy usually stops. Nothing is stored, because either one may be the original.
 */
function stopIfCopied(state: Running, view: View, peer: Answered): FormingStep {
  const { address, answer: { incarnation, leader, startToken = view.startToken } } = peer;
  const isCopy = incarnation === view.incarnation && startToken !== view.startToken && isOwnCluster(view, peer);
  if (!isCopy || !isSoleVoter(view) || !isListedCluster([peer], state.config.seeds)) return [state, []];
  // A copy without a leader does no harm yet, and must not stop a node that serves.
  return leader !== null ? stop(state, { type: "Copied", address }) : [withFollowUp(state, address, PROBED_MS), []];
}

/** A rollout has ended while this node was removed. It is never admitted, and its requests would delay the next one. */
function stopIfOutdated(state: Running, view: View, peer: Answered): FormingStep {
  return pipe(
    versionGap(state.config.versions, peer.answer),
    O.filter(() => state.stage.type === "Rejoining" && isOwnCluster(view, peer)),
    O.match((): FormingStep => [state, []], (gap) => stop(state, { type: "Outdated", gap })),
  );
}

/** The finding is stored, or the node would serve again after each restart until a peer has reached it. */
function stopIfAlone(state: Running, view: View): FormingStep {
  if (!leads(view) || !isSoleVoter(view)) return [state, []];
  const [next, actions] = stop(state, { type: "OldCopy" });
  return [next, view.isOldCopy ? actions : [{ type: "Store", stored: { rolledBack: true } }, ...actions]];
}

function stop({ config }: Running, reason: WhyStopped, { restarts } = { restarts: false }): FormingStep {
  return [idle(config), [{ type: "Stop", reason, restarts }]];
}

/** Answers a probe, and then acts on its request to join or to leave. */
function probed(state: Running, view: View, request: ProbeRequest | undefined): FormingStep {
  const objection = request && leads(view) ? state.objections.get(request.incarnation) : undefined;
  const answer: Action = { type: "Answer", answer: answerOf(state, view, request), objection };
  if (request === undefined) return [state, [answer]];
  const [next, actions] = inOrder(heardRequest(state, view, request), [
    (state) => request.isLeaving ? changeVoters(state, view) : [state, []],
    (state) => requestedJoin(state, view, request),
  ]);
  return [next, [answer, ...actions]];
}

function answerOf(
  state: Running,
  view: View,
  { claimedId, incarnation = "" }: Partial<ProbeRequest> = {},
): ProbeAnswer {
  const { founders, members } = view;
  const shared = sharedName(state, view);
  const address = O.toNullable(ownAddress(state, view));
  const assignedId = idOf(view, incarnation);
  const isFromFounder = assignedId !== undefined && founders.has(assignedId);
  return {
    incarnation: view.incarnation,
    founders,
    address,
    hasId: true,
    sawCluster: true,
    assignedId: assignedId ?? null,
    incarnations: new Map([...view.incarnations].filter(([id]) => founders.has(id))),
    leader: leads(view) ? address : memberOf(view, O.toUndefined(view.leader))?.address ?? null,
    names: [...state.config.seeds, ...members.map(({ address }) => address)],
    hasFoundProber: hasFound(state, incarnation),
    foundMembers: shared === undefined ? undefined : membersAt(state, view, shared).length,
    minTerm: requiredTerm(view),
    isIdTaken: claimedId === undefined ? undefined : isUsed(view, claimedId),
    minAppVersion: view.minAppVersion,
    standing: O.toUndefined(standingOf(state, view)),
    roster: view.roster,
    declarations: isFromFounder && view.declarations.length > 0 ? view.declarations : undefined,
    successor: state.stage.type === "Rejoining" ? view.successor : undefined,
    startToken: view.startToken,
  };
}
