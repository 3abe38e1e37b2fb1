// Searches a timeline by step properties, written key or time.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { listInWords } from "../../base/words.ts";
import { formatExtent, isDated, timeRangeOf } from "../explain/format_time.ts";
import { findKeyWrites, similarKeys } from "../explain/key_writes.ts";
import { matchingRanges, parseTimes } from "../explain/parse_time.ts";
import { findNodeStep } from "../timeline/index/runs.ts";
import { stepsDuring } from "../timeline/index/steps.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { parseQuery, type Query } from "./query.ts";
import { matchesQuery } from "./match_step.ts";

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
  const { first } = stepsDuring(timeline, { from: at, to: at });
  const query = parseQuery(rest);
  // The rest of a pasted log line is usually no query, or is mistaken for a key. Then only the time counts.
  const isStepQuery = rest !== "" && E.isRight(query) && query.right.key === null;
  if (!isStepQuery) return E.right(Math.min(first, timeline.length));
  // A search begins after `from`.
  return search(timeline, query, { ...start, from: Math.max(first - 1, start.from) });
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
    if (matchesQuery(timeline, query, number)) return E.right(number);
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
