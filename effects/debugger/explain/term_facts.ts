// Turns the messages in another implementation's log into statements about one term, for `logged.ts`.
//
// Most messages repeat what is already known. So each statement has a "topic", such as "leader 2", and a term keeps one
// statement for each topic.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type {
  Append,
  Heartbeat,
  PeerMessage,
  RequestPreVoteResponse,
  RequestVote,
  RequestVoteResponse,
} from "../../../core/message.ts";
import { position } from "../../describe/describe.ts";

/** The depth of a statement that begins a new episode of a term. Other statements are indented below it. */
export const HEADLINE = 0;

/** A statement and the line that first, or last, supports it. */
interface Statement {
  readonly depth: number;
  readonly text: string;
  readonly line: number;
}

/** The facts of one term by topic, in the order in which the topics came up. */
export class TermFacts {
  readonly facts = new Map<string, Statement>();
  readonly #highest = new Map<string, number>();
  /** The vote requests that were answered, as `candidate voter`. */
  readonly answered = new Set<string>();
  hasLeader = false;
  hasCampaign = false;

  /** Keeps the first statement on a topic. */
  note(topic: string, line: number, text: string, depth = 1): void {
    if (!this.facts.has(topic)) this.facts.set(topic, { depth, text, line });
  }

  /** Keeps the statement with the highest value. */
  noteHighest(topic: string, value: number, line: number, text: string): void {
    if (value <= (this.#highest.get(topic) ?? 0)) return;
    this.#highest.set(topic, value);
    this.facts.delete(topic);
    this.note(topic, line, text);
  }
}

/** Whether the line shows the receipt of a message, or only that it was sent. */
export interface Sighting {
  readonly isDelivered: boolean;
}

export function noteCampaign(facts: TermFacts, node: NodeId, line: number, details: string): void {
  facts.hasCampaign = true;
  facts.note(`campaign ${node}`, line, `Node ${node} campaigns${details}`, HEADLINE);
}

export function noteLeader(facts: TermFacts, node: NodeId, line: number, text = `Node ${node} acts as leader`): void {
  facts.hasLeader = true;
  facts.note(`leader ${node}`, line, text, HEADLINE);
}

export function noteMessage(facts: TermFacts, message: PeerMessage, line: number, sighting: Sighting): void {
  const { from, to, type } = message;
  const topic = `${type} ${from} ${to}`;
  switch (type) {
    case "RequestPreVote": {
      const text = `Node ${from} asks for pre-votes, with last entry ${position(message.last)}`;
      return facts.note(`preVote ${from}`, line, text, HEADLINE);
    }
    case "RequestVote":
      return noteVoteRequest(facts, message, line, sighting);
    case "RequestVoteResponse":
      facts.answered.add(`${to} ${from}`);
      facts.facts.delete(`RequestVote ${to} ${from}`);
      return noteAnswer(facts, message, line, "vote");
    case "RequestPreVoteResponse":
      return noteAnswer(facts, message, line, "pre-vote");
    case "Append":
      return noteReplication(facts, message, line, message.entries.at(-1)?.index ?? 0);
    case "Heartbeat":
      return noteReplication(facts, message, line, 0);
    case "InstallSnapshot": {
      noteLeader(facts, from, line);
      const { index } = message.snapshot;
      return facts.noteHighest(topic, index, line, `Leader ${from} sends node ${to} a snapshot at index ${index}`);
    }
    case "AppendResponse":
      if (O.isSome(message.hint)) {
        return facts.note(`rejects ${from} ${to}`, line, `Node ${from} rejects an append of node ${to}`);
      }
      return facts.noteHighest(topic, message.index, line, `Node ${from} acknowledges up to index ${message.index}`);
    case "TimeoutNow":
      return facts.note(topic, line, `Node ${from} transfers leadership to node ${to}`, HEADLINE);
  }
}

/** A delivered request is noted as unanswered. Its response removes that statement again. */
function noteVoteRequest(
  facts: TermFacts,
  { from, last, to }: RequestVote,
  line: number,
  { isDelivered }: Sighting,
): void {
  noteCampaign(facts, from, line, `, with last entry ${position(last)}`);
  if (!isDelivered || facts.answered.has(`${from} ${to}`)) return;
  facts.note(
    `RequestVote ${from} ${to}`,
    line,
    `The request of node ${from} reaches node ${to}, and the log shows no answer`,
  );
}

function noteAnswer(
  facts: TermFacts,
  { from, granted, to }: RequestVoteResponse | RequestPreVoteResponse,
  line: number,
  what: "vote" | "pre-vote",
): void {
  const text = `Node ${from} ${granted ? "grants" : "refuses"} node ${to} its ${what}`;
  facts.note(text, line, text);
}

/** `last` is the index of the last entry in the message, or 0 if it has none. */
function noteReplication(facts: TermFacts, { commit, from }: Append | Heartbeat, line: number, last: number): void {
  noteLeader(facts, from, line);
  facts.noteHighest(`last ${from}`, last, line, `Leader ${from} sends entries up to index ${last}`);
  facts.noteHighest(`commit ${from}`, commit, line, `Leader ${from} announces commit index ${commit}`);
}
