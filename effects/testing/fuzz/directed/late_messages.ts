// Chooses the old messages that a `late` move delivers. It prefers those most likely to expose a missing check, such as an
// acknowledgement from an earlier term that reaches the same node after it has become leader again.
//
// A message's rank is the sum of the weights that apply to it, plus a random number below 1. Changing a weight changes the
// events of released schedules.
import { groupBy } from "../../../base/group_by.ts";
import { allows, type RunSettings } from "../run_settings.ts";
import { choices } from "../schedule.ts";
import type { MessageKind } from "./moves.ts";
import type { Sent, Traffic } from "./traffic.ts";

/** The maximum number of messages that one move delivers, and of times that one message may arrive. */
const MAX_LATE_MESSAGES = 5;
const MAX_DELIVERIES = 2;

/** Each weight is at least the sum of the later ones and the random number, so that number only breaks ties. */
const ANSWER_WEIGHTS = {
  /** Only the connected candidate or leader counts answers. */
  toConnectedNode: 8,
  /** A caller that has already taken an answer ignores its duplicate. */
  neverDelivered: 3,
  /** A node that does not compare terms counts this answer for its current term. */
  ofEarlierTerm: 2,
} as const;

/** These weights add up to less than 1, so they make a request more likely without excluding any other. */
const REQUEST_WEIGHTS = {
  /** No comparison of terms refuses it, so it reaches the code that changes the vote or the log. */
  ofCurrentTerm: 0.7,
  /** It may carry something that the receiver has not seen. */
  neverDelivered: 0.2,
} as const;

/**
 * Returns the highest-ranked outdated message of each link, and one more if an answer of the current term was held back.
 * `connectedNode` is the center of the current star, if there is one.
 */
export function chooseLateMessages(
  kind: MessageKind,
  traffic: Traffic,
  settings: RunSettings,
  connectedNode: number | undefined,
): readonly Sent[] {
  const random = choices(settings.seed, `late ${kind} ${traffic.leader?.term}`);
  const candidates = traffic.sent.filter((message) =>
    message.kind === kind && message.from !== message.to && mayDeliver(message, settings) && traffic.isOutdated(message)
  );
  const ranked = candidates
    .map((message) => ({ message, rank: weightOf(message, traffic, connectedNode) + random.next() }))
    .sort((a, b) => b.rank - a.rank)
    .map(({ message }) => message);

  const groups = groupBy(ranked, ({ deliveries, from, isAnswer, term, to }) => {
    const isHeldBackAnswer = isAnswer && deliveries === 0 && term === traffic.node(to).term;
    return `${from} ${to} ${isHeldBackAnswer}`;
  });
  return [...groups.values()].map(([best]) => best).slice(0, MAX_LATE_MESSAGES);
}

/** A first delivery is a delay, and any other is a duplicate. The user may have excluded either fault. */
function mayDeliver({ deliveries }: Sent, settings: RunSettings): boolean {
  if (deliveries === 0) return allows(settings, "delays");
  return deliveries < MAX_DELIVERIES && allows(settings, "duplicates");
}

function weightOf(
  { deliveries, isAnswer, term, to }: Sent,
  traffic: Traffic,
  connectedNode: number | undefined,
): number {
  const receiverTerm = traffic.node(to).term;
  if (!isAnswer) {
    return (term === receiverTerm ? REQUEST_WEIGHTS.ofCurrentTerm : 0) +
      (deliveries === 0 ? REQUEST_WEIGHTS.neverDelivered : 0);
  }
  return (to === connectedNode ? ANSWER_WEIGHTS.toConnectedNode : 0) +
    (deliveries === 0 ? ANSWER_WEIGHTS.neverDelivered : 0) +
    (term < receiverTerm ? ANSWER_WEIGHTS.ofEarlierTerm : 0);
}
