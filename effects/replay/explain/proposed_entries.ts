/**
 * Enumerates all proposals in a timeline, including entries whose proposal was not recorded.
 *
 * @module
 */
import type { EntryId, Proposal } from "../../../core/entry.ts";
import { MESSAGE_TYPES } from "../../runtime/wire/message_table.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { isProposal } from "./proposal.ts";

/** A proposal or an existing log entry. */
export interface ProposedEntry {
  readonly entry: Proposal;
  /** The log position; null for a proposal, which must be traced to find it. */
  readonly id: EntryId | null;
  /** The step that received the entry; null if a run started with it in the log. */
  readonly step: number | null;
  /** The zero-based position within the proposal's batch. */
  readonly nth: number;
}

const PROPOSE = MESSAGE_TYPES.code("Propose");
const FORWARDED = MESSAGE_TYPES.code("ForwardedPropose");
const APPEND = MESSAGE_TYPES.code("Append");

/** Yields proposals in step order, then the initial logs. An entry that several logs hold is yielded once per log. */
export function* allProposedEntries(timeline: Timeline): Generator<ProposedEntry> {
  const { cause, message: types } = timeline.columns;
  for (let number = 1; number <= timeline.length; number++) {
    const type = types[number - 1];
    // Skip messages from recorded nodes: their entries were already seen on the sender.
    if (type !== PROPOSE && (cause[number - 1] !== 0 || (type !== FORWARDED && type !== APPEND))) continue;
    const { message } = timeline.step(number);
    if (message.type === "Append") {
      for (const entry of message.entries) yield { entry, id: entry, step: number, nth: 0 };
    } else if (isProposal(message)) {
      for (const [nth, entry] of message.entries.entries()) yield { entry, id: null, step: number, nth };
    }
  }
  for (const { state: { log } } of timeline.runs) {
    for (const entry of log.slice(log.first, log.last.index)) yield { entry, id: entry, step: null, nth: 0 };
  }
}
