// A leader's replication progress and flow control for one peer (§5.3: `nextIndex` and `matchIndex`).
//
// ```text
//               acknowledged            log is compacted
//   Probe ────────────────────▶ Replicate ────────────▶ SnapshotProgress
//     ▲   rejected, unreachable     │                        │
//     └─────────────────────────────┴────────────────────────┘
//                                  snapshot arrived, failed, or became obsolete
// ```
import type { Options } from "./options.ts";
import { addInflight, freeInflights, type Inflights, NO_INFLIGHTS } from "./inflights.ts";

/** The fields common to all progress states. */
export interface Peer {
  /** The highest index known to be replicated on the peer. */
  readonly match: number;
  /** The index of the next entry to send. Always greater than `match`. */
  readonly next: number;
  /** The commit index last sent. */
  readonly sentCommit: number;
  /** Whether the peer has responded since the last quorum check. */
  readonly recentActive: boolean;
}

/** The leader is searching for the last matching index. It sends one `Append` per response or heartbeat response. */
export interface Probe extends Peer {
  /** The progress state. */
  readonly state: "probe";
  /** Whether an `Append` with entries is in flight. */
  readonly paused: boolean;
}

/** The leader pipelines entries without waiting for acknowledgements. */
export interface Replicate extends Peer {
  /** The progress state. */
  readonly state: "replicate";
  /** Whether the in-flight window was full after the last `Append`. */
  readonly paused: boolean;
  /** The unacknowledged `Append`s. */
  readonly inflights: Inflights;
}

/** A snapshot is in flight, and replication to the peer is paused (§7). */
export interface SnapshotProgress extends Peer {
  /** The progress state. */
  readonly state: "snapshot";
  /** Index of the snapshot that was sent. */
  readonly pendingSnapshot: number;
}

/** A leader's replication progress for one peer. */
export type Progress = Probe | Replicate | SnapshotProgress;

/** A peer's initial progress under a new leader. */
export function unknownProgress(next: number): Probe {
  return { state: "probe", match: 0, next, sentCommit: 0, recentActive: false, paused: false };
}

/** The leader's own progress when its term begins. */
export function ownProgress(match: number): Replicate {
  return {
    state: "replicate",
    match,
    next: match + 1,
    sentCommit: 0,
    recentActive: true,
    paused: false,
    inflights: NO_INFLIGHTS,
  };
}

/** A new member's progress. It starts as active so that the next quorum check does not fail because of it. */
export function newMemberProgress(lastIndex: number): Probe {
  return { ...unknownProgress(Math.max(lastIndex, 1)), recentActive: true };
}

/** Returns to probing, from after the match index or the pending snapshot. */
export function becomeProbe(progress: Progress): Probe {
  const { match, recentActive } = progress;
  const next = progress.state === "snapshot" ? Math.max(match, progress.pendingSnapshot) + 1 : match + 1;
  const sentCommit = Math.min(progress.sentCommit, next - 1);
  return { state: "probe", match, next, sentCommit, recentActive, paused: false };
}

/** Records that a snapshot at `index` was sent. */
export function becomeSnapshot(progress: Progress, index: number): SnapshotProgress {
  const { match, recentActive } = progress;
  return { state: "snapshot", match, next: index + 1, sentCommit: index, recentActive, pendingSnapshot: index };
}

/** Whether the window of unacknowledged messages is full. */
export function isFull(inflights: Inflights, options: Options): boolean {
  return inflights.count >= options.maxInflightMsgs || inflights.bytes >= options.maxInflightBytes;
}

/** Whether sending `commit` could advance the peer's commit index. */
export function canBumpCommit(progress: Progress, commit: number): boolean {
  return commit > progress.sentCommit && progress.sentCommit < progress.next - 1;
}

/** Whether an acknowledgement of `index` advances the match index or ends probing. */
export function advances(progress: Progress, index: number): boolean {
  return index > progress.match || (index === progress.match && progress.state === "probe");
}

/** Records an acknowledgement for which {@linkcode advances} is true. `first` is the leader's first log index. */
export function acknowledged(progress: Progress, index: number, first: number): Progress {
  const { next, sentCommit } = progress;
  switch (progress.state) {
    case "probe":
      return replicating(index, index + 1, sentCommit, NO_INFLIGHTS);
    case "replicate":
      return replicating(index, Math.max(next, index + 1), sentCommit, freeInflights(progress.inflights, index));
    case "snapshot": {
      // Resume replication if the log has the peer's next entry, whether or not the snapshot arrived.
      if (index + 1 < first) {
        return { ...progress, match: index, next: Math.max(next, index + 1), recentActive: true };
      }
      const probed = Math.max(index, progress.pendingSnapshot);
      return replicating(index, index + 1, Math.min(sentCommit, probed), NO_INFLIGHTS);
    }
  }
}

/** Lowers `next` towards `hint` after a rejection at `index`. Returns `progress` itself for a stale rejection. */
export function rejected(progress: Progress, index: number, hint: number): Progress {
  const { match, next } = progress;
  if (progress.state === "replicate") return index <= match ? progress : becomeProbe(progress);
  if (next - 1 !== index) return progress;
  const lowered = Math.max(Math.min(index, hint + 1), match + 1);
  const sentCommit = Math.min(progress.sentCommit, lowered - 1);
  return progress.state === "probe"
    ? { ...progress, next: lowered, sentCommit, paused: false }
    : { ...progress, next: lowered, sentCommit };
}

/** Records a sent `Append` with `count` entries, `bytes` of payload and the commit index `commit`. */
export function sentAppend(
  progress: Probe | Replicate,
  count: number,
  bytes: number,
  commit: number,
  options: Options,
): Progress {
  const { match, next, recentActive } = progress;
  if (progress.state === "probe") {
    return { state: "probe", match, next, sentCommit: commit, recentActive, paused: progress.paused || count > 0 };
  }
  const inflights = count > 0 ? addInflight(progress.inflights, next + count - 1, bytes) : progress.inflights;
  return {
    state: "replicate",
    match,
    next: next + count,
    sentCommit: commit,
    recentActive,
    paused: isFull(inflights, options),
    inflights,
  };
}

/** Records the commit index last sent to the peer. */
export function sentCommit(progress: Progress, commit: number): Progress {
  return progress.sentCommit === commit ? progress : { ...progress, sentCommit: commit };
}

/** Marks the peer as recently active. */
export function active(progress: Progress): Progress {
  return progress.recentActive ? progress : { ...progress, recentActive: true };
}

/** Clears `recentActive` for the next quorum check. */
export function inactive(progress: Progress): Progress {
  return progress.recentActive ? { ...progress, recentActive: false } : progress;
}

/** Unpauses the peer after a heartbeat response, so that replication continues even if earlier `Append`s were lost. */
export function resumed(progress: Progress): Progress {
  const live = active(progress);
  return live.state !== "snapshot" && live.paused ? { ...live, paused: false } : live;
}

function replicating(match: number, next: number, sentCommit: number, inflights: Inflights): Replicate {
  return { state: "replicate", match, next, sentCommit, recentActive: true, paused: false, inflights };
}
