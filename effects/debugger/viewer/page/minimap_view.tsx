// The overview of the whole timeline, which doubles as a slider.
import type { JSX } from "preact";
import { type Axis, stepAt, stepPosition } from "./axis.ts";
import { useCanvas } from "./canvas.ts";
import {
  axis,
  branch,
  length,
  nodeName,
  palette,
  playbackPosition,
  roleSpans,
  selected,
  selectedDetails,
  shortName,
  view,
} from "./store.ts";
import { jumpToStep } from "./navigation.ts";
import { STEP_FLAGS } from "../../timeline/timeline.ts";
import type { Palette } from "./palette.ts";
import { isLate, type Lanes, MARGIN_LEFT, MARGIN_RIGHT, type Size } from "./lane_canvas.ts";
import type { View } from "./view.ts";

export function MinimapView(): JSX.Element {
  const strip = useCanvas((context, size) => {
    const { value } = branch;
    if (value !== null) {
      drawMinimap(context, { ...value, pieces: roleSpans.value, axis: axis.value }, size, palette.value);
    }
  });
  const frame = useCanvas((context, size) => {
    const place = playbackPosition.value ?? stepPosition(axis.value, selected.value);
    drawViewport(context, { axis: axis.value, place, view: view.value }, size, palette.value);
  });
  const { from, to } = axis.value;
  return (
    <div class="map" style={{ height: `${Math.max(40, 10 * (branch.value?.nodes.length ?? 0) + 10)}px` }}>
      <canvas ref={strip} />
      <canvas ref={frame} />
      <input
        class="scrubber"
        type="range"
        min={from}
        max={to}
        step="any"
        value={stepPosition(axis.value, selected.value)}
        aria-label="Step"
        aria-valuetext={`Step ${selected.value} of ${length.value}: ${selectedDetails.value?.input ?? ""}`}
        onInput={(event) => jumpToStep(stepAt(axis.value, Number(event.currentTarget.value)))}
      />
    </div>
  );
}

type MinimapData = Omit<Lanes, "view">;

/** Line thickness as a fraction of the row height, by role. */
const THICKNESS_BY_ROLE = [0.25, 0.45, 0.65, 0.9, 0];
/** The height in pixels of the strip that marks lost and late messages. */
const DELIVERY_STRIP_HEIGHT = 8;

/** Draws the static layer, which changes only with the size, timeline or theme. */
function drawMinimap(
  context: CanvasRenderingContext2D,
  data: MinimapData,
  size: Size,
  colours: Palette,
): void {
  const { width, height } = size;
  context.clearRect(0, 0, width, height);
  const { axis, length, nodes, pieces } = data;
  const x = (number: number): number => positionToX(stepPosition(axis, number), axis, width);
  const row = (height - DELIVERY_STRIP_HEIGHT) / Math.max(1, nodes.length);
  nodes.forEach((_, lane) => {
    const starts = pieces.starts[lane];
    const roles = pieces.roles[lane];
    const middle = 1 + (lane + 0.5) * row;
    // Draw thicker lines last, so that a short campaign stays visible.
    for (const role of [0, 1, 2, 3]) {
      context.fillStyle = colours.roles[role];
      const thickness = Math.max(1, THICKNESS_BY_ROLE[role] * row);
      roles.forEach((spanRole, i) => {
        if (spanRole !== role) return;
        const from = x(starts[i]);
        const to = x(starts[i + 1] ?? length);
        context.fillRect(from, middle - thickness / 2, Math.max(1, to - from), thickness);
      });
    }
    context.fillStyle = colours.raised;
    for (const [before, after] of pieces.silences[lane]) {
      context.fillRect(x(before) + 1, middle - row / 4, x(after) - x(before) - 1, row / 2);
    }
  });
  drawDeliveryStrip(context, data, size, colours);
  drawLabels(context, nodes, row, colours);
}

const SEVERITY = { none: 0, late: 1, lost: 2, fault: 3 } as const;

function severityOf(columns: MinimapData["columns"], number: number): number {
  const flags = columns.flags[number - 1];
  if ((flags & STEP_FLAGS.fault) !== 0) return SEVERITY.fault;
  if ((flags & STEP_FLAGS.lost) !== 0) return SEVERITY.lost;
  return isLate(columns, number) ? SEVERITY.late : SEVERITY.none;
}

function drawDeliveryStrip(context: CanvasRenderingContext2D, data: MinimapData, size: Size, colours: Palette): void {
  const { axis, columns, length } = data;
  // Each pixel column shows the most severe problem among its steps.
  const severities = new Uint8Array(Math.ceil(size.width) + 1);
  for (let number = 1; number <= length; number++) {
    const severity = severityOf(columns, number);
    if (severity === SEVERITY.none) continue;
    const x = Math.floor(positionToX(stepPosition(axis, number), axis, size.width));
    severities[x] = Math.max(severities[x], severity);
  }
  severities.forEach((severity, x) => {
    if (severity === SEVERITY.none) return;
    const { height, top } = severity === SEVERITY.fault ? { top: 7, height: 6 } : { top: 5, height: 3 };
    context.fillStyle = severity === SEVERITY.late ? colours.late : colours.bad;
    context.fillRect(x, size.height - top, 1, height);
  });
}

function drawLabels(context: CanvasRenderingContext2D, nodes: readonly number[], row: number, colours: Palette): void {
  context.font = `${Math.min(11, Math.max(7, row))}px system-ui, sans-serif`;
  context.fillStyle = colours.faint;
  context.textAlign = "right";
  context.textBaseline = "middle";
  nodes.forEach((node, lane) => context.fillText(shortName(nodeName(node)), MARGIN_LEFT - 8, 1.5 + (lane + 0.5) * row));
}

/** Draws the visible range and the selected step. */
function drawViewport(
  context: CanvasRenderingContext2D,
  { axis, place, view }: { readonly axis: Axis; readonly place: number; readonly view: View },
  { width, height }: Size,
  colours: Palette,
): void {
  context.clearRect(0, 0, width, height);
  const from = positionToX(view.from, axis, width);
  const to = positionToX(view.to, axis, width);
  context.fillStyle = colours.ink;
  context.globalAlpha = 0.07;
  context.fillRect(from, 1, Math.max(3, to - from), height - 2);
  context.globalAlpha = 1;
  context.strokeStyle = colours.ink;
  context.lineWidth = 1;
  context.strokeRect(from + 0.5, 1.5, Math.max(3, to - from - 1), height - 3);
  context.fillStyle = colours.mark;
  context.fillRect(positionToX(place, axis, width) - 1, 0, 2, height);
}

/** Converts an axis position to an x coordinate. */
function positionToX(place: number, { from, to }: Axis, width: number): number {
  return MARGIN_LEFT + (place - from) / (to - from) * (width - MARGIN_LEFT - MARGIN_RIGHT);
}
