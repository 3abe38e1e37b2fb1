// Hints about why the last leader of a log does not bring one follower up to date.
//
// `follower_progress.ts` counts the signs of a stall. Each function here looks for one pattern in those counts, and the
// first pattern that fits becomes the follower's hint. A group is `lossless` if every message is known to have arrived.
// A quote of line 0 is not shown.
import type { NodeId } from "../../../../core/entry.ts";
import { hasFailed, isDefaultLog, type NumberedGroup } from "./hint.ts";
import { type FoundHint, type Loss, LOSSES } from "./hint_facts.ts";
import type { LeaderProgress } from "./leader_progress.ts";
import type { Follower } from "./follower_progress.ts";
import type { ShorterRequest } from "./follower_progress.ts";
import { MIN_OUTAGE_SIGNS, minRepetitions, waitsForHeartbeat } from "./repetitions.ts";

/** The leader and one of its followers. */
interface Link {
  readonly leader: LeaderProgress;
  readonly group: NumberedGroup;
  readonly follower: Follower;
  /** The ids of both, as the facts of a hint have them. */
  readonly ids: { readonly leader: NodeId; readonly node: NodeId };
  /** The follower, as a quote names it. */
  readonly name: string;
}

export function diagnoseFollower(link: Link): FoundHint | null {
  return findRepeatedRejections(link) ?? findRepeatedSnapshots(link) ?? findIdleLeader(link) ??
    findIgnoredRejection(link) ?? findUnansweredRequests(link) ?? findNeglect(link) ?? findUnreachableFollower(link);
}

/** Whether the follower has lacked an entry for half an election timeout, while no message was lost. */
function isNeglected({ follower, group: { lossless }, leader }: Link): boolean {
  if (lossless === undefined || follower.match >= leader.lastIndex) return false;
  return 2 * (leader.now - follower.neglectedSince) >= lossless.timeoutMs;
}

/** The leader keeps sending an append that the follower has already rejected. */
function findRepeatedRejections(link: Link): FoundHint | null {
  const { follower, group, ids, name } = link;
  const repeats = group.lossless ? follower.allRejections : follower.repeats;
  if (repeats.count < minRepetitions(group, "retries")) return null;
  // A leader may have gone back correctly, and then have stopped, or turned to snapshots.
  if (isNeglected(link) || (group.lossless && findRepeatedSnapshots(link) !== null)) return null;

  const { match, matchLine } = follower;
  const prev = group.lossless ? follower.lowestRejected : follower.prev;
  const isAcknowledged = prev > 0 && prev <= match;
  const snapshotLine = isAcknowledged ? lineIfTruncating(follower.shorterSnapshot, prev, follower) : 0;
  const shorterLine = isAcknowledged ? lineIfTruncating(follower.shorterAppend, prev, follower) : 0;
  // A follower that rejects an index which it has acknowledged has lost entries. These events could be the cause.
  const hasHappened: Record<Loss, boolean> = {
    crash: group.facts !== undefined && group.mayRestart(ids.node, matchLine, repeats.last),
    compaction: group.compacts(ids.node, matchLine, repeats.last),
    snapshot: snapshotLine > 0,
    shorterAppend: shorterLine > 0,
  };
  const sinceAccepted = isAcknowledged ? LOSSES.filter((loss) => hasHappened[loss]) : null;
  return {
    facts: { kind: "appends-rejected", ...ids, prev, count: repeats.count, sinceAccepted, hasAnyAccepted: match > 0 },
    quotes: [
      [isAcknowledged ? matchLine : 0, `${name} acknowledges index ${match}`],
      [snapshotLine, `${name} gets a snapshot that ends earlier`],
      [shorterLine, `${name} accepts an append that ends earlier`],
      [repeats.first, "the leader retries"],
      [repeats.last, "it retries again"],
      [follower.openRejection, `${name} rejects the append`],
    ],
  };
}

/** The request's line if it came after the follower had matched, and may have truncated the log before `index`. Else 0. */
function lineIfTruncating(request: ShorterRequest | null, index: number, { matchedLine }: Follower): number {
  if (request === null) return 0;
  return request.end < index && request.line > matchedLine ? request.line : 0;
}

function findRepeatedSnapshots({ follower, group, ids }: Link): FoundHint | null {
  const snapshots = group.lossless ? follower.allSnapshots : follower.snapshots;
  if (snapshots.count < minRepetitions(group, "retries")) return null;
  // `follower.snapshots` does not count the first copy.
  const count = group.lossless ? snapshots.count : snapshots.count + 1;
  const answer = follower.match >= follower.snapshotIndex ? { isAnswered: true, isAckTooLow: false } : {};
  return {
    facts: { kind: "snapshot-repeated", ...ids, count, ...answer },
    quotes: [[snapshots.first, "a snapshot is repeated"], [snapshots.last, "and again"]],
  };
}

/** The follower lags and answers heartbeats, but the leader sends it no entries. */
function findIdleLeader({ follower, group, ids, leader, name }: Link): FoundHint | null {
  const { idle, match, matchLine } = follower;
  const minCount = hasFailed(group) && !waitsForHeartbeat(group) ? 1 : minRepetitions(group, "retries");
  if (idle.count < minCount) return null;
  return {
    facts: {
      kind: "lagging-follower",
      ...ids,
      lastIndex: leader.lastIndex,
      answersHeartbeats: true,
      hasRejected: false,
    },
    quotes: [
      [matchLine, `${name} acknowledges index ${match}`],
      [leader.lastIndexLine, `the leader has index ${leader.lastIndex}`],
      [idle.last, `${name} answers a heartbeat, and no append follows`],
    ],
  };
}

/** The test ends after a rejection, although the leader should have retried at once. */
function findIgnoredRejection({ follower, group, ids, leader, name }: Link): FoundHint | null {
  const { appendLine, match, openRejection, unanswered } = follower;
  if (!hasFailed(group) || waitsForHeartbeat(group)) return null;
  if (openRejection === 0 || match >= leader.lastIndex || unanswered.count > 0) return null;
  return {
    facts: {
      kind: "lagging-follower",
      ...ids,
      lastIndex: leader.lastIndex,
      answersHeartbeats: false,
      hasRejected: true,
      latest: { kind: "append", isAcknowledged: false },
    },
    quotes: [[appendLine, "the leader's last append"], [openRejection, `${name} rejects it`]],
  };
}

function findUnansweredRequests({ follower, group, ids, leader }: Link): FoundHint | null {
  const minCount = minRepetitions(group, "waits");
  if (follower.answeredBeats >= minCount) {
    const { count, first, last } = follower.unansweredAppends;
    return {
      facts: { kind: "unanswered-requests", ...ids, count, answersHeartbeats: true },
      quotes: [[first, "the first unanswered append"], [last, "the last one"]],
    };
  }

  // Appends come in bursts, so only heartbeats show that time passes.
  const { unanswered } = follower;
  const { count } = leader.sendsHeartbeats ? follower.unansweredBeats : unanswered;
  const mayBeInFlight = !hasFailed(group) && count <= 2 * follower.maxResponsesInRow;
  if (Math.min(count, follower.missingResponses) < minCount || mayBeInFlight) return null;
  return {
    facts: { kind: "unanswered-requests", ...ids, count: unanswered.count, answersHeartbeats: false },
    quotes: [[unanswered.first, "the first unanswered message"], [unanswered.last, "the last one"]],
  };
}

function findNeglect(link: Link): FoundHint | null {
  if (!isNeglected(link)) return null;
  const { follower, ids, leader: { lastIndex, lastIndexLine }, name } = link;
  const hasRejected = follower.openRejection > 0;
  return {
    facts: { kind: "lagging-follower", ...ids, lastIndex, answersHeartbeats: false, hasRejected },
    quotes: [
      [lastIndexLine, `the leader has index ${lastIndex}`],
      [follower.appendLine, `the leader's last append to ${name}`],
      [follower.lastResponseLine, `the last response of ${name}`],
    ],
  };
}

function findUnreachableFollower({ follower: { failedCalls }, group, ids }: Link): FoundHint | null {
  if (failedCalls.count < (isDefaultLog(group) ? MIN_OUTAGE_SIGNS.slow : MIN_OUTAGE_SIGNS.other)) return null;
  return {
    facts: { kind: "unreachable-follower", ...ids, count: failedCalls.count },
    quotes: [[failedCalls.first, "the first failure"], [failedCalls.last, "the last one"]],
  };
}
