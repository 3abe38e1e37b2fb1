// How an ephemeral member leaves when it closes. It declares that over its open connections, the leader removes it
// (`wanted_voters.ts`), and each member answers with its roster once it has stored the removal. Probes carry the same
// request and answers where no connection can.
//
// The member closes once a majority has confirmed its removal, or after `MAX_LEAVING_MS`. The last voter cannot be removed, so
// it only *lingers* briefly, in case a new process is about to join and take over.
//
// docs/maintainers/forming.md defines the terms.
import type { Option } from "fp-ts/lib/Option.js";
import { O } from "../fp_ts.ts";
import type { Departure, FormingStep } from "./action.ts";
import type { Address } from "./addresses.ts";
import type { MemberView, View } from "./node_view.ts";
import { MAX_SILENCE_MS } from "./presence.ts";
import type { ProbeRequest, ProbeResult, Roster } from "./probe.ts";
import { idle, type Running } from "./state.ts";
import type { Leaving } from "./stages.ts";
import { idOf, isLive, isSoleVoter, leads, memberOf, votersOf } from "./view.ts";

/** With the five seconds in which a job may end, this fits into the usual 30 seconds of grace. */
const MAX_LEAVING_MS = 15_000;

/** The rest of the time for leaving must suffice to declare a silent voter dead, which may block the removal. */
const MAX_TRANSFER_MS = MAX_LEAVING_MS - MAX_SILENCE_MS;

/** How long a request or a message shows that a process is alive. A running process sends one at least every second. */
export const SIGN_OF_LIFE_MS = 2_000;

/** Enters the stage `Leaving`. The next tick surveys at once, which sends the request to leave. */
export function beginLeaving(state: Running, { members }: View): Running {
  if (state.stage.type === "Leaving") return state;
  const stage: Leaving = {
    type: "Leaving",
    remainingMs: MAX_LEAVING_MS,
    lingerMs: SIGN_OF_LIFE_MS,
    transferMs: 0,
    known: members.map(({ address }) => address),
    confirmations: new Map(),
  };
  return { ...state, stage, sinceSurveyMs: Infinity };
}

/** Advances the timers of a leaving member, and closes it if one has expired. */
export function tickLeaving(state: Running, stage: Leaving, view: View, elapsedMs: number): FormingStep {
  const heldMs = (stage.heldMs ?? 0) + elapsedMs;
  const { maxHeldMs } = state.config.waits;
  const mayStopTimers = maxHeldMs !== null && heldMs <= maxHeldMs;
  if (mayStopTimers && awaitsMajority(state, view)) return closeIfDone(state, view, { ...stage, heldMs });

  const hasLivePeer = view.members.some((member) => member.id !== view.id && isLive(state, member));
  const isAlone = isLastVoter(view) && !hasLivePeer;
  return closeIfDone(state, view, {
    ...stage,
    remainingMs: stage.remainingMs - elapsedMs,
    lingerMs: isAlone ? stage.lingerMs - elapsedMs : SIGN_OF_LIFE_MS,
    transferMs: hasSuccessor(state, view) ? stage.transferMs + elapsedMs : 0,
  });
}

/**
 * Whether a majority may yet remove this node, but waits for a voter that may only be blocked, or for an election. With a
 * long timeout, either can outlast the time for leaving, and giving up could cost the others their quorum.
 */
function awaitsMajority(state: Running, view: View): boolean {
  const live = votersOf(view).filter((voter) => isLive(state, voter));
  const hasLeader = live.some(({ id }) => id === O.toUndefined(view.leader));
  const hasLiveMajority = 2 * live.length > votersOf(view).length;
  const mayHaveBlockedVoter = live.some(({ silentMs }) => silentMs >= SIGN_OF_LIFE_MS);
  return hasLiveMajority && (!hasLeader || mayHaveBlockedVoter);
}

/** Notes the `removals`, which are rosters without this node, and any sign of a new process in the `results`. */
export function confirmRemoval(
  state: Running,
  stage: Leaving,
  view: View,
  { removals, results }: { readonly removals: readonly Roster[]; readonly results: readonly ProbeResult[] },
): FormingStep {
  // DNS lists a new process before that process listens, so a silent address that is new is a sign of one.
  const isStarting = ({ address, answer, name }: ProbeResult): boolean =>
    answer === undefined && address !== name && !stage.known.includes(address) && !stage.known.includes(name);
  const confirmations = new Map(stage.confirmations);
  for (const roster of removals) confirmations.set(roster.from, roster);
  const lingerMs = results.some(isStarting) ? SIGN_OF_LIFE_MS : stage.lingerMs;
  return closeIfDone(state, view, { ...stage, confirmations, lingerMs });
}

function closeIfDone(state: Running, view: View, stage: Leaving): FormingStep {
  const outcome = whyClose(stage, view);
  if (O.isNone(outcome)) return [{ ...state, stage }, []];
  return [idle(state.config), [{ type: "Close", outcome: outcome.value }]];
}

/**
 * A configuration takes effect when it is applied, so the remaining voters may need this node until a majority of them
 * has stored its removal. The roster of a joint configuration still lists the node.
 */
function whyClose({ confirmations, lingerMs, remainingMs }: Leaving, view: View): Option<Departure> {
  const isConfirmedByMajority = ({ voters }: Roster): boolean =>
    2 * voters.filter((id) => confirmations.has(id)).length > voters.length;
  if ([...confirmations.values()].some(isConfirmedByMajority)) return O.some("Left");
  if (remainingMs > 0 && lingerMs > 0) return O.none;
  return O.some(isLastVoter(view) ? "LastVoter" : "TimedOut");
}

/**
 * Whether this leaving leader holds back changes, which would delay the transfer of its leadership. If every transfer
 * fails, it removes itself in time, and the others hold an election.
 */
export function awaitsTransfer(state: Running, view: View): boolean {
  const { stage } = state;
  return stage.type === "Leaving" && hasSuccessor(state, view) && stage.transferMs < MAX_TRANSFER_MS;
}

/** The addresses that a leaver must probe. If all leavers probed all members, a large scale-down would overload them. */
export function addressesToAsk(state: Running, { confirmations }: Leaving, view: View): readonly Address[] {
  const peers = view.members.filter((member) =>
    member.id !== view.id && (member.id === O.toUndefined(view.leader) || !isLeaving(state, member))
  );
  const reached = peers.filter(({ isConnected, silentMs }) => isConnected && silentMs < SIGN_OF_LIFE_MS);
  const uninformed = peers.filter((peer) => !reached.includes(peer));
  const hasUnknownVoter = [...confirmations.values()].some(({ voters }) => voters.some((id) => !memberOf(view, id)));
  // The list leads to members that this node does not know, and to a process that could take over from the last voter.
  const needsList = reached.length === 0 || hasUnknownVoter || leads(view);
  const listed = needsList ? state.config.seeds : [];
  return [...listed, ...uninformed.map(({ address }) => address)];
}

/** Notes a probe's request to leave. Any other request may come from a process that could take over. */
export function noteRequest(state: Running, view: View, request: ProbeRequest): Running {
  const { stage } = state;
  if (!request.isLeaving) {
    return stage.type === "Leaving" ? { ...state, stage: { ...stage, lingerMs: SIGN_OF_LIFE_MS } } : state;
  }
  const member = memberOf(view, idOf(view, request.incarnation));
  if (member === undefined || member.id === view.id) return state;
  return { ...state, leavers: new Map(state.leavers).set(member.id, SIGN_OF_LIFE_MS) };
}

/** Whether this node leads, and another voter could take over. */
function hasSuccessor(state: Running, view: View): boolean {
  const canTakeOver = (voter: MemberView): boolean =>
    voter.isConnected && isLive(state, voter) && !isLeaving(state, voter);
  return leads(view) && votersOf(view).some((voter) => voter.id !== view.id && canTakeOver(voter));
}

function isLeaving({ leavers }: Running, { id, presence }: MemberView): boolean {
  return leavers.has(id) || O.toUndefined(presence)?.isLeaving === true;
}

export function isLastVoter(view: View): boolean {
  return leads(view) && isSoleVoter(view);
}
