/**
 * A node's durable, unreplicated knowledge of itself and its peers. Admission depends on it before the log has been
 * replayed, so it is stored beside the log, as one JSON row in the storage's peer table.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import * as t from "io-ts";
import type { NodeId } from "../../../../core/entry.ts";
import { Problem } from "../../problem.ts";
import type { Found, Incarnation, OpenStorage } from "../../storage/storage.ts";
import { legacyStartCount, readLegacyMetadata } from "./legacy.ts";
import { type ClusterRecord, EMPTY_RECORD, type Lineage } from "./record.ts";
import { byNode, LINEAGE, NATURAL, parseJson } from "./record_codec.ts";

/** What a node last saw of a member's data directory. */
export interface KnownPeer {
  readonly incarnation: Incarnation;
  /** A log index at which the member had this incarnation. Replaying earlier records must not replace it. */
  readonly asOf: number;
  /** The session name of the last admitted process, or empty if there was none. */
  readonly session: string;
  /** The start count of that process. */
  readonly starts: number;
  /** The start token of that process. Empty for versions without start tokens. */
  readonly startToken: string;
  /** The cluster version that the process supported, or 0 if there was none. */
  readonly version: number;
  /** The application version of that process. */
  readonly appVersion: number;
  /** The highest index known to be committed and durable on the member. */
  readonly durableIndex: number;
  /** Whether the member was refused for a rollback and has not been admitted since. */
  readonly rolledBack: boolean;
}

/** The metadata of one data directory. */
export interface NodeMetadata {
  /** The incarnation announced during discovery, before the node has an id. */
  readonly incarnation: Incarnation | null;
  /** The cluster name for handshakes, if an older version changed it during a recovery. */
  readonly name: string | null;
  readonly lineage: Lineage;
  /** Every node of this lineage that has applied this index knows the cluster id. */
  readonly identifiedAt: number;
  /** The highest cluster version applied so far. */
  readonly version: number;
  /** The highest application version applied so far. */
  readonly appVersion: number;
  /** Whether a peer answered for an existing cluster while this node's log was empty. */
  readonly sawCluster: boolean;
  /** Whether this data directory is known to have lost acknowledged writes. */
  readonly rolledBack: boolean;
  /** How often the node has started. */
  readonly starts: number;
  /** One random token per recent start, newest first. An old copy of the directory lacks the later ones. */
  readonly startTokens: readonly string[];
  /** The numbers of the recent starts that followed a crash. */
  readonly crashes: readonly number[];
  /** The time of the last graceful shutdown, in Unix milliseconds. */
  readonly stoppedAt: number | null;
  /** The longest election timeout, in milliseconds, for which the node may still owe a leader not to vote. */
  readonly electionMs: number;
  readonly peers: ReadonlyMap<NodeId, KnownPeer>;
}

const METADATA_KEY = Number.MAX_SAFE_INTEGER;
const MAX_RECENT_STARTS = 16;

const METADATA: t.Type<NodeMetadata, unknown> = t.type({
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
  peers: byNode<KnownPeer>(t.type({
    incarnation: t.string,
    asOf: NATURAL,
    session: t.string,
    starts: NATURAL,
    startToken: t.string,
    version: NATURAL,
    appVersion: NATURAL,
    durableIndex: NATURAL,
    rolledBack: t.boolean,
  })),
});

/** A member of which only the incarnation is known. */
export function knownPeer(incarnation: Incarnation, asOf: number): KnownPeer {
  return {
    incarnation,
    asOf,
    session: "",
    starts: 0,
    startToken: "",
    version: 0,
    appVersion: 0,
    durableIndex: 0,
    rolledBack: false,
  };
}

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
