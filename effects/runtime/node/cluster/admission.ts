/**
 * Pure admission policy. Raft assumes that all nodes share one history and that none forgets a vote or an acknowledged
 * entry (§5.2). Wiped disks, old copies and partial restores break those assumptions, so such peers are refused.
 *
 * @module
 */
import type { NodeId } from "../../../../core/entry.ts";
import { type KnownPeer, knownPeer, type NodeMetadata, withPeer } from "./metadata.ts";
import { type Peer, type Profile, startsOf, versionOf } from "./profile.ts";

/** The local state that admission depends on. */
export interface LocalView {
  readonly id: NodeId;
  readonly metadata: NodeMetadata;
  /** The members in the applied configuration. */
  readonly members: readonly NodeId[];
  readonly applied: number;
  /** Whether this node has never had a log entry or a snapshot. */
  readonly isEmpty: boolean;
  /** The cluster version that a peer must support. */
  readonly minVersion: number;
  /** The application version that a peer must run. */
  readonly minAppVersion: number;
}

/** Why a peer is refused. The message is logged on both nodes. */
export interface Refusal {
  readonly type: "OtherHistory" | "Outdated" | "LostData" | "RolledBack" | "SelfRolledBack";
  readonly message: string;
}

/** The outcome of {@linkcode admit}. */
export interface Admission {
  readonly refusal: Refusal | null;
  /** The metadata to store, whether or not the peer is admitted. */
  readonly metadata: NodeMetadata;
}

const REPLACE_NODE_ADVICE = "Remove it from the cluster, then add it under a new id with an empty data directory.";

/** The refusal message for a node whose data directory was rolled back. */
export function rollbackMessage(id: NodeId): string {
  return `The data of node ${id} is older than it was: an old copy of its data directory was restored, or its disk ` +
    `lost synced writes. ${REPLACE_NODE_ADVICE}`;
}

/** Decides whether this node may exchange messages with `peer`. */
export function admit(local: LocalView, peer: Peer): Admission {
  const { metadata } = local;
  const { id, incarnation, profile, session = "" } = peer;
  const refusal = checkSelf(local) ?? checkHistory(local, peer) ?? checkVersions(local, peer);
  if (refusal !== null) return { refusal, metadata };

  const stored = metadata.peers.get(id);
  const recordedAt = profile?.isRecorded ? profile.applied : 0;
  // A member that was removed and added again while this node lagged proves it with a newer cluster record.
  if (stored && stored.incarnation !== incarnation && recordedAt <= Math.max(stored.asOf, local.applied)) {
    const message = `Node ${id} has lost its data, or a second node uses its id. ${REPLACE_NODE_ADVICE}`;
    return { refusal: { type: "LostData", message }, metadata };
  }
  const known = stored?.incarnation === incarnation ? stored : knownPeer(incarnation, local.applied);
  const remember = (changes: Partial<KnownPeer>): NodeMetadata =>
    stored || local.members.includes(id) ? withPeer(metadata, id, { ...known, ...changes }) : metadata;
  if (isRolledBack(known, peer)) {
    return { refusal: { type: "RolledBack", message: rollbackMessage(id) }, metadata: remember({ rolledBack: true }) };
  }
  const process = {
    session,
    starts: startsOf(peer),
    startToken: profile?.startTokens[0] ?? "",
    version: versionOf(peer),
    appVersion: profile?.appVersion ?? 0,
  };
  return {
    refusal: null,
    metadata: remember({ ...process, asOf: Math.max(known.asOf, recordedAt), rolledBack: false }),
  };
}

/** Learns from a peer's handshake, even a refused one, that a cluster exists or that this node was rolled back. */
export function observe({ isEmpty, metadata }: LocalView, { last = 0, profile }: Peer): NodeMetadata {
  const hasCluster = profile ? profile.applied > 0 || (!profile.isEmpty && profile.lineage.id !== null) : last > 0;
  return {
    ...metadata,
    sawCluster: metadata.sawCluster || (isEmpty && hasCluster),
    rolledBack: metadata.rolledBack || (profile !== undefined && profile.refusedToken === metadata.startTokens[0]),
  };
}

/** An empty node has no history to protect, so it takes the lineage of the peer that is about to supply its log. */
export function adoptLineage(local: LocalView, peer: Peer): NodeMetadata {
  const { metadata } = local;
  const { profile } = peer;
  if (!local.isEmpty || profile === undefined || profile.isEmpty) return metadata;
  if (metadata.lineage.id !== null && checkHistory(local, peer) === null) return metadata;
  return { ...metadata, lineage: profile.lineage, identifiedAt: profile.identifiedAt };
}

function checkSelf({ id, metadata }: LocalView): Refusal | null {
  return metadata.rolledBack ? { type: "SelfRolledBack", message: rollbackMessage(id) } : null;
}

type History = Pick<Profile, "lineage" | "identifiedAt" | "applied">;

function checkHistory({ applied, id, metadata }: LocalView, { id: peer, profile }: Peer): Refusal | null {
  if (profile === undefined || profile.isEmpty) return null;
  const own = { ...metadata, applied };
  if (isCompatibleHistory(own, profile) && isCompatibleHistory(profile, own)) return null;
  const [ours, theirs] = [own, profile].map(({ lineage }) => lineage.id ?? "not assigned yet");
  return {
    type: "OtherHistory",
    message: `Node ${peer} (cluster id ${theirs}) and node ${id} (cluster id ${ours}) have different histories: they ` +
      "were bootstrapped, restored or recovered separately. Keep the cluster with the right data, and add the other " +
      "nodes to it under new ids with empty data directories.",
  };
}

/** Whether `b` can belong to the history of `a`. It may lack the cluster id only if it has not applied that far. */
function isCompatibleHistory(a: History, b: History): boolean {
  if (a.lineage.origin !== b.lineage.origin) return false;
  if (a.lineage.id === null) return true;
  return b.lineage.id === null ? b.applied < a.identifiedAt : b.lineage.id === a.lineage.id;
}

function checkVersions({ minAppVersion, minVersion }: LocalView, peer: Peer): Refusal | null {
  const outdated = (what: string, actual: number, required: number): Refusal | null =>
    actual >= required ? null : {
      type: "Outdated",
      message: `Node ${peer.id} supports ${what} ${actual}, but the cluster requires ${required}. Upgrade the node.`,
    };
  // A custom transport may report neither version.
  return outdated("cluster version", peer.minor === undefined ? Infinity : versionOf(peer), minVersion) ??
    outdated("application version", peer.profile?.appVersion ?? Infinity, minAppVersion);
}

/** Whether the peer's data directory cannot descend from the one that was seen before. */
function isRolledBack(known: KnownPeer, peer: Peer): boolean {
  const { last = Infinity, profile, session } = peer;
  if (profile?.rolledBack) return true;
  const starts = startsOf(peer);
  // `last` dates from the start of the process, so it says nothing about entries that the same process acknowledged.
  if (starts === 0 || known.session === "" || session === known.session) return false;
  if (last < known.durableIndex) return true;
  // After a downgrade, the older version resumes its own start count.
  if (profile === undefined && known.startToken !== "") return known.rolledBack;
  if (starts <= known.starts) return true;
  const token = profile?.startTokens[starts - known.starts];
  return token === undefined || known.startToken === "" ? known.rolledBack : token !== known.startToken;
}
