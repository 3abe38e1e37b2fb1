// Highlights the time range of each finding on the affected lanes.
import type { LaneCanvas } from "./lane_canvas.ts";

/** A finding's extent on the lanes. */
export interface Span {
  readonly lanes: readonly number[];
  /** Start and end, in axis units. */
  readonly from: number;
  readonly to: number;
  /** Whether this is the selected finding. */
  readonly isChosen: boolean;
}

/** The minimum width in pixels, so that brief findings stay visible. */
const MIN_WIDTH = 6;
const HALF_HEIGHT = 15;

/** Draws the highlights. Call it first, because they are the background. */
export function drawSpans(canvas: LaneCanvas, spans: readonly Span[]): void {
  const { colours, context, size, y } = canvas;
  for (const { from, isChosen, lanes, to } of spans) {
    const left = Math.max(canvas.xAt(from), -50);
    const right = Math.min(canvas.xAt(to), size.width + 50);
    if (right < 0 || left > size.width) continue;
    const width = Math.max(MIN_WIDTH, right - left);
    for (const lane of lanes) {
      context.globalAlpha = isChosen ? 0.22 : 0.1;
      context.fillStyle = colours.found;
      context.beginPath();
      context.roundRect(left, y[lane] - HALF_HEIGHT, width, 2 * HALF_HEIGHT, 4);
      context.fill();
      context.globalAlpha = 1;
      if (!isChosen) continue;
      context.strokeStyle = colours.found;
      context.lineWidth = 1;
      context.stroke();
    }
  }
}
