// Decides from the list of an archive's files how far it reaches, what has expired, and when it needs a new base.
// docs/maintainers/archive.md defines the terms.
import type { NodeId } from "../entry.ts";

export const DAY_MS = 86_400_000;

/** A small state gets a new base only after this many bytes of entries, which replay in seconds. */
const MIN_BYTES_BETWEEN_BASES = 64 << 20;

/** A file with the whole state after the entry `index`, whose log time is `time`. */
export interface Base {
  readonly name: string;
  readonly index: number;
  readonly time: number;
}

/** A file with the entries from `first` to `last`. One that has only marks ends before it begins. */
export interface Span {
  readonly name: string;
  readonly first: number;
  readonly last: number;
  readonly node: NodeId;
  readonly isMerged: boolean;
}

/** The files of one cluster, from any of its nodes. Bases are sorted by `index`, and spans by `first` and then `last`. */
export interface Listing {
  readonly bases: readonly Base[];
  readonly spans: readonly Span[];
}

/** The last index to which the archive can be replayed from its newest base, or 0 without a base. */
export function reachOf({ bases, spans }: Listing): number {
  const base = bases.at(-1);
  if (base === undefined) return 0;
  return spans.reduce((end, { first, last }) => first <= end + 1 ? Math.max(end, last) : end, base.index);
}

/** The files that no replay to `keptSince` or a later time needs. Bases come first, so that none outlasts its entries. */
export function expiredIn({ bases, spans }: Listing, keptSince: number): readonly string[] {
  const kept = bases.findLast(({ time }) => time < keptSince)?.index ?? 0;
  return [...bases.filter(({ index }) => index < kept), ...spans.filter(({ last }) => last < kept)]
    .map(({ name }) => name);
}

/** Divides the unmerged spans of `node` into groups without a gap or an overlap. Each group becomes one file. */
export function groupsToMerge(spans: readonly Span[], node: NodeId): readonly (readonly Span[])[] {
  const own = spans.filter((span) => span.node === node && !span.isMerged);
  const starts = own.flatMap(({ first }, i) => i > 0 && own[i - 1].last + 1 === first ? [] : [i]);
  return starts.map((start, i) => own.slice(start, starts.at(i + 1)));
}

/** The newest base, and what was archived after it. */
export interface SinceBase {
  readonly base: Pick<Base, "index" | "time"> & { readonly bytes: number };
  readonly lastIndex: number;
  readonly entryBytes: number;
}

/**
 * Whether a base is worth its cost although the archive has no gap. It bounds the time of a replay, and lets older files
 * expire. An idle cluster gets one more base, and then none.
 */
export function isBaseDue({ base, entryBytes, lastIndex }: SinceBase, now: number, keepDays: number): boolean {
  if (lastIndex <= base.index) return false;
  const ageMs = Math.abs(now - base.time); // An operator may have reset a log time that was ahead.
  return entryBytes > Math.max(base.bytes, MIN_BYTES_BETWEEN_BASES) || ageMs > DAY_MS * Math.min(1, keepDays);
}
