// Draws the labels and grid lines of the horizontal axis, at round times or step numbers.
import { formatTime } from "./format_time.ts";
import { type LaneCanvas, MARGIN_BOTTOM, MARGIN_LEFT, MARGIN_TOP } from "./lane_canvas.ts";
import { MIN_UNIX_MS } from "../../timeline/index/steps.ts";

/** The width in pixels of a label, and of each extra decimal. */
const LABEL_WIDTH = 78;
const DIGIT_WIDTH = 9;
/** Round label intervals in milliseconds. */
const LABEL_INTERVALS_MS = [1, 2, 5, 10, 20, 50, 100, 200, 500]
  .concat([1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1_800, 3_600, 7_200, 21_600, 43_200].map((s) => 1_000 * s));

export function drawAxis(canvas: LaneCanvas): void {
  const { colours, context, lanes: { axis, length, view }, scale, size: { height, width } } = canvas;
  const isTime = axis.scale === "time";
  const origin = isTime && axis.places[0] < MIN_UNIX_MS ? axis.places[0] : 0;
  const fitsLabel = (ms: number): boolean => ms * scale >= LABEL_WIDTH + DIGIT_WIDTH * decimalsFor(ms);
  const interval = (isTime ? LABEL_INTERVALS_MS.find(fitsLabel) : undefined) ?? roundUp(LABEL_WIDTH / scale);
  context.textAlign = "center";
  context.textBaseline = "middle";
  for (let at = origin + Math.ceil((view.from - origin) / interval) * interval; at <= view.to; at += interval) {
    const x = Math.round(canvas.xAt(at)) + 0.5;
    context.strokeStyle = colours.rule;
    context.lineWidth = 1;
    context.beginPath();
    context.moveTo(x, MARGIN_TOP - 4);
    context.lineTo(x, height - MARGIN_BOTTOM + 4);
    context.stroke();
    if (!isTime && (at < 1 || at > length)) continue;
    const label = isTime ? formatTime(at, origin, decimalsFor(interval)) : at.toLocaleString("en");
    // Skip labels that would be clipped.
    const half = context.measureText(label).width / 2;
    if (x - half < MARGIN_LEFT - 4 || x + half > width) continue;
    context.fillStyle = colours.faint;
    context.fillText(label, x, height - MARGIN_BOTTOM / 2 + 2);
  }
}

/** The decimals needed to distinguish labels that are `interval` milliseconds apart. */
function decimalsFor(interval: number): 0 | 1 | 2 | 3 {
  if (interval >= 1_000) return 0;
  if (interval >= 100) return 1;
  return interval >= 10 ? 2 : 3;
}

/** Rounds up to 1, 2 or 5 times a power of ten. */
function roundUp(minSpan: number): number {
  const power = 10 ** Math.floor(Math.log10(Math.max(1, minSpan)));
  for (const factor of [1, 2, 5]) if (factor * power >= minSpan) return factor * power;
  return 10 * power;
}
