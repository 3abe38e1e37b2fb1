// The lanes' canvases and their pointer handlers.
import type { JSX } from "preact";
import { useRef } from "preact/hooks";
import { signal } from "@preact/signals";
import { nodesOf } from "../../../runtime/findings/affected_nodes.ts";
import { type Axis, stepAt, stepPosition } from "./axis.ts";
import { useCanvas } from "./canvas.ts";
import type { Span } from "./lane_spans.ts";
import { drawLanes, drawSelected } from "./lanes.ts";
import { laneAt, type Lanes, xToPosition } from "./lane_canvas.ts";
import {
  axis,
  branch,
  palette,
  playbackPosition,
  roleSpans,
  selected,
  selectedDetails,
  selectedFinding,
  view,
} from "./store.ts";
import { goToStep, timeToPosition } from "./navigation.ts";
import { panView, zoomView } from "./view.ts";
import { Gestures } from "./gestures.ts";
import { type Tooltip, tooltipAt, TooltipBox } from "./step_tooltip.tsx";

const tooltip = signal<Tooltip | null>(null);
/** The hit radius for steps, in pixels. */
const HIT_RADIUS = 14;
/** The height in pixels of one lane, and of both margins together. */
const LANE_HEIGHT = 44;
const VERTICAL_MARGINS = 50;

export function LanesView(): JSX.Element {
  const background = useCanvas((context, size) => {
    const lanes = currentLanes();
    if (lanes !== null) drawLanes(context, { ...lanes, spans: currentSpans() }, size, palette.value);
  });
  const canvas = useCanvas((context, size) => {
    const lanes = currentLanes();
    const sent = selectedDetails.value?.number === selected.value ? selectedDetails.value.deliveries : [];
    const selection = { selected: selected.value, sent, now: playbackPosition.value };
    if (lanes !== null) drawSelected(context, lanes, selection, size, palette.value);
  });
  const { current: gestures } = useRef(new Gestures());
  const count = branch.value?.nodes.length ?? 0;
  return (
    <div
      class="stage"
      style={{ height: `${LANE_HEIGHT * count + VERTICAL_MARGINS}px` }}
      role="img"
      aria-label={`Lanes of ${count} nodes. ${selectedDetails.value?.input ?? ""}`}
    >
      <canvas ref={background} />
      <canvas
        ref={canvas}
        class="lanes"
        onPointerDown={(event) => onPointerDown(event, event.currentTarget, gestures)}
        onPointerMove={(event) => onPointerMove(event, event.currentTarget, gestures)}
        onPointerUp={(event) => onPointerUp(event, event.currentTarget, gestures)}
        onPointerCancel={(event) => gestures.up(event)}
        onPointerLeave={() => tooltip.value = null}
        onWheel={(event) => onWheel(event, event.currentTarget)}
      />
      <TooltipBox hint={tooltip.value} />
    </div>
  );
}

function onPointerDown(event: PointerEvent, canvas: HTMLCanvasElement, gestures: Gestures): void {
  gestures.down(event);
  canvas.setPointerCapture(event.pointerId);
}

/** Drags or pinches the view while a pointer is down, and otherwise shows a tooltip. */
function onPointerMove(event: PointerEvent, canvas: HTMLCanvasElement, gestures: Gestures): void {
  if (!gestures.isActive) {
    tooltip.value = tooltipAt(branch.value, stepNearPointer(event, canvas), event, canvas.clientWidth);
    return;
  }
  const hasMoved = gestures.move(event, canvas.clientWidth);
  if (hasMoved) tooltip.value = null;
}

/** A click selects the nearest step on its lane, or else the step at that position on any lane. */
function onPointerUp(event: PointerEvent, canvas: HTMLCanvasElement, gestures: Gestures): void {
  const isClick = gestures.up(event);
  if (!isClick) return;
  const position = xToPosition(event.offsetX, view.value, canvas.clientWidth);
  goToStep(stepNearPointer(event, canvas) || stepAt(axis.value, position));
}

/** Scrolling sideways, or with Shift, pans the view. Any other scrolling zooms it. */
function onWheel(event: WheelEvent, canvas: HTMLCanvasElement): void {
  event.preventDefault();
  tooltip.value = null;
  const { from, to } = view.value;
  if (event.shiftKey || Math.abs(event.deltaX) > Math.abs(event.deltaY)) {
    view.value = panView(view.value, (event.deltaX || event.deltaY) * (to - from) / 1_000, axis.value);
  } else {
    const around = xToPosition(event.offsetX, view.value, canvas.clientWidth);
    view.value = zoomView(view.value, Math.exp(event.deltaY / 500), around, axis.value);
  }
}

function currentLanes(): Lanes & { readonly differsFrom: number } | null {
  const { value } = branch;
  return value === null ? null : { ...value, pieces: roleSpans.value, axis: axis.value, view: view.value };
}

function currentSpans(): readonly Span[] {
  const { value } = branch;
  if (value === null) return [];
  const { findings, nodes } = value;
  const lanesOf = (ids: readonly number[]): readonly number[] =>
    // A finding without nodes affects all of them.
    nodes.flatMap((id, lane) => ids.length === 0 || ids.includes(id) ? [lane] : []);
  return findings.map((finding) => ({
    lanes: lanesOf(nodesOf(finding.cause)),
    from: timeToPosition(finding.from),
    to: finding.to === null ? axis.value.to : timeToPosition(finding.to),
    isChosen: finding === selectedFinding.value,
  }));
}

/** The nearest step on the lane under the pointer. Returns 0 if none is within reach. */
function stepNearPointer(event: PointerEvent, canvas: HTMLCanvasElement): number {
  const { value } = branch;
  if (value === null) return 0;
  const at = xToPosition(event.offsetX, view.value, canvas.clientWidth);
  const lane = laneAt(event.offsetY, value.nodes.length, canvas.clientHeight);
  const reach = HIT_RADIUS * (view.value.to - view.value.from) / canvas.clientWidth;
  return nearestMatchingStep(axis.value, at, reach, (number) => value.columns.node[number - 1] === lane);
}

function nearestMatchingStep(axis: Axis, place: number, reach: number, isWanted: (number: number) => boolean): number {
  let best = 0;
  let distance = Infinity;
  const last = stepAt(axis, place + reach);
  for (let number = Math.max(1, stepAt(axis, place - reach)); number <= last; number++) {
    const away = Math.abs(stepPosition(axis, number) - place);
    if (away < distance && isWanted(number)) {
      best = number;
      distance = away;
    }
  }
  return best;
}
