// The option `archive` and its status. `runtime/archive/` has the code, which only a node with the option loads.

/**
 * Where a node archives its commands and its state, for `replayArchive`. See `docs/guides/archive.md`.
 *
 * @category Backups
 */
export interface ArchiveOptions {
  /** A directory on another volume than the node's data. It must exist, so that a missing volume is noticed. */
  readonly directory: string;
  /** For how many days the archive can restore each moment. Older files are deleted. It may be `Infinity`. Default: 30. */
  readonly keepDays?: number;
}

/**
 * How far a node's archive reaches.
 *
 * @category Backups
 */
export interface ArchiveStatus {
  /** The path of this cluster's folder in the archive. Until the cluster has formed, it is that of the whole archive. */
  readonly directory: string;
  /** The last log index to which the archive can be replayed, or 0 until it has a base. */
  readonly index: number;
  /** How long the oldest applied entry after `index` has been waiting, in milliseconds. It is 0 if there is none. */
  readonly lagMs: number;
  /** Why the node cannot write its archive. Absent while it can. */
  readonly problem?: string;
}
