// The hint `stale-leader`: a leader has received a message of a higher term, but keeps sending in its old term instead
// of stepping down. `leader_changes.ts` adds this finder to those of a group.
import type { NodeId } from "../../../../core/entry.ts";
import type { PeerMessage } from "../../../../core/message.ts";
import { type LogGroup, peerMessageOf } from "../../events/log_event.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";
import { type Finder, hasFailed } from "./hint.ts";
import { isFromLeader } from "../../../../core/message_origin.ts";
import type { FoundHint } from "./hint_facts.ts";
import type { Quote } from "../../events/notes.ts";

/** Messages that were already in flight arrive late, so a leader counts as stale only after this many to one follower. */
const MIN_LATER_MESSAGES = 20;
/** The same in a test that has failed, where a weaker suspicion is worth showing. */
const MIN_LATER_MESSAGES_IF_FAILED = 4;

/** A node that has acted as the leader of `term`, and has sent nothing of a higher term since. */
interface Leader {
  readonly term: number;
  /** The first message of a higher term that it has received. */
  higherTerm: Quote | null;
  /** The kinds of message in which it has received a higher term. */
  readonly seenIn: Set<MessageKind>;
  /** For each follower, the number of messages that the leader has sent to it since `higherTerm`. */
  readonly laterMessages: Map<NodeId, number>;
  /** The line of the last such message. */
  line: number;
}

type MessageKind = "append" | "vote" | "response";

export function staleLeaderFinder(group: LogGroup): Finder {
  const leaders = new Map<NodeId, Leader>();
  return {
    take(event) {
      const message = peerMessageOf(event);
      if (message === null) return;
      if (mustDeposeLeader(message, group)) recordReceived(leaders.get(message.to), message, event.line);
      recordSent(leaders, message, event.line);
    },
    finish: () => [...leaders].flatMap(([node, leader]) => hintAbout(node, leader, group) ?? []),
  };
}

/** Pre-votes carry a future term. With CheckQuorum, which a lossy log may have, a leader also ignores vote requests. */
function mustDeposeLeader({ type }: PeerMessage, { lossless }: LogGroup): boolean {
  return !type.includes(lossless ? "PreVote" : "Vote");
}

function recordReceived(receiver: Leader | undefined, message: PeerMessage, line: number): void {
  if (receiver === undefined || message.term <= receiver.term) return;
  receiver.higherTerm ??= [line, `it receives a message of term ${message.term}`];
  receiver.seenIn.add(kindOf(message));
}

function kindOf(message: PeerMessage): MessageKind {
  if (isFromLeader(message)) return "append";
  return message.type === "RequestVote" ? "vote" : "response";
}

function recordSent(leaders: Map<NodeId, Leader>, message: PeerMessage, line: number): void {
  const { from, term, to, type } = message;
  const hasMovedOn = term > (leaders.get(from)?.term ?? Infinity) && !type.includes("PreVote");
  if (hasMovedOn) leaders.delete(from);
  if (!isFromLeader(message)) return;

  const create = (): Leader => ({ term, higherTerm: null, seenIn: new Set(), laterMessages: new Map(), line });
  const leader = entryOf(leaders, from, create);
  if (leader.higherTerm === null || term !== leader.term) return;
  leader.laterMessages.set(to, (leader.laterMessages.get(to) ?? 0) + 1);
  leader.line = line;
}

function hintAbout(node: NodeId, leader: Leader, group: LogGroup): FoundHint | null {
  const { higherTerm, laterMessages, line, seenIn, term } = leader;
  if (higherTerm === null || group.played.has(node)) return null;
  const minMessages = hasFailed(group) ? MIN_LATER_MESSAGES_IF_FAILED : MIN_LATER_MESSAGES;
  if ([...laterMessages.values()].every((count) => count < minMessages)) return null;
  return {
    facts: { kind: "stale-leader", node, term, seenIn: [...seenIn] },
    quotes: [higherTerm, [line, `it still acts as the leader of term ${term}`]],
  };
}
