/**
 * Tracks when each node was running, to distinguish network loss from a stopped receiver.
 *
 * @module
 */
import type { NodeId } from "../../../core/entry.ts";
import { countUpTo } from "./binary_search.ts";
import type { StepOrder } from "./order.ts";
import type { Track, TrackRun } from "./track.ts";

/** "unknown" means that no recording covers the moment. */
export type NodeState = "running" | "down" | "unknown";

/** A run's first and last timeline steps. `first` is 0 if the run started before any step. */
interface RunSpan {
  readonly first: number;
  readonly last: number;
  readonly run: TrackRun;
}

export class NodeUptime {
  readonly #spans = new Map<NodeId, RunSpan[]>();

  /** `inOrder` means that the step order is the line order of a single file. */
  constructor(
    tracks: readonly Pick<Track, "node" | "places" | "runs">[],
    { numbers }: Pick<StepOrder, "numbers">,
    inOrder: boolean,
  ) {
    const firstStep = Math.min(...tracks.flatMap(({ places }) => places.slice(0, 1).map(({ at }) => at)));
    tracks.forEach(({ node, runs }, t) => {
      const spans = this.#spans.get(node) ?? [];
      for (const run of runs) {
        const { afterLast, first } = run;
        const ranBefore = inOrder && run.place.at <= firstStep;
        if (afterLast > first) {
          spans.push({ run, first: ranBefore ? 0 : numbers[t][first], last: numbers[t][afterLast - 1] });
        }
      }
      this.#spans.set(node, spans.sort((a, b) => a.first - b.first));
    });
  }

  /** Whether `node` was running after timeline step `number`. */
  at(node: NodeId, number: number): NodeState {
    const spans = this.#spans.get(node);
    if (spans === undefined) return "unknown";
    // The first run that is not over.
    const next = countUpTo(spans.length, (i) => spans[i].last, number);
    if (next < spans.length && spans[next].first <= number) return "running";
    // Unless the recording starts with the node's first step ever, earlier segments were deleted.
    if (next === 0) return spans[0]?.run.before === 0 && spans[0].run.run <= 1 ? "down" : "unknown";
    const { end } = spans[next - 1].run;
    if (end === "closed") return "down";
    // The node may have kept running during a gap or after its recording ends.
    return end === "gap" || next === spans.length ? "unknown" : "down";
  }
}
