// When a running node surveys. The *survey* probes the list for processes that want to join, for members that have
// moved, and for a second cluster. `survey_probes.ts` chooses the probes, and `survey_answers.ts` learns from the
// answers.
//
// docs/maintainers/forming.md defines the terms.
import type { Action, FormingStep } from "./action.ts";
import type { Address } from "./addresses.ts";
import type { MemberView, View } from "./node_view.ts";
import type { Probe } from "./probe.ts";
import { LISTEN_MS } from "./start.ts";
import { countDown, type Running } from "./state.ts";
import { idOf, isUsed, leads, sharedName } from "./view.ts";
import { probesOf } from "./survey_probes.ts";

/** How often the addresses are probed while all is well, while it is not, and while the node leaves or watches. */
const CALM_INTERVAL_MS = 10_000;
const URGENT_INTERVAL_MS = 1_000;
const FAST_INTERVAL_MS = LISTEN_MS / 3;

/**
 * Empty processes at a list that leads to no member would found a second cluster, unless a member reaches them first.
 * Nobody dials those addresses any more, so they are watched: by every member for an hour, and then by the leader alone,
 * with one visit each `URGENT_INTERVAL_MS`.
 */
const WATCH_MS = 3_600_000;

/** A *crowd* is this many processes under a shared name. Three members and their three replacements are not yet one. */
const MIN_CROWD = 7;

/** Advances the survey's timers. If a survey is due, it also repeats the alarm for each rival. */
export function tickSurvey(before: Running, view: View, elapsedMs: number): FormingStep {
  const state: Running = {
    ...before,
    hasMetAllListed: before.hasMetAllListed || hasMetAllListed(before, view),
    sinceSurveyMs: before.sinceSurveyMs + elapsedMs,
    extraAddresses: countDown(before.extraAddresses, elapsedMs),
    listVacantMs: isVacant(before, view) ? Math.min(before.listVacantMs + elapsedMs, WATCH_MS) : 0,
  };
  if (state.sinceSurveyMs < intervalMs(state, view)) return [state, []];
  if (watcherOf(state) === "Leader" && isCalm(state, view)) return visitInTurn(state, view);
  return [{ ...state, sinceSurveyMs: 0, hasNewProber: false }, [
    ...[...state.rivals].map(([clusterId, { address }]): Action => ({ type: "RaiseAlarm", clusterId, address })),
    ...probesOf(state, view).map((probe): Action => ({ type: "Survey", probe })),
  ]];
}

/** Whether every listed address has belonged to a member of this cluster. */
function hasMetAllListed(state: Running, view: View): boolean {
  const known = [...view.founders.values(), ...view.members.map(({ address }) => address), sharedName(state, view)];
  return [...view.founders.keys()].every((id) => id === view.id || isUsed(view, id)) &&
    state.config.seeds.every((seed) => known.includes(seed));
}

/**
 * Whether no seed leads to a connected member. A shared name normally follows the running processes, and so is never
 * vacant. It can be if it was the address of a sole founder.
 */
function isVacant(state: Running, view: View): boolean {
  const { seeds } = state.config;
  const isFixed = sharedName(state, view) === undefined || [...view.founders.values()].includes(seeds[0]);
  const membersBySeed = seeds.flatMap((seed) => membersAt(state, view, seed));
  return seeds.length > 0 && isFixed && !membersBySeed.some(({ isConnected }) => isConnected);
}

/** The members that a listed address leads to. */
export function membersAt({ membersBySeed }: Running, { members }: View, seed: Address): readonly MemberView[] {
  return members.filter(({ address, id }) => address === seed || membersBySeed.get(seed)?.includes(id));
}

/** Which members keep visiting the list, because it is vacant. See `WATCH_MS`. */
function watcherOf({ listVacantMs }: Running): "Nobody" | "EveryMember" | "Leader" {
  if (listVacantMs === 0) return "Nobody";
  return listVacantMs < WATCH_MS ? "EveryMember" : "Leader";
}

export function watchesList(state: Running): boolean {
  return watcherOf(state) !== "Nobody";
}

/** Whether the node has no reason to survey more often than usual. */
function isCalm(state: Running, view: View): boolean {
  const { extraAddresses, rivals, stage, hasNewProber } = state;
  const hasRequest = stage.type === "Rejoining" || stage.type === "Leaving";
  return !hasNewProber && !hasRequest && extraAddresses.size + rivals.size === 0 && !looksForMembers(state, view);
}

/** Whether the node looks for missing members. In a crowd, it does so only if at least half of the members are missing. */
function looksForMembers(state: Running, view: View): boolean {
  const missing = view.members.filter(({ isConnected }) => !isConnected).length;
  return isCrowded(state, view) ? 2 * missing >= view.members.length : missing > 0;
}

/** Under a shared name, each survey probes every process, so frequent surveys by all members would overload a crowd. */
export function isCrowded(state: Running, view: View): boolean {
  const joiners = [...state.joiners.values()].flat().filter((one) => idOf(view, one) === undefined);
  return sharedName(state, view) !== undefined && view.members.length + joiners.length >= MIN_CROWD;
}

function intervalMs(state: Running, view: View): number {
  if (state.stage.type === "Leaving" || watcherOf(state) === "EveryMember") return FAST_INTERVAL_MS;
  return isCalm(state, view) && !watchesList(state) ? CALM_INTERVAL_MS : URGENT_INTERVAL_MS;
}

/** Visits the next address. One at a time suffices, because a second cluster would need all its founders to run. */
function visitInTurn(state: Running, view: View): FormingStep {
  const probes = probesOf(state, view);
  const probe: Probe | undefined = probes[state.nextVisit];
  const next = { ...state, sinceSurveyMs: 0, nextVisit: (state.nextVisit + 1) % probes.length };
  return [next, probe !== undefined && leads(view) ? [{ type: "Survey", probe }] : []];
}
