// Searches a timeline by step properties, written key or time.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Message } from "../../../core/message.ts";
import { listInWords } from "../../base/words.ts";
import { formatExtent, isDated, timeRangeOf } from "../explain/format_time.ts";
import { findKeyWrites, similarKeys } from "../explain/key_writes.ts";
import { matchingRanges, parseTimes } from "../explain/parse_time.ts";
import { findNodeStep } from "../timeline/index/runs.ts";
import { stepsDuring, TICKETED_TYPES, typeAt } from "../timeline/index/steps.ts";
import { MARKS, type Timeline } from "../timeline/timeline.ts";
import { parseQuery, type Query } from "./query.ts";

/** The starting step and direction of a search. */
export interface SearchStart {
  readonly from: number;
  readonly backwards?: boolean;
}

/**
 * The next step that matches `text`, null if none does, or an error message. A timestamp anywhere in the text sets the
 * starting point, so a pasted log line works.
 */
export function find(timeline: Timeline, text: string, start: SearchStart): Either<string, number | null> {
  const time = extractTime(timeline, text);
  if (E.isLeft(time)) return time;
  if (time.right === null) return search(timeline, parseQuery(text), start);
  const { at, rest } = time.right;
  const begin = stepsDuring(timeline, { from: at, to: at }).first - 1;
  const query = rest === "" ? null : parseQuery(rest);
  if (query === null || E.isLeft(query) || query.right.key !== null) {
    return E.right(Math.min(begin + 1, timeline.length));
  }
  return search(timeline, query, { ...start, from: Math.max(begin, start.from) });
}

/** Splits `text` into a timestamp and the rest. Returns null without a timestamp. */
function extractTime(
  timeline: Timeline,
  text: string,
): Either<string, { readonly at: number; readonly rest: string } | null> {
  const extent = timeRangeOf(timeline);
  if (extent === null || extent.from === extent.to) return E.right(null);
  const restOf = (part: string): string => text.replace(part, " ").replace(/(^|\s)(--)?at(?=\s|$)/i, " ").trim();
  if (!isDated(extent)) {
    const [part, seconds] = /(?:\bat\s+)?\b(\d+(?:\.\d+)?)\s*s\b/i.exec(text) ?? [];
    return E.right(part === undefined ? null : { at: extent.from + 1000 * Number(seconds), rest: restOf(part) });
  }
  const [time] = parseTimes(text);
  // `step 2:31` names a node's step, not a time.
  if (time === undefined || /^\s*(--)?(key|step)\b/i.test(text)) return E.right(null);
  const [range] = matchingRanges(time, extent);
  return range === undefined
    ? E.left(`${time.text} is not in these recordings, which run ${formatExtent(extent)}.`)
    : E.right({ at: range.from, rest: restOf(time.text) });
}

function search(
  timeline: Timeline,
  parsed: Either<string, Query>,
  { backwards = false, from }: SearchStart,
): Either<string, number | null> {
  if (E.isLeft(parsed)) return parsed;
  const query = parsed.right;
  if (query.key !== null) return searchKey(timeline, query.key, { backwards, from });
  if (query.step !== null) return E.right(resolveStep(timeline, query.step, query.node));
  const direction = backwards ? -1 : 1;
  for (let number = from + direction; number >= 1 && number <= timeline.length; number += direction) {
    if (matches(timeline, query, number)) return E.right(number);
  }
  return E.right(null);
}

/** Resolves a step number. With a node, it refers to that node's last run that has such a step. */
function resolveStep(timeline: Timeline, step: number, node: number | null): number | null {
  if (node === null) return step >= 1 && step <= timeline.length ? step : null;
  return findNodeStep(timeline, node, step);
}

/** The maximum number of suggested keys. */
const MAX_SUGGESTIONS = 3;

/** Caches the writes of the last searched key, because users step through them one by one. */
const keyWritesCache = new WeakMap<Timeline, { readonly key: string; readonly steps: readonly number[] }>();

function stepsWriting(timeline: Timeline, key: string): readonly number[] {
  const cached = keyWritesCache.get(timeline);
  if (cached?.key === key) return cached.steps;
  const steps = findKeyWrites(timeline, key).writes.flatMap(({ step }) => step ?? []).sort((a, b) => a - b);
  keyWritesCache.set(timeline, { key, steps });
  return steps;
}

function searchKey(timeline: Timeline, key: string, { backwards, from }: SearchStart): Either<string, number | null> {
  const steps = stepsWriting(timeline, key);
  if (steps.length === 0) {
    const similar = similarKeys(timeline, key, MAX_SUGGESTIONS);
    const hint = similar.length === 0 ? "" : ` Similar keys are ${listInWords(similar)}.`;
    return E.left(`No write of ${key} is in these recordings.${hint}`);
  }
  const next = backwards ? steps.findLast((step) => step < from) : steps.find((step) => step > from);
  return E.right(next ?? null);
}

function matches(timeline: Timeline, query: Query, number: number): boolean {
  const { columns, nodes } = timeline;
  const at = number - 1;
  if (query.message !== null && columns.message[at] !== query.message) return false;
  if (query.node !== null && nodes[columns.node[at]] !== query.node) return false;
  if (query.marks !== 0 && (marksAt(columns, at) & query.marks) === 0) return false;
  if (query.term !== null && columns.term[at] !== query.term) return false;
  if (query.ticket !== null && !involvesTicket(timeline, number, query.ticket)) return false;
  return query.index === null || touchesIndex(timeline, number, query.index);
}

/** Whether the step received a request with this ticket, or rejected one. */
function involvesTicket(timeline: Timeline, number: number, ticket: number): boolean {
  const { columns } = timeline;
  const isRequest = TICKETED_TYPES.some((type) => type === typeAt(timeline, number));
  // Skip other steps, because inspecting one requires a replay.
  if (!isRequest && (columns.marks[number - 1] & MARKS.rejected) === 0) return false;
  const { message, outbox } = timeline.step(number);
  if ("ticket" in message && message.ticket === ticket) return true;
  return outbox.some((effect) =>
    effect.type === "Rejected" && O.isSome(effect.ticket) && effect.ticket.value === ticket
  );
}

/** Clears the late mark on self-addressed messages, where reordering is harmless. */
function marksAt({ cause, marks, node }: Timeline["columns"], at: number): number {
  return cause[at] > 0 && node[cause[at] - 1] === node[at] ? marks[at] & ~MARKS.late : marks[at];
}

// Inspects only steps that commit or can carry entries, because inspecting one requires a replay.
function touchesIndex(timeline: Timeline, number: number, index: number): boolean {
  const { columns } = timeline;
  const commits = (columns.marks[number - 1] & MARKS.commit) !== 0;
  if (commits && columns.commit[number - 1] >= index && timeline.before(number).commit < index) return true;
  const type = typeAt(timeline, number);
  if (type !== "Append" && type !== "AppendResponse" && type !== "InstallSnapshot" && type !== "Propose") return false;
  const { message, outbox } = timeline.step(number);
  if (outbox.some((effect) => effect.type === "Appended" && isWithin(index, effect.first, effect.count))) return true;
  return messageTouchesIndex(message, index);
}

function messageTouchesIndex(message: Message, index: number): boolean {
  switch (message.type) {
    case "Append":
      return isWithin(index, message.prev.index + 1, message.entries.length);
    case "AppendResponse":
      return message.index === index;
    case "InstallSnapshot":
      return message.snapshot.index === index;
    default:
      return false;
  }
}

function isWithin(index: number, first: number, count: number): boolean {
  return index >= first && index < first + count;
}
