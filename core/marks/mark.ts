// A mark is a hash of a node's state at one log entry. A node stores its latest marks, so that its next start can tell
// whether replaying the log gives the same state, and it compares them with its peers'. `guard.ts` draws the conclusions.
import type { EntryId } from "../entry.ts";
import type { Log } from "../log.ts";

/**
 * What was hashed. Marks are stored and compared across releases, so another way to hash needs a new kind.
 *
 * - `part`: a sample of a state that has no codec of its own. For a small state, that is all of it.
 * - `full`: all of such a state.
 * - `decoded`: the bytes of a snapshot, and the value that the `stateCodec` decodes from them.
 * - `digested`: all of a state without a codec, or else the bytes of a snapshot, and the machine's `digest`.
 * - `sample`, `whole` and `digest` were stored by 0.15.0. A start checks them, but no node takes them.
 */
export type MarkKind = "part" | "full" | "decoded" | "digested" | "sample" | "whole" | "digest";

export interface Mark extends EntryId {
  readonly kind: MarkKind;
  /** The two hashes of a `decoded` or `digested` mark are separated by a colon. */
  readonly hash: string;
  /** The `appVersion` of the code that computed the state. */
  readonly appVersion: number;
  /** The entries up to `index` that were still in the log, and that `skipEntries` listed. */
  readonly skipped: readonly number[];
  /** A hash of the replies that retries get, or "" if there are none. */
  readonly replies: string;
}

/** How many marks a node keeps in memory, for peers that are behind. */
export const MAX_MARKS = 16;

/** The log may lose its last entries in a power failure, so the latest mark alone might be impossible to check. */
const STORED_MARKS = 3;

/** What a machine offers for hashing its state. */
export interface Hashable {
  /** Whether raftfold holds the state, and encodes it with its own codec or with the machine's `stateCodec`. */
  readonly state: "plain" | "encoded" | "hidden";
  readonly hasDigest: boolean;
}

export interface MarkKinds {
  /** The kind that a node takes while it runs, and compares with its peers. */
  readonly running: MarkKind;
  readonly closing: MarkKind;
  /** The kinds that it can compute, to check a stored mark. */
  readonly known: readonly MarkKind[];
}

/** Returns null for a machine whose state cannot be hashed. */
export function markKinds({ hasDigest, state }: Hashable): MarkKinds | null {
  const ofState: readonly MarkKind[] = state === "plain"
    ? ["part", "full", "sample", "whole"]
    : state === "encoded"
    ? ["decoded"]
    : [];
  if (hasDigest) return { running: "digested", closing: "digested", known: ["digested", "digest", ...ofState] };
  if (state === "hidden") return null;
  return state === "plain"
    ? { running: "part", closing: "full", known: ofState }
    : { running: "decoded", closing: "decoded", known: ofState };
}

/**
 * Whether two hashes of one kind show the same state. If they have two parts, one equal part suffices, because a healthy
 * release may change either the bytes of a snapshot or how the value is hashed.
 */
export function isSameState(a: string, b: string): boolean {
  const others = b.split(":");
  return a.split(":").some((part, i) => part === others[i]);
}

export function hasMark(marks: readonly Mark[], index: number, kind: MarkKind): boolean {
  return marks.some((mark) => mark.index === index && mark.kind === kind);
}

/** Adds the latest mark. The last complete one stays, however many samples follow it. */
export function withMark(marks: readonly Mark[], mark: Mark): readonly Mark[] {
  return latestAndComplete([...marks, mark], MAX_MARKS);
}

export function marksToStore(marks: readonly Mark[]): readonly Mark[] {
  return latestAndComplete(marks, STORED_MARKS);
}

/** Where a starting node stands. */
export interface ReplayStart {
  readonly log: Log;
  /** The index of the snapshot from which the replay starts, or 0. */
  readonly applied: number;
  /** The replay reaches this index without any peer. */
  readonly commit: number;
  readonly kinds: MarkKinds;
  readonly skipEntries: readonly number[];
}

/** A mark at the snapshot's own index is checked too, because a faulty `decode` changes the state without any command. */
export function isCheckable(mark: Mark, { applied, commit, kinds, log, skipEntries }: ReplayStart): boolean {
  const { index, kind, skipped, term } = mark;
  // After a recovery or a repair of the log, an index may be missing or belong to another entry.
  const isReplayed = applied <= index && index <= commit && log.matches(index, term);
  // An operator who skips an entry has decided to change the history from there on.
  const followsNewSkip = skipEntries.some((entry) => applied < entry && entry <= index && !skipped.includes(entry));
  return kinds.known.includes(kind) && isReplayed && !followsNewSkip;
}

/** The stored marks that a replay must reproduce, in the order of the log. Each delays the start, so there are at most two. */
export function marksToCheck(stored: readonly Mark[], start: ReplayStart): readonly Mark[] {
  const ordered = stored.filter((mark) => isCheckable(mark, start)).sort((a, b) => a.index - b.index);
  return latestAndComplete(ordered, 1);
}

/** The last `count` marks, and the last one that covers the whole state. */
function latestAndComplete(marks: readonly Mark[], count: number): readonly Mark[] {
  const complete = marks.findLast(({ kind }) => kind !== "part" && kind !== "sample");
  return marks.filter((mark, i) => i >= marks.length - count || mark === complete);
}
