// Traces a stray message: one that a node of a recorded run receives, but that its sender's reducer has not produced.
//
// The check keeps only fingerprints of the sent messages, so this folds the sender's steps again to find the original.
import type { Bytes, Entry } from "../../../core/entry.ts";
import type { PeerMessage } from "../../../core/message.ts";
import { isSameEntry } from "../../checks/entries.ts";
import { type Difference, differencesOf } from "../../describe/difference.ts";
import { type Events, type LogEvent, peerMessageOf } from "../events/log_event.ts";
import type { LogFold } from "../fold/log_fold.ts";
import { type Copies, missingOnLink } from "./missing_messages.ts";

/** @ignore */
export interface StrayMessage {
  readonly message: PeerMessage;
  readonly line: number;
  /** Whether its sender may have sent it after the last line of one of its processes. */
  readonly mayBeLost: boolean;
  /** The most similar message that was sent on that link, and that did not arrive. */
  readonly original: Original | null;
}

/** @ignore */
export interface Original {
  readonly message: PeerMessage;
  /** The input that made the reducer send it. */
  readonly line: number;
  /** The first field that differs. */
  readonly difference: FieldDifference;
  /** Whether no other field differs, and no equal message has arrived. Otherwise the similarity may be chance. */
  readonly isLikely: boolean;
}

/** @ignore */
export interface FieldDifference extends Difference {
  /** Set if the field is the data of an entry. */
  readonly data?: { readonly sent: Bytes; readonly received: Bytes };
}

/** Returns null if the delivered message was sent. `fold` must be unused. */
export function traceStray(delivery: LogEvent, events: Events, fold: LogFold): StrayMessage | null {
  const message = peerMessageOf(delivery);
  if (message === null) return null;
  const missing = missingOnLink(message, delivery.line, events, fold);
  if (missing === null) return null;
  const { isUnconfirmed, line } = delivery;
  return { message, line, mayBeLost: isUnconfirmed === true, original: closestOriginal(message, line, missing) };
}

/** The missing message with the fewest differences from `stray`, and among those the one nearest to its `line`. */
function closestOriginal(stray: PeerMessage, line: number, missing: readonly Copies[]): Original | null {
  const candidates = missing
    // A host may omit an empty append, so its absence says little.
    .filter(({ message }) => !isEmptyAppend(message) || isEmptyAppend(stray))
    .map((copies) => ({ ...copies, differences: fieldDifferences(copies.message, stray) }))
    .filter(({ differences }) => differences.length > 0);
  const distanceOf = (copies: Copies): number => Math.abs(copies.line - line);
  candidates.sort((a, b) => a.differences.length - b.differences.length || distanceOf(a) - distanceOf(b));
  const closest = candidates.at(0);
  if (closest === undefined) return null;
  const { differences, hasArrived, message } = closest;
  const isLikely = differences.length === 1 && !hasArrived && !isEmptyAppend(message);
  return { message, line: closest.line, difference: differences[0], isLikely };
}

function isEmptyAppend(message: PeerMessage): boolean {
  return message.type === "Append" && message.entries.length === 0;
}

/** The entries of an append count as one field. */
function fieldDifferences(sent: PeerMessage, received: PeerMessage): readonly FieldDifference[] {
  if (sent.type !== "Append" || received.type !== "Append") return differencesOf(sent, received);
  return [
    ...differencesOf({ ...sent, entries: [] }, { ...received, entries: [] }),
    ...entryDifferences(sent.entries, received.entries).slice(0, 1),
  ];
}

/** How the first unequal pair of entries differs. */
function entryDifferences(sent: readonly Entry[], received: readonly Entry[]): readonly FieldDifference[] {
  if (sent.length !== received.length) return differencesOf(sent.length, received.length, "entries.length");
  const i = sent.findIndex((entry, i) => !isSameEntry(entry, received[i]) || entry.size !== received[i].size);
  if (i < 0) return [];
  const expected = sent[i];
  const actual = received[i];
  // The size follows from the data, so the data comes first.
  if (!isSameEntry(expected, { ...expected, data: actual.data })) {
    return [{ path: `entries[${i}].data`, expected, actual, data: { sent: expected.data, received: actual.data } }];
  }
  return differencesOf(expected, { ...actual, data: expected.data }, `entries[${i}]`);
}
