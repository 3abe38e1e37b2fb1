// Explains the terms of another implementation's log. Every sentence states what a line shows. A log has no timers and no
// lost messages, so nothing is said about them, and no reducer is consulted. `term_facts.ts` words the statements.
import type { NodeId } from "../../../core/entry.ts";
import type { PeerMessage } from "../../../core/message.ts";
import { nodesInWords } from "../../base/words.ts";
import { type CheckedGroup, type LogStory, type NodeStatus, peerMessageOf } from "../../logs/mod.ts";
import { addressed, many } from "../../describe/describe.ts";
import type { LoggedTimeline } from "../timeline/logged_timeline.ts";
import { describeStatus } from "../timeline/logged_state.ts";
import { formatStepTime, type TimeRange } from "./format_time.ts";
import { Narrator, type Sentence } from "../../describe/sentence.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import { HEADLINE, noteCampaign, noteLeader, noteMessage, type Sighting, TermFacts } from "./term_facts.ts";

/** Limits the sentences of one term. */
const MAX_FACTS = 40;

/** The terms of a group in ascending order. `range` selects events by time. */
export function loggedTerms({ events }: CheckedGroup, range: TimeRange | null = null): ReadonlyMap<number, TermFacts> {
  const collector = new TermCollector();
  for (const event of events) {
    const { at, happened, line, node } = event;
    const isInRange = range === null || (at !== null && at >= range.from && at <= range.to);
    if (!isInRange) continue;
    const message = happened.kind === "sent" ? happened.sent : peerMessageOf(event);
    if (message !== null) collector.addMessage(message, line, { isDelivered: happened.kind === "message" });
    else if (happened.kind === "status") collector.addStatus(node, happened.status, line);
  }
  return new Map([...collector.terms].filter(([, { facts }]) => facts.size > 0).sort(([a], [b]) => a - b));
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
    const { leader, role } = status;
    const term = status.term ?? this.#nodeTerms.get(node) ?? 0;
    this.#nodeTerms.set(node, term);
    // A leader or a campaign without a term cannot be placed.
    if (status.term !== undefined) {
      if (leader) noteLeader(this.#factsOf(term), leader, line, `Node ${node} reports that node ${leader} is leader`);
      if (role === "leader") noteLeader(this.#factsOf(term), node, line);
      if (role === "candidate") noteCampaign(this.#factsOf(status.soughtTerm ?? term), node, line, "");
    }
    if (role !== "leader" && role !== "candidate") this.#addRestartOrReason(node, status, term, line);
  }

  /** Of the other status lines, only those are noted that show a restart or give a reason. */
  #addRestartOrReason(node: NodeId, status: NodeStatus, term: number, line: number): void {
    const { isStart, reason } = status;
    const isRestart = isStart && (term > 0 || this.terms.size > 0);
    if (!isRestart && reason === undefined) return;
    // A restarted node may be in an old term, but the restart happens in the cluster's latest one.
    const shownIn = isStart ? [...this.terms.keys()].reduce((a, b) => Math.max(a, b), term) : term;
    const text = `Node ${node} reports that ${describeStatus(status)}`;
    this.#factsOf(shownIn).note(text, line, text, HEADLINE);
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
