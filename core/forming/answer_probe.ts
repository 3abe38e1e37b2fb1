// How a running node answers a probe, which asks who it is, and may also ask to join or to leave. `ProbeAnswer`
// describes the fields.
//
// docs/maintainers/forming.md defines the terms.
import { O } from "../fp_ts.ts";
import type { Action, FormingStep } from "./action.ts";
import { changeVoters } from "./ephemeral.ts";
import { requiredTerm } from "./fences.ts";
import { hasFound, requestedJoin } from "./joins.ts";
import { noteRequest } from "./leaving.ts";
import type { View } from "./node_view.ts";
import type { ProbeAnswer, ProbeRequest } from "./probe.ts";
import { ownSummary } from "./rivals.ts";
import type { Running } from "./state.ts";
import { membersAt } from "./survey.ts";
import { idOf, inOrder, isUsed, leads, memberOf, ownAddress, sharedName } from "./view.ts";

/** Answers a probe, and then acts on its request to join or to leave. */
export function probed(state: Running, view: View, request: ProbeRequest | undefined): FormingStep {
  const objection = request && leads(view) ? state.objections.get(request.incarnation) : undefined;
  const answer: Action = { type: "Answer", answer: answerOf(state, view, request), objection };
  if (request === undefined) return [state, [answer]];
  const [next, actions] = inOrder(noteRequest(state, view, request), [
    (state) => request.isLeaving ? changeVoters(state, view) : [state, []],
    (state) => requestedJoin(state, view, request),
  ]);
  return [next, [answer, ...actions]];
}

/** What this node answers to a probe. The third parameter is the probe's content, if it has any. */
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
    standing: O.toUndefined(ownSummary(state, view)),
    roster: view.roster,
    declarations: isFromFounder && view.declarations.length > 0 ? view.declarations : undefined,
    successor: state.stage.type === "Rejoining" ? view.successor : undefined,
    startToken: view.startToken,
  };
}
