// Draws the shapes that the lanes use: role symbols, crosses and arrows.
import { ABSENT } from "../role_spans.ts";
import type { LaneCanvas } from "./lane_canvas.ts";
import { ROLE_NAMES } from "../../../wire/names.ts";

const SHAPE_RADIUS = 6;
/** The length of an arrowhead in pixels, and its angle to the shaft in radians. */
const HEAD_LENGTH = 7;
const HEAD_ANGLE = 0.35;
/**
 * A circle for a follower, a diamond for a pre-candidate, a triangle for a candidate, a square for a leader, and an empty
 * circle for a node that does not run.
 */
export function drawShape({ colours, context }: LaneCanvas, role: number, { x, y }: Point): void {
  const r = SHAPE_RADIUS;
  context.fillStyle = role === ABSENT ? colours.paper : colours.roles[role];
  context.strokeStyle = role === ABSENT ? colours.faint : colours.ink;
  context.lineWidth = 1;
  context.beginPath();
  // The factors below 1 make all shapes look equally large.
  switch (ROLE_NAMES.name(role)) {
    case "preCandidate":
      polygon(context, [[x, y - r], [x + r, y], [x, y + r], [x - r, y]]);
      break;
    case "candidate":
      polygon(context, [[x, y - r], [x + r, y + r * 0.8], [x - r, y + r * 0.8]]);
      break;
    case "leader":
      context.rect(x - r * 0.85, y - r * 0.85, r * 1.7, r * 1.7);
      break;
    default:
      context.arc(x, y, r * 0.85, 0, 2 * Math.PI);
  }
  context.fill();
  context.stroke();
}

export function addCross(path: Path2D, x: number, y: number, r: number): void {
  path.moveTo(x - r, y - r);
  path.lineTo(x + r, y + r);
  path.moveTo(x + r, y - r);
  path.lineTo(x - r, y + r);
}

/** Adds an arrow to `lines`, and its head to `heads`. */
export function addArrow(
  lines: Path2D,
  heads: Path2D | null,
  { x, y }: Point,
  to: Point,
): void {
  lines.moveTo(x, y);
  lines.lineTo(to.x, to.y);
  if (heads === null) return;
  const angle = Math.atan2(to.y - y, to.x - x);
  heads.moveTo(to.x, to.y);
  for (const side of [angle - HEAD_ANGLE, angle + HEAD_ANGLE]) {
    heads.lineTo(to.x - HEAD_LENGTH * Math.cos(side), to.y - HEAD_LENGTH * Math.sin(side));
  }
  heads.closePath();
}

/** A position in CSS pixels. */
export interface Point {
  readonly x: number;
  readonly y: number;
}

function polygon(context: CanvasRenderingContext2D, points: readonly (readonly [number, number])[]): void {
  points.forEach(([x, y], i) => i === 0 ? context.moveTo(x, y) : context.lineTo(x, y));
  context.closePath();
}
