/**
 * The overview of the whole timeline, which doubles as a slider.
 *
 * @module
 */
import type { JSX } from "preact";
import { placeOf, stepAt } from "./axis.ts";
import { useCanvas } from "./canvas.ts";
import { drawFrame, drawMap } from "./minimap.ts";
import { axis, branch, length, moment, now, palette, pieces, selected, view } from "./store.ts";
import { jump } from "./navigation.ts";

export function MapView(): JSX.Element {
  const strip = useCanvas((context, size) => {
    const { value } = branch;
    if (value !== null) drawMap(context, { ...value, pieces: pieces.value, axis: axis.value }, size, palette.value);
  });
  const frame = useCanvas((context, size) => {
    const place = now.value ?? placeOf(axis.value, selected.value);
    drawFrame(context, { axis: axis.value, place, view: view.value }, size, palette.value);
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
        value={placeOf(axis.value, selected.value)}
        aria-label="Step"
        aria-valuetext={`Step ${selected.value} of ${length.value}: ${moment.value?.input ?? ""}`}
        onInput={(event) => jump(stepAt(axis.value, Number(event.currentTarget.value)))}
      />
    </div>
  );
}
