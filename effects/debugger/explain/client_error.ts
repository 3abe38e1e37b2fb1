// Finds a failed request in the recordings from the client's error message, and explains its outcome.
//
// `client_clues.ts` extracts what the message says about the request. The search uses the most precise clue that matches:
// the log index, then the key, then the time, and finally the reason for a rejection.
import { durationInWords } from "../../runtime/findings/describe_finding.ts";
import { many } from "../../describe/describe.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { describeEntry, type DescribeOptions, onlyDescriber } from "./describe_entry.ts";
import { explainIndex, knowsIndex } from "./entry.ts";
import { indexHistory } from "../timeline/index/entry_history.ts";
import { formatExtent, type TimeRange, timeRangeOf } from "./format_time.ts";
import { explainKey, SLOW_WRITE_MS, writeOutcome } from "./key.ts";
import { findKeyWrites, type KeyWrite } from "./key_writes.ts";
import { matchingRanges } from "./parse_time.ts";
import { Narrator, type Sentence } from "../../describe/sentence.ts";
import { rejectionsIn } from "../timeline/index/steps.ts";
import { listSteps } from "./step.ts";
import { explainRange } from "./time_range.ts";
import { type ClientClues, extractClues } from "./client_clues.ts";

/** The tolerated clock skew between clients and nodes. */
const CLOCK_SKEW_MS = 2_000;
/** The assumed duration of a request when the error gives none. */
const MAX_REQUEST_MS = 30_000;
const HOUR_MS = 3_600_000;
/** The whole-hour time zones, from UTC-12 to UTC+14. */
const ZONE_OFFSETS_MS = Array.from({ length: 27 }, (_, i) => (i - 12) * HOUR_MS);

export interface ClientErrorExplanation {
  /** One sentence on whether the request was executed according to the error; empty if the error does not say. */
  readonly meaning: string;
  /** The details that identified the request: `key "k41"`, `00:46:17.586`. */
  readonly clues: readonly string[];
  /** The request's outcome; empty if the request is not in the recordings. */
  readonly sentences: readonly Sentence[];
}

/** Explains the outcome of the request that `text`, an error message or a client's log line, refers to. */
export function explainClientError(
  timeline: Timeline,
  text: string,
  options: DescribeOptions = {},
): ClientErrorExplanation {
  const clues = extractClues(text);
  const { executed, index, isRead, reason, time, tookMs } = clues;
  const times = candidateTimes(timeline, clues);
  const meaning = isRead ? OUTCOME_SENTENCES.read : executed === null ? "" : OUTCOME_SENTENCES[executed];
  const narrator = new Narrator();
  const isOpen = !isRead && executed === "perhaps";
  if (meaning !== "") narrator.say(0, isOpen ? `${meaning} The recordings say:` : meaning);
  const circumstances = describeCircumstances(clues);
  const explanation = (usedClues: readonly string[], story: readonly Sentence[]): ClientErrorExplanation => {
    return { meaning, clues: usedClues, sentences: story.length === 0 ? [] : [...narrator.sentences, ...story] };
  };

  if (index !== null && knowsIndex(timeline, index)) {
    const writes = writesAt(timeline, index, options);
    const story = writes.length === 0
      ? explainIndex(timeline, index, onlyDescriber(options))
      : explainKey(timeline, { leftOut: 0, writes }, options);
    return explanation([`index ${index}`, ...circumstances], story);
  }
  if (index !== null) narrator.say(0, `No recorded node held index ${index} in these recordings.`);
  const extent = timeRangeOf(timeline);
  if (time !== null && times.length === 0 && extent !== null) {
    narrator.say(0, `${time.text} is not in these recordings, which run ${formatExtent(extent)}.`);
  }
  if (!isRead) {
    const named = findKeyWrites(timeline, clues.keys, options);
    const all = named.writes.length > 0 ? named : findKeyWrites(timeline, clues.words, { ...options, onlyKeys: true });
    const writes = likeliestWrites(timeline, all.writes, times, clues);
    if (writes.length > 0) {
      return explanation([`key ${all.key}`, ...circumstances], explainKey(timeline, { ...all, writes }, options));
    }
    if (all.writes.length > 0) {
      narrator.say(0, `No write of ${all.key} is recorded at that time: the request did not reach a recorded leader.`);
    }
  }
  const range = times[times.length - 1];
  if (range !== undefined) {
    const around = { from: range.from - (tookMs ?? 0) - CLOCK_SKEW_MS, to: range.to + CLOCK_SKEW_MS };
    return explanation(circumstances, explainRange(timeline, around, options));
  }
  if (reason !== null) return explanation([reason, ...circumstances], rejectionsFor(timeline, reason));
  return explanation(index === null ? circumstances : [`index ${index}`, ...circumstances], []);
}

function describeCircumstances({ node, time, tookMs }: ClientClues): readonly string[] {
  const phrases: string[] = [];
  if (time !== null && node !== null) phrases.push(`node ${node}`);
  if (time !== null) phrases.push(time.text);
  if (tookMs !== null) phrases.push(`after ${durationInWords(tookMs)}`);
  return phrases;
}

const OUTCOME_SENTENCES = {
  no: "The error says that the request was not executed.",
  perhaps: "The error does not say whether the request was executed.",
  read: "The request was a read, so it changed nothing and is not in the log.",
} as const;

/** Every entry that any node held at `index`. */
function writesAt(timeline: Timeline, index: number, options: DescribeOptions): readonly KeyWrite[] {
  return indexHistory(timeline, index).entries.map(({ appended, entry }) => {
    const step = appended?.step ?? null;
    const at = step === null ? null : timeline.step(step).at;
    return { what: describeEntry(entry, options), id: entry, step, at, failure: null };
  });
}

/** Lists the requests that were rejected for `reason`. */
function rejectionsFor(timeline: Timeline, reason: string): readonly Sentence[] {
  const [, steps] = [...rejectionsIn(timeline)].find(([name]) => name === reason) ?? [];
  if (steps === undefined) return [];
  const title = `${many(steps.length, "request was", "requests were")} rejected for this reason:`;
  return listSteps(timeline, title, steps, MAX_LISTED);
}

const MAX_LISTED = 10;

/**
 * Candidate failure times: the timestamp read as UTC, or else in the only time zone that puts it inside the recordings.
 */
function candidateTimes(timeline: Timeline, { time }: ClientClues): readonly TimeRange[] {
  const extent = timeRangeOf(timeline);
  if (time === null || extent === null) return [];
  const wide = { from: extent.from - CLOCK_SKEW_MS, to: extent.to + CLOCK_SKEW_MS };
  const ranges = matchingRanges(time, wide);
  if (ranges.length > 0 || /(?:Z|UTC|GMT|[+-]\d\d:?\d\d)$/i.test(time.text)) return ranges;
  const shifted = ZONE_OFFSETS_MS.flatMap((offset) => matchingRanges({ ...time, ms: time.ms - offset }, wide));
  return shifted.length === 1 ? shifted : [];
}

/** Narrows `writes` by failure time and duration. If the client timed out, slow writes are preferred. */
function likeliestWrites(
  timeline: Timeline,
  writes: readonly KeyWrite[],
  times: readonly TimeRange[],
  { executed, tookMs }: ClientClues,
): readonly KeyWrite[] {
  const maxDurationMs = (tookMs ?? MAX_REQUEST_MS) + CLOCK_SKEW_MS;
  const inTime = times.length === 0
    ? writes
    : writes.filter(({ at }) =>
      at !== null && times.some(({ from, to }) => at >= from - maxDurationMs && at <= to + CLOCK_SKEW_MS)
    );
  const before = inTime.filter(({ at }) => at !== null && times.some(({ to }) => at <= to));
  const fitting = before.length > 0 ? before : inTime;
  if (fitting.length < 2 || (tookMs === null && executed !== "perhaps")) return fitting;
  const minSlowMs = tookMs === null ? SLOW_WRITE_MS : tookMs / 2;
  const slow = fitting.filter((write) => (writeOutcome(timeline, write).took ?? Infinity) >= minSlowMs);
  return slow.length > 0 ? slow : fitting;
}
