// Repeats a log's disruptions (stopped nodes, partitions and lost messages) in a fork.
import type { NodeId } from "../../../core/entry.ts";
import { type Disruption, isBlocked, type Link, stoppedBy, type TimedDisruption } from "../../recorder/mod.ts";
import { disruptionsUpTo } from "../timeline/index/disruptions.ts";
import type { Timeline } from "../timeline/timeline.ts";

/** Tracks which nodes are stopped and which links are blocked, so that `ForkSimulation` knows which messages are lost. */
export class ForkedDisruptions {
  /** The disruptions before the fork and in it, with the fork's step numbers. */
  readonly happened: TimedDisruption[];
  /** The recorded disruptions that are still to come, in order. */
  readonly #pending: TimedDisruption[];
  readonly #stopped: Set<NodeId>;
  #blocked: readonly Link[];

  /** `at` is the last step before the fork. */
  constructor(timeline: Timeline, at: number) {
    this.happened = [...disruptionsUpTo(timeline, at)];
    this.#pending = (timeline.disruptions ?? []).slice(this.happened.length);
    this.#stopped = new Set(stoppedBy(this.happened));
    this.#blocked = this.happened.findLast((disruption) => disruption.type === "links")?.blocked ?? [];
  }

  /** Removes and returns the recorded disruptions that come before the recorded step `number`. */
  takeBefore(number: number): readonly Disruption[] {
    const count = this.#pending.findIndex(({ after }) => after >= number);
    return this.#pending.splice(0, count < 0 ? Infinity : count);
  }

  /** Records a disruption that happens after the fork's step `after`. */
  add(disruption: Disruption, after: number): void {
    this.happened.push({ ...disruption, after });
    if (disruption.type === "stop") this.#stopped.add(disruption.node);
    if (disruption.type === "restart") this.#stopped.delete(disruption.node);
    if (disruption.type === "links") this.#blocked = disruption.blocked;
  }

  /** Why a message that arrives now is lost, or null if it is not. */
  whyLost(from: NodeId, to: NodeId): "partitioned" | "down" | null {
    if (isBlocked(this.#blocked, from, to)) return "partitioned";
    return this.#stopped.has(to) ? "down" : null;
  }
}
