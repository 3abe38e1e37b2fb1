// Whether a node may exchange messages with a peer, and what a handshake reveals about the node itself.
//
// Raft assumes that all nodes share one history and that none forgets a vote or an acknowledged entry (§5.2). Wiped
// disks, old copies and partial restores break those assumptions, so such peers are refused. These rules have no state
// besides what is stored, and the shell reports their findings to `stepForming`.
//
// docs/maintainers/forming.md defines the terms, except for these:
// - A *lineage* identifies one history of a log. A restore or a recovery begins a new one.
// - A peer's *profile* is what it reports about itself in the handshake. An outdated peer sends none.
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../entry.ts";
import { O, pipe } from "../fp_ts.ts";
import { type Handshake, type KnownPeer, knownPeer, type Profile, type Remembered } from "./handshake.ts";
import type { VersionGap } from "./reasons.ts";
import { versionGap } from "./versions.ts";

/** The local state that admission depends on. */
export interface LocalView {
  readonly id: NodeId;
  /** The cluster name. */
  readonly name: string;
  readonly metadata: Remembered;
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

/** `node` has the problem, and may be either end. */
export type Refusal =
  | { readonly code: "LostData" | "RolledBack"; readonly node: NodeId }
  | { readonly code: "Outdated"; readonly node: NodeId; readonly gap: VersionGap }
  | {
    readonly code: "OtherHistory";
    readonly node: NodeId;
    readonly clusterId: string | null;
    readonly ownClusterId: string | null;
  };

export interface Admission {
  readonly refusal: Option<Refusal>;
  /** The fields to store, whether or not the peer is admitted. */
  readonly learned: Partial<Remembered>;
}

export function rolledBack(node: NodeId): Refusal {
  return { code: "RolledBack", node };
}

/**
 * Decides whether to exchange messages with a peer, and what to remember about its data directory. A node that `isFounding`
 * remembers no empty peer. See `founders.ts`.
 */
export function admit(local: LocalView, peer: Handshake, isFounding = false): Admission {
  const { metadata } = local;
  const { id, incarnation, profile } = peer;
  const refusal = pipe(
    metadata.rolledBack ? O.some(rolledBack(local.id)) : O.none,
    O.alt(() => checkHistory(local, peer)),
    O.alt(() => checkVersions(local, peer)),
  );
  if (O.isSome(refusal) || (isFounding && profile?.isEmpty)) return { refusal, learned: {} };
  if (hasLostData(local, peer)) return { refusal: O.some({ code: "LostData", node: id }), learned: {} };

  const stored = metadata.peers.get(id);
  const known = stored?.incarnation === incarnation ? stored : knownPeer(incarnation, local.applied);
  if (isRolledBack(known, peer)) {
    return { refusal: O.some(rolledBack(id)), learned: withPeer(local, id, { ...known, rolledBack: true }) };
  }

  const learned = withPeer(local, id, afterHandshake(known, peer));
  return { refusal: O.none, learned: { ...learned, ...earlierFounding(local, peer) } };
}

/** Members agree on the earliest first start of any of them. Data without that time is from an older release, so it wins. */
function earlierFounding({ metadata }: LocalView, { profile }: Handshake): Partial<Remembered> {
  const foundedAt = profile?.foundedAt ?? Infinity;
  return foundedAt < (metadata.foundedAt ?? 0) ? { foundedAt } : {};
}

/** The index as of which the peer's own cluster record lists its incarnation, or 0 if it does not. */
function recordedAt({ profile }: Handshake): number {
  return profile?.isRecorded ? profile.applied : 0;
}

/**
 * Whether the peer has another data directory than before. A member that was removed and added again while this node lagged
 * has one too, but proves its right with a newer cluster record.
 */
function hasLostData({ applied, metadata }: LocalView, peer: Handshake): boolean {
  const stored = metadata.peers.get(peer.id);
  if (stored === undefined || stored.incarnation === peer.incarnation) return false;
  return recordedAt(peer) <= Math.max(stored.asOf, applied);
}

/** What is known about a peer once its handshake has been accepted. */
function afterHandshake(known: KnownPeer, peer: Handshake): KnownPeer {
  const { profile, session = "", starts, version } = peer;
  const hasPassed = profile?.machine?.hasPassed;
  const updated: KnownPeer = {
    ...known,
    session,
    starts,
    startToken: profile?.startTokens[0] ?? "",
    version,
    appVersion: profile?.appVersion ?? 0,
    asOf: Math.max(known.asOf, recordedAt(peer)),
    rolledBack: false,
  };
  return hasPassed === known.hasPassed ? updated : { ...updated, hasPassed };
}

/** The fields that store `peer`. A node that has never been a member is not remembered. */
function withPeer({ members, metadata: { peers } }: LocalView, id: NodeId, peer: KnownPeer): Partial<Remembered> {
  return peers.has(id) || members.includes(id) ? { peers: new Map(peers).set(id, peer) } : {};
}

type History = Pick<Profile, "lineage" | "identifiedAt" | "applied">;

function checkHistory({ applied, metadata }: LocalView, { id: peer, profile }: Handshake): Option<Refusal> {
  if (profile === undefined || profile.isEmpty) return O.none;
  const own = { ...metadata, applied };
  if (isCompatibleHistory(own, profile) && isCompatibleHistory(profile, own)) return O.none;
  return O.some({ code: "OtherHistory", node: peer, clusterId: profile.lineage.id, ownClusterId: own.lineage.id });
}

/** Whether `b` can belong to the history of `a`. It may lack the cluster id only if it has not applied that far. */
function isCompatibleHistory(a: History, b: History): boolean {
  if (a.lineage.origin !== b.lineage.origin) return false;
  if (a.lineage.id === null) return true;
  return b.lineage.id === null ? b.applied < a.identifiedAt : b.lineage.id === a.lineage.id;
}

function checkVersions(local: LocalView, { id, profile, version }: Handshake): Option<Refusal> {
  const stated = { appVersion: profile?.appVersion, version };
  return pipe(versionGap(stated, local), O.map((gap): Refusal => ({ code: "Outdated", node: id, gap })));
}

/**
 * Whether the peer's data directory is an old copy of the one that was seen before. It is if it lacks entries that the
 * peer has acknowledged, if its count of starts has not risen, or if it does not remember the start that this node has seen.
 */
function isRolledBack(known: KnownPeer, { last = Infinity, profile, session, starts }: Handshake): boolean {
  if (profile?.rolledBack) return true;
  // `last` dates from the start of the process, so it says nothing about entries that the same process acknowledged.
  if (starts === 0 || known.session === "" || session === known.session) return false;
  if (last < known.durableIndex) return true;
  if (starts <= known.starts) return true;
  // The tokens are newest first, so this is the peer's token of the start that this node has seen.
  const token = profile?.startTokens[starts - known.starts];
  return token === undefined || known.startToken === "" ? known.rolledBack : token !== known.startToken;
}

// ---- What any handshake reveals, even a refused one ----

/** Whether the peer has data of an existing cluster. */
export function hasCluster({ last = 0, profile }: Handshake): boolean {
  return profile ? profile.applied > 0 || (!profile.isEmpty && profile.lineage.id !== null) : last > 0;
}

/** Whether the peer has refused this very process as an old copy. */
export function reportsOldCopy({ metadata }: LocalView, { profile }: Handshake): boolean {
  return profile?.refusedToken === metadata.startTokens[0];
}

/**
 * Whether the peer reports this node as removed, or none if the peer cannot know. To know, it must have applied as much as
 * this node, and at least up to `removedAt`, the applied index of the last peer that reported a removal.
 */
export function reportedRemoval(local: LocalView, peer: Handshake, removedAt: number): Option<boolean> {
  const { profile } = peer;
  if (profile === undefined || profile.applied < Math.max(local.applied, removedAt)) return O.none;
  // A node of another history knows nothing about this one's members. It may be a recovered copy of one of them.
  return hasSameClusterName(local, profile) && O.isNone(checkHistory(local, peer))
    ? O.some(profile.recipientRemoved)
    : O.none;
}

/** Some if the peer has another history. The id of its cluster is given if that has the same founders as this one. */
export function strangerOf(local: LocalView, peer: Handshake): Option<{ readonly clusterId: Option<string> }> {
  const { profile } = peer;
  if (profile === undefined || O.isNone(checkHistory(local, peer))) return O.none;
  return O.some({
    clusterId: hasSameClusterName(local, profile) && !local.isEmpty ? O.fromNullable(profile.lineage.id) : O.none,
  });
}

/** An empty node has no history to protect, so it takes the lineage of the peer that is about to supply its log. */
export function adoptedLineage(local: LocalView, peer: Handshake): Option<Partial<Remembered>> {
  const { profile } = peer;
  if (!local.isEmpty || profile === undefined || profile.isEmpty) return O.none;
  if (local.metadata.lineage.id !== null && O.isNone(checkHistory(local, peer))) return O.none;
  return O.some({ lineage: profile.lineage, identifiedAt: profile.identifiedAt });
}

/** Whether the peer's cluster has the same name, whatever its history is. */
function hasSameClusterName({ name }: LocalView, { cluster = name }: Profile): boolean {
  return cluster === name;
}
