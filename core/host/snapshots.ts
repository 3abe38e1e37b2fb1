// The decisions of `startHost` about snapshots: when to take one, and how much of the log to keep afterwards.
//
// A snapshot writes the whole state, so it is worth its cost only once the log has grown as large as the state. An
// entry's *weight* is its size for that comparison.
//
// For example, a state of 50 MiB gets commands of 1 KiB. After 10,000 of them, the log weighs only 10 MiB, so no snapshot is
// taken until about 48,000. With a state of 1 MiB and commands of 1 MiB, the log weighs 32 MiB after 32 commands, and an early
// snapshot frees that memory.
import type { Option } from "fp-ts/lib/Option.js";
import type { Entry } from "../entry.ts";
import { O } from "../fp_ts.ts";
import type { Log } from "../log.ts";

const MIB = 2 ** 20;
/** About what a stored entry takes besides its data. */
const BYTES_PER_ENTRY = 64;
/** A log is short while it has neither this many entries nor this weight. */
const SHORT_LOG: { readonly entries: number; readonly weight: number } = { entries: 10_000, weight: 32 * MIB };
/** The weight that a leader keeps for followers that are catching up, however small its snapshot is. */
const MIN_RETAINED_WEIGHT = 64 * MIB;
/** The further weight that it keeps, as a multiple of its snapshot's size. */
const RETAINED_SNAPSHOT_SIZES = 2;
/** An early snapshot replaces the log in memory only if its size is at most this share of the log's weight. */
const MAX_SNAPSHOT_SHARE = 0.5;

/** The applied entries since the last snapshot. */
export interface Growth {
  readonly entries: number;
  /** weight >= BYTES_PER_ENTRY * entries. */
  readonly weight: number;
  /** The size of that snapshot. */
  readonly snapshotBytes: number;
}

export function weightOf(entry: Entry): number {
  return entry.data.length + BYTES_PER_ENTRY;
}

/**
 * Whether to take a snapshot. A number of entries that the user has given decides alone. Otherwise the bytes that
 * snapshots write stay proportional to those of the commands, however large the state grows. A snapshot is `Early` if only
 * the log's weight asks for it. The host can do without that one.
 */
export function snapshotNeed(growth: Growth, every: Option<number>): "None" | "Early" | "Due" {
  const { entries, snapshotBytes, weight } = growth;
  if (O.isSome(every)) return entries >= every.value ? "Due" : "None";
  if (weight < snapshotBytes) return "None";
  if (entries >= SHORT_LOG.entries) return "Due";
  return weight >= SHORT_LOG.weight ? "Early" : "None";
}

/**
 * Whether the whole log, of `weight`, stays in memory after an early snapshot. One that does not halve the log saves little
 * memory, and would replace many small messages by one that the network may refuse. The storage gets the snapshot anyway,
 * because its volume may have no room for a longer log.
 */
export function keepsWholeLog(weight: number, snapshotBytes: number): boolean {
  return snapshotBytes > MAX_SNAPSHOT_SHARE * weight;
}

/** The applied entries in memory up to an index, and their weight. */
export interface Prefix {
  readonly index: number;
  readonly weight: number;
}

/**
 * Chooses the index up to which the log is compacted after a new snapshot, and returns the weight that remains of `old`,
 * the entries up to the previous snapshot. Later entries always stay, for peers that lag a little.
 *
 * The entries after an index in `needed` stay too, if they fit the limit. Without them, a follower would need the next
 * snapshot as soon as it has loaded one, for as long as writes continue. If its link is faster than the load, less than
 * the size of a snapshot accumulates while one travels.
 */
export function compaction(log: Log, old: Prefix, needed: readonly number[], snapshotBytes: number): Prefix {
  const limit = MIN_RETAINED_WEIGHT + RETAINED_SNAPSHOT_SIZES * snapshotBytes;
  let { index } = log.snapshot;
  let { weight } = old;
  while (index < old.index && !(weight <= limit && needed.includes(index))) weight -= weightOf(log.at(++index));
  return { index, weight };
}
