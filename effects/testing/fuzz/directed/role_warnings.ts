// Finds a node that does not change its term or its role when it should, by comparing what it has received with what it then
// sends. A correct node may queue its input and output, or drop a message. So these checks read only scripted situations, in
// which nothing is late, and they give a node time to react. `order` is a message's position among all sent ones.
import type { Sent, Traffic } from "./traffic.ts";
import { type Warning, type WarningFacts, warningOf } from "./warning.ts";

/** A part of a run in which every message to `node` arrives at once or never. Its bounds are positions in `sent`. */
export interface Observation {
  readonly node: number;
  readonly start: number;
  readonly end: number;
}

/** In election timeouts: how long a node may take to act on a message. With more, elections would hardly succeed. */
const REACTION_TIME = 0.4;

/** A node may drop one message, for example because its queue is full. */
const MIN_RECEIVED = 2;

/** Checks Figure 2's rules on terms and roles for an observed node. */
export function checkObservation(
  traffic: Traffic,
  { end, node, start }: Observation,
  { electionMs, size }: { readonly electionMs: number; readonly size: number },
): Warning | null {
  const observed = traffic.sent.slice(start, end).filter(({ from, to }) => from !== to);
  // The term of a pre-vote is not a real one, and a lease may make a node ignore a vote request.
  const isBinding = ({ isAnswer, kind }: Sent): boolean => kind === "append" || (isAnswer && kind !== "pre-vote");
  const received = observed.filter(({ deliveries, to }) => to === node && deliveries > 0).filter(isBinding);
  const sent = traffic.sent.filter(({ from }) => from === node);
  const reactionMs = REACTION_TIME * electionMs;
  const facts = findIgnoredTerm(received, [...currentAppends(sent), ...campaignsIn(sent)], reactionMs) ??
    findIgnoredLeader(received, campaignsIn(sent).filter(({ order }) => order < end), reactionMs) ??
    findIgnoredVotes(received, sent.filter(({ order }) => order < end), size - 1, reactionMs);
  return facts === null ? null : warningOf(facts);
}

/** The appends whose sender has not yet shown a higher term. A later one may be a transport's retry. */
function currentAppends(sent: readonly Sent[]): readonly Sent[] {
  let highest = 0;
  return sent.filter(({ kind, term }) => {
    highest = Math.max(highest, term);
    return kind === "append" && term === highest;
  });
}

/** The first vote request of each term. A later one may be a retry, or a pre-vote that is not marked as one. */
function campaignsIn(sent: readonly Sent[]): readonly Sent[] {
  let highest = 0;
  return sent.filter(({ kind, term }) => {
    if (kind !== "vote request" || term <= highest) return false;
    highest = term;
    return true;
  });
}

function findIgnoredTerm(
  received: readonly Sent[],
  requests: readonly Sent[],
  reactionMs: number,
): WarningFacts | null {
  for (const sent of requests) {
    const higher = received.filter(({ sentAt, term }) => term > sent.term && sentAt + reactionMs <= sent.sentAt);
    if (sent.term > 0 && higher.length >= MIN_RECEIVED) {
      return { kind: "higher-term-ignored", received: higher[0], sent };
    }
  }
  return null;
}

function findIgnoredLeader(all: readonly Sent[], campaigns: readonly Sent[], reactionMs: number): WarningFacts | null {
  const [first, second] = campaigns.slice(-2);
  if (second === undefined) return null;
  const received = all.filter(({ kind, order, term }) =>
    kind === "append" && term === first.term && first.order < order && order < second.order
  );
  if (received.length < MIN_RECEIVED || second.sentAt - received[0].sentAt < reactionMs) return null;
  // A follower may campaign once the leader's next heartbeat is overdue.
  const intervals = received.map(({ sentAt }, i) => (received[i + 1] ?? second).sentAt - sentAt);
  const silenceMs = intervals[intervals.length - 1];
  const isSteady = silenceMs <= Math.max(...intervals.slice(0, -1)) && silenceMs <= reactionMs;
  return isSteady ? { kind: "leader-ignored", first, received, second } : null;
}

/** Requires the votes of all peers, so that it assumes no particular quorum. */
function findIgnoredVotes(
  received: readonly Sent[],
  sent: readonly Sent[],
  peers: number,
  reactionMs: number,
): WarningFacts | null {
  const campaigns = campaignsIn(sent);
  const [first, second] = campaigns.slice(-2);
  if (second === undefined) return null;
  const isBetween = ({ order }: Sent): boolean => first.order <= order && order < second.order;
  const answers = received.filter(isBetween);
  // A voter answers each duplicate of a request.
  const votes = answers.filter(({ from }, i) => answers.findIndex((other) => other.from === from) === i);
  const requests = sent.filter(isBetween);
  // A further request may be the real one after a pre-vote that is not marked as one.
  const hasOnlyAsked = requests.every(({ kind }) => kind === "vote request") &&
    new Set(requests.map(({ to }) => to)).size === requests.length;
  const isUnanimous = votes.length === peers &&
    answers.every(({ isGranted, term }) => isGranted && term === first.term) &&
    votes.every(({ sentAt }) => sentAt + reactionMs <= second.sentAt);
  const isRepeated = campaigns.at(-3)?.term === first.term - 1;
  return hasOnlyAsked && isUnanimous ? { kind: "votes-ignored", first, votes, second, isRepeated } : null;
}
