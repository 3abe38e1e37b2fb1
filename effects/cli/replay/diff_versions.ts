/**
 * Compares two reducer versions along a timeline.
 *
 * @module
 */
import type { NodeId } from "../../../core/entry.ts";
import { type DifferentStep, stepDiffers } from "../../replay/diff/first_difference.ts";
import type { Place } from "../../replay/recording/record.ts";
import type { Reducer } from "../../replay/run/run.ts";
import type { Timeline } from "../../replay/timeline/timeline.ts";

/** A step on which another reducer diverges. */
export interface FoundStep {
  readonly node: NodeId;
  readonly difference: DifferentStep;
  readonly place: Place;
}

export function firstStepThatDiffers(timeline: Timeline, other: Reducer): FoundStep | null {
  for (let number = 1; number <= timeline.length; number++) {
    const { message, node, outbox, place, step } = timeline.step(number);
    const [before, after] = [timeline.before(number), timeline.after(number)];
    const difference = stepDiffers({ number: step, ms: 0, before, message, after, outbox }, other);
    if (difference !== null) return { node, difference, place };
  }
  return null;
}
