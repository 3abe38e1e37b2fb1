// Decides what a corrupt log is rebuilt from. This is pure policy: `rebuild_folder.ts` does the I/O.
//
// The repair works entry by entry. The log's metadata gives the term that each index had, and an index and a term
// identify an entry (§5.3). So an intact entry with that term is the lost one, whichever record or peer it comes from.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { type Entry, type EntryId, ORIGIN } from "../../../core/entry.ts";
import { Log } from "../../../core/log.ts";
import { type LogMetadata, type LogState, stillLost } from "./log/log_metadata.ts";

/** What a corrupt log still proves. */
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

/** The terms of a log's entries, as far back as they are known, and its commit index. */
export interface LogTerms {
  /** The first known entry of each term. */
  readonly starts: readonly EntryId[];
  readonly last: EntryId;
  readonly commit: number;
}

/** The term of the entry at `index`, or undefined if it is unknown. */
export function termIn({ starts, last }: LogTerms, index: number): number | undefined {
  const term = index > last.index ? undefined : starts.findLast((start) => start.index <= index)?.term;
  // An empty log starts at the origin, whose term says nothing about the entries that were lost after it.
  return term === 0 && index > 0 ? undefined : term;
}

/** The term of the entry at which a durable state ends, if it is known. */
function termOfApplied(index: number, { commit, prefix }: SalvagedLog, terms: LogTerms): number | undefined {
  return index <= commit && prefix.knows(index) ? prefix.termAt(index) : termIn(terms, index);
}

/** Whether a durable state is too old for any log to continue from it. See `outdated_state.ts`. */
export function precedesLog(applied: number, salvaged: SalvagedLog, terms: LogTerms): boolean {
  const { lost, position: { compacted } } = salvaged.metadata;
  return applied < Math.max(compacted.index, lost?.index ?? 0) && termOfApplied(applied, salvaged, terms) === undefined;
}

/** The terms to restore. If the log is corrupt again before an `earlier` repair has ended, they include that one's. */
export function termsToRestore(
  { hard, lost, position: { last }, termStarts }: LogMetadata,
  earlier: LogTerms | null,
): LogTerms {
  const commit = O.toNullable(hard)?.commit ?? 0;
  if (lost === null || earlier === null || (last.index > 0 && termIn(earlier, last.index) !== last.term)) {
    return { starts: termStarts, last, commit };
  }
  const starts = [...termStarts, ...earlier.starts.filter(({ index }) => index > last.index)];
  return { starts, last: earlier.last, commit: Math.max(commit, earlier.commit) };
}

export interface RebuildPlan {
  readonly log: Log;
  readonly state: LogState;
}

/** The copies of the data that exist besides the log's intact prefix. */
interface OtherCopies {
  /** The latest intact snapshot, or `ORIGIN`. */
  readonly snapshot: EntryId;
  /** The applied index of a durable state machine, or 0. */
  readonly applied: number;
  /** The log's entries that intact records hold, by index. */
  readonly entries: ReadonlyMap<number, Entry>;
  readonly hasPeers: boolean;
}

/** Returns the new log, or the reason why no safe one exists. */
export function planRebuild(
  salvaged: SalvagedLog,
  terms: LogTerms,
  { snapshot, applied, entries, hasPeers }: OtherCopies,
): E.Either<string, RebuildPlan> {
  const { prefix, commit, metadata } = salvaged;
  const { last } = metadata.position;
  const index = Math.max(applied, snapshot.index);
  if (index > terms.last.index) return E.left("the state is ahead of the log, so the log may be an old copy");
  const term = index === snapshot.index ? snapshot.term : termOfApplied(index, salvaged, terms);
  if (term === undefined) return E.left(`the term of entry ${index} is unknown`);

  const keepsPrefix = prefix.matches(index, term);
  const log = extended(keepsPrefix ? withoutOverwritten(prefix, terms) : Log.after({ index, term }), terms, entries);
  const lost = stillLost(metadata.lost ?? { index: last.index, term: last.term }, log.last);
  if (lost !== null && !hasPeers) return E.left("no other node has a copy of the lost entries");

  const before = O.toNullable(metadata.hard) ?? { term: 0, vote: O.none };
  // A leader never resends entries that a follower has acknowledged in its term. A new term resets that progress.
  const election = log.matches(last.index, last.term) ? before : { term: before.term + 1, vote: O.none };
  // A log must not hold two configuration changes beyond its commit index, so that is restored with the entries.
  const restored = termIn(terms, log.last.index) === log.last.term ? Math.min(terms.commit, log.last.index) : 0;
  const hard = O.some({ ...election, commit: Math.max(index, keepsPrefix ? commit : 0, restored) });
  const covered = snapshot.index >= log.snapshot.index ? snapshot : ORIGIN;
  const position = { compacted: log.snapshot, covered, last: log.last };
  return E.right({ log, state: { owner: metadata.owner, peers: metadata.peers, hard, lost, position } });
}

/** Truncates the entries that a record after the corruption has replaced. */
function withoutOverwritten(prefix: Log, terms: LogTerms): Log {
  const entries = prefix.slice(prefix.first, prefix.last.index);
  const end = entries.findIndex(({ index, term }) =>
    index > terms.last.index || (termIn(terms, index) ?? term) !== term
  );
  return end < 0 ? prefix : Log.of(prefix.snapshot, entries.slice(0, end));
}

/** Appends the intact entries that continue `log` without a gap. */
function extended(log: Log, terms: LogTerms, entries: ReadonlyMap<number, Entry>): Log {
  if (termIn(terms, log.last.index) !== log.last.term) return log;
  const run: Entry[] = [];
  for (let next = entries.get(log.last.index + 1); next !== undefined; next = entries.get(next.index + 1)) {
    run.push(next);
  }
  return run.length === 0 ? log : log.append(run);
}
