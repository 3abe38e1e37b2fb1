// Who should lead: one pure function from what a node has measured to what it must do. Read this file first.
//
// The reducer holds the elections and carries out transfers. This function supplies what the reducer cannot know:
// whether a node is able to do what is asked of a leader. No answer of it can affect safety.
//
// While the leader lives, leadership moves in three ways:
// - The leader resigns, because it is asked to, is leaving, or cannot read, write or run its job (`resignation.ts`).
//   On request, it first polls the voters (`requested_transfer.ts`).
// - The reducer transfers from a leader that is stalled or outranked, by the condition and priority that this function
//   returns (`../succession.ts`). It also picks the successor after a resignation.
// - A follower finds that it would serve far better (`comparison.ts`), and takes over (`challenge.ts`).
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../entry.ts";
import { O } from "../fp_ts.ts";
import type { Header } from "../message.ts";
import type { WhyTransfer } from "../node.ts";
import { type Challenge, ignoreLeader, isPending, NO_CHALLENGE, tickChallenge } from "./challenge.ts";
import { type Fitness, fitnessOf } from "./fitness.ts";
import { PROBE_INTERVAL_MS } from "./links.ts";
import { isCalm, reportOf } from "./reach.ts";
import type { MoveReason } from "./reasons.ts";
import { NO_RESIGNATION, type Resignation, reviewResignation, seeksSuccessor } from "./resignation.ts";
import { JOB_PRIORITY_BONUS } from "../priority.ts";
import { initialClaim, type PriorityClaim, priorityOf, reviewClaim } from "./claim.ts";
import type { Decided, LeadershipEvent, LeadershipView } from "./view.ts";
import { NO_HISTORY, probeIntervalOf, tickWork, unfitForWork, type WorkHistory } from "./work.ts";

export interface LeadershipState extends Fitness {
  /** The priority to report to the reducer. */
  readonly priority: number;
  /** The voters whose priority must be reported to the reducer as 0. */
  readonly demoted: readonly NodeId[];
  readonly probeIntervalMs: number;
  /**
   * The time of the next `Tick` that matters. Earlier ones may be skipped while the node stays idle and its cluster
   * {@linkcode isCalm}.
   */
  readonly nextAt: number;
  readonly claim: PriorityClaim;
  readonly resignation: Resignation;
  readonly challenge: Challenge;
  readonly work: WorkHistory;
}

export function initialLeadership(priority: number, isTieBreaker: boolean): LeadershipState {
  return {
    stalled: null,
    isFit: !isTieBreaker,
    priority,
    demoted: [],
    probeIntervalMs: PROBE_INTERVAL_MS,
    nextAt: -Infinity,
    claim: initialClaim(priority),
    resignation: NO_RESIGNATION,
    challenge: NO_CHALLENGE,
    work: NO_HISTORY,
  };
}

export function decideLeadership(
  state: LeadershipState,
  event: LeadershipEvent,
  view: LeadershipView,
): Decided<LeadershipState> {
  const claim = reviewClaim(state.claim, event, view.now);
  const [resignation, resignations] = reviewResignation(state.resignation, claim, event, view);
  const reviewed = { ...state, claim, resignation, priority: priorityOf(claim), nextAt: view.now };
  const [after, actions] = react(reviewed, event, view);
  return [after, [...resignations, ...actions]];
}

/** Whether this node should be offered leadership. */
export function isEligible({ isFit, resignation }: LeadershipState): boolean {
  return isFit && resignation.canReadState && resignation.departure.phase === "Staying";
}

/** Why the gate must drop a message, if its sender is a leader that this node has stopped listening to. */
export function whyIgnored({ challenge: { ignored } }: LeadershipState, message: Header, now: number): Option<string> {
  if (O.isNone(ignored)) return O.none;
  const { leader, reason, term, until } = ignored.value;
  return message.from === leader && message.term === term && now < until ? O.some(reason) : O.none;
}

/** Explains a transfer that the reducer has started. Its own reason is coarse, because it sees only a condition and a priority. */
export function reasonBehind(
  { stalled, claim }: LeadershipState,
  why: WhyTransfer,
  to: NodeId,
  view: LeadershipView,
): MoveReason {
  if (why === "LeaseRevoked") return why;
  if (why === "LeaderImpaired") {
    if (stalled !== null) return stalled === "disk" ? "DiskStalled" : "StateMachineStalled";
    return view.condition.isDiskFull ? "DiskFull" : "Damaged";
  }
  if (claim.isJobStuck) return "JobStuck";
  if (O.isSome(claim.suspensionEndsAt)) return "JobFailed";
  const { hasLeaderWork, priority = 0 } = reportOf(view, to) ?? {};
  if (hasLeaderWork && priority >= JOB_PRIORITY_BONUS && !view.work.isPresent) return "JobAbsent";
  return view.isOnProbation ? "RecentStall" : why;
}

/** Handles the events that concern fitness, work and challenges. The claim and the resignation have seen the event already. */
function react(state: LeadershipState, event: LeadershipEvent, view: LeadershipView): Decided<LeadershipState> {
  if (event.type === "Tick") return tick(state, view);
  if (event.type !== "IgnoreRequested" || event.term !== view.term) return [state, []];
  const [challenge, actions] = ignoreLeader(state.challenge, view, event.reason, []);
  return [{ ...state, challenge }, actions];
}

function tick(state: LeadershipState, view: LeadershipView): Decided<LeadershipState> {
  const fitness = fitnessOf(view);
  const work = tickWork(state.work, view);
  const priority = view.isOnProbation ? 0 : state.priority;
  const canWork = view.work.isPresent && !work.isFailing && !state.claim.isJobStuck;

  const self = { priority, isEligible: isEligible({ ...state, ...fitness }), canWork, troubledAt: work.troubledAt };
  const [challenge, actions] = tickChallenge(state.challenge, view, self);

  const demoted = unfitForWork(view, priority);
  const probeIntervalMs = probeIntervalOf(work, view);
  const after = { ...state, ...fitness, challenge, demoted, probeIntervalMs, work };
  const changesAt = O.getOrElse(() => Infinity)(state.claim.suspensionEndsAt);
  return [{ ...after, nextAt: isSettled(after, view) ? changesAt : view.now }, actions];
}

/** Whether nothing can change until a new measurement arrives, so that ticks may be skipped. */
function isSettled({ challenge, demoted, resignation, claim, work }: LeadershipState, view: LeadershipView): boolean {
  const { isImpaired, syncingMs, unappliedMs } = view.condition;
  const isTroubled = isImpaired || syncingMs > 0 || unappliedMs > 0 || work.isFailing || demoted.length > 0;
  return !isTroubled && !seeksSuccessor(resignation, claim, view) && !isPending(challenge, view) && isCalm(view);
}
