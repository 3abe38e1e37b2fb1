// Draws messages on the lanes, as arrows from the sending step to the receiving step.
import { stepPosition } from "./axis.ts";
import { addArrow } from "./draw_shape.ts";
import { isLate, type LaneCanvas } from "./lane_canvas.ts";

/** How many steps past the right edge to scan for messages that were sent within the view. */
const LOOKAHEAD_STEPS = 400;
/** Below this many pixels per step, arrows are thinned out and drawn without heads. */
const MIN_STEP_WIDTH_FOR_HEADS = 3;
/** The minimum spacing in pixels between arrows on one link, when zoomed in and out. */
const SPACING = 3;
const WIDE_SPACING = 9;
/** A message is slow if it takes this multiple of the median and spans this many pixels. */
const SLOW_FACTOR = 5;
const MIN_SLOW_WIDTH = 40;
/** The length in pixels of the stub drawn for a slow message, whose full arrow would cross other lanes. */
const STUB_LENGTH = 16;

/** The paths of one style of arrow. */
interface Arrows {
  readonly lines: Path2D;
  /** Null if the steps are too close together for arrowheads. */
  readonly heads: Path2D | null;
}

/** Draws the arrows. Late and slow messages are dashed. */
export function drawArrows(canvas: LaneCanvas): void {
  const { colours, context } = canvas;
  const isCrowded = canvas.perStep < MIN_STEP_WIDTH_FOR_HEADS;
  const newArrows = (): Arrows => ({ lines: new Path2D(), heads: isCrowded ? null : new Path2D() });
  const onTime = newArrows();
  const late = newArrows();
  for (const receipt of visibleReceipts(canvas, isCrowded ? WIDE_SPACING : SPACING)) {
    addMessage(canvas, receipt, onTime, late);
  }

  context.lineWidth = 1;
  context.globalAlpha = isCrowded ? 0.35 : 0.8;
  paint(context, onTime, colours.faint);
  context.setLineDash([4, 3]);
  paint(context, late, colours.late);
  context.setLineDash([]);
  context.globalAlpha = 1;
}

/** The steps that receive a peer's message, thinned out to at least `spacing` pixels between arrows on each link. */
function visibleReceipts(canvas: LaneCanvas, spacing: number): readonly number[] {
  const { first, lanes: { columns, length, nodes }, last } = canvas;
  const receipts: number[] = [];
  const lastXByLink = new Float64Array(nodes.length * nodes.length).fill(-Infinity);
  const end = Math.min(length, last + LOOKAHEAD_STEPS);
  for (let number = first; number <= end; number++) {
    if (!canvas.isSampled(number)) continue;
    const cause = columns.cause[number - 1];
    const sender = columns.node[cause - 1];
    const receiver = columns.node[number - 1];
    if (cause === 0 || cause > last || sender === receiver) continue;
    const link = sender * nodes.length + receiver;
    const x = canvas.x(number);
    if (x - lastXByLink[link] < spacing) continue;
    lastXByLink[link] = x;
    receipts.push(number);
  }
  return receipts;
}

function addMessage(canvas: LaneCanvas, receipt: number, onTime: Arrows, late: Arrows): void {
  const { axis, columns } = canvas.lanes;
  const send = columns.cause[receipt - 1];
  const from = { x: canvas.x(send), y: canvas.yOfStep(send) };
  const to = { x: canvas.x(receipt), y: canvas.yOfStep(receipt) };
  const delay = stepPosition(axis, receipt) - stepPosition(axis, send);
  if (delay > SLOW_FACTOR * axis.medianDelay && delay * canvas.scale > MIN_SLOW_WIDTH) {
    const stubStart = { x: to.x - STUB_LENGTH, y: to.y + STUB_LENGTH * Math.sign(from.y - to.y) };
    addArrow(late.lines, late.heads, stubStart, to);
  } else {
    const { heads, lines } = isLate(columns, receipt) ? late : onTime;
    addArrow(lines, heads, from, to);
  }
}

function paint(context: CanvasRenderingContext2D, { heads, lines }: Arrows, colour: string): void {
  context.fillStyle = colour;
  context.strokeStyle = colour;
  context.stroke(lines);
  if (heads !== null) context.fill(heads);
}
