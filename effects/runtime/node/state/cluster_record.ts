// The cluster record: the replicated facts about a cluster beyond its Raft configuration. Updates travel in the context
// of configuration changes, and every snapshot includes the whole record.
//
// From cluster version 3, the context is an empty list and a JSON string: the lineage (id, origin, epoch), versions,
// addresses, incarnations, pending promotions and removed ids. Before that, it is a list of numbers and strings:
//
// ```text
// id          the node's peer address
// 2^40 + id   empty: promote this learner once it has caught up
// 2^41 + id   the identity of the node's data directory
// ```
//
// The system record `members` holds the configuration, the addresses and the remaining facts.
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import type { Change, ConfChange } from "../../../../core/conf_change.ts";
import type { ConfigurationIds } from "../../../../core/configuration.ts";
import type { Bytes, NodeId } from "../../../../core/entry.ts";
import type { Lineage } from "../../../../core/forming/handshake.ts";
import type { Removed } from "../../../../core/forming/observation.ts";
import { wasMember } from "../../../../core/forming/view.ts";
import type { Switch } from "../../../../core/releases/rollout.ts";
import { isInstance } from "../../../base/realm.ts";
import type { TableLimits } from "../../session/sessions.ts";
import type { Address, Incarnation } from "../../storage/storage.ts";
import { readAddresses, writeAddresses } from "../../../wire/configuration.ts";
import { decode, type Reader } from "../../../wire/reader.ts";
import { Writer } from "../../../wire/writer.ts";

// ---- Versions ----
// Cluster versions. A cluster uses a feature only after every member supports it, and from then on refuses nodes that
// do not. This is what makes rolling upgrades safe.

/** The original log format. */
export const BASE_VERSION = 1;

/** Every release that this one works with supports this cluster version. It is that of 0.16.0. */
export const MIN_PEER_VERSION = 9;

/** A leader of 0.16.0 raises its cluster at least to this version. No command is proposed before that. */
export const MIN_LOGGED_VERSION = 8;

/**
 * The cluster version that introduced each feature. Anything new in the log or between peers needs a row here, and its
 * tests in tests/compat/features. The rows up to `MIN_LOGGED_VERSION` decide only what stored entries mean, because a replay
 * passes through the earlier versions.
 */
export const FEATURE_VERSIONS = {
  /** The cluster record, with its cluster id, application version and removed members. */
  record: 3,
  /** Replicas have the same digest at the same index. */
  integrityChecks: 3,
  /** The ephemeral members in the cluster record. */
  ephemeralMembers: 7,
  /** Voters that await their next promotion after a joint change. */
  presence: 8,
  /** The version of a machine of `defineMachine` in the cluster record. */
  machineVersions: 9,
  /** The named fields of an array in the commands and snapshots of the default codec. */
  arrayFields: 10,
  /** The exact copy of a machine's `initial` in a new cluster. */
  exactInitial: 10,
  /** The base of the fences of `whileLeader` in the record of a new cluster. */
  fenceBase: 10,
  /** The limits of the session table in the cluster record. */
  sessionLimits: 10,
  /** The notes with which peers compare their replies. A peer that supports this version gets them in any cluster. */
  replyNotes: 10,
} as const;

/** Something in the log or between peers that an older release cannot read, or would apply differently. */
export type Feature = keyof typeof FEATURE_VERSIONS;

/** The highest cluster version that this build supports. */
export const SUPPORTED_VERSION: number = Math.max(...Object.values(FEATURE_VERSIONS));

/** Whether `version` includes `feature`. An unknown version includes nothing. */
export function supports(version: number | undefined, feature: Feature): boolean {
  return version !== undefined && version >= FEATURE_VERSIONS[feature];
}

/**
 * The `appVersion` of a tie-breaker, which runs no application. It is never the lowest, so under a leader of any release
 * a tie-breaker holds back no rollout and is never refused as outdated.
 */
export const TIE_BREAKER_APP_VERSION = Number.MAX_SAFE_INTEGER;

// ---- The record ----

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
  /** The date of the founding in Unix milliseconds, from which the fences of `whileLeader` count (`fences.ts`). */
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

export interface MachineSwitch extends Switch {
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
  const merge = <A>(old: ReadonlyMap<NodeId, A>, added: Iterable<[NodeId, A]> = []): ReadonlyMap<NodeId, A> =>
    new Map([...old, ...added].filter(([id]) => members.has(id)));
  const version = Math.max(record.version, update.version ?? 0);
  // Older nodes do not track removals, so tracking them before the upgrade would make replicas differ.
  const known = !supports(version, "record")
    ? []
    : [...record.removed, ...update.removed ?? [], ...record.addresses.keys()];
  const { lineage = record.lineage } = update;
  const isFixed = record.lineage.id !== null && lineage.origin === record.lineage.origin;
  const wasEphemeral = record.ephemeral ?? new Map<NodeId, number>();
  const ephemeral = new Map([...merge(wasEphemeral, update.ephemeral)].filter(([, expect]) => expect > 0));
  const removedUpTo = Math.max(record.removedUpTo ?? 0, ...[...wasEphemeral.keys()].filter((id) => !members.has(id)));
  const machineVersion = Math.max(record.machineVersion ?? 0, update.machineSwitch?.to ?? 0);
  const { hasExactInitial = record.hasExactInitial, sessionLimits = record.sessionLimits } = update;
  const fenceBase = record.fenceBase ?? update.fenceBase;
  return {
    lineage: isFixed ? record.lineage : lineage,
    version,
    appVersion: Math.max(record.appVersion, update.appVersion ?? 0),
    addresses: merge(record.addresses, update.addresses),
    incarnations: merge(record.incarnations, update.incarnations),
    promised: new Set(
      [...learners, ...learnersNext].filter((id) => (update.addresses?.has(id) ? update : record).promised?.has(id)),
    ),
    removed: new Set(known.filter((id) => !members.has(id) && !wasEphemeral.has(id))),
    // Replicas compare their encoded records, and older releases do not have these fields.
    ...machineVersion > 0 && { machineVersion },
    ...ephemeral.size > 0 && { ephemeral },
    ...removedUpTo > 0 && { removedUpTo },
    ...hasExactInitial && { hasExactInitial },
    ...fenceBase !== undefined && { fenceBase },
    ...sessionLimits !== undefined && { sessionLimits },
  };
}

/** A date before this means that the clock is not set. */
export const EARLIEST_DATE: number = Date.UTC(2020, 0);

/**
 * The term at which a restored or recovered cluster resumes. Terms are fencing tokens, so it must exceed every term of
 * the lost history, including earlier restores of the same backup. Only the date can provide that: no cluster holds an
 * election every millisecond. If the clock is evidently wrong, a wide margin is used instead.
 */
export function firstTermOfEpoch(lastKnownTerm: number, date: number): number {
  return date > Math.max(lastKnownTerm, EARLIEST_DATE) ? date : lastKnownTerm + 1e9;
}

// ---- Updates ----
// Pure policy for keeping the cluster record current: when a leader assigns the cluster id, raises the versions and
// records incarnations.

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
  const version = Math.max(MIN_PEER_VERSION, Math.min(...members.map((member) => member.version)));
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

// ---- Encoding ----
// Encodes the cluster record and its updates.
//
// ```text
// update   legacy list                   before cluster version 3
//          empty legacy list · JSON      from cluster version 3 on
// ```

/** A non-negative safe integer. */
export const NATURAL: t.Type<number> = t.refinement(t.number, (n) => Number.isSafeInteger(n) && n >= 0);

/** The JSON form of a lineage. */
export const LINEAGE: t.Type<Lineage> = t.type({ id: t.union([t.string, t.null]), origin: t.string, epoch: NATURAL });

/** A map keyed by node id, as a JSON array of pairs. */
export function byNode<A>(value: t.Type<A, unknown>): t.Type<ReadonlyMap<number, A>, unknown> {
  const pairs = t.array(t.tuple([NATURAL, value]));
  return new t.Type<ReadonlyMap<number, A>, unknown>(
    "map",
    (input): input is ReadonlyMap<number, A> => isInstance(input, Map),
    (input, context) => E.map((entries: [number, A][]) => new Map(entries))(pairs.validate(input, context)),
    (map) => pairs.encode([...map]),
  );
}

const NODE_SET = new t.Type<ReadonlySet<number>, unknown>(
  "set",
  (input): input is ReadonlySet<number> => isInstance(input, Set),
  (input, context) => E.map((ids: number[]) => new Set(ids))(t.array(NATURAL).validate(input, context)),
  (set) => [...set],
);

const UPDATE: t.Type<RecordUpdate, unknown> = t.partial({
  lineage: LINEAGE,
  version: NATURAL,
  appVersion: NATURAL,
  machineVersion: NATURAL,
  machineSwitch: t.type({ from: NATURAL, to: NATURAL, time: NATURAL }),
  addresses: byNode(t.string),
  incarnations: byNode(t.string),
  promised: NODE_SET,
  removed: NODE_SET,
  ephemeral: byNode(NATURAL),
  removedUpTo: NATURAL,
  hasExactInitial: t.boolean,
  fenceBase: NATURAL,
  sessionLimits: t.type({ entries: NATURAL, sessions: NATURAL, max: NATURAL }),
});

/** Parses and validates JSON; undefined if it is malformed. Unknown fields are allowed, for later versions. */
export function parseJson<A>(type: t.Type<A, unknown>, json: string): A | undefined {
  const parsed = E.flatMap(E.tryCatch((): unknown => JSON.parse(json), String), type.decode);
  return E.isRight(parsed) ? parsed.right : undefined;
}

export function writeUpdate(writer: Writer, update: RecordUpdate): void {
  writeAddresses(writer, new Map());
  writer.string(JSON.stringify(UPDATE.encode(update)));
}

/** Reads an update in either form. */
export function readUpdate(reader: Reader): RecordUpdate {
  const legacy = readLegacyUpdate(reader);
  if (reader.rest === 0) return legacy;
  const update = parseJson(UPDATE, reader.string());
  if (update === undefined) throw reader.failure("malformed cluster record");
  return update;
}

/** Builds a configuration change that carries `update`. */
export function memberChange(changes: readonly Change[], update: RecordUpdate): ConfChange {
  const writer = new Writer();
  writeUpdate(writer, update);
  return { transition: "auto", changes, context: writer.copy() };
}

/** The record update in the context of a configuration change. Empty if the context holds something else. */
export function recordUpdateIn(context: Bytes): RecordUpdate {
  const update = decode(context, readUpdate);
  return E.isRight(update) ? update.right : {};
}

// ---- Encodings of older releases ----
// The encodings that preceded the cluster record, which packed extra facts into node ids and session names. They are
// needed only to open old data.

// Offsets added to a node id in a replicated address list.
const PROMISED = 2 ** 40;
const INCARNATION = 2 ** 41;

// Keys in the storage's peer table. The last two are offsets added to a node id.
const CLUSTER_NAME = 0;
const SESSION = 2 ** 40;
const STOPPED_AT = 2 ** 41;

/** Reads an address list. A real id can exceed the offsets, so the form of the value decides what it means. */
function readLegacyUpdate(reader: Reader): RecordUpdate {
  const addresses = new Map<NodeId, string>();
  const incarnations = new Map<NodeId, string>();
  const promised = new Set<NodeId>();
  for (const [key, value] of readAddresses(reader)) {
    if (key > PROMISED && value === "") promised.add(key - PROMISED);
    else if (key > INCARNATION && /^[0-9a-f]+$/.test(value)) incarnations.set(key - INCARNATION, value);
    else addresses.set(key, value);
  }
  return { addresses, promised, incarnations };
}

/** The start count in an old node's session name (seven zeros, five hex digits, four others), or 0 if it has none. */
export function legacyStartCount(session: string): number {
  return session.startsWith("0000000") ? parseInt(session.slice(7, -4), 16) : 0;
}

/** Old versions replaced the second half of the cluster name on recovery. Returns whether the first halves match. */
export function isRelatedName(a: string, b: string): boolean {
  return a.slice(0, 8) === b.slice(0, 8);
}

/** The contents of an old peer table. */
export interface LegacyMetadata {
  readonly name: string | null;
  readonly starts: number;
  readonly crashes: readonly number[];
  readonly stoppedAt: number | null;
  readonly peers: readonly { readonly id: NodeId; readonly incarnation: string; readonly session: string }[];
}

/** Unpacks the peer table of node `self`. */
export function readLegacyMetadata(table: ReadonlyMap<NodeId, string>, self: NodeId): LegacyMetadata {
  const own = table.get(SESSION + self) ?? "";
  const starts = legacyStartCount(own);
  const crashBits = starts === 0 ? 0 : parseInt(own.slice(-4), 16);
  const stoppedAt = table.get(STOPPED_AT + self);
  return {
    name: table.get(CLUSTER_NAME) ?? null,
    starts,
    crashes: Array.from({ length: 16 }, (_, i) => 15 - i).filter((i) => (crashBits >> i) & 1).map((i) => starts - i),
    stoppedAt: stoppedAt === undefined ? null : parseInt(stoppedAt, 16),
    peers: [...table]
      .filter(([key, value]) => key !== CLUSTER_NAME && (key < SESSION || !value.startsWith("00000")))
      .map(([id, incarnation]) => ({ id, incarnation, session: table.get(SESSION + id) ?? "" })),
  };
}
