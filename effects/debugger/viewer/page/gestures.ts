// Turns pointer movements on the lanes into changes of the view: one pointer pans, and two pinch to zoom.
import { xToPosition } from "./lane_canvas.ts";
import { axis, view } from "./store.ts";
import { panView, zoomView } from "./view.ts";

/** The movement in pixels that turns a click into a drag. */
const DRAG_THRESHOLD = 4;

/** Tracks the pressed pointers. */
export class Gestures {
  readonly #pointerXs = new Map<number, number>();
  /** Whether the current gesture has panned or zoomed. */
  #hasMovedView = false;

  /** Whether a pointer is down. */
  get isActive(): boolean {
    return this.#pointerXs.size > 0;
  }

  down({ offsetX, pointerId }: PointerEvent): void {
    this.#pointerXs.set(pointerId, offsetX);
    this.#hasMovedView = this.#pointerXs.size > 1;
  }

  /** Handles a pointer move, and returns whether the view changed. */
  move({ offsetX, pointerId }: PointerEvent, width: number): boolean {
    const previousX = this.#pointerXs.get(pointerId);
    if (previousX === undefined) return false;
    if (!this.#hasMovedView && Math.abs(offsetX - previousX) < DRAG_THRESHOLD) return false;
    this.#hasMovedView = true;
    const otherX = [...this.#pointerXs].find(([id]) => id !== pointerId)?.[1];
    if (otherX === undefined) {
      view.value = panView(view.value, -this.#toAxisUnits(offsetX - previousX, width), axis.value);
    } else pinch(previousX, offsetX, otherX, width);
    this.#pointerXs.set(pointerId, offsetX);
    return true;
  }

  /** Handles a pointer release, and returns whether it was a click. */
  up({ pointerId }: PointerEvent): boolean {
    return this.#pointerXs.delete(pointerId) && !this.#hasMovedView;
  }

  #toAxisUnits(pixels: number, width: number): number {
    return pixels * (view.value.to - view.value.from) / width;
  }
}

/** A lower bound on the finger distance in pixels, which keeps the zoom factor finite. */
const MIN_PINCH_DISTANCE = 10;

/** Zooms around the finger that did not move. */
function pinch(previousX: number, currentX: number, otherX: number, width: number): void {
  const factor = Math.max(MIN_PINCH_DISTANCE, Math.abs(previousX - otherX)) /
    Math.max(MIN_PINCH_DISTANCE, Math.abs(currentX - otherX));
  view.value = zoomView(view.value, factor, xToPosition(otherX, view.value, width), axis.value);
}
