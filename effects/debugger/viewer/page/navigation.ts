// Navigation and zooming in the timeline.
import { batch } from "@preact/signals";
import { nodesOf } from "../../../runtime/findings/affected_nodes.ts";
import type { Finding } from "../../../runtime/findings/finding.ts";
import { countUpTo } from "../../../base/collections/binary_search.ts";
import { type AxisUnit, stepAt, stepPosition } from "./axis.ts";
import {
  axis,
  branch,
  branchIndex,
  following,
  length,
  live,
  playbackPosition,
  scale,
  selected,
  selectedFinding,
  view,
} from "./store.ts";
import { centredView, clampView, paddedView, viewIncluding, zoomView } from "./view.ts";

/** Selects a step and scrolls it into view. */
export function goToStep(number: number): void {
  const at = Math.min(Math.max(Math.round(number), 0), length.value);
  batch(() => {
    selected.value = at;
    playbackPosition.value = null;
    view.value = viewIncluding(view.value, at, axis.value);
    if (at < length.value) following.value = false;
  });
}

/** Selects a step and centres the view on it. */
export function jumpToStep(number: number): void {
  batch(() => {
    goToStep(number);
    view.value = centredView(view.value, selected.value, axis.value);
  });
}

/** Selects the last step, and follows a live recording from there. */
export function goToEnd(): void {
  batch(() => {
    goToStep(length.value);
    const { from, to } = view.value;
    view.value = clampView({ from: axis.value.to - (to - from), to: axis.value.to }, axis.value);
    following.value = live.value;
  });
}

/** Zooms to a finding and selects its first step. */
export function selectFinding(finding: Finding): void {
  const { value } = branch;
  if (value === null) return;
  const ends = [
    finding.from,
    finding.to ?? Infinity,
    ...finding.effects.flatMap((effect) => "at" in effect ? [effect.at] : []),
  ];
  const last = Math.min(Math.max(...ends), value.columns.at[length.value - 1]);
  batch(() => {
    selectedFinding.value = finding;
    goToStep(firstStepOf(finding));
    const [from, to] = [finding.from, last].map((at) => timeToPosition(at));
    view.value = paddedView({ from, to }, axis.value);
  });
}

/** Converts a timestamp to an axis position. */
export function timeToPosition(at: number): number {
  if (axis.value.scale === "time") return at;
  return stepPosition(axis.value, stepAtTime(at));
}

/** The last step at or before a timestamp. */
export function stepAtTime(at: number): number {
  const times = branch.value?.columns.at ?? [];
  return countUpTo(length.value, (i) => times[i], at);
}

/** The last step of an affected node before the finding starts, or else any step at its start. */
function firstStepOf(finding: Finding): number {
  const { value } = branch;
  if (value === null) return 0;
  const { columns, nodes } = value;
  const lanes = nodesOf(finding.cause).map((node) => nodes.indexOf(node));
  const begin = Math.max(1, stepAtTime(finding.from));
  for (let number = begin; number >= 1 && number > begin - MAX_LOOKBACK_STEPS; number--) {
    if (lanes.includes(columns.node[number - 1])) return number;
  }
  return begin;
}

/** The maximum number of steps to search backwards. */
const MAX_LOOKBACK_STEPS = 10_000;

/** Switches branch, keeping the step number if it exists there. */
export function showBranch(number: number): void {
  batch(() => {
    branchIndex.value = number;
    goToStep(Math.min(selected.value, length.value));
  });
}

/** Changes the axis unit, keeping the same steps visible. */
export function setScale(wanted: AxisUnit): void {
  batch(() => {
    const ends = [view.value.from, view.value.to].map((place) => stepAt(axis.value, place));
    scale.value = wanted;
    const [from, to] = ends.map((number) => stepPosition(axis.value, number));
    view.value = viewIncluding(
      clampView({ from, to: Math.max(to, from + axis.value.minSpan) }, axis.value),
      selected.value,
      axis.value,
    );
  });
}

export const ZOOM_IN: number = 0.6;
export const ZOOM_OUT: number = 1 / ZOOM_IN;

/** Zooms around the selected step, or around the centre if that step is not visible. */
export function zoom(factor: number): void {
  const { from, to } = view.value;
  const place = stepPosition(axis.value, selected.value);
  const middle = place >= from && place <= to ? place : (from + to) / 2;
  view.value = zoomView(view.value, factor, middle, axis.value);
}

/** Goes to the next step of the same node, or to the one before. */
export function nextStepOfNode(direction: 1 | -1): void {
  const node = branch.value?.columns.node ?? [];
  if (selected.value === 0) return goToStep(direction);
  const lane = node[selected.value - 1];
  for (let at = selected.value + direction; at >= 1 && at <= length.value; at += direction) {
    if (node[at - 1] === lane) return goToStep(at);
  }
}

/** Goes to the next event, or to the one before. */
export function nextEvent(direction: 1 | -1): void {
  const events = branch.value?.events ?? [];
  const next = direction > 0
    ? events.find(({ number }) => number > selected.value)
    : events.findLast(({ number }) => number < selected.value);
  if (next !== undefined) jumpToStep(next.number);
}
