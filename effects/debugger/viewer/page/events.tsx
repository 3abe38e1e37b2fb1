// The filterable event list. It is virtualized: only visible rows are rendered.
import type { JSX } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { computed, signal } from "@preact/signals";
import { countUpTo } from "../../../base/collections/binary_search.ts";
import { MIN_UNIX_MS } from "../../timeline/index/steps.ts";
import type { EventKind, TimelineEvent } from "../timeline_event.ts";
import { formatTime } from "./format_time.ts";
import { branch, selected } from "./store.ts";
import { jumpToStep } from "./navigation.ts";

const KINDS: readonly (readonly [kind: EventKind, name: string])[] = [
  ["elections", "elections"],
  ["stops", "restarts"],
  ["network", "network"],
  ["entries", "overwrites"],
  ["handovers", "transfers"],
  ["refusals", "refusals"],
  ["members", "members"],
  ["snapshots", "snapshots"],
];

const ROW_HEIGHT = 28;
/** Extra rows rendered above and below the viewport. */
const OVERSCAN = 8;

/** The categories that are filtered out. */
const hiddenKinds = signal<ReadonlySet<EventKind>>(new Set());
const visibleEvents = computed(() => branch.value?.events.filter(({ kind }) => !hiddenKinds.value.has(kind)) ?? []);
/** The index of the last event at or before the selected step. */
const currentIndex = computed(() =>
  countUpTo(visibleEvents.value.length, (i) => visibleEvents.value[i].number, selected.value) - 1
);
/** The list's scroll offset and visible height. */
const viewport = signal({ top: 0, height: 600 });

export function Events(): JSX.Element {
  const list = useRef<HTMLDivElement>(null);
  const measureViewport = (): void => {
    if (list.current !== null) viewport.value = { top: list.current.scrollTop, height: list.current.clientHeight };
  };
  useEffect(() => {
    if (list.current !== null) scrollToRow(list.current, currentIndex.value);
    measureViewport();
  }, [currentIndex.value, visibleEvents.value]);
  const first = Math.max(0, Math.floor(viewport.value.top / ROW_HEIGHT) - OVERSCAN);
  const last = Math.ceil((viewport.value.top + viewport.value.height) / ROW_HEIGHT) + OVERSCAN;
  const events = visibleEvents.value;
  return (
    <section class="events" aria-labelledby="events">
      <h2 id="events">Events</h2>
      {(branch.value?.columns.at[0] ?? 0) > MIN_UNIX_MS ? <p class="zone">Times are UTC.</p> : null}
      <Filter />
      <div
        ref={list}
        class="list"
        role="listbox"
        tabIndex={0}
        aria-label="Events"
        aria-activedescendant={currentIndex.value < 0 ? undefined : `event${currentIndex.value}`}
        onScroll={measureViewport}
        onKeyDown={moveSelection}
      >
        <div role="presentation" style={{ height: `${ROW_HEIGHT * events.length}px` }}>
          {events.slice(first, last).map((event, i) => <EventRow key={first + i} event={event} at={first + i} />)}
        </div>
      </div>
    </section>
  );
}

function EventRow({ at, event: { number, text, times } }: { at: number; event: TimelineEvent }): JSX.Element {
  const stepTimes = branch.value?.columns.at ?? new Float64Array();
  const time = Number.isNaN(stepTimes[number - 1]) ? `${number}` : formatTime(stepTimes[number - 1], stepTimes[0], 1);
  return (
    <div
      id={`event${at}`}
      role="option"
      aria-selected={at === currentIndex.value}
      aria-posinset={at + 1}
      aria-setsize={visibleEvents.value.length}
      style={{ top: `${ROW_HEIGHT * at}px` }}
      title={text}
      onClick={() => jumpToStep(number)}
    >
      <time>{time}</time> {text}
      {times === 1 ? "" : ` ×${times.toLocaleString("en")}`}
    </div>
  );
}

function Filter(): JSX.Element {
  const events = branch.value?.events ?? [];
  const toggle = (kind: EventKind): void => {
    const { value } = hiddenKinds;
    hiddenKinds.value = new Set(value.has(kind) ? [...value].filter((other) => other !== kind) : [...value, kind]);
  };
  return (
    <div class="filter" role="group" aria-label="Which events">
      {KINDS.filter(([kind]) => events.some((event) => event.kind === kind)).map(([kind, name]) => (
        <button
          key={kind}
          type="button"
          aria-pressed={!hiddenKinds.value.has(kind)}
          onClick={() => toggle(kind)}
        >
          {name}
        </button>
      ))}
    </div>
  );
}

/** Keyboard navigation within the list. Several events can share a step. */
function moveSelection(event: KeyboardEvent): void {
  const events = visibleEvents.value;
  const next = {
    ArrowUp: () => events.findLast(({ number }) => number < selected.value),
    ArrowDown: () => events[currentIndex.value + 1],
    Home: () => events[0],
    End: () => events[events.length - 1],
  }[event.key];
  if (next === undefined) return;
  event.preventDefault();
  event.stopPropagation();
  const found = next();
  if (found !== undefined) jumpToStep(found.number);
}

/** Scrolls the minimum distance that makes a row visible. */
function scrollToRow(list: HTMLElement, at: number): void {
  if (at < 0) return;
  const top = ROW_HEIGHT * at;
  const bottom = ROW_HEIGHT * (at + 1);
  if (list.scrollTop > top) list.scrollTop = top;
  else if (list.scrollTop + list.clientHeight < bottom) list.scrollTop = bottom - list.clientHeight;
}
