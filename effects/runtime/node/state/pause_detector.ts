// Detects process pauses (SIGSTOP, a suspended VM, a blocked thread), so that they are logged and not blamed on the
// disk. A block that a long election timeout tolerates is not logged.
import { pausedPartMs } from "../../../../core/blocking.ts";
import { type Pause, recentPauses } from "../../../../core/leadership/links.ts";
import { THRESHOLDS } from "../../findings/thresholds.ts";
import type { NodeContext } from "./engine.ts";

/** The longest tolerated block that can fall between two ticks unnoticed. So short a delay proves nothing about its cause. */
export function hiddenBlockMs({ tickMs, waits }: NodeContext["settings"]): number {
  return waits.isLong ? tickMs + THRESHOLDS.lateTickMs : 0;
}

export class PauseDetector {
  /** The latest pause and those shortly before it, oldest first. */
  latest: readonly Pause[] = [];
  /** When the latest pause or tolerated block ended. */
  endedAt = -Infinity;
  readonly #parts: NodeContext;
  #lastSampleAt = Infinity;
  #pausedMs = 0;
  /** Whether the node was leader before the pause. Afterwards, a message may depose it before the next tick. */
  #wasLeader = false;

  constructor(parts: NodeContext) {
    this.#parts = parts;
  }

  /** The time since the latest pause or tolerated block, even if no tick has followed it yet. */
  sinceLatestMs(): number | undefined {
    this.awakeMs();
    return this.endedAt > -Infinity ? this.#lastSampleAt - this.endedAt : undefined;
  }

  /** Monotonic time excluding pauses. Must be called on every tick, since a gap between calls counts as a pause. */
  awakeMs(): number {
    const { clock, engine, journal, settings: { electionMs, tickMs, waits } } = this.#parts;
    const now = clock.now();
    const ms = now - this.#lastSampleAt;
    this.#lastSampleAt = now;
    if (ms >= tickMs + THRESHOLDS.lateTickMs && ms <= tickMs + waits.toleratedMs) {
      this.#pausedMs += pausedPartMs(ms);
      this.endedAt = now;
    } else if (ms > Math.max(electionMs / 2, 2 * tickMs)) {
      this.#pausedMs += ms;
      this.endedAt = now;
      this.latest = [...recentPauses(this.latest, now), { ms, at: now }];
      journal.add({ type: "StoodStill", leader: this.#wasLeader }, ms);
    }
    this.#wasLeader = engine.node.role === "leader";
    return now - this.#pausedMs;
  }
}
