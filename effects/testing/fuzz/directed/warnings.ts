// Finds two bugs that only delay progress: a vote that is refused without a reason, and a follower that is never sent the last
// entry. `role_warnings.ts` finds the others.
//
// A correct node may drop late responses, or ignore vote requests during a lease. So these checks read only scripted
// situations, in which nothing is late. `order` is a message's position among all sent ones.
import type { Sent, Traffic } from "./traffic.ts";
import { type Warning, warningOf } from "./warning.ts";

/** Finds a deposed leader that has refused a candidate with a newer log. The run must have no restarts or late messages. */
export function findWrongRefusal({ sent }: Traffic): Warning | null {
  const wasLeading = ({ from, order }: Sent): boolean =>
    sent.findLast((message) => message.from === from && message.order < order)?.kind === "append";
  // A lease may make a leader refuse every candidate, unless the run shows that these leaders do vote.
  if (!sent.some((vote) => vote.isGranted && wasLeading(vote))) return null;
  for (const refusal of sent.filter((vote) => vote.isGranted === false && wasLeading(vote))) {
    const campaign = campaignAfter(sent, refusal);
    const request = campaign === null ? null : onlyRequestBefore(sent, refusal, campaign);
    if (campaign === null || request === null) continue;
    const isNewer = request.last !== null && campaign.last !== null && request.last.term > campaign.last.term;
    if (isNewer) return warningOf({ kind: "vote-refused", request, refusal, campaign });
  }
  return null;
}

/** The voter's own campaign in the next term, which shows its log. Null if it has campaigned in the refusal's term. */
function campaignAfter(sent: readonly Sent[], { from: voter, order, term }: Sent): Sent | null {
  const campaign = sent.find((message) =>
    message.from === voter && message.kind === "vote request" && message.term >= term
  );
  return campaign?.term === term + 1 && campaign.order >= order ? campaign : null;
}

/**
 * The refused request. Null if the voter got any other message of these terms, which could have taken its vote or
 * changed its log.
 */
function onlyRequestBefore(sent: readonly Sent[], { from: voter, term }: Sent, campaign: Sent): Sent | null {
  const delivered = sent.filter(({ deliveries, to }) => to === voter && deliveries > 0);
  const [request, ...others] = delivered.filter((message) => message.term >= term && message.order < campaign.order);
  return request?.term === term && others.every(({ body }) => body === request.body) ? request : null;
}

/**
 * Finds a follower that has not been sent the leader's last entry. Commits are not checked, because a correct leader may
 * announce one only with its next entries.
 */
export function findFollowerBehind(traffic: Traffic, ids: readonly number[], waitedMs: number): Warning | null {
  const { leader, sent } = traffic;
  const appends = sent.filter(({ from, kind, term }) =>
    kind === "append" && from === leader?.node && term === leader.term
  );
  const append = appends.findLast(({ entries }) => entries.length > 0);
  if (append === undefined) return null;
  const { index } = append.entries[append.entries.length - 1];
  for (const follower of ids.filter((id) => id !== append.from)) {
    const heartbeat = appends.findLast(({ deliveries, to }) => to === follower && deliveries > 0);
    if (heartbeat === undefined || mayHoldEntry(sent, follower, index, heartbeat)) continue;
    return warningOf({ kind: "follower-left-behind", append, heartbeat, waitedMs });
  }
  return null;
}

function mayHoldEntry(sent: readonly Sent[], node: number, index: number, heartbeat: Sent): boolean {
  const mayCarryEntry = ({ entries, isAnswer, kind }: Sent): boolean =>
    kind === "snapshot" || (kind === "other" && !isAnswer) || entries.some((entry) => entry.index >= index);
  const involvesNode = ({ deliveries, from, to }: Sent): boolean => to === node ? deliveries > 0 : from === node;
  if (sent.filter(involvesNode).some(mayCarryEntry)) return true;
  // The entry may have arrived in a form that is not recognized, such as a snapshot inside an append.
  const answer = sent.findLast(({ from, isAnswer }) => from === node && isAnswer);
  return heartbeat.prevIndex >= index && answer?.kind !== "rejection";
}
