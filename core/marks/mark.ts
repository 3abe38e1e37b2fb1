// A mark is a hash of a node's state at one log entry. A node stores its latest marks, so that its next start can tell
// whether replaying the log gives the same state. This file decides which marks to keep, and which of them a start checks.
import type { EntryId } from "../entry.ts";
import type { Log } from "../log.ts";

/**
 * What was hashed: a `sample` of a plain state, the `whole` of it, or whatever the machine's own `digest` covers. Marks
 * are compared across releases, so another way to hash needs a new kind.
 */
export type MarkKind = "sample" | "whole" | "digest";

export interface Mark extends EntryId {
  readonly kind: MarkKind;
  readonly hash: string;
  /** The `appVersion` of the code that computed the state. */
  readonly appVersion: number;
  /** The entries up to `index` that were still in the log, and that `skipEntries` listed. */
  readonly skipped: readonly number[];
}

export const MAX_MARKS = 16;

/** What a machine and the settings of its node offer. */
export interface Marking {
  readonly hasPlainState: boolean;
  readonly hasDigest: boolean;
  readonly isDurable: boolean;
  readonly isStrict: boolean;
  readonly integrityCheckMs: number;
}

/** The kinds of the marks that a node takes while it runs, and when it closes. */
export interface MarkKinds {
  readonly running: MarkKind;
  readonly closing: MarkKind;
}

export type WhyNoMarks = "ChecksAreOff" | "Durable" | "NoHash" | "NotStrict";

/** The kinds that a node uses, or why it has no marks. */
export function markKinds(marking: Marking): MarkKinds | WhyNoMarks {
  if (marking.isDurable) return "Durable"; // It resumes from its own state, and does not replay its log.
  if (marking.integrityCheckMs === 0) return "ChecksAreOff";
  if (marking.hasPlainState) return { running: "sample", closing: "whole" };
  if (!marking.hasDigest) return "NoHash";
  // A program may change its digest in any release, and that looks like a changed history.
  return marking.isStrict ? { running: "digest", closing: "digest" } : "NotStrict";
}

export function hasMark(marks: readonly Mark[], index: number, kind: MarkKind): boolean {
  return marks.some((mark) => mark.index === index && mark.kind === kind);
}

/** Adds the latest mark. Each `whole` mark delays a start, so a new one replaces the previous one. */
export function withMark(marks: readonly Mark[], mark: Mark): readonly Mark[] {
  const kept = mark.kind === "whole" ? marks.filter(({ kind }) => kind !== "whole") : marks;
  return [...kept, mark].slice(-MAX_MARKS);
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

/** The stored marks that a replay must reproduce, in the order of the log. */
export function marksToCheck(stored: readonly Mark[], start: ReplayStart): readonly Mark[] {
  const { applied, commit, kinds, log, skipEntries } = start;
  const isComputable = ({ kind }: Mark): boolean => kind === kinds.running || kind === kinds.closing;
  // After a recovery or a repair of the log, an index may be missing or belong to another entry.
  const isReplayed = ({ index, term }: Mark): boolean => applied < index && index <= commit && log.matches(index, term);
  // An operator who skips an entry has decided to change the history from there on.
  const followsNewSkip = ({ index, skipped }: Mark): boolean =>
    skipEntries.some((entry) => applied < entry && entry <= index && !skipped.includes(entry));
  return stored
    .filter((mark) => isComputable(mark) && isReplayed(mark) && !followsNewSkip(mark))
    .sort((a, b) => a.index - b.index);
}
