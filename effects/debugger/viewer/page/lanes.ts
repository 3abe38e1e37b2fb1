// Draws one lane per node, with steps as dots and messages as arrows. The selection has its own canvas, so that
// stepping does not redraw the lanes.
import { LaneCanvas, type Lanes, MARGIN_LEFT, type Size } from "./lane_canvas.ts";
import { drawSpans, type Span } from "./lane_spans.ts";
import type { Palette } from "./palette.ts";
import { drawArrows } from "./lane_arrows.ts";
import { drawAxis } from "./lane_axis.ts";
import { drawFork, drawLines, drawNames } from "./lane_lines.ts";
import { drawSelection, type Selection } from "./lane_selection.ts";
import { drawSteps } from "./lane_steps.ts";

const FONT = "12px system-ui, sans-serif";

/** Draws the lanes and findings. `differsFrom` is the first step of a fork, or 0. */
export function drawLanes(
  context: CanvasRenderingContext2D,
  lanes: Lanes & { readonly spans: readonly Span[]; readonly differsFrom: number },
  size: Size,
  colours: Palette,
): void {
  const canvas = beginDrawing(context, lanes, size, colours);
  drawFork(canvas, lanes.differsFrom);
  drawSpans(canvas, lanes.spans);
  drawAxis(canvas);
  drawArrows(canvas);
  drawLines(canvas);
  drawSteps(canvas);
  context.restore();
}

/** Draws the selected step, and each node's name and role at that step. */
export function drawSelected(
  context: CanvasRenderingContext2D,
  lanes: Lanes,
  selection: Selection,
  size: Size,
  colours: Palette,
): void {
  const canvas = beginDrawing(context, lanes, size, colours);
  drawSelection(canvas, selection);
  context.restore();
  drawNames(canvas, selection.selected);
}

/** Clears the canvas and clips out the name column. The caller must restore the context. */
function beginDrawing(context: CanvasRenderingContext2D, lanes: Lanes, size: Size, colours: Palette): LaneCanvas {
  context.clearRect(0, 0, size.width, size.height);
  context.lineCap = "butt";
  context.font = FONT;
  context.save();
  context.beginPath();
  context.rect(MARGIN_LEFT, 0, size.width, size.height);
  context.clip();
  return new LaneCanvas(context, lanes, size, colours);
}
