// Draws steps on the lanes as dots, with markers for role changes, commits, losses and refusals.
import { MARKS } from "../../timeline/timeline.ts";
import { addCross, drawShape } from "./draw_shape.ts";
import { type LaneCanvas, MARGIN_LEFT } from "./lane_canvas.ts";
import { ROLE_NAMES } from "../../../wire/names.ts";

const LEADER = ROLE_NAMES.code("leader");
/** Marks that sampling never skips. */
const ALWAYS_DRAWN_MARKS = MARKS.role | MARKS.fault | MARKS.rejected | MARKS.lost;
/** The minimum spacing in pixels between labels, and between crosses. */
const LABEL_SPACING = 64;
const CROSS_SPACING = 14;

/** Draws the steps, with one path per style. Overlapping steps are drawn once. */
export function drawSteps(canvas: LaneCanvas): void {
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
    if ((marks & (MARKS.fault | MARKS.rejected)) !== 0 && isFree("refused", lane, x, CROSS_SPACING)) {
      addCross(refused, x, y - 11, 3);
    }
    if ((marks & MARKS.lost) !== 0 && isFree("lost", lane, x, CROSS_SPACING)) addCross(lost, x, y + 11, 3);
    if ((marks & MARKS.commit) !== 0 && isFree("commit", lane, x, 3)) ticks.rect(x - 1, y - 14, 2, 8);
    if (!isFree("dot", lane, x, 2 * r)) continue;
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

type MarkerKind = "refused" | "lost" | "commit" | "dot";
/**
 * Returns a function that reserves space for a marker, unless it would be within `apart` pixels of the previous one.
 */
function markerSpacer(canvas: LaneCanvas): (kind: MarkerKind, lane: number, x: number, apart: number) => boolean {
  const perLane = (): Float64Array => new Float64Array(canvas.lanes.nodes.length).fill(-Infinity);
  const lastX = { refused: perLane(), lost: perLane(), commit: perLane(), dot: perLane() };
  return (kind, lane, x, apart) => {
    if (x - lastX[kind][lane] < apart) return false;
    lastX[kind][lane] = x;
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
    drawShape(canvas, role, { x, y });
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
