// Draws one lane per node, with steps as dots and messages as arrows. The selection has its own canvas, so that
// stepping does not redraw the lanes.
import { MARKS } from "../../timeline/timeline.ts";
import type { SentMessageView } from "../step_details.ts";
import { stepPosition } from "./axis.ts";
import { addArrow, addCross, drawShape } from "./draw_shape.ts";
import { formatTime } from "./format_time.ts";
import { isLate, LaneCanvas, type Lanes, MARGIN_BOTTOM, MARGIN_LEFT, MARGIN_TOP, type Size } from "./lane_canvas.ts";
import { drawSpans, type Span } from "./lane_spans.ts";
import type { Palette } from "./palette.ts";
import { ABSENT, spanIndexAt } from "../role_spans.ts";
import { nodeName, shortName } from "./store.ts";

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

// ---- Lane arrows ----
// Draws messages as arrows from the sending step to the receiving step.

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

/** Draws the arrows. Late messages are dashed. */
function drawArrows(canvas: LaneCanvas): void {
  const { colours, context, first, lanes: { axis, columns, length, nodes }, last, perStep, scale } = canvas;
  const to = Math.min(length, last + LOOKAHEAD_STEPS);
  const lines = new Path2D();
  const late = new Path2D();
  const [heads, lateHeads] = perStep < MIN_STEP_WIDTH_FOR_HEADS ? [null, null] : [new Path2D(), new Path2D()];
  const apart = perStep < MIN_STEP_WIDTH_FOR_HEADS ? WIDE_SPACING : SPACING;
  const drawn = new Float64Array(nodes.length * nodes.length).fill(-Infinity);
  for (let number = first; number <= to; number++) {
    if (!canvas.isSampled(number)) continue;
    const cause = columns.cause[number - 1];
    const sender = columns.node[cause - 1];
    const receiver = columns.node[number - 1];
    if (cause === 0 || cause > last || sender === receiver) continue;
    const way = sender * nodes.length + receiver;
    const x = canvas.x(number);
    if (x - drawn[way] < apart) continue;
    drawn[way] = x;
    const took = stepPosition(axis, number) - stepPosition(axis, cause);
    const isSlow = took > SLOW_FACTOR * axis.medianDelay && took * scale > MIN_SLOW_WIDTH;
    const isOne = isSlow || isLate(columns, number);
    const above = canvas.y[sender];
    const below = canvas.y[receiver];
    const from = isSlow
      ? { x: x - STUB_LENGTH, y: below + STUB_LENGTH * Math.sign(above - below) }
      : { x: canvas.x(cause), y: above };
    addArrow(isOne ? late : lines, isOne ? lateHeads : heads, from, { x, y: below });
  }
  context.lineWidth = 1;
  context.fillStyle = colours.faint;
  context.strokeStyle = context.fillStyle;
  context.globalAlpha = perStep < MIN_STEP_WIDTH_FOR_HEADS ? 0.35 : 0.8;
  context.stroke(lines);
  if (heads !== null) context.fill(heads);
  context.fillStyle = colours.late;
  context.strokeStyle = context.fillStyle;
  context.setLineDash([4, 3]);
  context.stroke(late);
  context.setLineDash([]);
  if (lateHeads !== null) context.fill(lateHeads);
  context.globalAlpha = 1;
}

// ---- Lane axis ----
// Draws the axis labels and grid lines.

/** The width in pixels of a label, and of each extra decimal. */
const LABEL_WIDTH = 78;
const DIGIT_WIDTH = 9;
/** Round label intervals in milliseconds. */
const LABEL_INTERVALS_MS = [1, 2, 5, 10, 20, 50, 100, 200, 500]
  .concat([1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1_800, 3_600, 7_200, 21_600, 43_200].map((s) => 1_000 * s));

function drawAxis(canvas: LaneCanvas): void {
  const { colours, context, lanes: { axis, length, view }, scale, size: { height, width } } = canvas;
  const isTime = axis.scale === "time";
  const origin = isTime && axis.places[0] < 1e11 ? axis.places[0] : 0;
  const by =
    (isTime ? LABEL_INTERVALS_MS.find((by) => by * scale >= LABEL_WIDTH + DIGIT_WIDTH * decimalsFor(by)) : undefined) ??
      roundUp(LABEL_WIDTH / scale);
  context.textAlign = "center";
  context.textBaseline = "middle";
  for (let at = origin + Math.ceil((view.from - origin) / by) * by; at <= view.to; at += by) {
    const x = Math.round(canvas.xAt(at)) + 0.5;
    context.strokeStyle = colours.rule;
    context.lineWidth = 1;
    context.beginPath();
    context.moveTo(x, MARGIN_TOP - 4);
    context.lineTo(x, height - MARGIN_BOTTOM + 4);
    context.stroke();
    if (!isTime && (at < 1 || at > length)) continue;
    const label = isTime ? formatTime(at, origin, decimalsFor(by)) : at.toLocaleString("en");
    // Skip labels that would be clipped.
    const half = context.measureText(label).width / 2;
    if (x - half < MARGIN_LEFT - 4 || x + half > width) continue;
    context.fillStyle = colours.faint;
    context.fillText(label, x, height - MARGIN_BOTTOM / 2 + 2);
  }
}

/** The decimals needed to distinguish labels that are `by` milliseconds apart. */
function decimalsFor(by: number): 0 | 1 | 2 | 3 {
  if (by >= 1_000) return 0;
  if (by >= 100) return 1;
  return by >= 10 ? 2 : 3;
}

/** Rounds up to 1, 2 or 5 times a power of ten. */
function roundUp(minSpan: number): number {
  const power = 10 ** Math.floor(Math.log10(Math.max(1, minSpan)));
  for (const factor of [1, 2, 5]) if (factor * power >= minSpan) return factor * power;
  return 10 * power;
}

// ---- Lane lines ----
// Draws each node's lane line and name.

// Line thickness by role: follower, pre-candidate, candidate, leader, down.
const THICKNESS = [3, 3, 4, 8, 1];
const DASHES: readonly (readonly number[])[] = [[], [2, 3], [6, 3], [], [1, 5]];

/** Tints the background after the fork point. */
function drawFork(canvas: LaneCanvas, differsFrom: number): void {
  const { colours, context, perStep, size } = canvas;
  if (differsFrom === 0) return;
  const from = Math.max(MARGIN_LEFT, canvas.x(differsFrom) - Math.min(4, perStep / 2));
  context.fillStyle = colours.mark;
  context.globalAlpha = 0.1;
  context.fillRect(from, 0, size.width - from, size.height);
  context.globalAlpha = 1;
}

/** Draws each node's line in the style of its role, and hollow where the node stalled. */
function drawLines(canvas: LaneCanvas): void {
  const { first, lanes: { length, nodes, pieces }, last, size } = canvas;
  const end = Math.min(canvas.x(length), size.width);
  nodes.forEach((_, lane) => {
    const starts = pieces.starts[lane];
    const roles = pieces.roles[lane];
    for (let piece = spanIndexAt(starts, first - 1); piece < starts.length && starts[piece] <= last; piece++) {
      const to = piece + 1 < starts.length ? Math.min(canvas.x(starts[piece + 1]), end) : end;
      drawLine(canvas, lane, canvas.x(starts[piece]), to, roles[piece]);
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
function drawNames(canvas: LaneCanvas, selected: number): void {
  const { colours, context, lanes: { nodes }, y } = canvas;
  context.textBaseline = "middle";
  context.textAlign = "left";
  nodes.forEach((node, lane) => {
    const role = canvas.role(lane, selected);
    drawShape(canvas, role, 13, y[lane], 6);
    context.fillStyle = role === ABSENT ? colours.faint : colours.ink;
    const name = nodeName(node);
    context.fillText(name.length < 3 ? `node ${name}` : shortName(name), 24, y[lane] + 0.5);
  });
}

// ---- Lane selection ----
// Highlights the selected step with its incoming and outgoing messages.

interface Selection {
  readonly selected: number;
  /** The step's outgoing messages. Empty until the worker responds. */
  readonly sent: readonly SentMessageView[];
  /** The playback position, which can lie between steps. Null when paused. */
  readonly now: number | null;
}

function drawSelection(canvas: LaneCanvas, { now, selected, sent }: Selection): void {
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

// ---- Lane steps ----
// Draws steps as dots, with markers for role changes, commits, losses and refusals.

const LEADER = 3;
/** Marks that sampling never skips. */
const ALWAYS_DRAWN_MARKS = MARKS.role | MARKS.fault | MARKS.rejected | MARKS.lost;
/** The minimum spacing in pixels between labels, and between crosses. */
const LABEL_SPACING = 64;
const CROSS_SPACING = 14;

/** Draws the steps, with one path per style. Overlapping steps are drawn once. */
function drawSteps(canvas: LaneCanvas): void {
  const { colours, context, first, lanes: { columns }, last } = canvas;
  const [dots, snapshots, ticks, refused, lost] = Array.from({ length: 5 }, () => new Path2D());
  const roleChanges: number[] = [];
  const isFree = markerSpacer(canvas);
  const r = Math.min(2.6, Math.max(1, canvas.perStep / 2.5));
  for (let number = first; number <= last; number++) {
    const marks = columns.marks[number - 1];
    if ((marks & ALWAYS_DRAWN_MARKS) === 0 && !canvas.isSampled(number)) continue;
    const lane = columns.node[number - 1];
    const x = canvas.x(number);
    const y = canvas.y[lane];
    if ((marks & MARKS.role) !== 0) roleChanges.push(number);
    if ((marks & (MARKS.fault | MARKS.rejected)) !== 0 && isFree(0, lane, x, CROSS_SPACING)) {
      addCross(refused, x, y - 11, 3);
    }
    if ((marks & MARKS.lost) !== 0 && isFree(1, lane, x, CROSS_SPACING)) addCross(lost, x, y + 11, 3);
    if ((marks & MARKS.commit) !== 0 && isFree(2, lane, x, 3)) ticks.rect(x - 1, y - 14, 2, 8);
    if (!isFree(3, lane, x, 2 * r)) continue;
    const path = (marks & MARKS.snapshot) === 0 ? dots : snapshots;
    path.moveTo(x + r, y);
    path.arc(x, y, r, 0, 2 * Math.PI);
  }
  context.fillStyle = colours.ink;
  context.fill(dots);
  context.fillStyle = colours.mark;
  context.fill(snapshots);
  context.fillStyle = colours.commit;
  context.fill(ticks);
  context.strokeStyle = colours.bad;
  context.lineWidth = 1.6;
  context.stroke(refused);
  context.stroke(lost);
  drawRoleChanges(canvas, roleChanges);
}

/**
 * Returns a function that reserves space for a marker, unless it would be within `apart` pixels of the previous one.
 */
function markerSpacer(
  { lanes: { nodes } }: LaneCanvas,
): (kind: number, lane: number, x: number, apart: number) => boolean {
  const taken = new Float64Array(4 * nodes.length).fill(-Infinity);
  return (kind, lane, x, apart) => {
    const at = kind * nodes.length + lane;
    if (x - taken[at] < apart) return false;
    taken[at] = x;
    return true;
  };
}

/** Draws a marker for each role change, and the term of each new leader. */
function drawRoleChanges(canvas: LaneCanvas, roleChanges: readonly number[]): void {
  const { colours, context, lanes: { columns }, size: { width } } = canvas;
  let labelled = -Infinity;
  context.textAlign = "center";
  context.textBaseline = "alphabetic";
  for (const number of roleChanges) {
    const x = canvas.x(number);
    const y = canvas.yOfStep(number);
    const role = columns.role[number - 1];
    if (x < MARGIN_LEFT || x > width) continue;
    drawShape(canvas, role, x, y, 6);
    if (role !== LEADER || x - labelled < LABEL_SPACING) continue;
    labelled = x;
    const label = `term ${columns.term[number - 1]}`;
    const half = context.measureText(label).width / 2;
    context.fillStyle = colours.ink;
    context.fillText(label, Math.min(Math.max(x, MARGIN_LEFT + half), width - half - 4), 13);
    context.strokeStyle = colours.roles[LEADER];
    context.lineWidth = 1;
    context.setLineDash([2, 3]);
    context.beginPath();
    context.moveTo(x, 17);
    context.lineTo(x, y - 8);
    context.stroke();
    context.setLineDash([]);
  }
}
