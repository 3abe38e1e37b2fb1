/**
 * The lanes' canvases and their pointer handlers.
 *
 * @module
 */
import type { JSX } from "preact";
import { useRef } from "preact/hooks";
import { signal } from "@preact/signals";
import { nodesOf } from "../../../runtime/findings/concerned.ts";
import { type Axis, placeOf, stepAt } from "./axis.ts";
import { useCanvas } from "./canvas.ts";
import { Gestures } from "./gestures.ts";
import { type Hint, hintAt, HintBox } from "./hint.tsx";
import type { Span } from "./lane_spans.ts";
import { drawLanes, drawSelected } from "./lanes.ts";
import { laneAt, type Lanes, placeAt } from "./sheet.ts";
import { axis, branch, chosen, moment, now, palette, pieces, selected, view } from "./store.ts";
import { go, placeOfTime } from "./navigation.ts";
import { moved, zoomed } from "./view.ts";

const hint = signal<Hint | null>(null);
/** The hit radius for steps, in pixels. */
const REACH = 14;
/** The height in pixels of one lane, and of both margins together. */
const [LANE, AROUND] = [44, 50];

export function LanesView(): JSX.Element {
  const below = useCanvas((context, size) => {
    const lanes = lanesNow();
    if (lanes !== null) drawLanes(context, { ...lanes, spans: spansNow() }, size, palette.value);
  });
  const canvas = useCanvas((context, size) => {
    const lanes = lanesNow();
    const sent = moment.value?.number === selected.value ? moment.value.deliveries : [];
    const selection = { selected: selected.value, sent, now: now.value };
    if (lanes !== null) drawSelected(context, lanes, selection, size, palette.value);
  });
  const { current: gestures } = useRef(new Gestures());
  const onDown = (event: PointerEvent): void => {
    gestures.down(event);
    canvas.current?.setPointerCapture(event.pointerId);
  };
  const onMove = (event: PointerEvent): void => {
    if (canvas.current === null) return;
    const { clientWidth } = canvas.current;
    if (!gestures.isActive) {
      hint.value = hintAt(branch.value, nearest(event, canvas.current, false), event, clientWidth);
    } else if (gestures.move(event, clientWidth)) hint.value = null;
  };
  const onUp = (event: PointerEvent): void => {
    if (gestures.up(event) && canvas.current !== null) go(nearest(event, canvas.current, true));
  };
  const onWheel = (event: WheelEvent): void => {
    event.preventDefault();
    hint.value = null;
    if (canvas.current === null) return;
    const { from, to } = view.value;
    if (event.shiftKey || Math.abs(event.deltaX) > Math.abs(event.deltaY)) {
      view.value = moved(view.value, (event.deltaX || event.deltaY) * (to - from) / 1_000, axis.value);
    } else {
      const around = placeAt(event.offsetX, view.value, canvas.current.clientWidth);
      view.value = zoomed(view.value, Math.exp(event.deltaY / 500), around, axis.value);
    }
  };
  const count = branch.value?.nodes.length ?? 0;
  return (
    <div
      class="stage"
      style={{ height: `${LANE * count + AROUND}px` }}
      role="img"
      aria-label={`Lanes of ${count} nodes. ${moment.value?.input ?? ""}`}
    >
      <canvas ref={below} />
      <canvas
        ref={canvas}
        class="lanes"
        onPointerDown={onDown}
        onPointerMove={onMove}
        onPointerUp={onUp}
        onPointerCancel={(event) => gestures.up(event)}
        onPointerLeave={() => hint.value = null}
        onWheel={onWheel}
      />
      <HintBox hint={hint.value} />
    </div>
  );
}

function lanesNow(): Lanes & { readonly differsFrom: number } | null {
  const { value } = branch;
  return value === null ? null : { ...value, pieces: pieces.value, axis: axis.value, view: view.value };
}

function spansNow(): readonly Span[] {
  const { value } = branch;
  if (value === null) return [];
  const { findings, nodes } = value;
  const lanesOf = (ids: readonly number[]): readonly number[] =>
    // A finding without nodes affects all of them.
    nodes.flatMap((id, lane) => ids.length === 0 || ids.includes(id) ? [lane] : []);
  return findings.map((finding) => ({
    lanes: lanesOf(nodesOf(finding.cause)),
    from: placeOfTime(finding.from),
    to: finding.to === null ? axis.value.to : placeOfTime(finding.to),
    isChosen: finding === chosen.value,
  }));
}

/** The nearest step on the lane under the pointer. If there is none, returns 0, or with `any` a step of any lane. */
function nearest(event: PointerEvent, canvas: HTMLCanvasElement, any: boolean): number {
  const { value } = branch;
  if (value === null) return 0;
  const at = placeAt(event.offsetX, view.value, canvas.clientWidth);
  const lane = laneAt(event.offsetY, value.nodes.length, canvas.clientHeight);
  const reach = REACH * (view.value.to - view.value.from) / canvas.clientWidth;
  const found = nearestOf(axis.value, at, reach, (number) => value.columns.node[number - 1] === lane);
  return found === 0 && any ? stepAt(axis.value, at) : found;
}

function nearestOf(axis: Axis, place: number, reach: number, isMeant: (number: number) => boolean): number {
  let [best, distance] = [0, Infinity];
  const last = stepAt(axis, place + reach);
  for (let number = Math.max(1, stepAt(axis, place - reach)); number <= last; number++) {
    const away = Math.abs(placeOf(axis, number) - place);
    if (away < distance && isMeant(number)) [best, distance] = [number, away];
  }
  return best;
}
