// Election timeouts (§5.2): randomized, so that split votes are rare and resolve quickly.
import type { Option } from "fp-ts/lib/Option.js";
import { defaultCampaign, isPromotable, stepCampaign, whyBarred } from "./campaign.ts";
import { positionOf } from "./configuration.ts";
import { isFirstRound, isInEarlyElection, tickEarlyElection } from "./early_election.ts";
import { O, pipe } from "./fp_ts.ts";
import { type Handled, noEffects, refuse } from "./handled.ts";
import { tickLeaderless } from "./leaderless.ts";
import { isPromised } from "./lease.ts";
import type { Tick } from "./message.ts";
import type { Candidate, Follower, PreCandidate } from "./node.ts";
import type { Options } from "./options.ts";

type NonLeader = Follower | PreCandidate | Candidate;

/**
 * How many election timeouts a stalled node leaves to the healthy voters. Then it campaigns too, because it may be the
 * only one whose log can win.
 */
const STALLED_DELAY_TIMEOUTS = 4;

/** Advances the election timer, and starts a campaign when it expires. */
export function tickElection(node: NonLeader, { random }: Tick): Handled {
  if (!(random >= 0 && random < 1)) return refuse(node, { type: "RandomOutOfRange" });
  const ticked = advanceTimer(node, random);
  return pipe(expireTimer(ticked), O.match(() => retryEarlyCampaign(ticked), timeOut));
}

/**
 * Shortens the timeout of a candidate that was denied a vote, so that a split vote does not cost another election
 * timeout. Candidates retry in the order of their IDs. Only the first election after a leader is shortened, because
 * votes may need the full timeout on slow disks or links.
 */
export function hastenSplitVote(node: PreCandidate | Candidate): PreCandidate | Candidate {
  const { configuration, electionElapsed, id, log, options, term, timeout } = node;
  const isSplit = node.role === "candidate" && node.own.some(({ granted }) => !granted);
  if (options.retrySplitVote !== true || !isSplit || term !== log.last.term + 1) return node;
  const retryAt = electionElapsed + 2 + positionOf(configuration, id);
  return retryAt < (O.isSome(timeout) ? timeout.value : minTimeout(options))
    ? { ...node, timeout: O.some(retryAt) }
    : node;
}

/** Repeats an early pre-vote on every tick after its first round, because voters may have ignored it or missed it. */
function retryEarlyCampaign(node: NonLeader): Handled {
  if (!isInEarlyElection(node)) return tickLeaderless(node);
  const ticked = tickEarlyElection(node);
  return isFirstRound(ticked) || !isInEarlyElection(ticked) ? noEffects(ticked) : stepCampaign(ticked, "preVote");
}

/** Counts one tick. The first tick after a reset also chooses the timeout. */
function advanceTimer(node: NonLeader, random: number): NonLeader {
  const timeout = O.isSome(node.timeout) ? node.timeout : O.some(drawTimeout(node.options, random));
  return { ...node, electionElapsed: node.electionElapsed + 1, timeout };
}

/** The node with its timer reset, if the timer has expired, the node is a voter and its promise has run out. */
function expireTimer(node: NonLeader): Option<NonLeader> {
  const delay = node.election.status.stalled ? STALLED_DELAY_TIMEOUTS * node.options.electionTick : 0;
  const hasExpired = O.isSome(node.timeout) && node.electionElapsed >= node.timeout.value + delay;
  if (!hasExpired || !isPromotable(node) || isPromised(node)) return O.none;
  const mayBeHastened = node.options.retrySplitVote === true && node.role === "candidate";
  return O.some({ ...node, electionElapsed: 0, timeout: mayBeHastened ? O.none : node.timeout });
}

/** Campaigns. A node that must not lead only forgets its leader, so that it can vote for another. */
function timeOut(node: NonLeader): Handled {
  if (O.isSome(whyBarred(node, node.term + 1))) return noEffects({ ...node, lead: O.none });
  return stepCampaign(node, defaultCampaign(node));
}

/** One of `electionTick` consecutive timeouts in ticks; `random` is in [0, 1). */
function drawTimeout(options: Options, random: number): number {
  return minTimeout(options) + Math.floor(random * options.electionTick);
}

function minTimeout({ electionTick, wholeTicks }: Options): number {
  return wholeTicks === true ? electionTick + 1 : electionTick;
}
