// Draws each node's name and its lane: a line whose style shows the node's role, with outlines where the node stalled.
import { drawShape } from "./draw_shape.ts";
import { type LaneCanvas, MARGIN_LEFT } from "./lane_canvas.ts";
import { ABSENT, spanIndexAt } from "../role_spans.ts";
import { nodeName, shortName } from "./store.ts";

/** Line thickness and dashes by role: follower, pre-candidate, candidate, leader, down. */
const THICKNESS = [3, 3, 4, 8, 1];
const DASHES: readonly (readonly number[])[] = [[], [2, 3], [6, 3], [], [1, 5]];

/** Tints the background after the fork point. */
export function drawFork(canvas: LaneCanvas, differsFrom: number): void {
  const { colours, context, perStep, size } = canvas;
  if (differsFrom === 0) return;
  const from = Math.max(MARGIN_LEFT, canvas.x(differsFrom) - Math.min(4, perStep / 2));
  context.fillStyle = colours.mark;
  context.globalAlpha = 0.1;
  context.fillRect(from, 0, size.width - from, size.height);
  context.globalAlpha = 1;
}

/** Draws each node's line in the style of its role, and hollow where the node stalled. */
export function drawLines(canvas: LaneCanvas): void {
  const { first, lanes: { length, nodes, pieces }, last, size } = canvas;
  const end = Math.min(canvas.x(length), size.width);
  nodes.forEach((_, lane) => {
    const starts = pieces.starts[lane];
    const roles = pieces.roles[lane];
    for (let span = spanIndexAt(starts, first - 1); span < starts.length && starts[span] <= last; span++) {
      const to = span + 1 < starts.length ? Math.min(canvas.x(starts[span + 1]), end) : end;
      drawLine(canvas, lane, canvas.x(starts[span]), to, roles[span]);
    }
    for (const [before, after] of pieces.silences[lane]) {
      if (after >= first && before <= last) drawStall(canvas, lane, before, after);
    }
  });
}

function drawLine(canvas: LaneCanvas, lane: number, from: number, to: number, role: number): void {
  const { colours, context, y } = canvas;
  const start = Math.max(from, MARGIN_LEFT);
  if (to <= start) return;
  context.strokeStyle = role === ABSENT ? colours.faint : colours.roles[role];
  context.lineWidth = THICKNESS[role];
  context.setLineDash([...DASHES[role]]);
  context.beginPath();
  context.moveTo(start, y[lane]);
  context.lineTo(to, y[lane]);
  context.stroke();
  context.setLineDash([]);
  if (role !== ABSENT || from < canvas.x(1)) return;
  context.lineWidth = 2;
  context.strokeStyle = colours.ink;
  context.beginPath();
  context.moveTo(from + 1, y[lane] - 7);
  context.lineTo(from + 1, y[lane] + 7);
  context.stroke();
}

/** Draws a stalled period as an outline. */
function drawStall(canvas: LaneCanvas, lane: number, before: number, after: number): void {
  const { colours, context, y } = canvas;
  const from = Math.max(canvas.x(before) + 3, 0);
  const to = Math.min(canvas.x(after) - 3, canvas.size.width + 9);
  if (to - from < 2) return;
  const half = THICKNESS[canvas.role(lane, before)] / 2;
  context.fillStyle = colours.paper;
  context.fillRect(from, y[lane] - half - 1, to - from, 2 * half + 2);
  context.strokeStyle = colours.roles[canvas.role(lane, before)];
  context.lineWidth = 1;
  context.setLineDash([4, 3]);
  context.strokeRect(from, y[lane] - half, to - from, 2 * half);
  context.setLineDash([]);
}

/** Draws each node's name and the symbol of its role at a step. */
export function drawNames(canvas: LaneCanvas, selected: number): void {
  const { colours, context, lanes: { nodes }, y } = canvas;
  context.textBaseline = "middle";
  context.textAlign = "left";
  nodes.forEach((node, lane) => {
    const role = canvas.role(lane, selected);
    drawShape(canvas, role, { x: 13, y: y[lane] });
    context.fillStyle = role === ABSENT ? colours.faint : colours.ink;
    const name = nodeName(node);
    context.fillText(name.length < 3 ? `node ${name}` : shortName(name), 24, y[lane] + 0.5);
  });
}
