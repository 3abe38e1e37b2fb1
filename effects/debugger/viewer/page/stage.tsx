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
import { MARKS } from "../../timeline/timeline.ts";
import { MESSAGE_TYPES } from "../../../wire/message_table.ts";
import type { Branch } from "../protocol.ts";
import { formatTime } from "./format_time.ts";
import { Gestures } from "./gestures.ts";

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
  const onDown = (event: PointerEvent): void => {
    gestures.down(event);
    canvas.current?.setPointerCapture(event.pointerId);
  };
  const onMove = (event: PointerEvent): void => {
    if (canvas.current === null) return;
    const { clientWidth } = canvas.current;
    if (!gestures.isActive) {
      tooltip.value = tooltipAt(branch.value, stepNearPointer(event, canvas.current), event, clientWidth);
    } else if (gestures.move(event, clientWidth)) tooltip.value = null;
  };
  const onUp = (event: PointerEvent): void => {
    if (!gestures.up(event) || canvas.current === null) return;
    const position = xToPosition(event.offsetX, view.value, canvas.current.clientWidth);
    goToStep(stepNearPointer(event, canvas.current) || stepAt(axis.value, position));
  };
  const onWheel = (event: WheelEvent): void => {
    event.preventDefault();
    tooltip.value = null;
    if (canvas.current === null) return;
    const { from, to } = view.value;
    if (event.shiftKey || Math.abs(event.deltaX) > Math.abs(event.deltaY)) {
      view.value = panView(view.value, (event.deltaX || event.deltaY) * (to - from) / 1_000, axis.value);
    } else {
      const around = xToPosition(event.offsetX, view.value, canvas.current.clientWidth);
      view.value = zoomView(view.value, Math.exp(event.deltaY / 500), around, axis.value);
    }
  };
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
        onPointerDown={onDown}
        onPointerMove={onMove}
        onPointerUp={onUp}
        onPointerCancel={(event) => gestures.up(event)}
        onPointerLeave={() => tooltip.value = null}
        onWheel={onWheel}
      />
      <TooltipBox hint={tooltip.value} />
    </div>
  );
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

/** A tooltip's text and position. */
interface Tooltip {
  readonly text: string;
  /** The offset from the nearer horizontal edge. */
  readonly side: Readonly<{ left: string } | { right: string }>;
  readonly top: number;
}

const MARK_LABELS: readonly (readonly [mark: number, word: string])[] = [
  [MARKS.role, "role, term or leader changes"],
  [MARKS.commit, "commits"],
  [MARKS.snapshot, "snapshot"],
  [MARKS.configuration, "configuration"],
  [MARKS.rejected, "rejected"],
  [MARKS.fault, "refused"],
  [MARKS.lost, "something it sent was lost"],
];

/** The tooltip for a step, or null if there is no step. */
function tooltipAt(branch: Branch | null, number: number, event: PointerEvent, width: number): Tooltip | null {
  if (branch === null || number === 0) return null;
  const { columns, names } = branch;
  const at = number - 1;
  const cause = columns.cause[at];
  const time = columns.at[at];
  const type = MESSAGE_TYPES.name(columns.message[at]) ?? "";
  const parts = [
    `Step ${number.toLocaleString("en")}`,
    `node ${names[columns.node[at]]}`,
    cause > 0 && columns.node[cause - 1] !== columns.node[at] ? `${type} from ${names[columns.node[cause - 1]]}` : type,
    ...Number.isNaN(time) ? [] : [formatTime(time, columns.at[0])],
    ...MARK_LABELS.flatMap(([mark, word]) => (columns.marks[at] & mark) === 0 ? [] : [word]),
  ];
  const side = event.offsetX < width / 2
    ? { left: `${event.offsetX + 12}px` }
    : { right: `${width - event.offsetX + 12}px` };
  return { text: parts.join(" · "), side, top: event.offsetY + 14 };
}

/** Hidden from screen readers, because the step panel has the same information. */
function TooltipBox({ hint }: { hint: Tooltip | null }): JSX.Element | null {
  if (hint === null) return null;
  return <div class="hint" aria-hidden="true" style={{ ...hint.side, top: `${hint.top}px` }}>{hint.text}</div>;
}
