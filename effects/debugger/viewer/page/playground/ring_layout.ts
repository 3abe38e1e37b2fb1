// The geometry of the cluster diagram, in SVG units from its center.
import type { Point } from "../draw_shape.ts";
import { cluster } from "./store.ts";

export const NODE_RADIUS = 40;

export const TIMER_RADIUS = 47;

/** Node 1 is at the top. A triangle is moved down, so that it is centered too. */
export function centreOf(id: number): Point {
  const { length } = cluster.value.ids;
  const angle = 2 * Math.PI * (id - 1) / length;
  return { x: 195 * Math.sin(angle), y: (length === 3 ? 30 : 0) - 178 * Math.cos(angle) };
}
