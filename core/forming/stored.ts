// What forming stores in a data directory. These facts must survive a restart, because a process that forgot them could
// found a second cluster, or serve from data that it has abandoned.
//
// docs/maintainers/forming.md defines the terms.
import type { Address, Incarnation } from "./addresses.ts";

/** What forming stores in a data directory, besides the place. */
export interface Stored {
  /** The random id of this directory. */
  readonly incarnation?: Incarnation;
  /** Whether the process met a cluster while its log was empty. It then never founds one. */
  readonly sawCluster?: boolean;
  /** Addresses of that cluster, which the configured list may not lead to. */
  readonly contacts?: readonly Address[];
  /**
   * The clusters that the process has met, while it does not know whether one of them is its own. If they all turn out to
   * belong to other deployments, `sawCluster` is cleared.
   */
  readonly unconfirmed?: readonly Unconfirmed[];
  /** The term that this cluster must reach, so that its fences exceed those of another cluster that it has met. */
  readonly minTerm?: number;
  /** Set if the node must not run on this data again. */
  readonly gaveWay?: GaveWay;
  /** Whether the directory is known to be an old copy. */
  readonly rolledBack?: boolean;
  /** Whether an ephemeral member has run long enough that the majority may depend on it. */
  readonly isEstablished?: boolean;
}

/**
 * The stored decision to leave a cluster for good, usually because it is *premature*: it was founded although the deployment
 * already had a cluster. Release 0.4.0 stored none of the optional fields.
 */
export interface GaveWay {
  /** The id of the cluster that the node leaves, or empty if the node had not learned it yet. */
  readonly clusterId: string;
  /** The explanation with which a later start fails, if it may not move the data aside. */
  readonly message: string;
  /** Whether the original cluster began with fewer members than this node lists. */
  readonly isGrowth?: boolean;
  /** Whether the premature cluster held an election, and so may have issued a fence. */
  readonly hadTerms?: boolean;
  /** How many requests the premature cluster may have acknowledged. None of them changed its state. */
  readonly acknowledged?: number;
  /** The incarnation under which the same cluster has admitted a removed ephemeral member again. */
  readonly successor?: Incarnation;
}

/**
 * A cluster that this process has found under the shared name, but that has not found this process there. The DNS answer may have
 * been stale, so the cluster may belong to another deployment (`deployments.ts`).
 */
export interface Unconfirmed {
  /** Its id, or its name while it has no id. */
  readonly cluster: string;
  readonly addresses: readonly Address[];
  /** For how long the cluster has answered probes without finding this process. After 30 s, it counts as foreign. */
  readonly unrelatedMs: number;
}
