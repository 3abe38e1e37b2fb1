// When a leader resigns. `successors.ts` says which voters may take over.
//
// A leader that stays in the cluster resigns if it cannot run the application or its job, or if it holds up a
// *rollout*, the time in which processes with an old and a new `appVersion` run side by side. A *reader* is then a
// voter whose release can read the state, and a *writer* is one that runs the older `appVersion`.
//
// A leader that leaves first *polls* the voters: it probes them, and resigns in favor of those that answer and stay.
import type { Option } from "fp-ts/lib/Option.js";
import { O, pipe } from "../fp_ts.ts";
import type { PriorityClaim } from "./claim.ts";
import { MEMORY_MS } from "./memory.ts";
import { hasAnsweredSince, reportOf } from "./reach.ts";
import type { MoveReason } from "./reasons.ts";
import type { ConnectedMember, Decided, LeadershipEvent, LeadershipView, Leading, ResignAction } from "./view.ts";
import { availableVoters, connectedVoters, resign, stayingVoters, wasHeard } from "./successors.ts";

export { resign };

/** A transfer blocks writes, so a leader that serves an application pauses this long between attempts. */
const RESIGN_PAUSE_MS = 1_000;

/** Older processes can write under any leader, so one that only waits for a rollout pauses this many election timeouts. */
const ROLLOUT_PAUSE_TIMEOUTS = 10;

export type Departure =
  | { readonly phase: "Staying" }
  /** The process is finishing its work. It keeps leadership, but must not be offered it. */
  | { readonly phase: "Closing" }
  /** An ephemeral member wants to be removed, so it passes leadership on whenever it has it. */
  | { readonly phase: "Leaving" }
  /** A leaving leader has probed the voters. Others may be closing at the same moment, so earlier answers do not count. */
  | { readonly phase: "Polling"; readonly since: number };

export interface Resignation {
  readonly departure: Departure;
  /** Whether this is an ephemeral process of a store, which cannot write while a member runs a lower `appVersion`. */
  readonly yieldsToWriters: boolean;
  /** False while this release fails to migrate the state. The node is not eligible then. */
  readonly canReadState: boolean;
  /** Whether this node has resigned because the log was compacted past a snapshot that it was still making for a member. */
  readonly wasOutrun: boolean;
  /** Whether this node has resigned in order to leave, although no voter was healthy. */
  readonly hasUsedLastResort: boolean;
  /** When this leader was last seen in a transfer, and in which term. */
  readonly lastTransfer: { readonly at: number; readonly term: number };
}

export const NO_RESIGNATION: Resignation = {
  departure: { phase: "Staying" },
  yieldsToWriters: false,
  canReadState: true,
  wasOutrun: false,
  hasUsedLastResort: false,
  lastTransfer: { at: -Infinity, term: 0 },
};

export function reviewResignation(
  before: Resignation,
  claim: PriorityClaim,
  event: LeadershipEvent,
  view: LeadershipView,
): Decided<Resignation> {
  const state = learn(before, event);
  if (O.isNone(view.leading)) return [endPoll(state), []];
  const leading = view.leading.value;
  // The next snapshot would be as useless, and another voter may be quicker. Each node tries that only once, because all
  // of them may be equally slow.
  if (event.type === "SnapshotOutrun" && !state.wasOutrun) {
    return [{ ...state, wasOutrun: true }, [resign("SnapshotOutrun", view, leading)]];
  }
  if (leading.isTransferring) return [{ ...endPoll(state), lastTransfer: { at: view.now, term: view.term } }, []];
  // Once this term has committed an entry, the reducer knows which voters are alive and have the whole log.
  if (!leading.hasAppliedOwnTerm) return [state, []];
  if (isLeaving(state)) return leave(state, view, leading);
  const reason = whyUnfit(state, claim, event, view);
  if (O.isSome(reason) && hasSuccessor(claim, view, leading)) return [state, [resign(reason.value, view, leading)]];
  const forRollout = pipe(yieldToReader(state, view, leading), O.alt(() => yieldToWriter(state, view, leading)));
  return [state, O.isSome(forRollout) ? [forRollout.value] : []];
}

/** Whether this leader would resign if it had a successor, so that every tick must look for one. */
export function seeksSuccessor(state: Resignation, { isJobStuck }: PriorityClaim, view: LeadershipView): boolean {
  if (O.isNone(view.leading)) return false;
  const isUnfit = view.isTieBreaker || isJobStuck || !state.canReadState;
  return isUnfit || isLeaving(state) || writers(state, view, view.leading.value).length > 0;
}

function learn(state: Resignation, event: LeadershipEvent): Resignation {
  const { type } = event;
  if (type === "StateChecked") return { ...state, canReadState: event.isReadable };
  if (type === "EphemeralStoreAdded") return { ...state, yieldsToWriters: true };
  const isDeparture = type === "Closing" || type === "Leaving";
  return isDeparture && !isLeaving(state) ? { ...state, departure: { phase: type } } : state;
}

// ---- A leader that stays ----

/** Why this leader cannot run the application or its job. */
function whyUnfit(
  state: Resignation,
  claim: PriorityClaim,
  event: LeadershipEvent,
  view: LeadershipView,
): Option<MoveReason> {
  if (view.isTieBreaker) return O.some("TieBreaker");
  if (event.type === "RestartDue") return O.some("JobFailed"); // the cause may be local to this process
  const hasPaused = view.now - state.lastTransfer.at >= RESIGN_PAUSE_MS;
  return claim.isJobStuck && hasPaused ? O.some("JobStuck") : O.none;
}

/** Whether another voter could run the application and its job. */
function hasSuccessor({ jobBonus }: PriorityClaim, view: LeadershipView, leading: Leading): boolean {
  return availableVoters(view, leading).some(({ id, isTieBreaker }) =>
    !isTieBreaker && (reportOf(view, id)?.priority ?? 0) >= jobBonus
  );
}

/**
 * Only a leader that can read the state completes a rollout. Voters that cannot read it either are unhealthy, so leadership
 * does not circle among them. A newer release could not write yet, and would bar the previous one from returning.
 */
function yieldToReader(state: Resignation, view: LeadershipView, leading: Leading): Option<ResignAction> {
  if (state.canReadState || !mayYield(state, view, leading)) return O.none;
  const readers = availableVoters(view, leading)
    .filter(({ appVersion, id, isHealthy }) =>
      isHealthy && reportOf(view, id) !== undefined && appVersion <= leading.appVersion
    )
    .map(({ id }) => id);
  const reason: MoveReason = "UnreadableState";
  return readers.length > 0 ? O.some({ type: "Resign", reason, among: O.some(readers) }) : O.none;
}

function mayYield({ lastTransfer: { at, term } }: Resignation, view: LeadershipView, leading: Leading): boolean {
  const hasPaused = term !== view.term || view.now - at >= ROLLOUT_PAUSE_TIMEOUTS * view.timing.electionMs;
  return hasPaused && !leading.isChangingMembers;
}

/** During a store's rollout, only the older processes can write. */
function yieldToWriter(state: Resignation, view: LeadershipView, leading: Leading): Option<ResignAction> {
  // A lower priority or a failing job would send leadership straight back.
  const able = writers(state, view, leading).filter(({ id, isHealthy, priority, sinceJobFailedMs }) =>
    isHealthy && wasHeard(id, view, leading) && priority >= leading.priority && sinceJobFailedMs >= MEMORY_MS
  );
  return able.length > 0 && mayYield(state, view, leading) ? O.some(resignForDeploy(state, able)) : O.none;
}

function writers({ yieldsToWriters }: Resignation, view: LeadershipView, leading: Leading): readonly ConnectedMember[] {
  return stayingVoters(view, leading).filter(({ appVersion }) => yieldsToWriters && appVersion < leading.appVersion);
}

// ---- A leader that leaves ----

/** Polls the voters, and resigns in favor of those that have answered and stay. */
function leave(state: Resignation, view: LeadershipView, leading: Leading): Decided<Resignation> {
  const { departure } = state;
  if (leading.isChangingMembers) return [endPoll(state), []]; // the successor could not campaign yet
  if (departure.phase !== "Polling") {
    const peers = stayingVoters(view, leading).map(({ id }) => id);
    return [{ ...state, departure: { phase: "Polling", since: view.now } }, [{ type: "Probe", peers }]];
  }
  const answered = stayingVoters(view, leading).filter(({ id }) => hasAnsweredSince(view, id, departure.since));
  const isOver = answered.length > 0 && view.now - departure.since >= pollMs(answered, view, leading);
  // An unhealthy successor may return leadership at once. This node then keeps it, until it removes itself from the cluster.
  const isLastResort = !answered.some(({ isHealthy }) => isHealthy);
  if (!isOver || (isLastResort && state.hasUsedLastResort)) return [state, []];
  return [{ ...endPoll(state), hasUsedLastResort: isLastResort }, [resignForDeploy(state, answered)]];
}

/**
 * The job does not run during a poll, so it ends as soon as every server is known to be healthy and to stay. If one is
 * leaving, more may be about to. An unhealthy voter, such as a tie-breaker, is the last resort.
 */
function pollMs(answered: readonly ConnectedMember[], view: LeadershipView, leading: Leading): number {
  const healthy = answered.filter(({ isHealthy }) => isHealthy);
  const { lateMs, waits } = view.timing;
  if (healthy.length === 0) return waits.shortTimeoutMs;
  const servers = connectedVoters(view, leading).filter(({ isTieBreaker }) => !isTieBreaker);
  return healthy.length >= servers.length ? 0 : waits.pollMs ?? lateMs;
}

function isLeaving({ departure: { phase } }: Resignation): boolean {
  return phase === "Leaving" || phase === "Polling";
}

function endPoll(state: Resignation): Resignation {
  return isLeaving(state) ? { ...state, departure: { phase: "Leaving" } } : state;
}

/** Prefers a process that can write, and then the newest one, because a deploy replaces that one last. */
function resignForDeploy({ yieldsToWriters }: Resignation, voters: readonly ConnectedMember[]): ResignAction {
  const ordered = voters.toSorted((a, b) => (yieldsToWriters ? a.appVersion - b.appVersion : 0) || b.id - a.id);
  return { type: "Resign", reason: "Deploy" satisfies MoveReason, among: O.some(ordered.map(({ id }) => id)) };
}
