// The survey: a running node keeps probing its list for joining nodes, for members that have moved, and for a second
// cluster. A healthy cluster with one IP address per node sends no probes.
//
// The *list* is the configured seeds. It is *vacant* if none of them leads to a connected member any more. A *visit* is a probe
// that also names its sender, so that an empty process at that address learns that a cluster exists.
import { O } from "../fp_ts.ts";
import type { Action, FormingStep } from "./action.ts";
import { type Address, isStatic } from "./addresses.ts";
import { addresseesOf, ownRequest } from "./ephemeral.ts";
import type { MemberView, View } from "./observation.ts";
import { type Answered, joinerOf, type Probe, standsForOthers } from "./probe.ts";
import { LISTEN_MS } from "./start.ts";
import { countDown, type Running } from "./state.ts";
import { idOf, isUsed, leads, memberOf, ownAddress, sharedName } from "./view.ts";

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

export function tickSurvey(before: Running, view: View, elapsedMs: number): FormingStep {
  const state: Running = {
    ...before,
    isComplete: before.isComplete || isComplete(before, view),
    sinceSurveyMs: before.sinceSurveyMs + elapsedMs,
    followUps: countDown(before.followUps, elapsedMs),
    vacantMs: isVacant(before, view) ? Math.min(before.vacantMs + elapsedMs, WATCH_MS) : 0,
  };
  if (state.sinceSurveyMs < intervalMs(state, view)) return [state, []];
  if (watcherOf(state) === "Leader" && isCalm(state, view)) return visitInTurn(state, view);
  return [{ ...state, sinceSurveyMs: 0, wasProbed: false }, [
    ...[...state.rivals].map(([clusterId, { address }]): Action => ({ type: "RaiseAlarm", clusterId, address })),
    ...probesOf(state, view).map((probe): Action => ({ type: "Survey", probe })),
  ]];
}

/** Whether every listed address has belonged to a member of this cluster. */
function isComplete(state: Running, view: View): boolean {
  const known = [...view.founders.values(), ...view.members.map(({ address }) => address), sharedName(state, view)];
  return [...view.founders.keys()].every((id) => id === view.id || isUsed(view, id)) &&
    state.config.seeds.every((seed) => known.includes(seed));
}

/** Whether no listed address leads to a connected member. A shared name follows the running processes, unless it was a founder's. */
function isVacant(state: Running, view: View): boolean {
  const { seeds } = state.config;
  const isFixed = sharedName(state, view) === undefined || [...view.founders.values()].includes(seeds[0]);
  const occupants = seeds.flatMap((seed) => membersAt(state, view, seed));
  return seeds.length > 0 && isFixed && !occupants.some(({ isConnected }) => isConnected);
}

/** The members that a listed address leads to. */
export function membersAt({ occupants }: Running, { members }: View, seed: Address): readonly MemberView[] {
  return members.filter(({ address, id }) => address === seed || occupants.get(seed)?.includes(id));
}

function watcherOf({ vacantMs }: Running): "Nobody" | "EveryMember" | "Leader" {
  if (vacantMs === 0) return "Nobody";
  return vacantMs < WATCH_MS ? "EveryMember" : "Leader";
}

export function watchesList(state: Running): boolean {
  return watcherOf(state) !== "Nobody";
}

function isCalm(state: Running, view: View): boolean {
  const { followUps, rivals, stage, wasProbed } = state;
  const hasRequest = stage.type === "Rejoining" || stage.type === "Leaving";
  return !wasProbed && !hasRequest && followUps.size + rivals.size === 0 && !looksForMembers(state, view);
}

/** In a crowd, a node that has most of its peers leaves it to the missing ones to look for the cluster. */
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

/** One address at a time suffices, because a cluster is founded only while all its founders run. */
function visitInTurn(state: Running, view: View): FormingStep {
  const probes = probesOf(state, view);
  const probe: Probe | undefined = probes[state.watchTurn];
  const next = { ...state, sinceSurveyMs: 0, watchTurn: (state.watchTurn + 1) % probes.length };
  return [next, probe !== undefined && leads(view) ? [{ type: "Survey", probe }] : []];
}

function probesOf(state: Running, view: View): readonly Probe[] {
  const request = ownRequest(state, view);
  if (O.isNone(request)) return searchProbes(state, view);
  const names = new Set([...addresseesOf(state, view), ...state.followUps.keys()]);
  return [...names].map((name) => ({ name, payload: request.value }));
}

/** The probes of a node that has no request of its own. */
function searchProbes(state: Running, view: View): readonly Probe[] {
  const { config: { seeds }, followUps } = state;
  const { founders, members } = view;
  const looksForMissing = seeds.length > 0 || !state.isComplete;
  const missing = looksForMissing ? members.filter(({ isConnected }) => !isConnected) : [];
  const listed = [...seedsToProbe(state, view), ...missing.map(({ address }) => address)];

  // The shared name may be that of a sole founder, which has returned empty at an IP address that nobody dials.
  const isInDoubt = missing.length > 0 || state.rivals.size > 0 || watchesList(state);
  const visited = isInDoubt ? listed : listed.filter((name) => name !== sharedName(state, view));
  const from = ownAddress(state, view);
  const vacantList = watchesList(state) ? seeds : undefined;
  // A visit is never returned, or two deployments that a stale name has brought together would never forget each other.
  return [...new Set([...listed, ...followUps.keys()])].map((name) =>
    visited.includes(name) && O.isSome(from) && O.isSome(view.clusterId)
      ? { name, payload: { from: from.value, to: name, founders, vacantList } }
      : { name }
  );
}

/**
 * The shared name, and the seeds that are no other member's address. A node's own name is probed too, because it may have taken
 * the name from a stale answer, and founded a second cluster. So is its former address, where the original of a copied
 * directory may still run.
 */
function seedsToProbe(state: Running, view: View): readonly Address[] {
  const isOwnStatic = (seed: Address): boolean => isStatic(seed) && seed === O.toUndefined(ownAddress(state, view));
  const isAccountedFor = (seed: Address): boolean =>
    view.members.some(({ address, id }) => address === seed && (id !== view.id || isOwnStatic(seed)));
  return state.config.seeds.filter((seed) => seed === sharedName(state, view) || !isAccountedFor(seed));
}

/** Learns from the answers under `name` who could join, and where the members are. */
export function surveyed(before: Running, view: View, name: Address, answers: readonly Answered[]): FormingStep {
  const actions = answers.flatMap((one) => locate(view, one));
  if (!before.config.seeds.includes(name)) return [before, actions];

  const joiners = new Map(before.joiners).set(name, answers.flatMap(({ answer }) => joinerOf(answer) ?? []));
  const found = answers.flatMap(({ answer }) => memberOf(view, idOf(view, answer.incarnation)) ?? []);
  const ids = found.filter(({ address }) => address !== name).map(({ id }) => id);
  const occupants = new Map(before.occupants).set(name, ids);
  if (ids.length === 0) occupants.delete(name);
  const state = { ...before, joiners, occupants };

  const address = newAddress(before, view, name, answers);
  if (address === undefined) return [state, actions];
  return [{ ...state, foundAddress: O.some(address) }, [{ type: "Announce", id: view.id, address }, ...actions]];
}

/** A member that goes by its IP address gets a new one when its container restarts, and a removed one has none. */
function newAddress(state: Running, view: View, name: Address, answers: readonly Answered[]): Address | undefined {
  const own = answers.filter(({ answer }) => answer.incarnation === view.incarnation);
  const current = O.toUndefined(ownAddress(state, view));
  if (name !== sharedName(state, view)) {
    return current === undefined && state.stage.type === "Rejoining" ? own.at(0)?.name : undefined;
  }
  const configured = O.toNullable(state.config.address);
  const found = own.at(0)?.address;
  if (current === name) {
    const others = answers.filter((one) => !own.includes(one));
    return standsForOthers(name, others, configured) ? found : undefined;
  }
  if (configured !== null) return undefined;
  const hasMoved = current === undefined || (isStatic(current) && !own.some(({ address }) => address === current));
  return hasMoved ? found : undefined;
}

/** What an answer reveals about a member that is not connected. */
function locate(view: View, { answer, name }: Answered): readonly Action[] {
  const known = idOf(view, answer.incarnation);
  const member = answer.hasId ? memberOf(view, known) : view.members.find(({ address }) => address === name);
  if (member === undefined || member.isConnected) return [];
  const { id } = member;
  if (answer.hasId) return answer.address ? [{ type: "Announce", id, address: answer.address }] : [];
  // A member that starts for the first time is empty too, and so is one that has just been given its id.
  return view.incarnations.has(id) && known !== id ? [{ type: "ReportEmpty", id }] : [];
}
