// A fence is an integer that grows with every leader. Terms start again in a recreated cluster, so it counts from a date.
import type { ClusterRecord } from "./cluster_record.ts";
import { supports } from "./cluster_versions.ts";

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

/**
 * Whether a restored or recovered cluster must still record a base. Without one, its fence is the bare term, which is half
 * of what its earlier history may have used. 0.17.0 dropped the base at a restore, and a backup may predate it.
 */
export function lacksFenceBase({ fenceBase, version }: ClusterRecord, term: number): boolean {
  return fenceBase === undefined && supports(version, "fenceBase") && term > MAX_COUNTED_TERM;
}

/**
 * Whether a leader must raise the base before it starts any work. If all members have got older directories, none can know
 * which fences were used since. But they have all restarted for that, so a base from after `startedAt` exceeds those fences.
 *
 * A sole voter may be an old copy of a founder whose cluster has grown and still runs. It must not fence that cluster out.
 */
export function isFenceBaseStale(
  { fenceBase = 0, version }: ClusterRecord,
  voters: number,
  startedAt: number,
): boolean {
  return voters > 1 && supports(version, "risingFenceBase") && startedAt > Math.max(fenceBase, MAX_COUNTED_TERM);
}
