// A fence is an integer that grows with every leader. Terms start again in a recreated cluster, so it counts from a date.
import { supports } from "./cluster_versions.ts";

/** The fields of the cluster record on which fences depend. */
interface FenceRecord {
  readonly fenceBase?: number;
  readonly version: number;
}

/** A higher term is a date, to which the terms were raised. */
export const MAX_COUNTED_TERM = 1e12;

/**
 * Twice the date at which the cluster was last created, restored, recovered or taken over by a sole member, plus the
 * elections since. Each of those events therefore raises it, in any order. It is doubled to exceed `base + term`, the
 * fence of older releases, in which both numbers can be dates.
 */
export function datedFence(base: number, term: number): number {
  return term > MAX_COUNTED_TERM ? Math.max(base, term) + term : 2 * base + term;
}

/** More elections than this are unlikely in the short time in which a base is ahead of the date. */
const MAX_RECENT_ELECTIONS = 1_000;

/**
 * The base once the terms have been raised from a count to the date `epoch`. If a fast clock has put the base ahead of that date,
 * the next fence would be lower than the last, in which the base counts twice.
 */
export function baseInEpoch(base: number, epoch: number): number {
  return Math.max(base, 2 * base + MAX_RECENT_ELECTIONS - epoch);
}

/**
 * Whether a restored or recovered cluster must still record a base. Without one, its fence is the bare term, which is half
 * of what its earlier history may have used. 0.17.0 dropped the base at a restore, and a backup may predate it.
 */
export function lacksFenceBase({ fenceBase, version }: FenceRecord, term: number): boolean {
  return fenceBase === undefined && supports(version, "fenceBase") && term > MAX_COUNTED_TERM;
}

/**
 * Whether a leader must raise the base before it starts any work. If all members have got older directories, none can know
 * which fences were used since. But they have all restarted for that, so a base from after `startedAt` exceeds those fences.
 *
 * A sole voter may be an old copy of a founder whose cluster has grown and still runs. It must not fence that cluster out.
 */
export function isFenceBaseStale(
  { fenceBase = 0, version }: FenceRecord,
  voters: number,
  startedAt: number,
): boolean {
  return voters > 1 && supports(version, "risingFenceBase") && startedAt > Math.max(fenceBase, MAX_COUNTED_TERM);
}
