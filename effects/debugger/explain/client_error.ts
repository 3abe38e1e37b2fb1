// Finds a failed request in the recordings from the client's error message, and explains its outcome.
import type { NodeId } from "../../../core/entry.ts";
import { clueIn } from "../../runtime/findings/clue.ts";
import { durationInWords } from "../../runtime/findings/describe_finding.ts";
import { many } from "../../describe/describe.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { describeEntry, type DescribeOptions, onlyDescriber } from "./describe_entry.ts";
import { explainIndex, knowsIndex } from "./entry.ts";
import { indexHistory } from "../timeline/index/entry_history.ts";
import { formatExtent, type TimeRange, timeRangeOf } from "./format_time.ts";
import { explainKey, SLOW_WRITE_MS, writeOutcome } from "./key.ts";
import { findKeyWrites, type KeyWrite } from "./key_writes.ts";
import { matchingRanges, type ParsedTime, parseTimes } from "./parse_time.ts";
import { Narrator, type Sentence } from "../../describe/sentence.ts";
import { rejectionsIn } from "../timeline/index/steps.ts";
import { listSteps } from "./step.ts";
import { explainRange } from "./time_range.ts";

/** The tolerated clock skew between clients and nodes. */
const CLOCK_SKEW_MS = 2_000;
/** The assumed duration of a request when the error gives none. */
const MAX_REQUEST_MS = 30_000;
const HOUR_MS = 3_600_000;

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
  const { executed, index, isRead, node, reason, time, tookMs } = clues;
  const times = candidateTimes(timeline, clues);
  const meaning = isRead ? OUTCOME_SENTENCES.read : executed === null ? "" : OUTCOME_SENTENCES[executed];
  const narrator = new Narrator();
  const isOpen = !isRead && executed === "perhaps";
  if (meaning !== "") narrator.say(0, isOpen ? `${meaning} The recordings say:` : meaning);
  const found = time === null ? [] : [...node === null ? [] : [`node ${node}`], time.text];
  if (tookMs !== null) found.push(`after ${durationInWords(tookMs)}`);
  const explanation = (by: readonly string[], story: readonly Sentence[]): ClientErrorExplanation => {
    return { meaning, clues: by, sentences: story.length === 0 ? [] : [...narrator.sentences, ...story] };
  };

  if (index !== null && knowsIndex(timeline, index)) {
    const writes = writesAt(timeline, index, options);
    const story = writes.length === 0
      ? explainIndex(timeline, index, onlyDescriber(options))
      : explainKey(timeline, { leftOut: 0, writes }, options);
    return explanation([`index ${index}`, ...found], story);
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
      return explanation([`key ${all.key}`, ...found], explainKey(timeline, { ...all, writes }, options));
    }
    if (all.writes.length > 0) {
      narrator.say(0, `No write of ${all.key} is recorded at that time: the request did not reach a recorded leader.`);
    }
  }
  const range = times[times.length - 1];
  if (range !== undefined) {
    const around = { from: range.from - (tookMs ?? 0) - CLOCK_SKEW_MS, to: range.to + CLOCK_SKEW_MS };
    return explanation(found, explainRange(timeline, around, options));
  }
  if (reason !== null) return explanation([reason, ...found], rejectionsFor(timeline, reason));
  return explanation([...index === null ? [] : [`index ${index}`], ...found], []);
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
  const shifted = Array.from(
    { length: 27 },
    (_, i) => matchingRanges({ ...time, ms: time.ms - (i - 12) * HOUR_MS }, wide),
  )
    .flat();
  return shifted.length === 1 ? shifted : [];
}

/** Narrows `writes` by failure time and duration. If the client timed out, slow writes are preferred. */
function likeliestWrites(
  timeline: Timeline,
  writes: readonly KeyWrite[],
  times: readonly TimeRange[],
  { executed, tookMs }: ClientClues,
): readonly KeyWrite[] {
  const began = (tookMs ?? MAX_REQUEST_MS) + CLOCK_SKEW_MS;
  const inTime = times.length === 0
    ? writes
    : writes.filter(({ at }) =>
      at !== null && times.some(({ from, to }) => at >= from - began && at <= to + CLOCK_SKEW_MS)
    );
  const before = inTime.filter(({ at }) => at !== null && times.some(({ to }) => at <= to));
  const fitting = before.length > 0 ? before : inTime;
  if (fitting.length < 2 || (tookMs === null && executed !== "perhaps")) return fitting;
  const least = tookMs === null ? SLOW_WRITE_MS : tookMs / 2;
  const slow = fitting.filter((write) => (writeOutcome(timeline, write).took ?? Infinity) >= least);
  return slow.length > 0 ? slow : fitting;
}

// ---- Client clues ----
// Extracts the time, node, key and outcome of a failed request from a client's error message or log line.

/** The details found in an error message. */
interface ClientClues {
  /** The log index of the command, if the error includes it. */
  readonly index: number | null;
  /** The node that replied. */
  readonly node: NodeId | null;
  /** When the request failed. */
  readonly time: ParsedTime | null;
  /** The request's duration in milliseconds. */
  readonly tookMs: number | null;
  /** Likely keys: words after a command name or `key`, URL path segments, and identifiers such as `k41`. */
  readonly keys: readonly string[];
  /** All words of the text, tried as keys if none of `keys` was written. */
  readonly words: readonly string[];
  /** Whether the request was executed according to the error; null if the error does not say. */
  readonly executed: "no" | "perhaps" | null;
  /** The rejection reason, as in `REJECTED NoLeader`. */
  readonly reason: string | null;
  /** Whether the request was read-only. */
  readonly isRead: boolean;
}

export function extractClues(text: string): ClientClues {
  const { index = null, node = null } = clueIn(text);
  const words = splitWords(text);
  return {
    index,
    node,
    time: parseTimes(text)[0] ?? null,
    tookMs: parseDuration(text),
    keys: candidateKeys(text, words),
    words: words.filter((word) => !/^[\d.:,-]*$/.test(word)),
    executed: OUTCOME_PATTERNS.find(([, pattern]) => pattern.test(text))?.[0] ?? null,
    reason: /\b(?:REJECTED |reason"?\s*[:=]\s*"?)(\w+)/.exec(text)?.[1] ?? null,
    isRead: READ_PATTERN.test(text) && !WRITE_PATTERN.test(text),
  };
}

/** Patterns for RaftKV errors and client-side network errors. The first match wins. */
const OUTCOME_PATTERNS: readonly (readonly ["no" | "perhaps", RegExp])[] = [
  ["perhaps", /perhaps executed|executed"?\s*[:=]\s*"?perhaps|\b(?:UNKNOWN|TIMEOUT)\b/],
  [
    "no",
    /not executed|executed"?\s*[:=]\s*"?no\b|\b(?:REJECTED|NOTLEADER|OVERLOADED|TRYAGAIN|EXECABORT|NOAUTH|WRONGPASS|NOPROTO)\b/,
  ],
  ["no", /\bERR |ECONNREFUSED|ENOTFOUND|connection refused|cannot connect/i],
  [
    "perhaps",
    /time[sd]?[- ]?out|ETIMEDOUT|ECONNRESET|EPIPE|did not answer|hang up|broke|connection (?:is )?(?:closed|lost|reset)/i,
  ],
];

const READ_PATTERN =
  /\b(?:GET|HEAD|MGET|STRLEN|EXISTS|TTL|PTTL|GETRANGE|GETBIT|BITCOUNT|SCAN|KEYS|TYPE)\b|not answered|"get"|'get'/;
const WRITE_PATTERN =
  /\b(?:SET|PUT|POST|DELETE|DEL|MSET|INCR|DECR|INCRBY|DECRBY|APPEND|EXPIRE|EVAL|EVALSHA|EXEC)\b|perhaps executed/;

/** The first duration in the text, in milliseconds: `1507 ms`, `1.5 s`, `"ms":1507`. */
function parseDuration(text: string): number | null {
  const [, number, unit] = /(?<![\d.:])(\d+(?:\.\d+)?)\s*(ms|msec|milliseconds?|s|secs?|seconds?)\b/i.exec(text) ?? [];
  const inMs = /\b(?:ms|\w*(?:_ms|Ms|Millis)|elapsed|duration|took)"?\s*[:=]\s*(\d+(?:\.\d+)?)(?![\d.]*\s*s)/.exec(text)
    ?.[1];
  if (number === undefined) return inMs === undefined ? null : Number(inMs);
  return Number(number) * (unit.toLowerCase().startsWith("m") ? 1 : 1000);
}

/** Splits text into words. A quoted phrase yields both the whole phrase and its words. */
function splitWords(text: string): readonly string[] {
  const words = text.match(/"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|[^\s"'()[\]{},;]+/g) ?? [];
  const all = words.flatMap((word) => {
    const inner = /^(["'])(.*)\1$/s.exec(word)?.[2];
    if (inner !== undefined) {
      if (inner === "") return [];
      return /\s/.test(inner) ? [word, ...splitWords(inner)] : [inner];
    }
    return withAndWithoutPunctuation(word);
  });
  return [...new Set(all.filter((word) => word !== ""))];
}

/** Returns the word with and without trailing punctuation, which may be part of a key. */
function withAndWithoutPunctuation(word: string): readonly string[] {
  const bare = word.replace(/[.:]+$/, "");
  return bare === word ? [word] : [word, bare];
}

function candidateKeys(text: string, words: readonly string[]): readonly string[] {
  const paths = [...text.matchAll(/\/(?:kv|raw\/[^/\s]+)\/([^\s?#"'<>]+)/g)].map(([, key]) => key);
  const named = [...text.matchAll(/\bkey"?\s*[:=]?\s*("(?:[^"\\]|\\.)*"|'[^']*'|[^\s,;)}]+)/gi)].flatMap(([, key]) =>
    withAndWithoutPunctuation(key)
  );
  const behind = words.filter((word, i) => i > 0 && COMMAND_PATTERN.test(words[i - 1]) && !COMMAND_PATTERN.test(word));
  const likeNames = words.filter((word) => /^(?=.*\d)(?=.*\p{L})[^\s/]+$/u.test(word));
  return [...new Set([...paths, ...behind, ...named, ...likeNames])];
}

/** An upper-case command name, such as SET. */
const COMMAND_PATTERN = /^[A-Z]{3,12}$/;
