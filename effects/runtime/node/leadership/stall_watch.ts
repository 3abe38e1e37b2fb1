// Records in the journal when this node's writes, its disk or its state machine stall. It is a part of `self_watch.ts`.
import { THRESHOLDS } from "../../findings/thresholds.ts";
import type { ApplyProgress } from "../replica/apply.ts";
import type { NodeContext } from "../state/engine.ts";
import type { WriteQueue } from "../requests/write_queue.ts";
import { hiddenBlockMs } from "../state/pause_detector.ts";
import type { Delays } from "./delays.ts";

export interface StallWatchParts extends NodeContext {
  readonly applier: ApplyProgress;
  readonly delays: Delays;
  readonly queue: Pick<WriteQueue<never, never>, "pendingCount">;
}

/** A log index, and when this node first saw it. */
interface Sighting {
  readonly index: number;
  readonly at: number;
}

export class StallWatch {
  readonly #parts: StallWatchParts;
  /** When the applied index last advanced, or no proposal was pending. */
  #applied: Sighting;
  /** One entry whose latency is being measured. Pipelined writes can all be slow while the log advances steadily. */
  #followed: Sighting = { index: 0, at: 0 };
  /** When a write was last seen to be slow. */
  #stalledAt = -Infinity;

  constructor(parts: StallWatchParts) {
    this.#parts = parts;
    this.#applied = { index: parts.applier.index, at: parts.clock.now() };
  }

  tick(now: number): void {
    this.#checkDelays();
    this.#checkWrites(now);
  }

  /** A write that takes several entries, as a `dispatch` can, may wait for much longer than the slowest of them. */
  writeEnded(beganAt: number): void {
    if (beganAt > this.#stalledAt) return;
    const ms = this.#parts.clock.now() - beganAt;
    this.#parts.journal.recordOngoing({ type: "Stalled", longestMs: ms }, ms);
  }

  #checkDelays(): void {
    const { applier, delays: { applyingMs, syncingMs }, engine: { node }, journal, settings } = this.#parts;
    const limitMs = THRESHOLDS.totalDelayMs + hiddenBlockMs(settings);
    // An fsync is otherwise recorded when it returns, which a failing disk may never do.
    if (syncingMs >= limitMs) {
      journal.recordOngoing({ type: "SlowDisk", leader: node.role === "leader", slowestMs: syncingMs }, syncingMs);
    }
    // A state that awaits a repair is not slow, and has an alarm of its own.
    if (applyingMs >= limitMs && applier.corruption === null) journal.recordOngoing({ type: "SlowApply" }, applyingMs);
  }

  #checkWrites(now: number): void {
    const { applier: { index }, engine: { node: { log } }, journal, queue, settings } = this.#parts;
    const isIdle = queue.pendingCount === 0;
    if (isIdle || index !== this.#applied.index) this.#applied = { index, at: now };
    const isAppliedOrTruncated = index >= this.#followed.index || log.lastIndex < this.#followed.index;
    if (isIdle || isAppliedOrTruncated) this.#followed = { index: log.lastIndex, at: now };

    const ms = now - Math.min(this.#applied.at, this.#followed.at);
    if (ms < THRESHOLDS.slowWriteMs + settings.waits.toleratedMs) return;
    this.#stalledAt = now;
    journal.recordOngoing({ type: "Stalled", longestMs: ms }, ms);
  }
}
