// Says in words what the reducer has done with the input on one line of a log, and why: the messages that it sent, the
// fields that changed, and the reason for a refusal or for ignoring the input. `log_summary.ts` collects these for
// `raftfold replay`.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { PeerMessage } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Rejected } from "../../../core/outbox.ts";
import { addressed, describeRejection, position, roleInWords } from "../../describe/describe.ts";
import { isVoteRequest, reasonForVote } from "../../describe/describe_vote.ts";
import type { Message } from "../../recorder/mod.ts";
import { forEachSent, isFromPeer } from "../../../core/message_origin.ts";
import type { LogStep } from "../fold/log_fold.ts";

/** What the reducer does with the input on one line. */
export interface FoldedLine {
  readonly line: number;
  readonly node: NodeId;
  /** The type of the message. */
  readonly input: string;
  /** The messages to other nodes. */
  readonly sent: readonly string[];
  /** The changes of state, such as `term 1 → 2`. */
  readonly changes: readonly string[];
}

const STATE_FIELDS: Readonly<Record<string, (node: Node) => string | number>> = {
  "role": ({ role }) => roleInWords(role),
  "term": ({ term }) => term,
  "vote": ({ vote }) => O.toNullable(vote) ?? "none",
  "leader": ({ lead }) => O.toNullable(lead) ?? "none",
  "last entry": ({ log }) => position(log.last),
  "commit": ({ commit }) => commit,
};

/** Sums up the steps that one node takes for one line. */
export function foldLine(steps: readonly LogStep[]): FoldedLine {
  const { before, line, message } = steps[0];
  const { after } = steps[steps.length - 1];
  const sent = new Set<string>();
  for (const { outbox } of steps) {
    forEachSent(outbox, (output) => {
      if (!isFromPeer(output) || output.to === before.id) return;
      const why = whyAnswered(before, message, output);
      sent.add(why === null ? addressed(output) : `${addressed(output)}: ${why}`);
    });
  }
  const changes = Object.entries(STATE_FIELDS)
    .filter(([, read]) => read(before) !== read(after))
    .map(([name, read]) => `${name} ${read(before)} → ${read(after)}`);
  return { line, node: before.id, input: message.type, sent: [...sent], changes };
}

/** Why `response` grants or refuses a vote, or rejects entries. Null for any other response. */
function whyAnswered(before: Node, request: Message, response: PeerMessage): string | null {
  if (isVoteRequest(request)) return "granted" in response ? reasonForVote(before, request) : null;
  if (response.type !== "AppendResponse" || !("from" in request)) return null;
  if (request.term > 0 && request.term < before.term) return `it is already in term ${before.term}`;
  if (request.type !== "Append" || O.isNone(response.hint)) return null;
  const { log } = before;
  const { index, term } = request.prev;
  return index > log.lastIndex
    ? `prevLogIndex is ${index}, but its log ends at index ${log.lastIndex}`
    : `prevLogTerm is ${term}, but its entry ${index} has term ${log.termAt(index)}`;
}

/** Why a message without effects was ignored. Null if it was used, or is routine like a vote after the election is won. */
export function whyIgnored(before: Node, message: Message, after: Node): string | null {
  const { configuration, role, term } = before;
  if ("from" in message) {
    if (message.from === message.to) return null;
    if (isVoteRequest(message)) return reasonForVote(before, message);
    if (message.term > 0 && message.term < term) return `it is already in term ${term}`;
    if (!configuration.members.includes(message.from)) return `node ${message.from} is not a member`;
  }
  return isRoutine(message, role) || before !== after ? null : `it is a ${roleInWords(role)} in term ${term}`;
}

/** Whether a node in this role often ignores the message, so that this needs no explanation. */
function isRoutine(message: Message, role: Node["role"]): boolean {
  if (!("from" in message)) return message.type !== "Campaign" && message.type !== "Beat";
  if (role === "leader") return message.type.endsWith("Response");
  return role === "candidate" && message.type === "RequestPreVoteResponse";
}

/** A step may also fail an earlier request, as when a leader steps down while a read is pending. */
export function describeRejected({ reason, ticket }: Rejected, message: Message): string {
  const isEarlier = O.isSome(ticket) && !("ticket" in message && message.ticket === ticket.value);
  const what = isEarlier ? `fails its request with ticket ${ticket.value}` : `rejects ${message.type}`;
  return `${what}: ${describeRejection(reason)}`;
}
