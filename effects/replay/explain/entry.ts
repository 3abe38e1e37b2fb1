/**
 * Explains the life of a log entry: proposal, replication, commit and apply.
 *
 * @module
 */
import type { Node } from "../../../core/node.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { position } from "../timeline/describe.ts";
import { narrateClientReply } from "./client_reply.ts";
import { narrateApplied, narrateCommit } from "./commitment.ts";
import { narrateReplication } from "./replication.ts";
import { type EntryHistory, type IndexHistory, indexHistory } from "./entry_history.ts";
import { describeEntry, type DescribeOptions } from "./describe_entry.ts";
import { type EntryOrigin, narrateOrigin } from "./origin.ts";
import { Narrator, type Sentence } from "./sentence.ts";

/** Explains every entry that any node held at `index`: its origin, replication, commit and application. */
export function explainIndex(timeline: Timeline, index: number, options: DescribeOptions = {}): readonly Sentence[] {
  const history = indexHistory(timeline, index);
  const narrator = new Narrator();
  if (history.entries.length === 0) narrateMissingIndex(timeline, index, history, narrator);
  for (const entry of history.entries) narrateEntry(timeline, entry, history, { options, narrator });
  for (const { node, step } of history.covered) {
    narrator.say(
      0,
      `Node ${node} never held it: it installed a snapshot that covers index ${index}, in step ${step}.`,
      [
        step,
      ],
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
  const begins = [...timeline.state(0).values()].filter(({ log }) => log.snapshot.index >= index);
  if (begins.length > 0) {
    narrator.say(
      0,
      `No node holds index ${index} in these recordings: it was compacted before they begin, so it was committed.`,
    );
  } else {narrator.say(
      0,
      `No recorded node held an entry at index ${index}. The logs end as follows: ${ends.join(", ")}.`,
    );}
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

/** Reports an entry's replication, commit and application, and the reply to its client. */
export function narrateOutcome(
  timeline: Timeline,
  { all, entry, origin }: {
    readonly all: IndexHistory;
    readonly entry: EntryHistory;
    readonly origin: EntryOrigin | null;
  },
  narrator: Narrator,
): void {
  narrateReplication(timeline, entry, narrator);
  narrateCommit(timeline, entry, all, narrator);
  narrateApplied(timeline, entry, narrator);
  if (origin !== null) narrateClientReply(timeline, origin, { all, entry }, narrator);
}
