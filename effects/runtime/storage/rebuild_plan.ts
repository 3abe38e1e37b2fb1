/**
 * Decides what a corrupt data directory is rebuilt from. This is pure policy, which `rebuild_folder.ts` executes.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { type EntryId, ORIGIN } from "../../../core/entry.ts";
import { Log } from "../../../core/log.ts";
import { type LogMetadata, type LogState, stillLost } from "./log/log_metadata.ts";

export interface SalvagedLog {
  /** The log as of the last record before the corruption. Later records may have overwritten uncommitted entries. */
  readonly prefix: Log;
  /** The commit index as of that record. */
  readonly commit: number;
  /** The metadata as of the log's true end. */
  readonly metadata: LogMetadata;
  /** The log position of that end. */
  readonly position: number;
}

export interface RebuildPlan {
  readonly log: Log;
  readonly state: LogState;
}

/** The copies of the data that exist outside the log. */
export interface OtherCopies {
  /** The latest intact snapshot, or `ORIGIN`. */
  readonly snapshot: EntryId;
  /** The applied index of a durable state machine, or 0. */
  readonly applied: number;
  readonly hasPeers: boolean;
}

/** Returns the new log, or the reason why no safe one exists. */
export function planRebuild(
  { prefix, commit, metadata }: SalvagedLog,
  { snapshot, applied, hasPeers }: OtherCopies,
): E.Either<string, RebuildPlan> {
  const { last } = metadata.position;
  const index = Math.max(applied, snapshot.index);
  if (index > last.index) return E.left("the state is ahead of the log, so the log may be an old copy");
  const isCommitted = index <= commit && prefix.knows(index);
  const term = index === snapshot.index ? snapshot.term : isCommitted ? prefix.termAt(index) : metadata.termAt(index);
  if (term === undefined) return E.left(`the term of entry ${index} is unknown`);

  const keepsPrefix = prefix.matches(index, term);
  const log = keepsPrefix ? prefix : Log.after({ index, term });
  const lost = stillLost(metadata.lost ?? { index: last.index, term: last.term }, log.last);
  if (lost !== null && !hasPeers) return E.left("no other node has a copy of the lost entries");

  const before = O.toNullable(metadata.hard) ?? { term: 0, vote: O.none };
  // A leader never resends entries that a follower has acknowledged in its term. A new term resets that progress.
  const election = log.matches(last.index, last.term) ? before : { term: before.term + 1, vote: O.none };
  const hard = O.some({ ...election, commit: keepsPrefix ? Math.max(index, commit) : index });
  const covered = snapshot.index >= log.snapshot.index ? snapshot : ORIGIN;
  const position = { compacted: log.snapshot, covered, last: log.last };
  return E.right({ log, state: { owner: metadata.owner, peers: metadata.peers, hard, lost, position } });
}
