/**
 * Pure policy for keeping the cluster record current: when a leader assigns the cluster id, raises the versions and
 * records incarnations.
 *
 * @module
 */
import type { NodeId } from "../../../../core/entry.ts";
import type { Incarnation } from "../../storage/storage.ts";
import type { ClusterRecord, Lineage, RecordUpdate } from "./record.ts";
import { LOG_TIME_VERSION, RECORD_VERSION } from "./version.ts";

/** A member whose incarnation the leader knows. Its versions are those it last reported to this node, or 0. */
export interface SeenMember {
  readonly id: NodeId;
  readonly incarnation: Incarnation;
  readonly version: number;
  readonly appVersion: number;
}

/**
 * Returns the update that the leader should propose, or null if the record is current.
 *
 * `members` omits members that have never connected. They hold no data yet, and waiting for them would leave a new
 * cluster without its features. If one turns out to be too old, it is refused until it is upgraded.
 */
export function planUpdate(
  record: ClusterRecord,
  members: readonly SeenMember[],
  newLineage: () => Lineage,
): RecordUpdate | null {
  const version = commonVersion(record, members);
  const appVersion = Math.min(...members.map((member) => member.appVersion));
  const unrecorded = members.filter(({ id }) => !record.incarnations.has(id));
  const hasRecord = version >= RECORD_VERSION;
  const update: RecordUpdate = {
    ...hasRecord && record.lineage.id === null ? { lineage: newLineage() } : {},
    ...raisesVersion(record, members) ? { version } : {},
    ...hasRecord && appVersion > record.appVersion ? { appVersion } : {},
    ...version >= LOG_TIME_VERSION && unrecorded.length > 0
      ? { incarnations: new Map(unrecorded.map(({ id, incarnation }) => [id, incarnation])) }
      : {},
  };
  return Object.keys(update).length === 0 ? null : update;
}

/** Whether the next update raises the cluster version. */
export function raisesVersion(record: ClusterRecord, members: readonly SeenMember[]): boolean {
  const version = commonVersion(record, members);
  return version >= RECORD_VERSION && version > record.version;
}

function commonVersion(record: ClusterRecord, members: readonly SeenMember[]): number {
  return Math.max(record.version, Math.min(...members.map((member) => member.version)));
}
