// The overview of the whole timeline, which doubles as a slider.
import type { JSX } from "preact";
import { stepAt, stepPosition } from "./axis.ts";
import { useCanvas } from "./canvas.ts";
import { drawMinimap, drawViewport } from "./minimap.ts";
import {
  axis,
  branch,
  length,
  palette,
  playbackPosition,
  roleSpans,
  selected,
  selectedDetails,
  view,
} from "./store.ts";
import { jumpToStep } from "./navigation.ts";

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
