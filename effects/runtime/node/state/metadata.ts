// A node's durable, unreplicated knowledge of itself and its peers. Admission depends on it before the log has been
// replayed, so it is stored beside the log, as one JSON row in the storage's peer table.
import * as O from "fp-ts/lib/Option.js";
import * as t from "io-ts";
import type { NodeId } from "../../../../core/entry.ts";
import { type KnownPeer, knownPeer, type Remembered } from "../../../../core/forming/handshake.ts";
import type { GaveWay, Stored } from "../../../../core/forming/state.ts";
import { Problem } from "../../../base/problem.ts";
import type { Address, Found, Incarnation, OpenStorage } from "../../storage/storage.ts";
import { type ClusterRecord, EMPTY_RECORD } from "./cluster_record.ts";
import { legacyStartCount, readLegacyMetadata } from "./legacy_records.ts";
import { byNode, LINEAGE, NATURAL, parseJson } from "./record_codec.ts";

/** The metadata of one data directory. */
export interface NodeMetadata extends Remembered, Pick<Stored, "minTerm" | "unconfirmed"> {
  /** The incarnation announced during discovery, before the node has an id. */
  readonly incarnation: Incarnation | null;
  /** The cluster name for handshakes, if an older version changed it during a recovery. */
  readonly name: string | null;
  /** The highest cluster version applied so far. */
  readonly version: number;
  /** The highest application version applied so far. */
  readonly appVersion: number;
  /** Whether a peer answered for an existing cluster while this node's log was empty. */
  readonly sawCluster: boolean;
  /**
   * The index of the last snapshot that the node took from a peer, or 0 if its state has been confirmed since (see
   * `replica_check.ts`). Undefined if an older release has run, which did not record that.
   */
  readonly copiedAt?: number;
  /** How often the node has started. */
  readonly starts: number;
  /** The numbers of the recent starts that followed a crash. */
  readonly crashes: readonly number[];
  /** The time of the last graceful shutdown, in Unix milliseconds. */
  readonly stoppedAt: number | null;
  /** The longest election timeout, in milliseconds, for which the node may still owe a leader not to vote. */
  readonly electionMs: number;
  /** The number of a start during which no leader can rely on a promise of this node. Later starts make it meaningless. */
  readonly unpromisedStart?: number;
  /** The recent runs of the job that ended with a process of this directory (see `lost_runs.ts`). */
  readonly lostRuns?: {
    readonly runs: readonly { readonly term: number; readonly date: number }[];
    readonly sinceTerm: number;
  };
  /**
   * Set once the cluster `clusterId` has given way to another one. The node does not start in that cluster again. The
   * field `superseded` of older releases is ignored, because they also stopped clusters that held writes.
   */
  readonly gaveWay?: GaveWay;
  /** Addresses of the cluster that this node must join. */
  readonly contacts?: readonly Address[];
  /** Whether an ephemeral member has run long enough that the majority may depend on it. */
  readonly isEstablished?: boolean;
  /** Set while the process with the number `start` runs the `migrate` with this `fingerprint` (see `trials.ts`). */
  readonly trial?: { readonly start: number; readonly fingerprint: string };
  /** The latest switch of the machine's version that this node has applied. */
  readonly lastSwitch?: { readonly to: number; readonly index: number };
  /** The files have nothing that was deleted up to this index (`erasure/eraser.ts`). */
  readonly erased?: number;
  /** The log indexes of the commands on which this node has given up (see `runaways.ts`). */
  readonly abandoned?: readonly number[];
  /** The absolute path of the backup from which this directory was restored. */
  readonly backupPath?: string;
  /** Set while the state of a machine without marks may be wrong. With `donors`, those have outvoted it. */
  readonly doubt?: { readonly clusterId: string; readonly donors: readonly NodeId[] };
  /** `stored_marks.ts` decodes them separately, so that a damaged mark does not make the metadata malformed. */
  readonly marks?: unknown;
}

/** The node's decision to give way, while it is in force. A recovery gives the cluster a new id, which lifts it. */
export function gaveWayIn({ gaveWay, lineage }: NodeMetadata): GaveWay | undefined {
  return gaveWay?.clusterId === (lineage.id ?? "") ? gaveWay : undefined;
}

/** The stored doubt. A recovery gives the cluster a new id, and so declares the survivor's state to be right. */
export function doubtIn({ doubt, lineage }: NodeMetadata): NodeMetadata["doubt"] {
  return doubt?.clusterId === (lineage.id ?? "") ? doubt : undefined;
}

/** Null for `donors` ends the doubt. */
export function withDoubt(metadata: NodeMetadata, donors: readonly NodeId[] | null): NodeMetadata {
  return { ...metadata, doubt: donors === null ? undefined : { clusterId: metadata.lineage.id ?? "", donors } };
}

const METADATA_KEY = Number.MAX_SAFE_INTEGER;
const MAX_RECENT_STARTS = 16;

const METADATA: t.Type<NodeMetadata, unknown> = t.intersection([
  t.type({
    incarnation: t.union([t.string, t.null]),
    name: t.union([t.string, t.null]),
    lineage: LINEAGE,
    identifiedAt: NATURAL,
    version: NATURAL,
    appVersion: NATURAL,
    sawCluster: t.boolean,
    rolledBack: t.boolean,
    starts: NATURAL,
    startTokens: t.readonlyArray(t.string),
    crashes: t.readonlyArray(t.number),
    stoppedAt: t.union([t.number, t.null]),
    electionMs: t.number,
    peers: byNode<KnownPeer>(t.intersection([
      t.type({
        incarnation: t.string,
        asOf: NATURAL,
        session: t.string,
        starts: NATURAL,
        startToken: t.string,
        version: NATURAL,
        appVersion: NATURAL,
        durableIndex: NATURAL,
        rolledBack: t.boolean,
      }),
      t.partial({ ephemeralExpect: NATURAL, hasPassed: t.boolean }),
    ])),
  }),
  t.partial({
    abandoned: t.readonlyArray(NATURAL),
    backupPath: t.string,
    erased: NATURAL,
    lastSwitch: t.type({ to: NATURAL, index: NATURAL }),
    trial: t.type({ start: NATURAL, fingerprint: t.string }),
    marks: t.unknown,
    doubt: t.type({ clusterId: t.string, donors: t.readonlyArray(NATURAL) }),
    copiedAt: NATURAL,
    isEstablished: t.boolean,
    unpromisedStart: NATURAL,
    lostRuns: t.type({ runs: t.readonlyArray(t.type({ term: t.number, date: t.number })), sinceTerm: t.number }),
    foundedAt: t.number,
    contacts: t.readonlyArray(t.string),
    minTerm: NATURAL,
    unconfirmed: t.readonlyArray(
      t.type({ cluster: t.string, addresses: t.readonlyArray(t.string), unrelatedMs: t.number }),
    ),
    gaveWay: t.intersection([
      t.type({ clusterId: t.string, message: t.string }),
      t.partial({ isGrowth: t.boolean, hadTerms: t.boolean, acknowledged: NATURAL, successor: t.string }),
    ]),
  }),
]);

/** Reads the metadata, or derives it for a directory that is new or was written by an older version. */
export function loadMetadata(found: Pick<Found, "hardState" | "identity" | "peers">): NodeMetadata {
  const legacy = readLegacyMetadata(found.peers, O.toUndefined(found.identity)?.id ?? 0);
  const json = found.peers.get(METADATA_KEY);
  if (json !== undefined) {
    const stored = parseJson(METADATA, json);
    if (stored === undefined) throw new Problem("The node metadata in the data directory is malformed.");
    if (legacy.starts <= stored.starts) return stored;
    // An older release has run since, and peers saw its start count. Peers find tokens by position, hence the padding.
    const padding = new Array<string>(Math.min(legacy.starts - stored.starts, MAX_RECENT_STARTS)).fill("");
    return { ...stored, starts: legacy.starts, startTokens: [...padding, ...stored.startTokens] };
  }
  const commit = O.toUndefined(found.hardState)?.commit ?? 0;
  return {
    ...legacy,
    incarnation: null,
    lineage: EMPTY_RECORD.lineage,
    identifiedAt: 0,
    version: EMPTY_RECORD.version,
    appVersion: EMPTY_RECORD.appVersion,
    sawCluster: false,
    rolledBack: false,
    copiedAt: commit === 0 ? 0 : undefined,
    startTokens: [],
    electionMs: 0,
    peers: new Map(legacy.peers.map(({ id, incarnation, session }) => [
      id,
      { ...knownPeer(incarnation, commit), session, starts: legacyStartCount(session) },
    ])),
  };
}

/** The stored form of the metadata. */
export function encodeMetadata(metadata: NodeMetadata): string {
  return JSON.stringify(METADATA.encode(metadata));
}

/** Writes the metadata. It is durable after the next sync. */
export function saveMetadata(storage: Pick<OpenStorage, "rememberPeer">, metadata: NodeMetadata): void {
  storage.rememberPeer(METADATA_KEY, O.some(encodeMetadata(metadata)));
}

/** Merges in what forming stores. */
export function withStored(metadata: NodeMetadata, stored: Stored): NodeMetadata {
  return { ...metadata, ...stored, incarnation: stored.incarnation ?? metadata.incarnation };
}

/** The peer table of a new data directory that holds only `stored`. */
export function peerTableWith(stored: Stored): readonly (readonly [NodeId, string])[] {
  const empty = loadMetadata({ hardState: O.none, identity: O.none, peers: new Map() });
  return [[METADATA_KEY, encodeMetadata(withStored(empty, stored))]];
}

/** Records a start. The result must be durable before any handshake, or a crash would look like a rollback. */
export function withStart(metadata: NodeMetadata, token: string, wasClosed: boolean): NodeMetadata {
  const starts = metadata.starts + 1;
  return {
    ...metadata,
    starts,
    startTokens: [token, ...metadata.startTokens].slice(0, MAX_RECENT_STARTS),
    crashes: [...metadata.crashes, ...wasClosed ? [] : [starts]].filter((start) => start > starts - MAX_RECENT_STARTS),
    stoppedAt: wasClosed ? metadata.stoppedAt : null,
  };
}

/** Replaces what is known of one member. */
export function withPeer(metadata: NodeMetadata, id: NodeId, peer: KnownPeer): NodeMetadata {
  return { ...metadata, peers: new Map(metadata.peers).set(id, peer) };
}

/**
 * Merges in the cluster record as of index `applied`. A node that replays its log passes through outdated records, so
 * those must not undo newer knowledge.
 */
export function withRecord(metadata: NodeMetadata, record: ClusterRecord, applied: number): NodeMetadata {
  const isCurrent = ([id, { asOf, incarnation }]: [NodeId, KnownPeer]): boolean =>
    asOf >= applied || (record.addresses.has(id) && (record.incarnations.get(id) ?? incarnation) === incarnation);
  const peers = new Map([...metadata.peers].filter(isCurrent));
  for (const [id, incarnation] of record.incarnations) {
    if (!peers.has(id)) peers.set(id, knownPeer(incarnation, applied));
  }
  const { lineage } = record;
  const isNewId = lineage.id !== null && lineage.id !== metadata.lineage.id &&
    lineage.origin === metadata.lineage.origin;
  return {
    ...metadata,
    ...isNewId ? { lineage, identifiedAt: applied } : {},
    version: Math.max(metadata.version, record.version),
    appVersion: Math.max(metadata.appVersion, record.appVersion),
    peers,
  };
}
