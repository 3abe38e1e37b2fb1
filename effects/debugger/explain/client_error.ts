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
import { explainKey } from "./key.ts";
import { findKeyWrites, type KeyWrite } from "./key_writes.ts";
import { Narrator, type Sentence } from "../../describe/sentence.ts";
import { rejectionsIn } from "../timeline/index/step_contents.ts";
import { listSteps } from "./step.ts";
import { explainRange } from "./time_range.ts";
import { type ClientClues, extractClues } from "./client_clues.ts";
import { candidateTimes, CLOCK_SKEW_MS, likeliestWrites } from "./client_times.ts";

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
  const { executed, isRead } = clues;
  const meaning = meaningOf(clues);
  const narrator = new Narrator();
  const isOpen = !isRead && executed === "perhaps";
  if (meaning !== "") narrator.say(0, isOpen ? `${meaning} The recordings say:` : meaning);

  const search: Search = { timeline, clues, times: candidateTimes(timeline, clues), options, narrator };
  const match = matchByIndex(search) ?? matchByKey(search) ?? matchByTime(search) ?? matchByReason(search);
  const { usedClues, story } = match ?? { usedClues: clues.index === null ? [] : [`index ${clues.index}`], story: [] };
  return {
    meaning,
    clues: [...usedClues, ...describeCircumstances(clues)],
    sentences: story.length === 0 ? [] : [...narrator.sentences, ...story],
  };
}

interface Search {
  readonly timeline: Timeline;
  readonly clues: ClientClues;
  /** When the request may have failed. */
  readonly times: readonly TimeRange[];
  readonly options: DescribeOptions;
  /** Collects the sentences that precede the story, such as why a clue did not match. */
  readonly narrator: Narrator;
}

interface Match {
  readonly usedClues: readonly string[];
  readonly story: readonly Sentence[];
}

function matchByIndex({ clues: { index }, narrator, options, timeline }: Search): Match | null {
  if (index === null) return null;
  if (!knowsIndex(timeline, index)) {
    narrator.say(0, `No recorded node held index ${index} in these recordings.`);
    return null;
  }
  const writes = writesAt(timeline, index, options);
  const story = writes.length === 0
    ? explainIndex(timeline, index, onlyDescriber(options))
    : explainKey(timeline, { leftOut: 0, writes }, options);
  return { usedClues: [`index ${index}`], story };
}

function matchByKey({ clues, narrator, options, timeline, times }: Search): Match | null {
  const extent = timeRangeOf(timeline);
  if (clues.time !== null && times.length === 0 && extent !== null) {
    narrator.say(0, `${clues.time.text} is not in these recordings, which run ${formatExtent(extent)}.`);
  }
  if (clues.isRead) return null;
  const named = findKeyWrites(timeline, clues.keys, options);
  const all = named.writes.length > 0 ? named : findKeyWrites(timeline, clues.words, { ...options, onlyKeys: true });
  const writes = likeliestWrites(timeline, all.writes, times, clues);
  if (writes.length > 0) {
    return { usedClues: [`key ${all.key}`], story: explainKey(timeline, { ...all, writes }, options) };
  }
  if (all.writes.length > 0) {
    narrator.say(0, `No write of ${all.key} is recorded at that time: the request did not reach a recorded leader.`);
  }
  return null;
}

function matchByTime({ clues: { tookMs }, options, timeline, times }: Search): Match | null {
  const latest = times.at(-1);
  if (latest === undefined) return null;
  const around = { from: latest.from - (tookMs ?? 0) - CLOCK_SKEW_MS, to: latest.to + CLOCK_SKEW_MS };
  return { usedClues: [], story: explainRange(timeline, around, options) };
}

function matchByReason({ clues: { reason }, timeline }: Search): Match | null {
  return reason === null ? null : { usedClues: [reason], story: rejectionsFor(timeline, reason) };
}

function meaningOf({ executed, isRead }: ClientClues): string {
  if (isRead) return OUTCOME_SENTENCES.read;
  return executed === null ? "" : OUTCOME_SENTENCES[executed];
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
