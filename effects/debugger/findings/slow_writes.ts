// Detects the times in which clients waited long for their writes. Recordings do not show clients, so this file samples
// the commit latency of log entries.
//
// A fact is a cause with the span of time in which it held. A span that ends at infinity is still ongoing.
import { fact, type TimedCause } from "../../runtime/diagnosis/evidence.ts";
import { THRESHOLDS } from "../../runtime/findings/thresholds.ts";
import { commitAfter, nodeAt, roleAfter, termAfter, timeAt, typeAt } from "../timeline/index/steps.ts";
import type { RecordedCluster } from "./recorded_cluster.ts";
import type { NodeId } from "../../../core/entry.ts";

/** The entry whose commit latency is being measured. */
interface Probe {
  /** When clients began to wait. */
  readonly from: number;
  /** The leader at that time. */
  readonly node: NodeId;
  index: number;
}

/** Follows one entry at a time from its append on the leader to its commit, also across a leader change. */
export function* slowWrites(cluster: RecordedCluster): Iterable<TimedCause> {
  const { span, timeline } = cluster;
  const prober = new WriteProber(cluster);
  for (let step = 1; step <= timeline.length && timeAt(timeline, step) <= span.to; step++) {
    const finished = prober.observe(step);
    if (finished === null) continue;
    const { from, node } = finished;
    const to = timeAt(timeline, step);
    if (to - from >= THRESHOLDS.slowWriteMs) {
      yield fact({ type: "WritesWaited", node, slowestMs: to - from }, { from, to });
    }
  }

  if (prober.pending === null) return;
  const { from, node } = prober.pending;
  const slowestMs = span.to - from;
  if (slowestMs >= THRESHOLDS.totalDelayMs) {
    yield fact({ type: "WritesWaited", node, slowestMs }, { from, to: Infinity });
  }
}

/** Chooses the entry to follow, and notices when it is committed. */
class WriteProber {
  pending: Probe | null = null;
  readonly #cluster: RecordedCluster;
  readonly #traffic = new WriteTraffic();
  /** The highest term that has had a leader. */
  #leaderTerm = 0;

  constructor(cluster: RecordedCluster) {
    this.#cluster = cluster;
  }

  /** Call for every step in order. Returns the probe whose wait ends in this step, if any. */
  observe(step: number): Probe | null {
    const { steps, timeline } = this.#cluster;
    const traffic = this.#traffic;
    const at = timeAt(timeline, step);
    const node = nodeAt(timeline, step);
    const term = termAfter(timeline, step);
    const unapplied = steps.unapplied[step - 1];
    const leads = roleAfter(timeline, step) === "leader" && term >= this.#leaderTerm;
    const isIdle = leads && unapplied === 0;

    if (leads && term > this.#leaderTerm) this.#followNewLeader(node, term, at);
    traffic.observeCommit(commitAfter(timeline, step), at);
    if (isIdle && typeAt(timeline, step) === "HeartbeatResponse") traffic.idleAt = at;

    const finished = isIdle || this.#isPendingCommitted() ? this.pending : null;
    if (finished !== null) this.pending = null;
    if (leads && unapplied > 0) this.pending ??= { from: at, node, index: traffic.committed + unapplied };
    return finished;
  }

  #isPendingCommitted(): boolean {
    return this.pending !== null && this.#traffic.committed >= this.pending.index;
  }

  /** The wait for a new leader ends with its first commit. */
  #followNewLeader(node: NodeId, term: number, at: number): void {
    this.#leaderTerm = term;
    const index = this.#traffic.committed + 1;
    if (this.pending !== null) this.pending.index = index;
    else if (this.#traffic.wasInterruptedAt(at)) this.pending = { from: this.#traffic.committedAt, node, index };
  }
}

/** The rhythm of the cluster's commits, which shows whether clients are writing. */
class WriteTraffic {
  /** The highest commit index so far, and when it was reached. */
  committed = 0;
  committedAt = -Infinity;
  /** When a leader last heard a follower while it had no write to commit. */
  idleAt = -Infinity;
  #commitGapMs = Infinity;

  observeCommit(index: number, at: number): void {
    if (index <= this.committed) return;
    this.committed = index;
    this.#commitGapMs = at - this.committedAt;
    this.committedAt = at;
  }

  /** Whether clients were writing steadily until shortly before `at`. They have then been waiting since the last commit. */
  wasInterruptedAt(at: number): boolean {
    const wereWriting = Math.max(this.#commitGapMs, this.idleAt - this.committedAt) < THRESHOLDS.longDelayMs;
    return wereWriting && at - this.committedAt < THRESHOLDS.lagMs;
  }
}
