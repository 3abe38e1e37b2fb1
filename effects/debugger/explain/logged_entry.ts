// Follows an entry through another implementation's log, for `explain --index` and `--key`. As in `logged.ts`, every
// sentence states only what a line shows.
import * as O from "fp-ts/lib/Option.js";
import type { Entry } from "../../../core/entry.ts";
import { type CheckedGroup, type LogEvent, type LogStory, peerMessageOf } from "../../logs/mod.ts";
import { position } from "../../describe/describe.ts";
import { describeEntry, type DescribeOptions } from "./describe_entry.ts";
import { Narrator, type Sentence } from "../../describe/sentence.ts";
import { TermFacts } from "./term_facts.ts";
import type { PeerMessage } from "../../../core/message.ts";

/** The first append of each entry that `isWanted` accepts, in order. */
export function loggedEntries({ events }: CheckedGroup, isWanted: (entry: Entry) => boolean): readonly Entry[] {
  const found = new Map<string, Entry>();
  for (const entries of events.map(entriesOf)) {
    for (const entry of entries) if (!found.has(position(entry)) && isWanted(entry)) found.set(position(entry), entry);
  }
  return [...found.values()];
}

function entriesOf(event: LogEvent): readonly Entry[] {
  const message = peerMessageOf(event);
  return message?.type === "Append" ? message.entries : [];
}

/** Follows an entry from its first append until a leader that sent it announces its commit, or another entry appears. */
export function explainLoggedEntry(
  { describeLine }: LogStory,
  { events }: CheckedGroup,
  entry: Entry,
  options: DescribeOptions,
): readonly Sentence[] {
  const facts = factsAbout(entry, events);
  const narrator = new Narrator();
  narrator.say(0, `Entry ${position(entry)}: ${describeEntry(entry, options)}.`);
  for (const { line, text } of facts.facts.values()) narrator.say(1, `${text} (${describeLine(line)}).`);
  if (!facts.facts.has("commit")) narrator.say(1, "No leader that sent it announces its commit in the log.");
  return narrator.sentences;
}

function factsAbout(entry: Entry, events: Iterable<LogEvent>): TermFacts {
  const facts = new TermFacts();
  /** The terms whose leader is known to hold the entry. */
  const holdingTerms = new Set<number>();
  for (const event of events) {
    const message = peerMessageOf(event);
    if (message === null) continue;
    const { from, term, to } = message;
    const leader = `Leader ${from} of term ${term}`;
    if (provesHolding(message, entry)) holdingTerms.add(term);

    const sent = entriesOf(event).find(({ index }) => index === entry.index);
    if (sent?.term === entry.term) facts.note(`sent ${to}`, event.line, `${leader} sends it to node ${to}`);
    else if (sent !== undefined && holdingTerms.size > 0) {
      facts.note(`other ${term}`, event.line, `${leader} sends ${position(sent)} in its place`);
    }

    // In another term, an acknowledgement or a commit of this index may refer to a different entry.
    if (!holdingTerms.has(term)) continue;
    if (acknowledges(message, entry)) facts.note(`ack ${from}`, event.line, `Node ${from} acknowledges it`);
    else if ("commit" in message && message.commit >= entry.index) {
      facts.note("commit", event.line, `${leader} announces that it is committed`);
    }
  }
  return facts;
}

/** Whether `message` is an append that carries `entry`, or directly follows it. */
function provesHolding(message: PeerMessage, entry: Entry): boolean {
  if (message.type !== "Append") return false;
  return [message.prev, ...message.entries].find(({ index }) => index === entry.index)?.term === entry.term;
}

function acknowledges(message: PeerMessage, entry: Entry): boolean {
  return message.type === "AppendResponse" && O.isNone(message.hint) && message.index >= entry.index;
}
