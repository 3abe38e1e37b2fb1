// The horizontal axis, which positions steps by time or by step number.
import { countUpTo } from "../../../base/collections/binary_search.ts";
import type { Branch } from "../protocol.ts";

/** The axis unit: milliseconds or steps. */
export type AxisUnit = "time" | "steps";

export interface Axis {
  readonly scale: AxisUnit;
  readonly from: number;
  readonly to: number;
  /** The smallest visible range, which limits zooming. */
  readonly minSpan: number;
  /** Each step's position, indexed by step number minus 1. */
  readonly places: ArrayLike<number>;
  /** The median distance between sending and receiving a peer message. */
  readonly medianDelay: number;
}

/** The padding on each side, as a fraction of the total duration. */
const MARGIN_FRACTION = 0.015;
/** Steps with equal timestamps are spread over at most this many milliseconds. */
const MAX_SPREAD_MS = 1;
const MIN_SPAN_MS = 4;
const MIN_SPAN_STEPS = 12;

/** Whether the steps have timestamps. */
export function hasTimestamps({ columns: { at }, length }: Pick<Branch, "columns" | "length">): boolean {
  return length > 0 && at[length - 1] > at[0];
}

/** Builds a branch's axis. Falls back to step numbers without timestamps. */
export function buildAxis(branch: Pick<Branch, "columns" | "length">, wanted: AxisUnit): Axis {
  const { columns, length } = branch;
  if (wanted === "steps" || !hasTimestamps(branch)) {
    const places = new Float64Array(length);
    for (let i = 0; i < length; i++) places[i] = i + 1;
    const to = Math.max(length + 1, MIN_SPAN_STEPS);
    return {
      scale: "steps",
      from: 0,
      to,
      minSpan: MIN_SPAN_STEPS,
      places,
      medianDelay: medianDelayOf(columns, places),
    };
  }
  const places = spreadEqualTimes(columns.at, length);
  const first = places[0];
  const last = places[length - 1];
  const margin = Math.max(MIN_SPAN_MS, MARGIN_FRACTION * (last - first));
  const medianDelay = medianDelayOf(columns, places);
  return { scale: "time", from: first - margin, to: last + margin, minSpan: MIN_SPAN_MS, places, medianDelay };
}

/** A step's position. Step 0 is at the start of the axis. */
export function stepPosition({ from, places }: Axis, number: number): number {
  return number === 0 ? from : places[number - 1];
}

/** The last step at or before a position, or 0. */
export function stepAt({ places }: Axis, place: number): number {
  return countUpTo(places.length, (i) => places[i], place);
}

/** The approximate sample size for the median. */
const MEDIAN_SAMPLE_SIZE = 1_000;

function medianDelayOf({ cause, node }: Branch["columns"], places: Float64Array): number {
  const delays: number[] = [];
  const stride = Math.max(1, Math.floor(places.length / (8 * MEDIAN_SAMPLE_SIZE)));
  for (let i = 0; i < places.length; i += stride) {
    if (cause[i] > 0 && node[cause[i] - 1] !== node[i]) delays.push(places[i] - places[cause[i] - 1]);
  }
  return delays.sort((a, b) => a - b)[delays.length >> 1] ?? 0;
}

/** Spreads out equal timestamps so that their steps do not overlap. */
function spreadEqualTimes(at: Float64Array, length: number): Float64Array {
  const places = at.slice(0, length);
  for (let from = 0; from < length;) {
    let to = from + 1;
    while (to < length && at[to] === at[from]) to++;
    const room = Math.min(MAX_SPREAD_MS, to < length ? at[to] - at[from] : MAX_SPREAD_MS);
    for (let i = from + 1; i < to; i++) places[i] += room * (i - from) / (to - from);
    from = to;
  }
  return places;
}
