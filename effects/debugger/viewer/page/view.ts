// The visible range of the axis.
import { type Axis, stepPosition } from "./axis.ts";

/** A range in axis units. */
export interface View {
  readonly from: number;
  readonly to: number;
}

/** The view of the whole axis. */
export function fullView({ from, to }: Axis): View {
  return { from, to };
}

/** The minimum padding on each side, as a fraction of the padded range and of the whole axis. */
const PADDING = { ofRange: 0.35, ofAxis: 0.02 } as const;
/** Pads a range on both sides. */
export function paddedView({ from, to }: View, axis: Axis): View {
  const room = Math.max((to - from) * PADDING.ofRange, (axis.to - axis.from) * PADDING.ofAxis, axis.minSpan);
  return clampView({ from: from - room, to: to + room }, axis);
}

/** Scales the view's width by `factor`, and keeps `place` at the same point on the screen. */
export function zoomView(view: View, factor: number, place: number, axis: Axis): View {
  const span = view.to - view.from;
  const wanted = Math.max(span * factor, axis.minSpan);
  const share = span === 0 ? 0.5 : (place - view.from) / span;
  return clampView({ from: place - share * wanted, to: place + (1 - share) * wanted }, axis);
}

/** Pans by a distance in axis units. */
export function panView(view: View, by: number, axis: Axis): View {
  return clampView({ from: view.from + by, to: view.to + by }, axis);
}

/** Returns the view unchanged if the step is visible, and otherwise centres it on the step. */
export function viewIncluding(view: View, number: number, axis: Axis): View {
  const place = stepPosition(axis, number);
  const margin = (view.to - view.from) / 40;
  const isSeen = (place >= view.from + margin || view.from <= axis.from) &&
    (place <= view.to - margin || view.to >= axis.to);
  return isSeen ? view : centredView(view, number, axis);
}

/** Centres the view on a step, within the axis bounds. */
export function centredView(view: View, number: number, axis: Axis): View {
  const half = (view.to - view.from) / 2;
  const place = stepPosition(axis, number);
  const next = clampView({ from: place - half, to: place + half }, axis);
  // Return the same object for a rounding difference, to avoid a redraw.
  return Math.abs(next.from - view.from) < half * 1e-6 ? view : next;
}

/** Clamps a range to the axis, preserving its width if possible. */
export function clampView({ from, to }: View, axis: Axis): View {
  const span = Math.min(to - from, axis.to - axis.from);
  const start = Math.min(Math.max(from, axis.from), axis.to - span);
  return { from: start, to: start + span };
}
