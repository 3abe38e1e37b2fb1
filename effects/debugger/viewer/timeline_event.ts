// The entries of the viewer's event list, which `events.ts` assembles.

/** The category by which events can be filtered. */
export type EventKind =
  | "elections"
  | "stops"
  | "network"
  | "entries"
  | "handovers"
  | "refusals"
  | "members"
  | "snapshots";

/** An entry of the event list. */
export interface TimelineEvent {
  readonly kind: EventKind;
  /** The step in which it happened, or the first of several in a row. */
  readonly number: number;
  readonly text: string;
  /** The number of consecutive repetitions. */
  readonly times: number;
}

/** `position` is the sort key. It is a step number, plus one of `OFFSETS` for an event that happens between two steps. */
export interface OrderedEvent extends TimelineEvent {
  readonly position: number;
}

export const OFFSETS = { stop: 0.25, disruption: 0.5, restart: -0.25 } as const;

export function singleEvent(kind: EventKind, number: number, text: string, position: number = number): OrderedEvent {
  return { kind, number, text, times: 1, position };
}
