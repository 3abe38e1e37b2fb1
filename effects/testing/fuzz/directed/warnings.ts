// Finds the bugs that only delay progress, by comparing what a node has received with what it then sends.
//
// A correct node may queue its input and output, drop late responses, ignore vote requests during a lease, or repeat a
// request until it is answered. So these checks read only scripted situations, in which nothing is late, and
// they give a node time to react.
import { type Cause, diagnose, type Diagnosis } from "../../../checks/mod.ts";
import { possible } from "../../../logs/mod.ts";
import type { Sent, Traffic } from "./traffic.ts";

/** A part of a run in which every message to `node` arrives at once or never. Its bounds are positions in `sent`. */
export interface Observation {
  readonly node: number;
  readonly start: number;
  readonly end: number;
}

export type WarningFacts =
  /** After `received` of a higher term, the node has `sent` an append or begun a campaign in a lower one. */
  | { readonly kind: "higher-term-ignored"; readonly received: Sent; readonly sent: Sent }
  /** The node has begun two campaigns, and has `received` a steady series of appends in the term of the first. */
  | { readonly kind: "leader-ignored"; readonly first: Sent; readonly received: readonly Sent[]; readonly second: Sent }
  /** Every peer has granted its vote in the `first` campaign, but the node has begun a `second` instead of leading. */
  | {
    readonly kind: "votes-ignored";
    readonly first: Sent;
    readonly votes: readonly Sent[];
    readonly second: Sent;
    readonly isRepeated: boolean;
  }
  /** A node that was free to vote has refused `request`, although its next `campaign` shows an older log. */
  | { readonly kind: "vote-refused"; readonly request: Sent; readonly refusal: Sent; readonly campaign: Sent }
  /** A leader has sent an entry in `append`, but the follower of its latest `heartbeat` has not received it. */
  | {
    readonly kind: "follower-left-behind";
    readonly append: Sent;
    readonly heartbeat: Sent;
    readonly waitedMs: number;
  };

export type Warning = WarningFacts & { readonly diagnosis: Diagnosis };

/** In election timeouts: how long a node may take to act on a message. With more, elections would hardly succeed. */
const REACTION_TIME = 0.4;
/** A node may drop one message, for example because its queue is full. */
const MIN_RECEIVED = 2;
const CAUSES: readonly Cause<WarningFacts>[] = [
  possible("response-term-ignored", (facts) => facts.kind === "higher-term-ignored" && facts.received.isAnswer),
  possible("append-term-ignored", (facts) => facts.kind === "higher-term-ignored" && !facts.received.isAnswer),
  possible("candidate-ignores-leader", ({ kind }) => kind === "leader-ignored"),
  possible("answers-not-forgotten", (facts) => facts.kind === "votes-ignored" && facts.isRepeated),
  possible("votes-not-counted", (facts) => facts.kind === "votes-ignored" && !facts.isRepeated),
  possible("newer-log-refused", ({ kind }) => kind === "vote-refused"),
  possible("entries-not-sent", ({ kind }) => kind === "follower-left-behind"),
];

function warningOf(facts: WarningFacts): Warning {
  return { ...facts, diagnosis: diagnose(CAUSES, facts) };
}

/** Checks Figure 2's rules on terms and roles for an observed node. */
export function checkObservation(
  traffic: Traffic,
  { end, node, start }: Observation,
  { electionMs, size }: { readonly electionMs: number; readonly size: number },
): Warning | null {
  const observed = traffic.sent.slice(start, end).filter(({ from, to }) => from !== to);
  // The term of a pre-vote is not a real one, and a lease may make a node ignore a vote request.
  const received = observed.filter(({ deliveries, isAnswer, kind, to }) =>
    to === node && deliveries > 0 && (kind === "append" || (isAnswer && kind !== "pre-vote"))
  );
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

/** Finds a deposed leader that has refused a candidate with a newer log. The run must have no restarts or late messages. */
export function findWrongRefusal({ sent }: Traffic): Warning | null {
  const wasLeading = ({ from, order }: Sent): boolean =>
    sent.findLast((message) => message.from === from && message.order < order)?.kind === "append";
  // A lease may make a leader refuse every candidate, unless the run shows that these leaders do vote.
  if (!sent.some((vote) => vote.isGranted && wasLeading(vote))) return null;
  for (const refusal of sent.filter((vote) => vote.isGranted === false && wasLeading(vote))) {
    const { from: voter, order, term } = refusal;
    const campaign = sent.find((message) =>
      message.from === voter && message.kind === "vote request" && message.term >= term
    );
    if (campaign === undefined || campaign.order < order || campaign.term !== term + 1) continue;
    // Any other message of these terms could have taken the node's vote or changed its log.
    const [request, ...others] = sent.filter((message) =>
      message.to === voter && message.deliveries > 0 && message.term >= term && message.order < campaign.order
    );
    if (request?.term !== term || others.some(({ body }) => body !== request.body)) continue;
    const isNewer = request.last !== null && campaign.last !== null && request.last.term > campaign.last.term;
    if (isNewer) return warningOf({ kind: "vote-refused", request, refusal, campaign });
  }
  return null;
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
  if (
    sent.some((message) =>
      (message.to === node ? message.deliveries > 0 : message.from === node) && mayCarryEntry(message)
    )
  ) return true;
  // The entry may have arrived in a form that is not recognized, such as a snapshot inside an append.
  const answer = sent.findLast(({ from, isAnswer }) => from === node && isAnswer);
  return heartbeat.prevIndex >= index && answer?.kind !== "rejection";
}
