// Explains a time range: its leaders, rejected requests and slow writes.
import { durationInWords } from "../../runtime/findings/describe_finding.ts";
import type { Finding } from "../../runtime/findings/finding.ts";
import { explainFindings, findingsInRanges, type KnownElsewhere } from "./findings.ts";
import { many } from "../../describe/describe.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { describeEntry, type DescribeOptions } from "./describe_entry.ts";
import { formatTime, type TimeRange, timeRangeOf } from "./format_time.ts";
import { SLOW_WRITE_MS, writeOutcome } from "./key.ts";
import { Narrator, type Sentence } from "../../describe/sentence.ts";
import { writeLatenciesIn, type WriteLatency } from "../timeline/index/commits.ts";
import { leadersOf } from "../timeline/index/leaders.ts";
import { hasTicks, stepsDuring, timeAt } from "../timeline/index/steps.ts";
import { narrateRejections } from "./anomalies.ts";

/** The maximum number of slow writes listed. */
const MAX_LISTED = 5;

/** Information about the range that the caller already has. */
export interface RangeContext {
  /** The findings in the range. Computed if omitted. */
  readonly findings?: readonly Finding[];
  /** Evidence from the nodes' logs. */
  readonly elsewhere?: KnownElsewhere | undefined;
}

/** Explains `range`, starting with its findings. The timeline must have timestamps. */
export function explainRange(
  timeline: Timeline,
  range: TimeRange,
  options: DescribeOptions = {},
  { elsewhere, findings = findingsInRanges(timeline, [range]) }: RangeContext = {},
): readonly Sentence[] {
  const narrator = new Narrator();
  const otherEvidence = (elsewhere?.incidents.length ?? 0) + (elsewhere?.findings?.length ?? 0);
  if (findings.length + otherEvidence > 0) {
    narrator.sentences.push(...explainFindings(timeline, findings, elsewhere));
  } else if (hasTicks(timeline)) narrator.say(0, "No problem was found in this time range.");
  narrateLeaders(timeline, range, narrator);
  narrateRejections(timeline, narrator, stepsDuring(timeline, range));
  narrateWrites(timeline, range, narrator, options);
  return narrator.sentences;
}

function narrateLeaders(timeline: Timeline, range: TimeRange, narrator: Narrator): void {
  const extent = timeRangeOf(timeline) ?? range;
  const timeOf = (step: number | null | undefined, fallback: number): number =>
    step ? timeAt(timeline, step) : fallback;
  const { inferred, leaderships } = leadersOf(timeline);
  const spans = leaderships
    .map((leadership) => ({
      ...leadership,
      begin: timeOf(leadership.from, -Infinity),
      end: timeOf(leadership.until?.step, Infinity),
    }))
    .filter(({ begin, end }) => begin <= range.to && end >= range.from)
    .sort((a, b) => a.begin - b.begin);
  const others = inferred.filter(({ followed: { first, last } }) =>
    timeOf(first, -Infinity) <= range.to && timeOf(last, Infinity) >= range.from
  );
  if (spans.length + others.length === 0) narrator.say(0, "No leader is recorded in this time range.");
  for (const { node, term } of others) {
    narrator.say(0, `Node ${node} led term ${term}, according to its followers. Its writes are not recorded.`);
  }
  for (const { begin, end, from, node, term, until } of spans) {
    const since = begin >= range.from ? ` from ${formatTime(begin, extent)} on` : "";
    const to = end <= range.to ? ` until ${formatTime(end, extent)}` : "";
    narrator.say(0, `Node ${node} led term ${term}${since}${to}.`, [from, until?.step ?? null]);
  }
}

function narrateWrites(timeline: Timeline, range: TimeRange, narrator: Narrator, options: DescribeOptions): void {
  const writes = writeLatenciesIn(timeline, range);
  if (writes.length === 0) return narrator.say(0, "No writes are recorded.");
  const latencyOf = ({ from, isReplaced, to }: WriteLatency): number =>
    to === null || isReplaced ? Infinity : to - from;
  const sorted = [...writes].sort((a, b) => latencyOf(b) - latencyOf(a));
  const slow = sorted.filter((write) => latencyOf(write) >= SLOW_WRITE_MS);
  const count = countWrites(writes);
  const normalLatency = durationInWords(latencyOf(sorted[slow.length] ?? sorted[0]));
  if (slow.length === 0) return narrator.say(0, `${many(count, "write")} took at most ${normalLatency} each.`);

  const others = count === countWrites(slow) ? "" : `; the others took at most ${normalLatency} each`;
  const colon = slow.length > MAX_LISTED ? ". The longest:" : ":";
  const lost = slow.some((write) => latencyOf(write) === Infinity) ? ", or were not committed" : "";
  narrator.say(
    0,
    `${countWrites(slow)} of ${many(count, "write")} waited for more than ${SLOW_WRITE_MS} ms${lost}${others}${colon}`,
  );
  const extent = timeRangeOf(timeline) ?? range;
  for (const { count, from, id, step } of slow.slice(0, MAX_LISTED)) {
    const more = count === 1 ? "" : ` and ${count - 1} more in the same batch`;
    const { text, step: end } = writeOutcome(timeline, { id, step, at: from, failure: null });
    const what = describeEntry(timeline.after(step).log.at(id.index), options);
    narrator.say(1, `${formatTime(from, extent)} index ${id.index}: ${what}${more}. ${text}`, [step, end]);
  }
}

function countWrites(writes: readonly WriteLatency[]): number {
  return writes.reduce((sum, { count }) => sum + count, 0);
}
