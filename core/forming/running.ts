// Forming while a node runs: `stepRunning` passes each event to the rules that it concerns.
//
// docs/maintainers/forming.md defines the terms.
import type { Option } from "fp-ts/lib/Option.js";
import { O } from "../fp_ts.ts";
import type { Action, Exclusion, FormingStep } from "./action.ts";
import { type Address, isPartOf, isSame } from "./addresses.ts";
import { onDeclared, tickEphemeral } from "./ephemeral.ts";
import { withRosters } from "./own_requests.ts";
import { requireTerm, requireTermAboveRival } from "./fences.ts";
import { tickFounding } from "./founders.ts";
import { verifiedJoin } from "./joins.ts";
import { beginLeaving } from "./leaving.ts";
import type { NodeEvent } from "./observation.ts";
import type { View } from "./node_view.ts";
import { type Answered, answered, type Visit } from "./probe.ts";
import { noteRefusedPeer, REMEMBER_PROBED_MS, tickRivals } from "./rivals.ts";
import { compareClusters } from "./give_way.ts";
import type { Running } from "./state.ts";
import { firstStage } from "./stages.ts";
import { isSoleFounder } from "./config.ts";
import { tickSurvey, watchesList } from "./survey.ts";
import { onSurveyed } from "./survey_answers.ts";
import { inOrder, withExtraAddress } from "./view.ts";
import { isAhead, metCluster, stopIfAlone, stopIfCopied, stopIfOutdated, stopIfWrong } from "./stop_rules.ts";
import { probed } from "./answer_probe.ts";

export { isOwnCluster } from "./stop_rules.ts";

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
      return dialed(state, view, event.address);
    case "Visited":
      return visited(state, view, event.visit);
    case "MetStranger":
      return [noteRefusedPeer(state, event.address, event.clusterId), []];
    case "MetRefusedTerm":
      return requireTerm(state, view, event.term);
    case "Probed":
      return probed(state, view, O.toUndefined(event.request));
    case "Surveyed":
      return inOrder(state, [
        (state) => onSurveyed(state, view, event.name, answered(event.results)),
        ...answered(event.results).map((one) => (state: Running) => learnFrom(state, view, one)),
        (state) => withRosters(state, view, event.results),
      ]);
    case "Declared":
      return onDeclared(state, view, event.roster);
    case "Verified":
      return verifiedJoin(state, view, event.request, answered(event.results));
    case "Outage":
      return [state, excludeAfterOutage(state, view, event.refusal)];
    case "Closing":
      return closing(state, view);
  }
}

/**
 * A node with the same founders has dialed this address for another id. Founders may have swapped their addresses, so that
 * matters only to a sole founder: there, only a cluster that has replaced it can know another id at its address.
 */
function dialed(state: Running, view: View, address: Address): FormingStep {
  if (!isSoleFounder(view)) return [state, []];
  if (view.isEmpty) return metCluster(state, view, O.some(address));
  return [withExtraAddress(state, address, REMEMBER_PROBED_MS), []];
}

/** Closes a job or a store that has had no leader for long, if it was removed for good or its peers refuse it. */
function excludeAfterOutage({ config, stage }: Running, view: View, refusal: Option<Exclusion>): readonly Action[] {
  if (stage.type === "Rejoining") return [];
  const mayBeAddedAgain = config.isAddedByOperator || config.isEphemeral;
  const cause = view.isRemoved && !mayBeAddedAgain ? "Removed" : O.toUndefined(refusal);
  return cause === undefined ? [] : [{ type: "Exclude", cause }];
}

/** An ephemeral member leaves its cluster before it closes. Any other node stays a member. */
function closing(state: Running, view: View): FormingStep {
  const mustLeave = state.config.isEphemeral && state.stage.type !== "Listening";
  if (!mustLeave) return [state, [{ type: "Close", outcome: "Stays" }]];
  return stepRunning(beginLeaving(state, view), { type: "Tick", elapsedMs: 0 }, view);
}

/** Applies every rule that concerns the answer of one surveyed node. */
function learnFrom(state: Running, view: View, peer: Answered): FormingStep {
  return inOrder(state, [
    (state) => stopIfCopied(state, view, peer),
    (state) => compareClusters(state, view, peer),
    (state) => requireTermAboveRival(state, view, peer),
    (state) => isAhead(view, peer) ? stopIfAlone(state, view) : [state, []],
    (state) => stopIfOutdated(state, view, peer),
  ]);
}

/** Whether no timer runs but that of the slow survey. The shell may then tick only once a second, if all members answer. */
export function isAtRest(state: Running): boolean {
  const { extraAddresses, leavers, rivals, stage, hasNewProber } = state;
  const hasCountdown = extraAddresses.size > 0 || leavers.size > 0 || rivals.size > 0;
  return stage.type === "Member" && !hasNewProber && !hasCountdown && !watchesList(state);
}

/** A visit matters if it was meant for this founder, and comes from a cluster with the same founders or more. */
function visited(state: Running, view: View, { founders, from, to }: Visit): FormingStep {
  if (to !== view.founders.get(view.id) || !isPartOf(view.founders, founders)) return [state, []];
  if (view.isEmpty && isSame(view.founders, founders)) return metCluster(state, view, O.some(from));
  return [withExtraAddress(state, from, REMEMBER_PROBED_MS), []];
}
