// Whether a node can run leader work, which needs a lease without gaps. Pauses, slow links, loss and a busy process all
// end in the same way, so the rule counts the interruptions and not their causes.
//
// The work is interrupted if its lease lapses, if the process pauses for longer than the work may rely on a lease, or
// if the work waits 1.5 election timeouts for one. Trouble is a pause, a jump of the clock, or late round trips to a
// majority.
//
// In a cluster with leader work, a node's priority does not count in these cases:
// - It has had three interruptions, and no minute without trouble since.
// - Its round trips to a majority exceed 35 % of the promise.
// - It has restarted or reconnected within five election timeouts, or within five seconds with a long timeout.
import type { NodeId } from "../entry.ts";
import { O } from "../fp_ts.ts";
import { LATE_DIVISOR, PROBE_INTERVAL_MS, recentPauses, type Timing } from "./links.ts";
import { MEMORY_MS } from "./memory.ts";
import { currentReportOf, isCalm, isQuorum, isSettling, linkBetween, linkTo, reportOf } from "./reach.ts";
import type { LeadershipView, WorkReport } from "./view.ts";

/** Work runs for slightly less than this share of a promise after a renewal was sent, so a longer pause ends it. */
const LEASE_SHARE = 0.7;

/** Work fails on a node that has this many interruptions within `MEMORY_MS`, until it has had no trouble for as long. */
const FAILING_INTERRUPTIONS = 3; // fewer can happen on any machine

/** Interruptions within this many election timeouts count as one. Waiting this long for a lease is one too. */
const SPELL_TIMEOUTS = 1.5;

/** A failing node probes this often, so that a fault which recurs every few seconds cannot hide between the probes. */
const RECOVERY_PROBE_MS = 700;

/**
 * For this time plus an election timeout, an interruption is a reason to move the work. That is enough for a report and
 * a speed test. A later move would itself abort a run that is going well.
 */
const ACUTE_MS = 3_000;

export interface WorkHistory {
  /** When the latest interruptions were, oldest first. A follower counts the pauses that would have been one. */
  readonly interruptions: readonly number[];
  /** When this node last had an interruption, a pause, a step of its wall clock or late round trips to a quorum. */
  readonly troubledAt: number;
  readonly isFailing: boolean;
}

export const NO_HISTORY: WorkHistory = { interruptions: [], troubledAt: -Infinity, isFailing: false };

export function tickWork(history: WorkHistory, view: LeadershipView): WorkHistory {
  const { now, pauses, timing, work: { clockSteppedAt, lapsedAt, waitingMs } } = view;
  const spellMs = SPELL_TIMEOUTS * timing.electionMs;
  const pausedAt = pauses.findLast(({ ms }) => ms > LEASE_SHARE * timing.promiseMs)?.at ?? -Infinity;
  const at = waitingMs >= spellMs ? now : Math.max(lapsedAt, pausedAt);
  const troubledAt = isSteady(view) ? Math.max(history.troubledAt, at, clockSteppedAt) : now;
  const isFailing = history.isFailing && now - troubledAt < MEMORY_MS;
  const isNew = at > (history.interruptions.at(-1) ?? -Infinity) + spellMs;
  if (!isNew) return { ...history, troubledAt, isFailing };
  const recent = history.interruptions.filter((earlier) => at - earlier <= MEMORY_MS);
  const interruptions = [...recent, at].slice(-FAILING_INTERRUPTIONS);
  return { interruptions, troubledAt, isFailing: isFailing || interruptions.length === FAILING_INTERRUPTIONS };
}

/** What a node with leader work tells its peers. */
export function workReportOf({ interruptions, isFailing }: WorkHistory, now: number, timing: Timing): WorkReport {
  const lastAt = interruptions.at(FAILING_INTERRUPTIONS - 1) ?? -Infinity;
  return { isFailing, interruptedForMs: now - lastAt <= ACUTE_MS + timing.electionMs ? now - interruptions[0] : 0 };
}

export function probeIntervalOf({ isFailing }: WorkHistory, { work }: LeadershipView): number {
  return isFailing && work.isPresent ? RECOVERY_PROBE_MS : PROBE_INTERVAL_MS;
}

/** Whether the leader's work keeps being interrupted, although this node has had no trouble since before that began. */
export function isInterruptedAlone(view: LeadershipView, leader: NodeId, troubledAt: number): boolean {
  const ms = interruptedForMs(view, leader);
  // The report may be a probe interval old, and a lease outlives the start of a fault by up to an election timeout.
  return ms > 0 && view.now - troubledAt > ms + PROBE_INTERVAL_MS + view.timing.electionMs;
}

/** Whether the leader has work that demonstrably cannot run there now. Its priority then does not protect it. */
export function cannotRunWork(view: LeadershipView, leader: NodeId): boolean {
  if (reportOf(view, leader)?.work === undefined) return false;
  return interruptedForMs(view, leader) > 0 || !canRenewLease(view, leader, "quickestMs");
}

/** The voters that outrank this leader but could not run its work. Their priority does not count. */
export function unfitForWork(view: LeadershipView, ownPriority: number): readonly NodeId[] {
  if (O.isNone(view.leading) || !view.work.isPresent) return [];
  return view.configuration.voters.filter((id) => {
    const peer = view.peers.get(id);
    if (peer?.report === undefined || peer.report.priority <= ownPriority) return false;
    return peer.report.work?.isFailing === true || isSettling(peer, view.now, view.timing) ||
      !canRenewLease(view, id, "medianMs");
  });
}

function interruptedForMs(view: LeadershipView, id: NodeId): number {
  return currentReportOf(view, id)?.work?.interruptedForMs ?? 0;
}

/** A renewal starts when the previous one has returned, so a lease must last for two round trips to a quorum. */
function canRenewLease(view: LeadershipView, node: NodeId, measure: "quickestMs" | "medianMs"): boolean {
  const limitMs = Math.max(view.timing.lateMs, LEASE_SHARE * view.timing.promiseMs / 2);
  return isQuorum(view, (id) => linkBetween(view, node, id)[measure] <= limitMs);
}

function isSteady(view: LeadershipView): boolean {
  if (recentPauses(view.pauses, view.now).length > 0) return false;
  const limitMs = view.timing.promiseMs / LATE_DIVISOR; // `lateMs` has a minimum, which is too long for a short lease
  return isCalm(view) || isQuorum(view, (id) => id === view.id || linkTo(view, id).slowestMs <= limitMs);
}
