// Maps steps and nodes to canvas coordinates. Each node has a horizontal "lane", on which its steps are drawn along the axis.
import { STEP_FLAGS, type TimelineColumns } from "../../timeline/timeline.ts";
import { type Axis, stepAt, stepPosition } from "./axis.ts";
import type { Palette } from "./palette.ts";
import { roleAt, type RoleSpans } from "../role_spans.ts";
import type { View } from "./view.ts";

/** The data needed to draw the lanes. */
export interface Lanes {
  /** The nodes, from top to bottom. */
  readonly nodes: readonly number[];
  readonly columns: TimelineColumns;
  readonly length: number;
  /** Each node's role over time. */
  readonly pieces: RoleSpans;
  readonly axis: Axis;
  readonly view: View;
}

/** A canvas size in CSS pixels. */
export interface Size {
  readonly width: number;
  readonly height: number;
}

/** The left margin in pixels, for node names. */
export const MARGIN_LEFT = 72;
/** The top margin in pixels, for term labels. */
export const MARGIN_TOP = 24;
/** The bottom margin in pixels, for axis labels. */
export const MARGIN_BOTTOM = 26;
export const MARGIN_RIGHT = 8;

/** Converts an x coordinate to an axis position. */
export function xToPosition(x: number, { from, to }: View, width: number): number {
  return from + (x - MARGIN_LEFT) / (width - MARGIN_LEFT - MARGIN_RIGHT) * (to - from);
}

export function laneAt(y: number, count: number, height: number): number {
  return Math.floor((y - MARGIN_TOP) / (height - MARGIN_TOP - MARGIN_BOTTOM) * count);
}

/** The number of steps sampled per pixel. */
const SAMPLES_PER_PIXEL = 6;

/** 2^32 divided by the golden ratio, for Fibonacci hashing. */
const HASH_MULTIPLIER = 0x9e3779b1;

/** A canvas with the geometry of one frame. */
export class LaneCanvas {
  /** The first visible step. */
  readonly first: number;
  /** The last visible step. */
  readonly last: number;
  /** The y coordinate of each lane. */
  readonly y: readonly number[];
  /** The average number of pixels per step. */
  readonly perStep: number;
  /** Pixels per axis unit. */
  readonly scale: number;

  /** A step is drawn if its 32-bit hash is at most this. */
  readonly #sampleThreshold: number;

  constructor(
    readonly context: CanvasRenderingContext2D,
    readonly lanes: Lanes,
    readonly size: Size,
    readonly colours: Palette,
  ) {
    const { axis, length, nodes, view } = lanes;
    const { height, width } = size;
    this.first = Math.max(1, stepAt(axis, view.from));
    this.last = Math.min(length, stepAt(axis, view.to) + 1);
    this.y = nodes.map((_, i) => MARGIN_TOP + (i + 0.5) * (height - MARGIN_TOP - MARGIN_BOTTOM) / nodes.length);
    this.perStep = (width - MARGIN_LEFT - MARGIN_RIGHT) / Math.max(1, this.last - this.first);
    this.scale = (width - MARGIN_LEFT - MARGIN_RIGHT) / (view.to - view.from);
    this.#sampleThreshold = SAMPLES_PER_PIXEL * this.perStep * 2 ** 32;
  }

  /**
   * Whether to draw an unmarked step when many share a pixel. Hashing the step number avoids flicker while panning, and
   * aliasing with periodic steps.
   */
  isSampled(number: number): boolean {
    return (Math.imul(number, HASH_MULTIPLIER) >>> 0) <= this.#sampleThreshold;
  }

  /** A step's x coordinate. */
  x(number: number): number {
    return this.xAt(stepPosition(this.lanes.axis, number));
  }

  /** The x coordinate of an axis position. */
  xAt(place: number): number {
    return MARGIN_LEFT + (place - this.lanes.view.from) * this.scale;
  }

  yOfStep(number: number): number {
    return this.y[this.lanes.columns.node[number - 1]];
  }

  /** The role of a node at a step. */
  role(lane: number, number: number): number {
    return roleAt(this.lanes.pieces, lane, number);
  }
}

/** Whether a message from another node was reordered or duplicated. */
export function isLate({ cause, flags, node }: TimelineColumns, number: number): boolean {
  const sender = cause[number - 1];
  return (flags[number - 1] & STEP_FLAGS.late) !== 0 && sender !== 0 && node[sender - 1] !== node[number - 1];
}
