/**
 * Draws messages as arrows from the sending step to the receiving step.
 *
 * @module
 */
import { stepPosition } from "./axis.ts";
import { addArrow } from "./draw_shape.ts";
import { isLate, type LaneCanvas } from "./lane_canvas.ts";

/** How many steps past the right edge to scan for messages that were sent within the view. */
const LOOKAHEAD_STEPS = 400;
/** Below this many pixels per step, arrows are thinned out and drawn without heads. */
const MIN_STEP_WIDTH_FOR_HEADS = 3;
/** The minimum spacing in pixels between arrows on one link, when zoomed in and out. */
const [SPACING, WIDE_SPACING] = [3, 9];
/** A message is slow if it takes this multiple of the median and spans this many pixels. */
const [SLOW_FACTOR, MIN_SLOW_WIDTH] = [5, 40];
/** The length in pixels of the stub drawn for a slow message, whose full arrow would cross other lanes. */
const STUB_LENGTH = 16;

/** Draws the arrows. Late messages are dashed. */
export function drawArrows(canvas: LaneCanvas): void {
  const { colours, context, first, lanes: { axis, columns, length, nodes }, last, perStep, scale } = canvas;
  const to = Math.min(length, last + LOOKAHEAD_STEPS);
  const [lines, late] = [new Path2D(), new Path2D()];
  const [heads, lateHeads] = perStep < MIN_STEP_WIDTH_FOR_HEADS ? [null, null] : [new Path2D(), new Path2D()];
  const apart = perStep < MIN_STEP_WIDTH_FOR_HEADS ? WIDE_SPACING : SPACING;
  const drawn = new Float64Array(nodes.length * nodes.length).fill(-Infinity);
  for (let number = first; number <= to; number++) {
    if (!canvas.isSampled(number)) continue;
    const cause = columns.cause[number - 1];
    const [sender, receiver] = [columns.node[cause - 1], columns.node[number - 1]];
    if (cause === 0 || cause > last || sender === receiver) continue;
    const way = sender * nodes.length + receiver;
    const x = canvas.x(number);
    if (x - drawn[way] < apart) continue;
    drawn[way] = x;
    const took = stepPosition(axis, number) - stepPosition(axis, cause);
    const isSlow = took > SLOW_FACTOR * axis.medianDelay && took * scale > MIN_SLOW_WIDTH;
    const isOne = isSlow || isLate(columns, number);
    const [above, below] = [canvas.y[sender], canvas.y[receiver]];
    const from = isSlow
      ? { x: x - STUB_LENGTH, y: below + STUB_LENGTH * Math.sign(above - below) }
      : { x: canvas.x(cause), y: above };
    addArrow(isOne ? late : lines, isOne ? lateHeads : heads, from, { x, y: below });
  }
  context.lineWidth = 1;
  context.strokeStyle = context.fillStyle = colours.faint;
  context.globalAlpha = perStep < MIN_STEP_WIDTH_FOR_HEADS ? 0.35 : 0.8;
  context.stroke(lines);
  if (heads !== null) context.fill(heads);
  context.strokeStyle = context.fillStyle = colours.late;
  context.setLineDash([4, 3]);
  context.stroke(late);
  context.setLineDash([]);
  if (lateHeads !== null) context.fill(lateHeads);
  context.globalAlpha = 1;
}
