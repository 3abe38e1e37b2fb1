// Recovers a node's durable state from its stored writes, and refuses writes that the reducer cannot have requested.
import type { Either } from "fp-ts/lib/Either.js";
import { ofVoters } from "../../core/configuration.ts";
import { type NodeId, sameId } from "../../core/entry.ts";
import { E, O } from "../../core/fp_ts.ts";
import type { HardState, Persist } from "../../core/outbox.ts";
import type { Durable } from "../../core/start.ts";
import { afterWrite, type DurableState, EMPTY_DISK } from "./pure_host.ts";

/**
 * Folds a node's stored `Persist` effects, oldest first, into the `Durable` for `start`. Entries overwrite the log from
 * their first index on, and a snapshot replaces it. `voters` are the cluster's first voters, also for a node that joined
 * later. Restore the state machine from the result's `snapshot`, if it has one; `start` then applies the rest.
 *
 * To compact, replace everything that is stored by one `Persist` with the hard state, the snapshot and the later entries.
 *
 * A `Left` says what is inconsistent, and gives the `position` of that write, counted from 0. Do not start the node
 * then, because it may have lost a vote or acknowledged entries.
 */
export function foldPersists(
  voters: readonly NodeId[],
  persists: Iterable<Persist>,
): Either<{ readonly type: "InconsistentWrite"; readonly position: number; readonly message: string }, Durable> {
  let disk = EMPTY_DISK;
  let position = -1;
  const inconsistent = (why: string): ReturnType<typeof foldPersists> =>
    E.left({ type: "InconsistentWrite", position, message: `Write ${position + 1} is inconsistent: ${why}.` });
  for (const persist of persists) {
    position++;
    const why = whyNotNext(disk, persist);
    if (why !== null) return inconsistent(why);
    disk = afterWrite(disk, persist);
  }
  const why = whyIncomplete(disk);
  if (why !== null) return inconsistent(why);
  const { hardState, log, snapshot } = disk;
  return E.right({
    hardState: O.fromNullable(hardState),
    log,
    snapshot: O.fromNullable(snapshot),
    applied: snapshot?.index ?? 0,
    configuration: snapshot?.configuration ?? ofVoters(...voters),
  });
}

/** Why `persist` cannot follow the writes on `disk`, or null. */
function whyNotNext(disk: DurableState, { entries, hardState, snapshot }: Persist): string | null {
  const why = disk.hardState !== null && O.isSome(hardState) ? whyBackwards(disk.hardState, hardState.value) : null;
  if (why !== null) return why;
  if (O.isSome(snapshot) && snapshot.value.index < disk.log.snapshot.index) {
    return `its snapshot at index ${snapshot.value.index} follows one at index ${disk.log.snapshot.index}`;
  }
  const changed = [...O.isSome(snapshot) ? [snapshot.value] : [], ...entries].find(({ index, term }) =>
    index <= (disk.hardState?.commit ?? 0) && disk.log.knows(index) && disk.log.termAt(index) !== term
  );
  if (changed !== undefined) return `it replaces entry ${changed.index}, which is committed`;
  if (entries.length === 0) return null;
  const log = O.isSome(snapshot) ? disk.log.restore(snapshot.value) : disk.log;
  const first = entries[0].index;
  if (first < log.first) return `entry ${first} is not after the snapshot at index ${log.snapshot.index}`;
  if (!log.knows(first - 1)) return `it starts at entry ${first}, but the log before it ends at ${log.lastIndex}`;
  const gap = entries.findIndex(({ index }, i) => index !== first + i);
  if (gap >= 0) return `entry ${first + gap} is missing from it`;
  const older = entries.find(({ term }, i) => term < (i === 0 ? log.termAt(first - 1) : entries[i - 1].term));
  return older === undefined ? null : `entry ${older.index} has a lower term than the one before it`;
}

function whyBackwards(before: HardState, after: HardState): string | null {
  if (after.term < before.term) return `it lowers the term from ${before.term} to ${after.term}`;
  if (after.commit < before.commit) return `it lowers the commit index from ${before.commit} to ${after.commit}`;
  const hasChangedVote = after.term === before.term && O.isSome(before.vote) && !sameId(before.vote, after.vote);
  return hasChangedVote ? `it changes the vote of term ${after.term}` : null;
}

/** What the hard state and the log show to be missing from each other, or null. */
function whyIncomplete({ hardState, log }: DurableState): string | null {
  const { commit = 0, term = 0 } = hardState ?? {};
  if (log.last.term > term) {
    const stored = hardState === null ? "no hard state is stored" : `the hard state has term ${term}`;
    return `the log reaches term ${log.last.term}, but ${stored}, so the node may have lost a vote`;
  }
  return commit > log.lastIndex ? `the commit index is ${commit}, but the log ends at ${log.lastIndex}` : null;
}
