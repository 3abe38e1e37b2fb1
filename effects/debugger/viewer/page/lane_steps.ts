// Draws steps on the lanes as dots, with markers for role changes, commits, losses and refusals.
import { STEP_FLAGS } from "../../timeline/timeline.ts";
import { addCross, drawShape } from "./draw_shape.ts";
import { type LaneCanvas, MARGIN_LEFT } from "./lane_canvas.ts";
import { ROLE_NAMES } from "../../../wire/names.ts";

const LEADER = ROLE_NAMES.code("leader");
/** Flags that sampling never skips. */
const ALWAYS_DRAWN_FLAGS = STEP_FLAGS.role | STEP_FLAGS.fault | STEP_FLAGS.rejected | STEP_FLAGS.lost;
/** The minimum spacing in pixels between labels, and between crosses. */
const LABEL_SPACING = 64;
const CROSS_SPACING = 14;

/** Draws the steps, with one path per style. Overlapping steps are drawn once. */
export function drawSteps(canvas: LaneCanvas): void {
  const { first, lanes: { columns }, last } = canvas;
  const markers = new StepMarkers(canvas);
  const roleChanges: number[] = [];
  for (let number = first; number <= last; number++) {
    const flags = columns.flags[number - 1];
    if ((flags & ALWAYS_DRAWN_FLAGS) === 0 && !canvas.isSampled(number)) continue;
    if ((flags & STEP_FLAGS.role) !== 0) roleChanges.push(number);
    markers.add(flags, columns.node[number - 1], canvas.x(number));
  }
  markers.paint();
  drawRoleChanges(canvas, roleChanges);
}

type MarkerKind = "refused" | "lost" | "commit" | "dot";

/** Collects the shapes of the steps, from left to right. Coordinates are in pixels. */
class StepMarkers {
  readonly #canvas: LaneCanvas;
  readonly #radius: number;
  readonly #dots = new Path2D();
  readonly #snapshots = new Path2D();
  readonly #commits = new Path2D();
  readonly #refused = new Path2D();
  readonly #lost = new Path2D();
  /** For each kind and lane, the position of the latest marker. */
  readonly #lastX: Readonly<Record<MarkerKind, Float64Array>>;

  constructor(canvas: LaneCanvas) {
    this.#canvas = canvas;
    this.#radius = Math.min(2.6, Math.max(1, canvas.perStep / 2.5));
    const perLane = (): Float64Array => new Float64Array(canvas.lanes.nodes.length).fill(-Infinity);
    this.#lastX = { refused: perLane(), lost: perLane(), commit: perLane(), dot: perLane() };
  }

  add(flags: number, lane: number, x: number): void {
    const y = this.#canvas.y[lane];
    const radius = this.#radius;
    const isRefused = (flags & (STEP_FLAGS.fault | STEP_FLAGS.rejected)) !== 0;
    if (isRefused && this.#reserve("refused", lane, x, CROSS_SPACING)) addCross(this.#refused, x, y - 11, 3);
    if ((flags & STEP_FLAGS.lost) !== 0 && this.#reserve("lost", lane, x, CROSS_SPACING)) {
      addCross(this.#lost, x, y + 11, 3);
    }
    if ((flags & STEP_FLAGS.commit) !== 0 && this.#reserve("commit", lane, x, 3)) {
      this.#commits.rect(x - 1, y - 14, 2, 8);
    }
    if (!this.#reserve("dot", lane, x, 2 * radius)) return;
    const path = (flags & STEP_FLAGS.snapshot) === 0 ? this.#dots : this.#snapshots;
    path.moveTo(x + radius, y);
    path.arc(x, y, radius, 0, 2 * Math.PI);
  }

  paint(): void {
    const { colours, context } = this.#canvas;
    context.fillStyle = colours.ink;
    context.fill(this.#dots);
    context.fillStyle = colours.mark;
    context.fill(this.#snapshots);
    context.fillStyle = colours.commit;
    context.fill(this.#commits);
    context.strokeStyle = colours.bad;
    context.lineWidth = 1.6;
    context.stroke(this.#refused);
    context.stroke(this.#lost);
  }

  /** Reserves space for a marker. Returns false if the previous marker of its kind is closer than `spacing`. */
  #reserve(kind: MarkerKind, lane: number, x: number, spacing: number): boolean {
    if (x - this.#lastX[kind][lane] < spacing) return false;
    this.#lastX[kind][lane] = x;
    return true;
  }
}

/** Draws a marker for each role change, and the term of each new leader. */
function drawRoleChanges(canvas: LaneCanvas, roleChanges: readonly number[]): void {
  const { context, lanes: { columns }, size: { width } } = canvas;
  let lastLabelX = -Infinity;
  context.textAlign = "center";
  context.textBaseline = "alphabetic";
  for (const number of roleChanges) {
    const x = canvas.x(number);
    const y = canvas.yOfStep(number);
    const role = columns.role[number - 1];
    if (x < MARGIN_LEFT || x > width) continue;
    drawShape(canvas, role, { x, y });
    if (role !== LEADER || x - lastLabelX < LABEL_SPACING) continue;
    lastLabelX = x;
    drawLabel(canvas, `term ${columns.term[number - 1]}`, x, y);
  }
}

/** Draws a label above the lanes, with a dashed line down to the marker at `x` and `y`. */
function drawLabel({ colours, context, size: { width } }: LaneCanvas, label: string, x: number, y: number): void {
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
