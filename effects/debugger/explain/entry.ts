// Explains the life of a log entry, for `explain --index`. This file puts the parts in order: the entry's origin
// (`entry_origin.ts`), its replication, commit and application, and the reply to its client (`client_reply.ts`).
import type { Node } from "../../../core/node.ts";
import { decodeOrThrow } from "../../base/options/decode.ts";
import { position } from "../../describe/describe.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { narrateApplied, narrateCommit } from "./commitment.ts";
import { DESCRIBE_OPTIONS, describeEntry, type DescribeOptions } from "./describe_entry.ts";
import { type EntryHistory, type IndexHistory, indexHistory } from "../timeline/index/entry_history.ts";
import { narrateReplication } from "./replication.ts";
import { Narrator, type Sentence } from "../../describe/sentence.ts";
import { narrateClientReply } from "./client_reply.ts";
import { type EntryOrigin, narrateOrigin } from "./entry_origin.ts";

/** Explains every entry that any node held at `index`: its origin, replication, commit and application. */
export function explainIndex(timeline: Timeline, index: number, given: DescribeOptions = {}): readonly Sentence[] {
  const options = decodeOrThrow(given, DESCRIBE_OPTIONS);
  const history = indexHistory(timeline, index);
  const narrator = new Narrator();
  if (history.entries.length === 0) narrateMissingIndex(timeline, index, history, narrator);
  for (const entry of history.entries) narrateEntry(timeline, entry, history, { options, narrator });
  for (const { node, step } of history.covered) {
    narrator.say(
      0,
      `Node ${node} never held it: it installed a snapshot that covers index ${index}, in step ${step}.`,
      [step],
    );
  }
  return narrator.sentences;
}

/** Whether any node held an entry at `index`, or a snapshot that covers it. */
export function knowsIndex(timeline: Timeline, index: number): boolean {
  const reaches = ({ log }: Node): boolean => log.last.index >= index;
  const ends = [...timeline.state(0).values(), ...timeline.state(timeline.length).values()];
  if (ends.some(reaches)) return true;
  const { covered, entries } = indexHistory(timeline, index);
  return entries.length + covered.length > 0;
}

function narrateMissingIndex(timeline: Timeline, index: number, { covered }: IndexHistory, narrator: Narrator): void {
  if (covered.length > 0) return;
  const ends = [...timeline.state(timeline.length)].map(([node, { log }]) => `node ${node} to ${position(log.last)}`);
  const wasCompacted = [...timeline.state(0).values()].some(({ log }) => log.snapshot.index >= index);
  const text = wasCompacted
    ? `No node holds index ${index} in these recordings: it was compacted before they begin, so it was committed.`
    : `No recorded node held an entry at index ${index}. The logs end as follows: ${ends.join(", ")}.`;
  narrator.say(0, text);
}

function narrateEntry(
  timeline: Timeline,
  entry: EntryHistory,
  all: IndexHistory,
  { options, narrator }: { readonly options: DescribeOptions; readonly narrator: Narrator },
): void {
  const { index, term } = entry.entry;
  const before = entry.appended === null ? undefined : timeline.before(entry.appended.step).configuration;
  narrator.say(0, `Entry ${index} of term ${term}: ${describeEntry(entry.entry, options, before)}.`);
  const origin = narrateOrigin(timeline, entry, narrator, options);
  narrateOutcome(timeline, { all, entry, origin }, narrator);
}

interface TracedEntry {
  readonly entry: EntryHistory;
  /** All entries at the same index. */
  readonly all: IndexHistory;
  /** Null if the entry has no recorded proposal. */
  readonly origin: EntryOrigin | null;
}

/** Reports an entry's replication, commit and application, and the reply to its client. */
export function narrateOutcome(
  timeline: Timeline,
  { all, entry, origin }: TracedEntry,
  narrator: Narrator,
): void {
  narrateReplication(timeline, entry, narrator);
  narrateCommit(timeline, entry, all, narrator);
  narrateApplied(timeline, entry, narrator);
  if (origin !== null) narrateClientReply(timeline, origin, { all, entry }, narrator);
}
