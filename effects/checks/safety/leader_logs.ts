// Reasons about the logs of nodes, which the safety checker never sees directly.
//
// By Log Matching, a log is determined by its last entry and by each term's `base`: the entry after which that term's
// leader began to append. Following the bases backwards gives any entry of a leader's log, and the common prefix of two
// logs.
import type { EntryId, NodeId } from "../../../core/entry.ts";
import { entryFacts } from "./entry_table.ts";
import { type Evidence, type Observed, type Overwrites, termFacts } from "./evidence.ts";
import { descending, lookup } from "./int_map.ts";

/** Limits the work per message. Giving up can hide a violation but not invent one. */
export const MAX_TERMS_SEARCHED = 32;

export function describePosition({ index, term }: EntryId): string {
  return `index ${index} of term ${term}`;
}

/** Whether a log that ends at `a` is more up to date than one that ends at `b` (§5.4.1). */
export function isNewer(a: EntryId, b: EntryId): boolean {
  return a.term > b.term || (a.term === b.term && a.index > b.index);
}

/** The last entry that two logs share, given their last entries; null if unknown. */
function commonPrefix(evidence: Evidence, a: EntryId | null, b: EntryId | null): EntryId | null {
  for (let i = 0; i < MAX_TERMS_SEARCHED && a !== null && b !== null; i++) {
    if (a.term === b.term) return a.index < b.index ? a : b;
    if (a.term > b.term) a = termFacts(evidence, a.term).base;
    else b = termFacts(evidence, b.term).base;
  }
  return null;
}

/** The entry at `index` in the log of the leader of `term`; null if unknown. */
export function leaderEntry(evidence: Evidence, term: number, index: number): EntryId | null {
  for (let i = 0; i < MAX_TERMS_SEARCHED; i++) {
    const { base, entries } = termFacts(evidence, term);
    if (entryFacts(entries, index) !== undefined || (base !== null && index > base.index)) return { index, term };
    if (base === null) return null;
    term = base.term;
  }
  return null;
}

/**
 * Finds an entry newer than `last` that `node` must still hold in `term`: one of its messages named the entry in an
 * earlier term, and no leader that reached it since could have overwritten the entry.
 */
export function newerEntryHeld(
  evidence: Evidence,
  node: NodeId,
  term: number,
  last: EntryId,
): Observed<EntryId> | null {
  // Some implementations give term 0 to an entry that they have compacted, so such a position cannot be compared.
  if (!evidence.assumptions.complete || (last.term === 0 && last.index > 0)) return null;
  // The terms are visited from `term` backwards. These have been visited, so their leaders came after the current one.
  const laterTerms: LaterTerm[] = [];
  for (const [visited, facts] of descending(lookup(evidence.nodes, node), term)) {
    // What the node showed in `term` itself may have come after `last`. Only that term's overwrites count.
    const isEarlier = visited < term;
    // In merged logs, a node's request may precede the line on which it received an append of an earlier term.
    // So an earlier term counts with all that ever reached the node in it.
    const overwrites = isEarlier ? lowest(facts, facts.overall) : facts;
    // Installing a snapshot may discard the whole log.
    if (overwrites.gotSnapshot && !evidence.checksSnapshots) break;
    if (laterTerms.length === MAX_TERMS_SEARCHED) break;

    // An entry that the node acknowledged or sent in a term has survived that term's appends.
    const fromAppends = newerSurvivor(evidence, facts.held, laterTerms, last);
    laterTerms.push({ term: visited, overwrites });
    // The last entry in a vote request precedes the appends of its own term, so these may have overwritten it.
    const found = fromAppends ?? newerSurvivor(evidence, facts.campaign, laterTerms, last);
    if (found !== null && isEarlier) return found;
  }
  return null;
}

/** What must remain of a log that ended at `shown`, after `laterTerms`. Null unless that is known to be newer than `last`. */
function newerSurvivor(
  evidence: Evidence,
  shown: Observed<EntryId> | null,
  laterTerms: readonly LaterTerm[],
  last: EntryId,
): Observed<EntryId> | null {
  if (shown === null || !isNewer(shown, last)) return null;
  const kept = survivorOf(evidence, shown, laterTerms);
  return kept !== null && isNewer(kept, last) ? { ...kept, line: shown.line } : null;
}

/** A term whose leader may have overwritten a part of a node's log. */
interface LaterTerm {
  readonly term: number;
  readonly overwrites: Overwrites;
}

/** The last entry that must remain of a log that ended at `end`, after `laterTerms` (latest first). Null if unknown. */
function survivorOf(evidence: Evidence, end: EntryId, laterTerms: readonly LaterTerm[]): EntryId | null {
  let kept: EntryId | null = end;
  for (const { overwrites: { gotSnapshot, minPrevIndex }, term } of laterTerms.toReversed()) {
    // Whatever that leader shares with the log survives its appends.
    if (gotSnapshot || minPrevIndex <= end.index) kept = commonPrefix(evidence, kept, { index: Infinity, term });
  }
  return kept;
}

function lowest(a: Overwrites, b: Overwrites): Overwrites {
  return { minPrevIndex: Math.min(a.minPrevIndex, b.minPrevIndex), gotSnapshot: a.gotSnapshot || b.gotSnapshot };
}
