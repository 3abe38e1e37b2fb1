// Pointer gestures on the lanes: click to select, drag to pan and pinch to zoom.
import { xToPosition } from "./lane_canvas.ts";
import { axis, view } from "./store.ts";
import { panView, zoomView } from "./view.ts";

/** The movement in pixels that turns a click into a drag. */
const DRAG_THRESHOLD = 4;

/** Tracks the pressed pointers. */
export class Gestures {
  readonly #at = new Map<number, number>();
  /** Whether the current gesture has panned or zoomed. */
  #acted = false;

  /** Whether a pointer is down. */
  get isActive(): boolean {
    return this.#at.size > 0;
  }

  down({ offsetX, pointerId }: PointerEvent): void {
    this.#at.set(pointerId, offsetX);
    this.#acted = this.#at.size > 1;
  }

  /** Handles a pointer move, and returns whether the view changed. */
  move({ offsetX, pointerId }: PointerEvent, width: number): boolean {
    const was = this.#at.get(pointerId);
    if (was === undefined) return false;
    if (!this.#acted && Math.abs(offsetX - was) < DRAG_THRESHOLD) return false;
    this.#acted = true;
    const other = [...this.#at].find(([id]) => id !== pointerId)?.[1];
    if (other === undefined) view.value = panView(view.value, -this.#places(offsetX - was, width), axis.value);
    else pinch(was, offsetX, other, width);
    this.#at.set(pointerId, offsetX);
    return true;
  }

  /** Handles a pointer release, and returns whether it was a click. */
  up({ pointerId }: PointerEvent): boolean {
    return this.#at.delete(pointerId) && !this.#acted;
  }

  #places(pixels: number, width: number): number {
    return pixels * (view.value.to - view.value.from) / width;
  }
}

/** A lower bound on the finger distance in pixels, which keeps the zoom factor finite. */
const MIN_PINCH_DISTANCE = 10;

/** Zooms around the finger that did not move. */
function pinch(was: number, is: number, other: number, width: number): void {
  const factor = Math.max(MIN_PINCH_DISTANCE, Math.abs(was - other)) /
    Math.max(MIN_PINCH_DISTANCE, Math.abs(is - other));
  view.value = zoomView(view.value, factor, xToPosition(other, view.value, width), axis.value);
}
