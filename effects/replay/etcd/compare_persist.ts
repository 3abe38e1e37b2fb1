/**
 * Checks that a `Persist` writes exactly the recorded state changes.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import type { HardState, Node, Persist } from "../../../core/mod.ts";
import type { Differences } from "./difference.ts";
import { sameEntry, toRecordedId } from "./entries.ts";
import type { RecordedDelta } from "./recorded_state.ts";

/** Adds to `found` every difference between what `persist` writes and what was recorded to have changed. */
export function comparePersist(
  set: RecordedDelta,
  persist: Persist | undefined,
  after: Node,
  found: Differences,
): void {
  const { term, vote, commit, log } = set;
  const voted = term !== undefined || vote !== undefined;
  const moved = voted || commit !== undefined;
  const from = log?.from;
  const count = log?.entries?.length ?? 0;
  const restored = log?.pendingSnapshot !== undefined && log.pendingSnapshot !== null;
  if (persist === undefined) {
    if (moved || count > 0 || restored) found.add("Persist", set, "nothing");
    return;
  }
  const { hardState, entries, snapshot, sync } = persist;
  if (O.isSome(hardState) !== moved) found.add("Persist.hardState", moved, hardState);
  if (O.isSome(hardState) && !isHardStateOf(after, hardState.value)) {
    found.add("Persist.hardState", { term: after.term, vote: after.vote, commit: after.commit }, hardState.value);
  }
  if (
    O.isSome(snapshot) !== restored || (restored && O.toUndefined(snapshot) !== O.toUndefined(after.pendingSnapshot))
  ) {
    found.add("Persist.snapshot", log?.pendingSnapshot, snapshot);
  }
  if (entries.length !== count) {
    found.add("Persist.entries: count", count, entries.length);
  } else if (from !== undefined) {
    for (let i = 0; i < count; i++) {
      if (!after.log.knows(from + i) || !sameEntry(entries[i], after.log.at(from + i))) {
        found.add(`Persist.entries[${i}]`, log?.entries?.[i], entries[i]);
      }
    }
  }
  const due = voted || count > 0 || restored;
  if (sync !== due) found.add("Persist.sync", due, sync);
}

function isHardStateOf(node: Node, { term, vote, commit }: HardState): boolean {
  return term === node.term && commit === node.commit && toRecordedId(vote) === toRecordedId(node.vote);
}
