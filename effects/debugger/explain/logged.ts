// Explains the terms of another implementation's log. Every sentence states what a line shows. A log has no timers and no
// lost messages, so nothing is said about them, and no reducer is consulted.
//
// Most messages repeat what is already known. So each statement has a "topic", such as "leader 2", and a term keeps one
// statement for each topic.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { PeerMessage } from "../../../core/message.ts";
import { nodesInWords } from "../../base/words.ts";
import { type CheckedGroup, type LogStory, type NodeStatus, peerMessageOf } from "../../logs/mod.ts";
import { addressed, many, position } from "../../describe/describe.ts";
import type { LoggedTimeline } from "../timeline/logged_timeline.ts";
import { describeStatus } from "../timeline/logged_state.ts";
import { formatStepTime, type TimeRange } from "./format_time.ts";
import { Narrator, type Sentence } from "../../describe/sentence.ts";
import { entryOf } from "../../base/collections/entry_of.ts";

/** Limits the sentences of one term. */
const MAX_FACTS = 40;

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

/** The terms of a group in ascending order. `range` selects events by time. */
export function loggedTerms({ events }: CheckedGroup, range: TimeRange | null = null): ReadonlyMap<number, TermFacts> {
  const collector = new TermCollector();
  for (const event of events) {
    const { at, happened, line, node } = event;
    if (range !== null && (at === null || at < range.from || at > range.to)) continue;
    const message = happened.kind === "sent" ? happened.sent : peerMessageOf(event);
    if (message !== null) collector.addMessage(message, line, { isDelivered: happened.kind === "message" });
    else if (happened.kind === "status") collector.addStatus(node, happened.status, line);
  }
  return new Map([...collector.terms].filter(([, { facts }]) => facts.size > 0).sort(([a], [b]) => a - b));
}

/** Whether the line shows the receipt of a message, or only that it was sent. */
interface Sighting {
  readonly isDelivered: boolean;
}

/** Assigns each message and status line to its term. */
class TermCollector {
  readonly terms = new Map<number, TermFacts>();
  /** The term of the latest vote request, by its type and link. */
  readonly #requestTerms = new Map<string, number>();
  /** The term that each node has last reported. */
  readonly #nodeTerms = new Map<NodeId, number>();

  addMessage(message: PeerMessage, line: number, sighting: Sighting): void {
    const { from, to, type } = message;
    if (type === "RequestVote" || type === "RequestPreVote") {
      this.#requestTerms.set(`${type} ${from} ${to}`, message.term);
    }
    const term = this.#termOf(message);
    if (term > 0) noteMessage(this.#factsOf(term), message, line, sighting);
  }

  addStatus(node: NodeId, status: NodeStatus, line: number): void {
    const { isStart, leader, role, reason } = status;
    const term = status.term ?? this.#nodeTerms.get(node) ?? 0;
    this.#nodeTerms.set(node, term);
    if (leader && status.term !== undefined) {
      noteLeader(this.#factsOf(term), leader, line, `Node ${node} reports that node ${leader} is leader`);
    }

    if (role === "leader" || role === "candidate") {
      if (status.term === undefined) return; // a role without a term cannot be placed
      if (role === "leader") noteLeader(this.#factsOf(term), node, line);
      else noteCampaign(this.#factsOf(status.soughtTerm ?? term), node, line, "");
      return;
    }
    const isRestart = isStart && (term > 0 || this.terms.size > 0);
    if (!isRestart && reason === undefined) return;
    // A restarted node may be in an old term, but the restart happens in the cluster's latest one.
    const shownIn = isStart ? [...this.terms.keys()].reduce((a, b) => Math.max(a, b), term) : term;
    const text = `Node ${node} reports that ${describeStatus(status)}`;
    this.#factsOf(shownIn).note(text, line, text, 0);
  }

  /** A vote belongs to its request's term, but the response may carry an earlier one, or a refusal a later one. */
  #termOf(message: PeerMessage): number {
    const { from, term, to, type } = message;
    if (!("granted" in message)) return term;
    const answersOpenRequest = this.terms.get(term)?.facts.has(`RequestVote ${to} ${from}`);
    if (answersOpenRequest) return term;
    return this.#requestTerms.get(`${type.replace("Response", "")} ${to} ${from}`) || term;
  }

  #factsOf(term: number): TermFacts {
    return entryOf(this.terms, term, () => new TermFacts());
  }
}

function noteCampaign(facts: TermFacts, node: NodeId, line: number, details: string): void {
  facts.hasCampaign = true;
  facts.note(`campaign ${node}`, line, `Node ${node} campaigns${details}`, 0);
}

function noteLeader(facts: TermFacts, node: NodeId, line: number, text = `Node ${node} acts as leader`): void {
  facts.hasLeader = true;
  facts.note(`leader ${node}`, line, text, 0);
}

function noteMessage(facts: TermFacts, message: PeerMessage, line: number, { isDelivered }: Sighting): void {
  const { from, to, type } = message;
  const topic = `${type} ${from} ${to}`;
  switch (type) {
    case "RequestPreVote":
      facts.note(
        `preVote ${from}`,
        line,
        `Node ${from} asks for pre-votes, with last entry ${position(message.last)}`,
        0,
      );
      return;
    case "RequestVote":
      noteCampaign(facts, from, line, `, with last entry ${position(message.last)}`);
      if (!isDelivered || facts.answered.has(`${from} ${to}`)) return;
      return facts.note(topic, line, `The request of node ${from} reaches node ${to}, and the log shows no answer`);
    case "RequestVoteResponse":
    case "RequestPreVoteResponse": {
      const vote = type === "RequestVoteResponse" ? "vote" : "pre-vote";
      const text = `Node ${from} ${message.granted ? "grants" : "refuses"} node ${to} its ${vote}`;
      if (type === "RequestVoteResponse") {
        facts.answered.add(`${to} ${from}`);
        facts.facts.delete(`RequestVote ${to} ${from}`);
      }
      return facts.note(text, line, text);
    }
    case "Append":
    case "Heartbeat": {
      noteLeader(facts, from, line);
      const last = type === "Append" ? message.entries.at(-1)?.index ?? 0 : 0;
      facts.noteHighest(`last ${from}`, last, line, `Leader ${from} sends entries up to index ${last}`);
      return facts.noteHighest(
        `commit ${from}`,
        message.commit,
        line,
        `Leader ${from} announces commit index ${message.commit}`,
      );
    }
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
      return facts.note(topic, line, `Node ${from} transfers leadership to node ${to}`, 0);
  }
}

/** Narrates the last `max` of these terms. */
export function explainLoggedTerms(
  { describeLine }: LogStory,
  terms: ReadonlyMap<number, TermFacts>,
  max: number,
): readonly Sentence[] {
  const narrator = new Narrator();
  if (terms.size > max) narrator.say(0, `The last ${max} of ${terms.size} terms follow; --term shows any other.`);
  for (const [term, { facts, hasCampaign, hasLeader }] of [...terms].slice(-max)) {
    narrator.say(0, `Term ${term}`);
    for (const { depth, line, text } of [...facts.values()].slice(0, MAX_FACTS)) {
      narrator.say(1 + depth, `${text} (${describeLine(line)}).`);
    }
    if (facts.size > MAX_FACTS) narrator.say(1, `And ${many(facts.size - MAX_FACTS, "more event")}.`);
    if (hasCampaign && !hasLeader) narrator.say(1, "No node acts as leader of this term in the log.");
  }
  return narrator.sentences;
}

export function explainLoggedStep(timeline: LoggedTimeline, number: number): readonly Sentence[] {
  const narrator = new Narrator();
  const { cause, deliveries, node } = timeline.step(number);
  narrator.say(
    0,
    `Step ${number}${formatStepTime(timeline, number)}, node ${node}: ${timeline.describeInput(number)}.`,
    [number],
  );
  if (cause !== null) narrator.say(1, `It was probably sent after step ${cause}.`, [cause]);
  for (const { message, received } of deliveries) {
    if ("to" in message) {
      narrator.say(1, `Then it sends ${addressed(message)}: received in step ${received}.`, [received]);
    }
  }
  narrator.say(1, `As far as the log shows, ${timeline.describeState(number)}.`);
  return narrator.sentences;
}

export function describeGroup({ nodes, test }: CheckedGroup): string {
  return test === null ? nodesInWords(nodes) : `${nodesInWords(nodes)} in ${test.name}`;
}
