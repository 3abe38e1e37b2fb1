// Pure policy for keeping the cluster record current: when a leader assigns the cluster id, raises the versions and
// records incarnations.
import type { NodeId } from "../../../../core/entry.ts";
import type { Lineage } from "../../../../core/forming/handshake.ts";
import type { Incarnation } from "../../storage/storage.ts";
import { MIN_RAISED_VERSION, TIE_BREAKER_APP_VERSION } from "./cluster_versions.ts";
import type { ClusterRecord, RecordUpdate } from "./cluster_record.ts";

/** A member whose incarnation the leader knows. Its versions are those it last reported to this node, or 0. */
export interface SeenMember {
  readonly id: NodeId;
  readonly incarnation: Incarnation;
  readonly version: number;
  readonly appVersion: number;
  /** What a connected member declares: its `expect` if it is ephemeral, and otherwise 0. */
  readonly ephemeralExpect?: number;
}

/** Whether a member's declaration differs from the record. */
export function isRedeclared(
  { ephemeral }: ClusterRecord,
  id: NodeId,
  declared: number | undefined,
): declared is number {
  return declared !== undefined && declared !== (ephemeral?.get(id) ?? 0);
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
  joiningAppVersions: readonly number[] = [],
): RecordUpdate | null {
  // A member that is down does not hold the version below the minimum, because this node would refuse it anyway.
  const version = Math.max(MIN_RAISED_VERSION, Math.min(...members.map((member) => member.version)));
  const appVersion = Math.min(...members.map((member) => member.appVersion), ...joiningAppVersions);
  const hasApplication = members.some((member) => member.appVersion !== TIE_BREAKER_APP_VERSION);
  const unrecorded = members.filter(({ id }) => !record.incarnations.has(id));
  const ephemeral = new Map(
    members.flatMap(({ ephemeralExpect: expect, id }) => isRedeclared(record, id, expect) ? [[id, expect]] : []),
  );
  const update: RecordUpdate = {
    ...ephemeral.size > 0 ? { ephemeral } : {},
    ...record.lineage.id === null ? { lineage: newLineage() } : {},
    ...version > record.version ? { version } : {},
    ...hasApplication && appVersion > record.appVersion ? { appVersion } : {},
    ...unrecorded.length > 0
      ? { incarnations: new Map(unrecorded.map(({ id, incarnation }) => [id, incarnation])) }
      : {},
  };
  return Object.keys(update).length === 0 ? null : update;
}
