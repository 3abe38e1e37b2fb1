// Repeats in a fork the disruptions that its log states.
import type { NodeId } from "../../../core/entry.ts";
import { type Disruption, isBlocked, type Link, stoppedBy, type TimedDisruption } from "../../recorder/mod.ts";
import { disruptionsUpTo } from "../timeline/index/disruptions.ts";
import type { Timeline } from "../timeline/timeline.ts";

export class ForkedDisruptions {
  /** Those before the fork, and those that have happened in it, with the fork's step numbers. */
  readonly happened: TimedDisruption[];
  /** Those of the recording that are still to come, the earliest last. */
  readonly #pending: TimedDisruption[];
  readonly #stopped: Set<NodeId>;
  #blocked: readonly Link[];

  /** `at` is the last step before the fork. */
  constructor(timeline: Timeline, at: number) {
    this.happened = [...disruptionsUpTo(timeline, at)];
    this.#pending = (timeline.disruptions ?? []).slice(this.happened.length).reverse();
    this.#stopped = new Set(stoppedBy(this.happened));
    this.#blocked = this.happened.findLast((one) => one.type === "links")?.blocked ?? [];
  }

  /** Removes and returns the next recorded disruption, if it comes before the recorded step `number`. */
  takeBefore(number: number): Disruption | undefined {
    return (this.#pending.at(-1)?.after ?? Infinity) < number ? this.#pending.pop() : undefined;
  }

  /** Lets a disruption happen after the fork's step `after`. */
  add(disruption: Disruption, after: number): void {
    this.happened.push({ ...disruption, after });
    if (disruption.type === "stop") this.#stopped.add(disruption.node);
    if (disruption.type === "restart") this.#stopped.delete(disruption.node);
    if (disruption.type === "links") this.#blocked = disruption.blocked;
  }

  /** Why a message that arrives now is lost, or null if it is not. */
  whyLost(from: NodeId, to: NodeId): "partitioned" | "down" | null {
    return isBlocked(this.#blocked, from, to) ? "partitioned" : this.#stopped.has(to) ? "down" : null;
  }
}
