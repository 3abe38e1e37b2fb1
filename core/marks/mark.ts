// Marks, and which of them a replay can check. `guard.ts` draws the conclusions.
import type { EntryId } from "../entry.ts";
import type { Log } from "../log.ts";

/**
 * What was hashed. Marks are stored and compared across releases, so another way to hash needs a new kind.
 *
 * - `value`: a state that has no codec of its own.
 * - `encoded`: the bytes of a snapshot, and the value that the `stateCodec` decodes from them.
 * - `valueDigested`: a state without a codec, and the machine's `digest`.
 * - `digested`: the bytes of a snapshot, and the machine's `digest`.
 * - `digest`: only the machine's `digest`, under the policy `Repair`. No node stores it.
 *
 * 0.16.0 stored `part`, `full` and `decoded`, and also `digested` for a state without a codec. A start checks those, but no
 * node takes them.
 */
export type MarkKind = "value" | "encoded" | "valueDigested" | "digested" | "digest" | "part" | "full" | "decoded";

export interface Mark extends EntryId {
  readonly kind: MarkKind;
  /** If there are two hashes, a colon separates them. */
  readonly hash: string;
  /** The `appVersion` of the code that computed the state. */
  readonly appVersion: number;
  /** The entries up to `index` that were still in the log, and that `skipEntries` listed. */
  readonly skipped: readonly number[];
}

/** A colon in the digest would separate two parts. Peers name only the index, and compare their versions themselves. */
export function digestMark(index: number, digest: string): Mark {
  return { index, term: 0, kind: "digest", hash: digest.replaceAll(":", ";"), appVersion: 0, skipped: [] };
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

/** The kind that a node takes. It is null for a machine whose state cannot be hashed. */
export function markKindOf({ hasDigest, state }: Hashable): MarkKind | null {
  switch (state) {
    case "plain":
      return hasDigest ? "valueDigested" : "value";
    case "encoded":
      return hasDigest ? "digested" : "encoded";
    case "hidden":
      return hasDigest ? "digested" : null;
  }
}

/** Whether the mark includes the machine's `digest`, which may change with `appVersion`. */
export function isDigested(kind: MarkKind): boolean {
  return kind === "digested" || kind === "valueDigested";
}

/**
 * Whether two hashes of one kind show the same state. If they have two parts, one equal part suffices, because a healthy
 * release may change either the bytes of a snapshot or how the value is hashed.
 */
export function isSameState(a: string, b: string): boolean {
  const others = b.split(":");
  return a.split(":").some((part, i) => part === others[i]);
}

/** Hashes of two kinds may have a part in common, such as that of the value. Other parts prove nothing. */
export function sharePart(a: string, b: string): boolean {
  return a.split(":").some((part) => b.split(":").includes(part));
}

export function hasMark(marks: readonly Mark[], index: number, kind: MarkKind): boolean {
  return marks.some((mark) => mark.index === index && mark.kind === kind);
}

/** Adds the latest marks. */
export function withMarks(marks: readonly Mark[], latest: readonly Mark[]): readonly Mark[] {
  return [...marks, ...latest].slice(-MAX_MARKS);
}

export function marksToStore(marks: readonly Mark[]): readonly Mark[] {
  return marks.slice(-STORED_MARKS);
}

/** Where a starting node stands. */
export interface ReplayStart {
  readonly log: Log;
  /** The index of the snapshot from which the replay starts, or 0. */
  readonly applied: number;
  /** The replay reaches this index without any peer. */
  readonly commit: number;
  readonly skipEntries: readonly number[];
}

/** A mark at the snapshot's own index is checked too, because a faulty `decode` changes the state without any command. */
export function isCheckable(mark: Mark, { applied, commit, log, skipEntries }: ReplayStart): boolean {
  const { index, skipped, term } = mark;
  // After a recovery or a repair of the log, an index may be missing or belong to another entry.
  const isReplayed = applied <= index && index <= commit && log.matches(index, term);
  // An operator who skips an entry has decided to change the history from there on.
  const followsNewSkip = skipEntries.some((entry) => applied < entry && entry <= index && !skipped.includes(entry));
  return isReplayed && !followsNewSkip;
}

/** The latest stored mark that a replay can reproduce, or null. It covers the whole state, so earlier ones add nothing. */
export function markToCheck(stored: readonly Mark[], start: ReplayStart): Mark | null {
  return stored.filter((mark) => isCheckable(mark, start)).sort((a, b) => a.index - b.index).at(-1) ?? null;
}
