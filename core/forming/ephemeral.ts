// Ephemeral members: processes that may never return with their data. They leave when they close, are removed when they
// fall silent, and join again if they turn out to be alive.
//
// Each removal is an ordinary change of members, which a majority commits. A removed process keeps running its node and
// keeps its data: the others may need its vote to learn of the change, and its answers keep empty processes from
// founding a second cluster.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../entry.ts";
import type { Action, FormingStep } from "./action.ts";
import { joinRequest } from "./founding.ts";
import type { MemberView, View } from "./observation.ts";
import { type Answered, answered, type ProbeRequest, type Roster, type Sighting } from "./probe.ts";
import { LOST_MAJORITY } from "./search.ts";
import { countDown, idle, type Leaving, type Running, type Stage } from "./state.ts";
import {
  idOf,
  inOrder,
  isLive,
  isSoleVoter,
  leads,
  memberOf,
  ownAddress,
  sharedName,
  votersOf,
  withLead,
} from "./view.ts";

/** How long an ephemeral member may be silent, after the first election timeout. */
const MAX_SILENCE_MS = 10_000;

/** With the five seconds in which a job may end, this fits into the usual 30 seconds of grace. */
const MAX_LEAVING_MS = 15_000;

/** How long a request or a message shows that a process is alive. Each sends one at least every second. */
const RECENT_MS = 2_000;

/** A failed transfer blocks writes for an election timeout, so a leader that stays waits this many before the next. */
const TRANSFER_BACKOFF = 10;

export function tickEphemeral(state: Running, view: View, elapsedMs: number): FormingStep {
  return inOrder({ ...state, leavers: countDown(state.leavers, elapsedMs) }, [
    (state) => tickStage(state, view, elapsedMs),
    (state) => removeSilent(state, view, elapsedMs),
    (state) => transfer(state, view, elapsedMs),
  ]);
}

// ---- The member's side ----

function tickStage(state: Running, view: View, elapsedMs: number): FormingStep {
  const { config, stage } = state;
  const enter = (stage: Stage): FormingStep => [{ ...state, stage }, []];
  if (stage.type === "Leaving") {
    const remainingMs = stage.remainingMs - elapsedMs;
    const isLast = leads(view) && isSoleVoter(view);
    const hasHeir = view.members.some((member) => member.id !== view.id && isLive(state, member));
    const lingerMs = isLast && !hasHeir ? stage.lingerMs - elapsedMs : RECENT_MS;
    if (remainingMs > 0 && lingerMs > 0) return enter({ ...stage, remainingMs, lingerMs });
    return [idle(config), [{ type: "Close", outcome: isLast ? "LastVoter" : "TimedOut" }]];
  }
  if (config.isEphemeral && view.isRemoved) return enter({ type: "Rejoining" });
  if (stage.type !== "Settling" || !memberOf(view, view.id)?.isVoter || O.isNone(view.leader)) return [state, []];
  const voterMs = Math.min(stage.voterMs + elapsedMs, RECENT_MS);
  return enter(doubtfulVoters(state, view, stage.voterMs).length > 0 ? { ...stage, voterMs } : { type: "Member" });
}

/**
 * The voters whose removal may be pending: there are too many, and these have not been heard in the last `ms`. Until all
 * members support ephemeral ones, an operator removes those that are replaced, so any voter may be due.
 */
function doubtfulVoters(state: Running, view: View, ms: number): readonly MemberView[] {
  const isRecorded = view.supports.ephemeralMembers;
  const expect = isRecorded ? agreedExpect(view) : ownExpect(state, view);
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

export function beginLeaving(state: Running, { members }: View): Running {
  if (state.stage.type === "Leaving") return state;
  const known = members.map(({ address }) => address);
  const stage: Leaving = {
    type: "Leaving",
    remainingMs: MAX_LEAVING_MS,
    lingerMs: RECENT_MS,
    known,
    confirmations: new Map(),
  };
  return { ...state, stage, sinceSurveyMs: Infinity, transferDelayMs: 0 };
}

/** The request to leave or to join again, which the survey carries to the leader. */
export function ownRequest(state: Running, view: View): Option<ProbeRequest> {
  if (state.stage.type === "Leaving") return O.some({ incarnation: view.incarnation, address: null, isLeaving: true });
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
export function withRosters(state: Running, view: View, sightings: readonly Sighting[]): FormingStep {
  const { config, stage } = state;
  if (!config.isEphemeral) return [state, []];
  const peers = answered(sightings).filter(({ answer, cluster }) =>
    cluster === view.cluster && (O.isNone(view.clusterId) || answer.standing?.clusterId === view.clusterId.value)
  );
  const removals = peers.flatMap(({ answer }) => answer.roster ?? [])
    .filter(({ highestId, members }) => view.id <= highestId && !members.includes(view.id));
  if (stage.type !== "Leaving" && stage.type !== "Rejoining") {
    return [removals.length > 0 ? { ...state, stage: { type: "Rejoining" } } : state, []];
  }
  // The list need not lead to the leader.
  const informed = peers.flatMap(({ answer }) => answer.leader ?? [])
    .reduce((state, leader) => withLead(state, leader, RECENT_MS), state);
  return stage.type === "Leaving" ? leave(informed, stage, removals, sightings) : rejoin(informed, view, peers);
}

/**
 * A configuration takes effect when it is applied, so the remaining voters may need this node until a majority of them
 * has stored its removal.
 */
function leave(
  state: Running,
  stage: Leaving,
  removals: readonly Roster[],
  sightings: readonly Sighting[],
): FormingStep {
  const confirmations = removals.reduce((all, roster) => all.set(roster.from, roster), new Map(stage.confirmations));
  const isKnown = ({ voters }: Roster): boolean =>
    2 * voters.filter((id) => confirmations.has(id)).length > voters.length;
  if ([...confirmations.values()].some(isKnown)) return [idle(state.config), [{ type: "Close", outcome: "Left" }]];
  // A name lists a new process before that process listens.
  const isStarting = ({ address, answer, name }: Sighting): boolean =>
    answer === undefined && address !== name && !stage.known.includes(address) && !stage.known.includes(name);
  const lingerMs = sightings.some(isStarting) ? RECENT_MS : stage.lingerMs;
  return [{ ...state, stage: { ...stage, confirmations, lingerMs } }, []];
}

function rejoin(state: Running, view: View, peers: readonly Answered[]): FormingStep {
  const admission = peers.find(({ answer }) => answer.assignedId !== null);
  if (admission === undefined) return [state, []];
  const message =
    `Node ${view.id} was removed, and its cluster has admitted it as node ${admission.answer.assignedId}.`;
  const gaveWay = {
    clusterId: O.toUndefined(view.clusterId) ?? "",
    message,
    hadTerms: false,
    successor: view.successor,
  };
  return [idle(state.config), [
    { type: "Store", stored: { gaveWay, contacts: [admission.name] } },
    { type: "Stop", message, restarts: true },
  ]];
}

/** What a node that is not an ordinary member waits for. */
export function waitOf(state: Running, view: View): Option<string> {
  const { stage } = state;
  switch (stage.type) {
    case "Member":
      return O.none;
    case "Listening":
      return O.some("members of an earlier cluster to dial it, before it founds a new one");
    case "Leaving":
      return O.some(isSoleVoter(view) ? "a process that could take over" : "a majority to store its removal");
    case "Rejoining":
      return O.some(`a leader to admit it again, because it has left or was removed. ${LOST_MAJORITY}`);
    case "Settling": {
      if (O.isNone(view.leader)) return O.some(`a leader. ${LOST_MAJORITY}`);
      const ids = doubtfulVoters(state, view, stage.voterMs).map(({ id }) => id).join(", ");
      if (ids === "" || !memberOf(view, view.id)?.isVoter) return O.some("its promotion to a voter");
      const remedy = view.supports.ephemeralMembers ? "" : ". If they are gone for good, remove them";
      return O.some(`these voters to answer or to be removed: ${ids}${remedy}`);
    }
  }
}

// ---- The leader's side ----

/** Handles a request to leave. Followers note it too, since they may lead next. */
export function heardRequest(before: Running, view: View, { incarnation, isLeaving }: ProbeRequest): FormingStep {
  const { stage } = before;
  if (!isLeaving) {
    return [stage.type === "Leaving" ? { ...before, stage: { ...stage, lingerMs: RECENT_MS } } : before, []];
  }
  const member = memberOf(view, idOf(view, incarnation));
  if (member === undefined || member.id === view.id) return [before, []];
  const state = { ...before, leavers: new Map(before.leavers).set(member.id, RECENT_MS) };
  return [state, mayRemove(state, view, member) ? [{ type: "Remove", id: member.id, cause: "Leaving" }] : []];
}

/** A leaving leader transfers leadership first, because its job has ended, and a change would delay the election. */
function mayRemove(state: Running, view: View, { id }: MemberView): boolean {
  if (!leads(view) || view.isChangingMembers) return false;
  if (state.stage.type === "Leaving" && successors(state, view).length > 0) return false;
  const remaining = votersOf(view).filter((voter) => voter.id !== id);
  // A crash closes the connection long before the silence shows.
  return 2 * remaining.filter((voter) => voter.isConnected && isLive(state, voter)).length > remaining.length;
}

/** The `expect` of the newest ephemeral voter, so that a deploy can change it. */
function agreedExpect(view: View): number {
  const newest = votersOf(view).filter(({ ephemeralExpect }) => ephemeralExpect > 0).toSorted((a, b) => b.id - a.id);
  return newest.at(0)?.ephemeralExpect ?? Infinity;
}

/** Only this leader's own time counts, because it may have been the one that was cut off or paused before. */
function removeSilent(before: Running, view: View, elapsedMs: number): FormingStep {
  const silent = view.members.filter((member) => leads(view) && member.ephemeralExpect > 0 && !isLive(before, member));
  const silenceOf = (id: NodeId): number => Math.min((before.silences.get(id) ?? 0) + elapsedMs, MAX_SILENCE_MS);
  const state = { ...before, silences: new Map(silent.map(({ id }) => [id, silenceOf(id)])) };
  const due = silent.find((member) =>
    silenceOf(member.id) === MAX_SILENCE_MS && (!member.isVoter || votersOf(view).length > agreedExpect(view)) &&
    mayRemove(state, view, member)
  );
  return [state, due === undefined ? [] : [{ type: "Remove", id: due.id, cause: "Silent" }]];
}

/**
 * The voters that could take over, best first. A store's process cannot write while another runs a lower `appVersion`.
 * Among equals the newest goes first, because a deploy replaces it last.
 */
function successors(state: Running, view: View): readonly MemberView[] {
  return votersOf(view)
    .filter((voter) =>
      voter.id !== view.id && voter.isConnected && isLive(state, voter) && !state.leavers.has(voter.id)
    )
    .toSorted((a, b) =>
      Number(b.isEligible) - Number(a.isEligible) || b.priority - a.priority || a.appVersion - b.appVersion ||
      b.id - a.id
    );
}

/** An ephemeral leader transfers leadership before it leaves, and while only older processes can write. */
function transfer(before: Running, view: View, elapsedMs: number): FormingStep {
  const { config: { electionMs, isEphemeral }, stage } = before;
  const own = memberOf(view, view.id);
  if (!isEphemeral || !leads(view) || own === undefined) return [{ ...before, transferDelayMs: 0 }, []];
  const state = { ...before, transferDelayMs: Math.max(0, before.transferDelayMs - elapsedMs) };
  const best = successors(state, view).at(0);
  if (best === undefined || state.transferDelayMs > 0 || view.isChangingMembers) return [state, []];
  const actions: readonly Action[] = [{ type: "Transfer", to: best.id }];
  if (stage.type === "Leaving") return [{ ...state, transferDelayMs: electionMs }, actions];
  const isPreferred = best.isEligible && best.priority >= own.priority && best.appVersion < own.appVersion;
  return isPreferred ? [{ ...state, transferDelayMs: TRANSFER_BACKOFF * electionMs }, actions] : [state, []];
}
