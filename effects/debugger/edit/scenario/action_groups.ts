// Divides a played scenario into groups of actions. `shrink_scenario.ts` tries to drop whole groups, the coarsest first.
import { groupBy } from "../../../base/group_by.ts";
import type { PlayedAction } from "./play_scenario.ts";
import type { Action } from "./scenario.ts";

/** Actions that delta debugging keeps or drops together. */
export type Groups = readonly (readonly PlayedAction[])[];

export function groupByNode(played: readonly PlayedAction[]): Groups {
  return [...groupBy(played, ({ action }) => action.node).values()];
}

export function eachAction(played: readonly PlayedAction[]): Groups {
  return played.map((action) => [action]);
}

export function eachRequest(played: readonly PlayedAction[]): Groups {
  return eachAction(played.filter(({ action }) => isRequest(action)));
}

/** Splits a run before the campaign of each node that is elected. */
export function splitAtElections(played: readonly PlayedAction[]): Groups {
  const campaigns = new Map<number, number>();
  const firsts = new Set([0]);
  played.forEach(({ action, events }, i) => {
    if (isCampaign(action)) campaigns.set(action.node, i);
    const isElected = events.some((event) =>
      event.type === "step" && event.after.role === "leader" && event.before.role !== "leader"
    );
    if (isElected) firsts.add(campaigns.get(action.node) ?? i);
  });
  const sorted = [...firsts].sort((a, b) => a - b);
  return sorted.map((first, i) => played.slice(first, sorted[i + 1]));
}

export function isCampaign(action: Action): boolean {
  return action.type === "timeout"
    ? action.result === "campaign"
    : action.type === "input" && action.message.type === "Campaign";
}

function isRequest(action: Action): boolean {
  return action.type === "input" && "ticket" in action.message;
}
