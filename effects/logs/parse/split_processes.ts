// Splits the events of one file of `recordLog` into a `ProcessLog` for each header. Each process writes a header when
// it starts, so a file has several if a node has restarted. The places where lines may be lost become the seams of each
// log, and a log ends where lines are certainly lost.
import { countUpTo } from "../../base/collections/binary_search.ts";
import { LazyList } from "../../base/collections/lazy_list.ts";
import type { Events, Interruption } from "../events/log_event.ts";
import type { LogReader } from "../native/log_reader.ts";
import { type Excerpt, type ProcessLog, type ProcessLogs, type Seam, stateOf, truncatedAt } from "./process_log.ts";

/** Splits the events of a file at its headers. A process that logged no step is left out. */
export function processLogsOf(
  file: number,
  events: Events,
  { headers, interruptions, isRelayed }: Pick<LogReader, "headers" | "interruptions" | "isRelayed">,
): ProcessLogs {
  const positions = headers.map((header) => positionOfHeader(events, header));
  const opening = events.slice(0, positions[0]);
  const hasExcerpt = opening.some(({ happened }) => happened.kind === "message");
  const excerpts: Excerpt[] = hasExcerpt ? [{ file, events: opening, isContinuation: false }] : [];
  const logs: ProcessLog[] = [];

  for (const [i, header] of headers.entries()) {
    if (header.starts.size === 0) continue;
    const log = logOfHeader(header, {
      file,
      // Statements may precede the first header.
      leading: i === 0 && !hasExcerpt ? opening : LazyList.of([]),
      events: events.slice(positions[i], positions[i + 1]),
      interruptions: interruptionsBetween(interruptions, header.line, headers[i + 1]?.line ?? Infinity),
      isRelayed,
    });
    const loss = log.seams.find(({ isCertain }) => isCertain);
    const parts = loss === undefined ? { logs: [log], excerpts: [] } : truncatedAt(log, loss.position);
    logs.push(...parts.logs);
    excerpts.push(...parts.excerpts);
  }
  return { logs, excerpts };
}

/** The part of a file from one header up to the next. */
interface HeaderSpan {
  readonly file: number;
  /** Events before the header that belong to its log too. */
  readonly leading: Events;
  /** They begin with the header's states. */
  readonly events: Events;
  readonly interruptions: readonly Interruption[];
  /** Whether the lines have passed a collector. */
  readonly isRelayed: boolean;
}

function logOfHeader({ line, starts, states }: LogReader["headers"][number], span: HeaderSpan): ProcessLog {
  const stated = span.events.slice(0, states.length);
  // A header has a state for every voter, but the process may have run only some of them.
  const ownStates = stated.filter((event) => starts.get(event.node) === stateOf(event));
  const events = LazyList.concat([span.leading, ownStates, span.events.slice(states.length)]);
  const seams = seamsIn(events, span.interruptions, span.isRelayed ? line : null);
  const isResumed = stated.some(({ happened }) => happened.kind === "state" && happened.isRepeated);
  const implied = isResumed ? [] : [...stated].filter(({ node }) => !starts.has(node));
  return { file: span.file, headerLine: line, starts, events, implied, seams, isResumed };
}

function countBefore(events: Events, line: number): number {
  return countUpTo(events.length, (i) => events.get(i).line, line - 1);
}

/** A header may share its line with the last step of the previous process, if that lacks its line break. */
function positionOfHeader(events: Events, { line, states }: LogReader["headers"][number]): number {
  const first = countBefore(events, line);
  return first + events.slice(first).findIndex((event) => stateOf(event) === states[0]);
}

/** The interruptions after line `from`, up to and including line `to`. */
function interruptionsBetween(all: readonly Interruption[], from: number, to: number): readonly Interruption[] {
  const upTo = (line: number): number => countUpTo(all.length, (i) => all[i].line, line);
  return all.slice(upTo(from), upTo(to));
}

/** `relayedFrom` is the header's line if the log has passed a collector, which can drop any line after it. */
function seamsIn(events: Events, interruptions: readonly Interruption[], relayedFrom: number | null): readonly Seam[] {
  const seams: Seam[] = interruptions.map((one) => ({ ...one, position: countBefore(events, one.line) }));
  if (relayedFrom !== null) {
    const cause = "a collector, which may drop lines";
    const position = countBefore(events, relayedFrom + 1);
    seams.unshift({ line: relayedFrom, cause, isCertain: false, isEverywhere: true, position });
  }
  return seams.filter(({ position }) => position < events.length);
}
