// Locates the lines that a log of `recordLog` may have lost, for `holes.ts`.
//
// A symptom is a step that the earlier steps of its process cannot explain. It has a range of positions in which the
// missing lines would have been. A seam is a place where lines can be lost, such as a file rotation. A seam within that
// range accounts for the symptom, and is then a hole.
import { describeMistake } from "../fold/host_contract/observations.ts";
import type { Finding } from "../fold/host_contract/watcher.ts";
import type { ProcessLog, Seam } from "../parse/process_log.ts";

export interface Hole {
  readonly file: number;
  /** The seam that most likely accounts for it. */
  readonly seam: Seam;
  /** The line by which it has shown, and a clause that says how. */
  readonly line: number;
  readonly symptom: string;
  /** The position of the first event that is not trusted, and its line. */
  readonly end: { readonly position: number; readonly line: number };
}

/** A host gives a report, such as `Applied`, within this many events per node after the step that asks for it. */
const REPORT_EVENTS = 20;

/** A hole may show only this many events later, and thus after further seams. */
const SUSPECTED_EVENTS = 1_000;

/**
 * Watchers report line numbers, but a symptom needs a log and a position. So the watchers get pseudo line numbers,
 * which encode a log's number and a position below this limit.
 */
const MAX_POSITIONS = 2 ** 32;

export interface Symptom {
  readonly log: ProcessLog;
  readonly text: string;
  /** The lines that explain it are missing between these positions. */
  readonly from: number;
  readonly to: number;
  /** Set if it is also a usual mistake of hosts. */
  readonly kind?: string | undefined;
}

/** A watcher takes line 0 for "no line", so the pseudo line numbers begin at 1. */
export function pseudoLineOf(logNumber: number, position: number): number {
  return logNumber * MAX_POSITIONS + position + 1;
}

function placeOf(pseudoLine: number): { readonly logNumber: number; readonly position: number } {
  const encoded = pseudoLine - 1;
  return { logNumber: Math.floor(encoded / MAX_POSITIONS), position: encoded % MAX_POSITIONS };
}

/** Converts a watcher's finding, whose lines are pseudo line numbers. `logs` are in the order of their numbers. */
export function symptomOf({ mistake, quotes, since }: Finding, logs: readonly ProcessLog[]): Symptom {
  const places = quotes.filter(([line]) => line > 0).map(([line]) => placeOf(line));
  const log = logs[places[0].logNumber];
  const first = places[0].position;
  const last = places[places.length - 1].position;
  const symptom = { log, text: describeMistake(mistake), kind: mistake.kind };
  // An overdue report would have come soon after the step that asked for it.
  if (since !== undefined) return { ...symptom, from: first + 1, to: Math.min(last, first + reportEventsIn(log)) };
  // A lost `Persisted` holds back every `Apply` until the next one.
  const stalledFrom = mistake.kind === "applied-too-far" ? afterLastPersisted(log, last) : last;
  return { ...symptom, from: Math.min(first + 1, last - reportEventsIn(log), stalledFrom), to: last };
}

/** The number of events within which a host with this many nodes gives a report. */
export function reportEventsIn({ starts }: ProcessLog): number {
  return REPORT_EVENTS * starts.size;
}

/** The position after the latest `Persisted` of the node whose event is at `position`, or 0. */
function afterLastPersisted({ events }: ProcessLog, position: number): number {
  for (let at = position; at > 0; at--) {
    const { happened, node } = events.get(at - 1);
    const isPersisted = happened.kind === "message" && happened.message.type === "Persisted";
    if (isPersisted && node === events.get(position).node) return at;
  }
  return 0;
}

/** The hole that accounts for the symptom, or null if none of the seams does. */
export function holeBehind({ from, log, text, to }: Symptom, seams: readonly Seam[]): Hole | null {
  const passed = seams.filter(({ position }) => position <= to);
  const seam = passed.findLast(({ isEverywhere, position }) => isEverywhere || position >= from);
  if (seam === undefined) return null;

  // An earlier seam may be the real hole, so the trusted events end at the first one that is recent enough.
  const earliest = to - SUSPECTED_EVENTS;
  const firstSuspect = passed.find(({ isEverywhere, position }) => isEverywhere || position >= earliest);
  const position = firstSuspect === undefined ? seam.position : Math.max(firstSuspect.position, earliest);
  const lineAt = (at: number): number => log.events.get(Math.min(at, log.events.length - 1)).line;
  return { file: log.file, seam, line: lineAt(to), symptom: text, end: { position, line: lineAt(position) } };
}
