// Campaigns of a node that has a long election timeout and no leader.
//
// The timeout protects a leader that is silent because it blocks. A node that knows no leader has none to protect, so it
// asks for pre-votes as often as with the default timeout. Voters that hear a leader or owe a promise ignore that.
//
// Each failed election doubles that interval.
import { shortTicks } from "./blocking.ts";
import { stepCampaign } from "./campaign.ts";
import { isVoter } from "./configuration.ts";
import { connectionTo, isWatching } from "./early_election.ts";
import { O } from "./fp_ts.ts";
import { type Handled, noEffects } from "./handled.ts";
import { asksForShortPromises } from "./lease.ts";
import type { Node, PreCandidate } from "./node.ts";
import { requestPreVote } from "./vote.ts";

/** The first tick may follow a vote at once. */
const MIN_INTERVAL_TICKS = 2;

/** Asks for pre-votes if that is due on this tick. The election timer keeps running. */
export function tickLeaderless(node: Node): Handled {
  const isDue = mayCampaign(node) && O.isSome(node.timeout) &&
    node.electionElapsed % intervalTicks(node, node.timeout.value) === 0;
  if (!isDue) return noEffects(node);
  return node.role === "preCandidate" ? askAgain(node) : stepCampaign(node, "preVote");
}

function mayCampaign(node: Node): boolean {
  const { election: { status }, lead, log } = node;
  const isEnabled = status.hasLongTimeout === true && asksForShortPromises(node) && isWatching(node);
  // An empty node gives a missing member, which may hold an existing cluster's data, the whole timeout to appear.
  return isEnabled && O.isNone(lead) && log.lastIndex > 0 && !status.stalled;
}

/** Each failed election doubles the interval, because votes may need longer on slow disks or from blocked voters. */
function intervalTicks(node: Node, timeout: number): number {
  const failedElections = Math.max(0, node.term - node.log.last.term - 1);
  return Math.max(MIN_INTERVAL_TICKS, shortTicks(node, 2 ** failedElections * timeout)) + splitVoteTicks(node);
}

/** Long ticks round the randomness of the interval away, so the candidates of a split vote retry in the order of their ids. */
function splitVoteTicks(node: Node): number {
  if (node.role !== "candidate") return 0;
  return node.configuration.voters.filter((id) => id < node.id && connectionTo(node, id) === "open").length;
}

/** Keeps the pre-votes granted so far, because voters that block in turn may never answer within the same interval. */
function askAgain(node: PreCandidate): Handled {
  const { configuration, id: self } = node;
  const grants = node.own.filter(({ granted }) => granted);
  const missing = configuration.members.filter((id) =>
    id !== self && isVoter(configuration, id) && !grants.some(({ from }) => from === id)
  );
  return [{ ...node, own: grants }, missing.map((to) => requestPreVote(node, to))];
}
