/**
 * Navigation and zooming in the timeline.
 *
 * @module
 */
import { batch } from "@preact/signals";
import { nodesOf } from "../../../runtime/findings/concerned.ts";
import type { Finding } from "../../../runtime/findings/finding.ts";
import { countUpTo } from "../../timeline/ascending.ts";
import { placeOf, type Scale, stepAt } from "./axis.ts";
import { axis, branch, chosen, following, length, live, now, scale, selected, shown, view } from "./store.ts";
import { around, centred, showing, within, zoomed } from "./view.ts";

/** Selects a step, and shows it. */
export function go(number: number): void {
  const at = Math.min(Math.max(Math.round(number), 0), length.value);
  batch(() => {
    selected.value = at;
    now.value = null;
    view.value = showing(view.value, at, axis.value);
    if (at < length.value) following.value = false;
  });
}

/** Selects a step, and shows it in the middle. */
export function jump(number: number): void {
  batch(() => {
    go(number);
    view.value = centred(view.value, selected.value, axis.value);
  });
}

/** Selects the last step, and follows a live recording from there. */
export function goToEnd(): void {
  batch(() => {
    go(length.value);
    const { from, to } = view.value;
    view.value = within({ from: axis.value.to - (to - from), to: axis.value.to }, axis.value);
    following.value = live.value;
  });
}

/** Zooms to a finding and selects its first step. */
export function choose(finding: Finding): void {
  const { value } = branch;
  if (value === null) return;
  const ends = [finding.from, finding.to ?? Infinity, ...finding.effects.flatMap((e) => "at" in e ? [e.at] : [])];
  const last = Math.min(Math.max(...ends), value.columns.at[length.value - 1]);
  batch(() => {
    chosen.value = finding;
    go(firstStepOf(finding));
    const [from, to] = [finding.from, last].map((at) => placeOfTime(at));
    view.value = around({ from, to }, axis.value);
  });
}

/** Converts a timestamp to an axis position. */
export function placeOfTime(at: number): number {
  if (axis.value.scale === "time") return at;
  return placeOf(axis.value, stepAtTime(at));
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
  for (let number = begin; number >= 1 && number > begin - FAR; number--) {
    if (lanes.includes(columns.node[number - 1])) return number;
  }
  return begin;
}

/** The maximum number of steps to search backwards. */
const FAR = 10_000;

/** Switches branch, keeping the step number if it exists there. */
export function show(number: number): void {
  batch(() => {
    shown.value = number;
    go(Math.min(selected.value, length.value));
  });
}

/** Changes the axis unit, keeping the same steps visible. */
export function setScale(wanted: Scale): void {
  batch(() => {
    const ends = [view.value.from, view.value.to].map((place) => stepAt(axis.value, place));
    scale.value = wanted;
    const [from, to] = ends.map((number) => placeOf(axis.value, number));
    view.value = showing(
      within({ from, to: Math.max(to, from + axis.value.minSpan) }, axis.value),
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
  const place = placeOf(axis.value, selected.value);
  const middle = place >= from && place <= to ? place : (from + to) / 2;
  view.value = zoomed(view.value, factor, middle, axis.value);
}

/** Goes to the next step of the same node, or to the one before. */
export function nextOfNode(by: number): void {
  const node = branch.value?.columns.node ?? [];
  if (selected.value === 0) return go(by);
  const own = node[selected.value - 1];
  for (let at = selected.value + by; at >= 1 && at <= length.value; at += by) if (node[at - 1] === own) return go(at);
}

/** Goes to the next event, or to the one before. */
export function nextEvent(by: number): void {
  const events = branch.value?.events ?? [];
  const next = by > 0
    ? events.find(({ number }) => number > selected.value)
    : events.findLast(({ number }) => number < selected.value);
  if (next !== undefined) jump(next.number);
}
