// Collects the facts from which `wanted_voters.ts` chooses the voters, and makes the leader change to that choice.
// Every member keeps these facts, so that they outlast an election.
//
// docs/maintainers/forming.md defines the terms, except for these:
// - An ephemeral member's *presence* is what it reports about itself in each handshake, and whenever that changes.
// - It is *young* from its join until it has run for `YOUTH_MS` and can read the state, and *established* from then on.
// - It is *dead* once it has been silent for `MAX_SILENCE_MS`.
import type { NodeId } from "../entry.ts";
import { O } from "../fp_ts.ts";
import type { Action, FormingStep, Reconfigure } from "./action.ts";
import type { Presence } from "./handshake.ts";
import type { MemberView, View } from "./node_view.ts";
import { countDown, type Running } from "./state.ts";
import { isLive, leads, memberOf } from "./view.ts";
import {
  type ClusterFacts,
  countLongRunningAsEstablished,
  isDeparting,
  type MemberFacts,
  wantedVoters,
} from "./wanted_voters.ts";

/** How long an ephemeral member may be silent, after the first election timeout. */
export const MAX_SILENCE_MS = 10_000;

/** How long an ephemeral member must run in one go to be established. A process in a crash loop never is. */
export const YOUTH_MS = 30_000;

/** Counts the silence of the other members, and stores that this one is established once it is. */
export function tickPresence(state: Running, view: View, elapsedMs: number): FormingStep {
  const leavers = countDown(state.leavers, elapsedMs);
  // A release that cannot read the state never becomes ready, so the platform will kill it however long it has run.
  const isDue = isLongRunning(state, view) && view.canReadState;
  return [
    { ...state, leavers, silences: countSilences(state, view, elapsedMs) },
    isDue ? [{ type: "Store", stored: { isEstablished: true } }] : [],
  ];
}

/** Time counts only while this node hears a leader, because otherwise it may be the one that is cut off. */
function countSilences(state: Running, view: View, elapsedMs: number): Running["silences"] {
  const leader = memberOf(view, O.toUndefined(view.leader));
  const countedMs = leader !== undefined && isLive(state, leader) ? elapsedMs : 0;
  const silences = new Map<NodeId, number>();
  for (const { id, silentMs } of view.members.filter((member) => !isLive(state, member))) {
    const totalMs = (state.silences.get(id) ?? 0) + countedMs;
    silences.set(id, Math.min(totalMs, silentMs, MAX_SILENCE_MS));
  }
  return silences;
}

type Age = Pick<View, "founders" | "id" | "isEstablished" | "uptimeMs">;

function isYoung({ config }: Running, { founders, id, isEstablished }: Age): boolean {
  return config.isEphemeral && !isEstablished && !founders.has(id);
}

/** Whether the member has run for long enough, but is not established yet. */
function isLongRunning(state: Running, age: Age): boolean {
  return isYoung(state, age) && age.uptimeMs >= YOUTH_MS;
}

/** What this node declares to its peers. */
export function ownPresence(state: Running, view: Age): Presence {
  return {
    isYoung: isYoung(state, view),
    ...isLongRunning(state, view) && { isLongRunning: true },
    isLeaving: state.stage.type === "Leaving",
    dead: [...state.silences].filter(([, ms]) => ms === MAX_SILENCE_MS).map(([id]) => id),
  };
}

/** What this node knows about every member, in the order of their ids. */
export function clusterFacts(state: Running, view: View, leader: NodeId): ClusterFacts {
  // An ephemeral member must also be connected, because a crash closes the connection long before the silence shows.
  const live = view.members.filter((one) => isLive(state, one) && (one.isConnected || one.ephemeralExpect === 0));
  // The report of any live member counts, so that a new leader need not wait for the whole time again.
  const reportedDead = live.flatMap((member) => presenceOf(state, view, member)?.dead ?? []);
  const healthOf = (member: MemberView): MemberFacts["health"] => {
    if (live.includes(member)) return "Live";
    return reportedDead.includes(member.id) && member.silentMs >= MAX_SILENCE_MS ? "Dead" : "Silent";
  };
  const members = view.members.toSorted((a, b) => a.id - b.id)
    .map((member) => memberFacts(state, view, member, healthOf(member)));
  return countLongRunningAsEstablished({ leader, members, mayDemote: view.supports.presence });
}

function memberFacts(state: Running, view: View, member: MemberView, health: MemberFacts["health"]): MemberFacts {
  const { ephemeralExpect, id, isVoter, silentMs } = member;
  const presence = presenceOf(state, view, member);
  // A member that this node has never heard may have crashed right after it joined.
  const isUnknown = ephemeralExpect > 0 && silentMs === Infinity && !view.founders.has(id);
  return {
    id,
    isVoter,
    ephemeralExpect,
    isPromotable: member.isPromotable && health === "Live",
    isYoung: presence?.isYoung ?? isUnknown,
    isLongRunning: presence?.isLongRunning === true,
    isLeaving: presence?.isLeaving === true || state.leavers.has(id),
    health,
  };
}

function presenceOf(state: Running, view: View, { id, presence }: MemberView): Presence | undefined {
  return id === view.id ? ownPresence(state, view) : O.toUndefined(presence);
}

/** The leader's change to the wanted voters, unless it has them already or is in the middle of another change. */
export function reconfigure(state: Running, view: View): readonly Action[] {
  if (!leads(view) || view.isChangingMembers || view.isJoint) return [];
  const cluster = clusterFacts(state, view, view.id);
  const wanted = wantedVoters(cluster);
  const others = cluster.members.filter((member) => !wanted.includes(member));
  const promote = wanted.filter(({ isVoter }) => !isVoter).map(({ id }) => id);
  const demote = others.filter((member) => member.isVoter && !isDeparting(member)).map(({ id }) => id);
  const remove: Reconfigure["remove"] = new Map(
    others.filter(isDeparting).map(({ id, isLeaving }) => [id, isLeaving ? "Leaving" : "Silent"]),
  );
  const isEmpty = promote.length + demote.length + remove.size === 0;
  return isEmpty ? [] : [{ type: "Reconfigure", promote, demote, remove }];
}
