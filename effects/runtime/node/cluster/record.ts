/**
 * The cluster record: the replicated facts about a cluster beyond its Raft configuration. Updates travel in the context
 * of configuration changes, and every snapshot includes the whole record.
 *
 * @module
 */
import type { ConfigurationIds } from "../../../../core/configuration.ts";
import type { NodeId } from "../../../../core/entry.ts";
import type { Address, Incarnation } from "../../storage/storage.ts";
import { BASE_VERSION, RECORD_VERSION } from "./version.ts";

/** Identifies one history of a log. Indexes and terms are comparable only within a lineage. */
export interface Lineage {
  /** The random cluster id, or null until the first leader has committed one. */
  readonly id: string | null;
  /** Identifies the backup or recovery that the history starts from. Empty if it starts from an empty log. */
  readonly origin: string;
  /** The first term after the latest restore or recovery, or 0 if there was none. */
  readonly epoch: number;
}

/** The record as of one log index. */
export interface ClusterRecord {
  readonly lineage: Lineage;
  /** The cluster version that every member supports. It never decreases. */
  readonly version: number;
  /** The application version that every member supports. It never decreases. */
  readonly appVersion: number;
  /** The peer address of each member. */
  readonly addresses: ReadonlyMap<NodeId, Address>;
  /** The data directory of each member that a leader has seen. */
  readonly incarnations: ReadonlyMap<NodeId, Incarnation>;
  /** Learners that any leader promotes once they have caught up. */
  readonly promised: ReadonlySet<NodeId>;
  /** Former members. Automatic id assignment skips them. */
  readonly removed: ReadonlySet<NodeId>;
}

/** Fields to merge into the record. `promised` applies only to the members listed in `addresses`. */
export type RecordUpdate = Partial<ClusterRecord>;

/** The record before the first log entry. */
export const EMPTY_RECORD: ClusterRecord = {
  lineage: { id: null, origin: "", epoch: 0 },
  version: BASE_VERSION,
  appVersion: 0,
  addresses: new Map(),
  incarnations: new Map(),
  promised: new Set(),
  removed: new Set(),
};

/** Returns the record after a change that carries `update` and results in `configuration`. */
export function updateRecord(
  record: ClusterRecord,
  { learners, voters, votersOutgoing }: ConfigurationIds,
  update: RecordUpdate,
): ClusterRecord {
  const members = new Set([...voters, ...votersOutgoing, ...learners]);
  const merge = <A>(old: ReadonlyMap<NodeId, A>, added: Iterable<[NodeId, A]> = []): ReadonlyMap<NodeId, A> =>
    new Map([...old, ...added].filter(([id]) => members.has(id)));
  const version = Math.max(record.version, update.version ?? 0);
  // Older nodes do not track removals, so tracking them before the upgrade would make replicas differ.
  const known = version < RECORD_VERSION
    ? []
    : [...record.removed, ...update.removed ?? [], ...record.addresses.keys()];
  const { lineage = record.lineage } = update;
  const isFixed = record.lineage.id !== null && lineage.origin === record.lineage.origin;
  return {
    lineage: isFixed ? record.lineage : lineage,
    version,
    appVersion: Math.max(record.appVersion, update.appVersion ?? 0),
    addresses: merge(record.addresses, update.addresses),
    incarnations: merge(record.incarnations, update.incarnations),
    promised: new Set(learners.filter((id) => (update.addresses?.has(id) ? update : record).promised?.has(id))),
    removed: new Set(known.filter((id) => !members.has(id))),
  };
}

/** A date before this means that the clock is not set. */
const EARLIEST_DATE = Date.UTC(2020, 0);

/**
 * The term at which a restored or recovered cluster resumes. Terms are fencing tokens, so it must exceed every term of
 * the lost history, including earlier restores of the same backup. Only the date can provide that: no cluster holds an
 * election every millisecond. If the clock is evidently wrong, a wide margin is used instead.
 */
export function firstTermOfEpoch(lastKnownTerm: number, date: number): number {
  return date > Math.max(lastKnownTerm, EARLIEST_DATE) ? date : lastKnownTerm + 1e9;
}
