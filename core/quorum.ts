// Majorities (§5.2, §5.3), single and joint (§6).
import type { Configuration } from "./configuration.ts";

/**
 * The state of an election. It is `pending` while the missing votes can still change the outcome.
 *
 * @ignore
 */
export type VoteResult = "won" | "lost" | "pending";

/**
 * A member's progress, as counted towards a quorum.
 *
 * @ignore
 */
export interface Reached {
  /** The highest log index or read position that the member has acknowledged. */
  readonly match: number;
}

/**
 * The highest index acknowledged by a majority of both the incoming and the outgoing voters. An empty voter set imposes
 * no limit, so a configuration without voters yields `Infinity`.
 *
 * @param reached Each member's progress, in the order of `configuration.members`.
 * @param min The result if a majority has acknowledged nothing above it.
 */
export function quorumMatch(configuration: Configuration, reached: readonly Reached[], min = 0): number {
  const incoming = majorityMatch(configuration.incoming, reached, min);
  return configuration.outgoing.length === 0
    ? incoming
    : Math.min(incoming, majorityMatch(configuration.outgoing, reached, min));
}

/**
 * The outcome of the votes so far. An empty voter set counts as won.
 *
 * @param votes The vote of the member at each position; `undefined` where it has not voted.
 */
export function voteResult(
  configuration: Configuration,
  votes: readonly (boolean | undefined)[],
): VoteResult {
  const incoming = majorityVote(configuration.incoming, votes);
  const outgoing = majorityVote(configuration.outgoing, votes);
  if (incoming === outgoing) return incoming;
  return incoming === "lost" || outgoing === "lost" ? "lost" : "pending";
}

/**
 * Votes needed to win among `count` voters.
 *
 * @category Reducer
 */
export function majority(count: number): number {
  return (count >> 1) + 1;
}

// Finds the highest value that a majority has reached. For a few members, counting is faster than sorting.
function majorityMatch(positions: readonly number[], reached: readonly Reached[], min: number): number {
  const count = positions.length;
  if (count === 0) return Infinity;
  const needed = majority(count);
  let best = min;
  for (let i = 0; i < count; i++) {
    const { match } = reached[positions[i]];
    if (match <= best) continue;
    let atLeast = 0;
    for (let j = 0; j < count && atLeast < needed; j++) if (reached[positions[j]].match >= match) atLeast++;
    if (atLeast === needed) best = match;
  }
  return best;
}

function majorityVote(positions: readonly number[], votes: readonly (boolean | undefined)[]): VoteResult {
  let granted = 0;
  let missing = 0;
  for (let i = 0; i < positions.length; i++) {
    const vote = votes[positions[i]];
    if (vote === undefined) missing++;
    else if (vote) granted++;
  }
  const needed = positions.length === 0 ? 0 : majority(positions.length);
  if (granted >= needed) return "won";
  return granted + missing >= needed ? "pending" : "lost";
}
