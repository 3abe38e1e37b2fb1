// Cluster versions. A cluster uses a feature only after every member supports it, and from then on refuses nodes that
// do not. This is what makes rolling upgrades safe.

/** The original log format. */
export const BASE_VERSION = 1;

/** Every release that this one works with supports this cluster version. It is that of 0.17.0. */
export const MIN_PEER_VERSION = 10;

/** A leader raises its cluster at least to this version. Stores and jobs stay there beside members of 0.17.0. */
export const MIN_RAISED_VERSION = 9;

/** No command is proposed before the log has reached this version. */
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
  /** The exact copy of a machine's `initial` in a new cluster. */
  exactInitial: 10,
  /** The base of the fences of `whileLeader` in the record of a new cluster. */
  fenceBase: 10,
  /** The limits of the session table in the cluster record. */
  sessionLimits: 10,
  /** The notes with which peers compare their replies. A peer that supports this version gets them in any cluster. */
  replyNotes: 10,
  /** The edition of the rules for SQL in the switch of a machine in SQLite. */
  sqlRules: 11,
  /** The digest of a machine in SQLite covers only stored values, so that it works for every schema. */
  storedDigests: 11,
  /** The running hash of the rows that a machine in SQLite changes, and the ballots with which peers confirm it. */
  confirmedResults: 11,
  /** A later base of the fences replaces the recorded one. */
  risingFenceBase: 11,
  /** The request `Question`. A peer that supports this version gets it in any cluster. */
  questions: 11,
  /** The entry that asks for an erasure, its system record, and the request `Erasure`. */
  erasure: 11,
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
