// Replaces a command that crashes every state machine with an empty entry, in the log of a stopped node.
//
// This must be done on every node that has the entry before any of them starts, or the replicas will diverge.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { EMPTY_PROPOSAL, type Entry, entryAt, isConfChange } from "../../../core/entry.ts";
import { BadInput } from "../../runtime/input/bad_input.ts";
import type { Problem } from "../../runtime/problem.ts";
import type { OpenStorage } from "../../runtime/storage/storage.ts";

/** Returns the log suffix from `index` with that entry emptied, or the error on the left. */
export function planSkip({ found: { log } }: OpenStorage, index: number): Either<Problem, readonly Entry[]> {
  const refused = (why: string): Either<Problem, never> => E.left(new BadInput(`Cannot skip entry ${index}: ${why}`));
  if (index <= log.snapshot.index) {
    return refused(`it was already applied; the log is compacted up to index ${log.snapshot.index}.`);
  }
  if (index > log.last.index) {
    return refused(`the log of this node ends at ${log.last.index}. There is nothing to do here.`);
  }
  if (isConfChange(log.at(index))) return refused("it is a configuration change, not a command.");
  return E.right([entryAt(EMPTY_PROPOSAL, index, log.termAt(index)), ...log.slice(index + 1, log.last.index)]);
}

/** Replaces the log suffix atomically, in one record. Rejects with a `StorageFailure`. */
export async function runSkip(storage: OpenStorage, entries: readonly Entry[]): Promise<void> {
  storage.write([{ type: "Persist", hardState: O.none, entries, snapshot: O.none, sync: true, then: [] }]);
  await storage.sync();
}
