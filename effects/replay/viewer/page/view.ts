/**
 * The visible range of the axis.
 *
 * @module
 */
import { type Axis, placeOf } from "./axis.ts";

/** A range in axis units. */
export interface View {
  readonly from: number;
  readonly to: number;
}

/** The view of the whole axis. */
export function whole({ from, to }: Axis): View {
  return { from, to };
}

/** Pads a range on both sides. */
export function around({ from, to }: View, axis: Axis): View {
  const room = Math.max((to - from) * 0.35, (axis.to - axis.from) * 0.02, axis.minSpan);
  return within({ from: from - room, to: to + room }, axis);
}

/** Zooms by `factor` around `place`. */
export function zoomed(view: View, factor: number, place: number, axis: Axis): View {
  const span = view.to - view.from;
  const wanted = Math.max(span * factor, axis.minSpan);
  const share = span === 0 ? 0.5 : (place - view.from) / span;
  return within({ from: place - share * wanted, to: place + (1 - share) * wanted }, axis);
}

/** Pans by a distance in axis units. */
export function moved(view: View, by: number, axis: Axis): View {
  return within({ from: view.from + by, to: view.to + by }, axis);
}

/** The view that shows a step: this one if it does, otherwise one with the step in the middle. */
export function showing(view: View, number: number, axis: Axis): View {
  const place = placeOf(axis, number);
  const margin = (view.to - view.from) / 40;
  const isSeen = (place >= view.from + margin || view.from <= axis.from) &&
    (place <= view.to - margin || view.to >= axis.to);
  return isSeen ? view : centred(view, number, axis);
}

/** Centres the view on a step, within the axis bounds. */
export function centred(view: View, number: number, axis: Axis): View {
  const [half, place] = [(view.to - view.from) / 2, placeOf(axis, number)];
  const next = within({ from: place - half, to: place + half }, axis);
  // Return the same object for a rounding difference, to avoid a redraw.
  return Math.abs(next.from - view.from) < half * 1e-6 ? view : next;
}

/** Clamps a range to the axis, preserving its width if possible. */
export function within({ from, to }: View, axis: Axis): View {
  const span = Math.min(to - from, axis.to - axis.from);
  const start = Math.min(Math.max(from, axis.from), axis.to - span);
  return { from: start, to: start + span };
}
