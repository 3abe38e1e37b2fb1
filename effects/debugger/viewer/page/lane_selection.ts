// Highlights the selected step on the lanes, with its incoming and outgoing messages.
import type { SentMessageView } from "../step_details.ts";
import { addArrow, addCross } from "./draw_shape.ts";
import { type LaneCanvas, MARGIN_BOTTOM } from "./lane_canvas.ts";

export interface Selection {
  readonly selected: number;
  /** The step's outgoing messages. Empty until the worker responds. */
  readonly sent: readonly SentMessageView[];
  /** The playback position, which can lie between steps. Null when paused. */
  readonly now: number | null;
}

export function drawSelection(canvas: LaneCanvas, { now, selected, sent }: Selection): void {
  const { colours, context, lanes: { columns }, size } = canvas;
  const x = now === null ? canvas.x(selected) : canvas.xAt(now);
  context.strokeStyle = colours.mark;
  context.lineWidth = 1.5;
  context.beginPath();
  context.moveTo(x, 2);
  context.lineTo(x, size.height - MARGIN_BOTTOM + 6);
  context.stroke();
  if (selected === 0 || now !== null) return;
  const y = canvas.yOfStep(selected);
  context.beginPath();
  context.arc(x, y, 8, 0, 2 * Math.PI);
  context.stroke();
  const lines = new Path2D();
  const heads = new Path2D();
  const cause = columns.cause[selected - 1];
  if (cause > 0 && columns.node[cause - 1] !== columns.node[selected - 1]) {
    addArrow(lines, heads, { x: canvas.x(cause), y: canvas.yOfStep(cause) }, { x, y });
  }
  drawSent(canvas, { x, y }, sent, lines, heads);
  context.lineWidth = 2;
  context.fillStyle = colours.mark;
  context.strokeStyle = context.fillStyle;
  context.stroke(lines);
  context.fill(heads);
}

/** Draws delivered messages as arrows, and lost ones as stubs that end in a cross. */
function drawSent(
  canvas: LaneCanvas,
  from: { readonly x: number; readonly y: number },
  sent: readonly SentMessageView[],
  lines: Path2D,
  heads: Path2D,
): void {
  const { colours, context, lanes: { nodes }, y } = canvas;
  const lost = new Path2D();
  const crosses = new Path2D();
  for (const { fate, ignored, received, to } of sent) {
    const arrived = ignored?.step ?? received;
    const lane = nodes.indexOf(to);
    if (lane < 0 || y[lane] === from.y) continue;
    if (arrived !== null) addArrow(lines, heads, from, { x: canvas.x(arrived), y: y[lane] });
    else if (fate === "lost" || fate === "down") {
      const end = { x: from.x + 26, y: from.y + (y[lane] - from.y) * 0.62 };
      addArrow(lost, null, from, end);
      addCross(crosses, end.x, end.y, 5);
    }
  }
  context.strokeStyle = colours.bad;
  context.lineWidth = 1.5;
  context.setLineDash([3, 3]);
  context.stroke(lost);
  context.setLineDash([]);
  context.lineWidth = 2;
  context.stroke(crosses);
}
