// The cluster record: the replicated facts about a cluster beyond its Raft configuration. Updates travel in the context
// of configuration changes, and every snapshot includes the whole record.
//
// The system record `members` holds the configuration, the addresses and the remaining facts.
import type { ConfigurationIds } from "../../../../core/configuration.ts";
import type { NodeId } from "../../../../core/entry.ts";
import type { Lineage } from "../../../../core/forming/handshake.ts";
import type { Removed } from "../../../../core/forming/observation.ts";
import { wasMember } from "../../../../core/forming/view.ts";
import type { Switch } from "../../../../core/releases/rollout.ts";
import type { SqlSwitch } from "../../../machine/managed.ts";
import type { TableLimits } from "../../session/limits.ts";
import type { Address, Incarnation } from "../../storage/storage.ts";
import { BASE_VERSION, supports } from "./cluster_versions.ts";
import { baseInEpoch, MAX_COUNTED_TERM } from "./fences.ts";

/** The record as of one log index. */
export interface ClusterRecord {
  readonly lineage: Lineage;
  /** The cluster version that every member supports. It never decreases. */
  readonly version: number;
  /** The application version that every member supports. It never decreases. */
  readonly appVersion: number;
  /** The version of a machine of `defineMachine` that applies the next command, once there is one. */
  readonly machineVersion?: number;
  /** Set if the cluster has begun with an exact copy of its machine's `initial`. Only its first update may set this. */
  readonly hasExactInitial?: boolean;
  /** A date in Unix milliseconds, from which the fences of `whileLeader` count (`fences.ts`). */
  readonly fenceBase?: number;
  /** The limits of the session table. Until a leader has recorded its own, each node uses its option `sessions`. */
  readonly sessionLimits?: TableLimits;
  /** The peer address of each member. */
  readonly addresses: ReadonlyMap<NodeId, Address>;
  /** The data directory of each member that a leader has seen. */
  readonly incarnations: ReadonlyMap<NodeId, Incarnation>;
  /** Learners that any leader promotes once they have caught up. */
  readonly promised: ReadonlySet<NodeId>;
  /** Former members that were not ephemeral. Automatic id assignment skips them. */
  readonly removed: ReadonlySet<NodeId>;
  /** The `expect` of each ephemeral member, if there is one. In an update, 0 makes a member permanent. */
  readonly ephemeral?: ReadonlyMap<NodeId, number>;
  /** The highest id of a former ephemeral member, if there is one. Every deploy adds some, so they are not listed. */
  readonly removedUpTo?: NodeId;
}

export function removedIn({ removed, removedUpTo = 0 }: ClusterRecord): Removed {
  return { ids: removed, upTo: removedUpTo };
}

export function isFormerMember(record: ClusterRecord, id: NodeId): boolean {
  return !record.addresses.has(id) && wasMember(removedIn(record), id);
}

/** Fields to merge into the record. `promised` applies only to the members listed in `addresses`. */
export interface RecordUpdate extends Partial<ClusterRecord> {
  /** Sets `machineVersion`, unless that is already as high. */
  readonly machineSwitch?: MachineSwitch;
}

export interface MachineSwitch extends Switch, SqlSwitch {
  /** The log time that `migrate` gets. */
  readonly time: number;
}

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
  { learners, learnersNext, voters, votersOutgoing }: ConfigurationIds,
  update: RecordUpdate,
): ClusterRecord {
  const members = new Set([...voters, ...votersOutgoing, ...learners]);
  const version = Math.max(record.version, update.version ?? 0);
  const isPromised = (id: NodeId): boolean => (update.addresses?.has(id) ? update : record).promised?.has(id) ?? false;
  return {
    lineage: lineageAfter(record.lineage, update.lineage),
    version,
    appVersion: Math.max(record.appVersion, update.appVersion ?? 0),
    addresses: mergeForMembers(members, record.addresses, update.addresses),
    incarnations: mergeForMembers(members, record.incarnations, update.incarnations),
    promised: new Set([...learners, ...learnersNext].filter(isPromised)),
    // Older nodes do not track removals, so tracking them before the upgrade would make replicas differ.
    removed: supports(version, "record") ? removedAfter(members, record, update) : new Set(),
    ...optionalFieldsAfter(members, record, update),
  };
}

/** A cluster keeps its first id. Only a restore or a recovery, which changes the origin, gives it another one. */
function lineageAfter(current: Lineage, updated: Lineage = current): Lineage {
  return current.id !== null && updated.origin === current.origin ? current : updated;
}

/** Adds the new values, and drops those of former members. */
function mergeForMembers<A>(
  members: ReadonlySet<NodeId>,
  old: Iterable<[NodeId, A]> = [],
  added: Iterable<[NodeId, A]> = [],
): ReadonlyMap<NodeId, A> {
  return new Map([...old, ...added].filter(([id]) => members.has(id)));
}

function removedAfter(members: ReadonlySet<NodeId>, record: ClusterRecord, update: RecordUpdate): ReadonlySet<NodeId> {
  const everMembers = [...record.removed, ...update.removed ?? [], ...record.addresses.keys()];
  return new Set(everMembers.filter((id) => !members.has(id) && !record.ephemeral?.has(id)));
}

/** A field without a value is left out, because replicas compare their encoded records, and older releases lack the field. */
function optionalFieldsAfter(
  members: ReadonlySet<NodeId>,
  record: ClusterRecord,
  update: RecordUpdate,
): Partial<ClusterRecord> {
  const expects = mergeForMembers(members, record.ephemeral, update.ephemeral);
  const ephemeral = new Map([...expects].filter(([, expect]) => expect > 0));
  const removedEphemeral = [...record.ephemeral?.keys() ?? []].filter((id) => !members.has(id));
  const removedUpTo = Math.max(record.removedUpTo ?? 0, ...removedEphemeral);
  const machineVersion = Math.max(record.machineVersion ?? 0, update.machineSwitch?.to ?? 0);
  const { hasExactInitial = record.hasExactInitial, sessionLimits = record.sessionLimits } = update;
  const fenceBase = fenceBaseAfter(record, update);
  return {
    ...machineVersion > 0 && { machineVersion },
    ...ephemeral.size > 0 && { ephemeral },
    ...removedUpTo > 0 && { removedUpTo },
    ...hasExactInitial && { hasExactInitial },
    ...fenceBase !== undefined && { fenceBase },
    ...sessionLimits !== undefined && { sessionLimits },
  };
}

function fenceBaseAfter({ fenceBase, lineage, version }: ClusterRecord, update: RecordUpdate): number | undefined {
  if (fenceBase === undefined || !supports(version, "risingFenceBase")) return fenceBase ?? update.fenceBase;
  const { epoch } = lineageAfter(lineage, update.lineage);
  const isFirstDate = lineage.epoch <= MAX_COUNTED_TERM && epoch > MAX_COUNTED_TERM;
  return Math.max(isFirstDate ? baseInEpoch(fenceBase, epoch) : fenceBase, update.fenceBase ?? 0);
}

/** A date before this means that the clock is not set. */
export const EARLIEST_DATE: number = Date.UTC(2020, 0);

/** Far more elections than any lost history can have had. */
const TERM_MARGIN = 1e9;

/**
 * The term at which a restored or recovered cluster resumes. Terms are fencing tokens, so it must exceed every term of
 * the lost history, including earlier restores of the same backup. Only the date can provide that: no cluster holds an
 * election every millisecond. If the clock is evidently wrong, a wide margin is used instead.
 */
export function firstTermOfEpoch(lastKnownTerm: number, date: number): number {
  return date > Math.max(lastKnownTerm, EARLIEST_DATE) ? date : lastKnownTerm + TERM_MARGIN;
}
