// Explains a time range: its leaders, rejected requests and slow writes.
import * as O from "fp-ts/lib/Option.js";
import type { EntryId, NodeId } from "../../../core/entry.ts";
import { durationInWords } from "../../runtime/findings/describe_finding.ts";
import type { Finding } from "../../runtime/findings/finding.ts";
import { MESSAGE_TYPES } from "../../runtime/wire/message_table.ts";
import { ROLE_NAMES } from "../../runtime/wire/names.ts";
import { explainFindings, type KnownElsewhere } from "./findings.ts";
import { hasTicks } from "../findings/recorded_cluster.ts";
import { countUpTo } from "../common/binary_search.ts";
import { describeRejection, many } from "../common/describe.ts";
import { pushTo } from "../common/push_to.ts";
import { MARKS, type Timeline } from "../timeline/timeline.ts";
import { describeEntry, type DescribeOptions } from "./describe_entry.ts";
import { collectElections, type Leadership } from "../timeline/index/elections.ts";
import { findingsInRanges } from "./findings_in_range.ts";
import { formatTime, type TimeRange, timeRangeOf } from "./format_time.ts";
import { SLOW_WRITE_MS, writeOutcome } from "./key.ts";
import { formatSteps, Narrator, type Sentence } from "../common/sentence.ts";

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
  if (findings.length + (elsewhere?.incidents.length ?? 0) + (elsewhere?.findings?.length ?? 0) > 0) {
    narrator.sentences.push(...explainFindings(timeline, findings, elsewhere));
  } else if (hasTicks(timeline)) narrator.say(0, "No problem was found in this time range.");
  narrateLeaders(timeline, range, narrator);
  narrateRejected(timeline, range, narrator);
  narrateWrites(timeline, range, narrator, options);
  return narrator.sentences;
}

function narrateLeaders(timeline: Timeline, range: TimeRange, narrator: Narrator): void {
  const extent = timeRangeOf(timeline) ?? range;
  const timeOf = (step: number | null | undefined, none: number): number => step ? timeline.columns.at[step - 1] : none;
  const { leaderships } = collectElections(timeline);
  const spans = leaderships
    .map((one) => ({ ...one, begin: timeOf(one.from, -Infinity), end: timeOf(one.until?.step, Infinity) }))
    .filter(({ begin, end }) => begin <= range.to && end >= range.from)
    .sort((a, b) => a.begin - b.begin);
  const others = observedLeaders(timeline, range).filter(([term]) => leaderships.every((one) => one.term !== term));
  if (spans.length + others.length === 0) narrator.say(0, "No leader is recorded in this time range.");
  for (const [term, lead] of others) {
    narrator.say(0, `Node ${lead} led term ${term}, according to its followers. Its writes are not recorded.`);
  }
  for (const { begin, end, from, node, term, until } of spans) {
    const since = begin >= range.from ? ` from ${formatTime(begin, extent)} on` : "";
    const to = end <= range.to ? ` until ${formatTime(end, extent)}` : "";
    narrator.say(0, `Node ${node} led term ${term}${since}${to}.`, boundarySteps({ from, until }));
  }
}

/** The leader of each term according to the nodes' states in `range`, including leaders without a recording. */
function observedLeaders(timeline: Timeline, range: TimeRange): readonly (readonly [number, NodeId])[] {
  const { at, marks } = timeline.columns;
  const begin = countUpTo(timeline.length, (i) => at[i], range.from - 1);
  const end = countUpTo(timeline.length, (i) => at[i], range.to);
  const states = [...timeline.state(begin).values()];
  for (let i = begin; i < end; i++) if ((marks[i] & MARKS.role) !== 0) states.push(timeline.after(i + 1));
  return [...new Map(states.flatMap(({ lead, term }) => O.isSome(lead) ? [[term, lead.value] as const] : []))];
}

function boundarySteps({ from, until }: Pick<Leadership, "from" | "until">): readonly (number | null)[] {
  return [from, until?.step ?? null];
}

function narrateRejected(timeline: Timeline, range: TimeRange, narrator: Narrator): void {
  const { at, marks } = timeline.columns;
  const byReason = new Map<string, number[]>();
  for (let i = 0; i < timeline.length; i++) {
    if ((marks[i] & MARKS.rejected) === 0 || at[i] < range.from || at[i] > range.to) continue;
    for (const effect of timeline.step(i + 1).outbox) {
      if (effect.type === "Rejected") pushTo(byReason, describeRejection(effect.reason), i + 1);
    }
  }
  for (const [why, steps] of byReason) {
    const what = many(steps.length, "request was", "requests were");
    narrator.say(0, `${what} rejected, because ${why} (${formatSteps(steps)}).`, steps);
  }
}

function narrateWrites(timeline: Timeline, range: TimeRange, narrator: Narrator, options: DescribeOptions): void {
  const waits = writeLatenciesIn(timeline, range);
  if (waits.length === 0) return narrator.say(0, "No writes are recorded.");
  const lengthOf = ({ from, isReplaced, to }: WriteLatency): number => to === null || isReplaced ? Infinity : to - from;
  const sorted = [...waits].sort((a, b) => lengthOf(b) - lengthOf(a));
  const long = sorted.filter((wait) => lengthOf(wait) >= SLOW_WRITE_MS);
  const count = countWrites(waits);
  const usual = durationInWords(lengthOf(sorted[long.length] ?? sorted[0]));
  if (long.length === 0) return narrator.say(0, `${many(count, "write")} took at most ${usual} each.`);
  const others = count === countWrites(long) ? "" : `; the others took at most ${usual} each`;
  const colon = long.length > MAX_LISTED ? ". The longest:" : ":";
  const lost = long.some((wait) => lengthOf(wait) === Infinity) ? ", or were not committed" : "";
  narrator.say(
    0,
    `${countWrites(long)} of ${many(count, "write")} waited for more than ${SLOW_WRITE_MS} ms${lost}${others}${colon}`,
  );
  const extent = timeRangeOf(timeline) ?? range;
  for (const { count, from, id, step } of long.slice(0, MAX_LISTED)) {
    const more = count === 1 ? "" : ` and ${count - 1} more in the same batch`;
    const { text, step: end } = writeOutcome(timeline, { id, step, at: from, failure: null });
    const what = describeEntry(timeline.after(step).log.at(id.index), options);
    narrator.say(1, `${formatTime(from, extent)} index ${id.index}: ${what}${more}. ${text}`, [step, end]);
  }
}

function countWrites(waits: readonly WriteLatency[]): number {
  return waits.reduce((sum, { count }) => sum + count, 0);
}

// ---- Write latency ----
// Measures the commit latency of the writes in a time range.

/** Writes that a leader appended together. */
interface WriteLatency {
  /** The position of the first entry. */
  readonly id: EntryId;
  readonly count: number;
  /** The step in which the leader appended the entries. */
  readonly step: number;
  /** The time of the append. */
  readonly from: number;
  /** When any node's commit index first covered the entries, or null. */
  readonly to: number | null;
  /** Whether different entries were committed at these indexes. */
  readonly isReplaced: boolean;
}

const PROPOSAL_TYPES: ReadonlySet<number> = new Set([
  MESSAGE_TYPES.code("Propose"),
  MESSAGE_TYPES.code("ForwardedPropose"),
]);
const LEADER = ROLE_NAMES.code("leader");

/** The writes that were in flight during `range`, in append order. */
export function writeLatenciesIn(timeline: Timeline, range: TimeRange): readonly WriteLatency[] {
  const { at, message, role } = timeline.columns;
  const isAppending = (i: number): boolean => PROPOSAL_TYPES.has(message[i]) && role[i] === LEADER;
  const committed = findCommitSteps(timeline);
  const begin = countUpTo(timeline.length, (i) => at[i], range.from - 1);
  const end = countUpTo(timeline.length, (i) => at[i], range.to);
  const waits: WriteLatency[] = [];
  for (let i = begin; i < end; i++) {
    const wait = isAppending(i) ? latencyOfStep(timeline, i + 1, committed) : null;
    if (wait !== null) waits.push(wait);
  }
  // Add earlier writes that were still pending. Entries commit in order, so stop at the first committed one.
  for (let i = begin - 1; i >= 0; i--) {
    const wait = isAppending(i) ? latencyOfStep(timeline, i + 1, committed) : null;
    if (wait === null) continue;
    if (wait.to !== null && wait.to < range.from) break;
    waits.unshift(wait);
  }
  return waits;
}

/** The steps that raised the highest commit index in the cluster. */
interface CommitSteps {
  readonly steps: readonly number[];
  readonly indexes: readonly number[];
}

function findCommitSteps({ columns: { commit }, length }: Timeline): CommitSteps {
  const commits = { steps: [] as number[], indexes: [] as number[] };
  let max = 0;
  for (let i = 0; i < length; i++) {
    if (commit[i] <= max) continue;
    max = commit[i];
    commits.steps.push(i + 1);
    commits.indexes.push(max);
  }
  return commits;
}

function latencyOfStep(timeline: Timeline, step: number, { indexes, steps }: CommitSteps): WriteLatency | null {
  const [before, after] = [timeline.before(step), timeline.after(step)];
  const count = after.log.last.index - before.log.last.index;
  if (count <= 0) return null;
  const { index, term } = after.log.last;
  const { at } = timeline.columns;
  const place = countUpTo(indexes.length, (i) => indexes[i], index - 1);
  const id = { index: index - count + 1, term };
  if (place === steps.length) return { id, count, step, from: at[step - 1], to: null, isReplaced: false };
  const { log } = timeline.after(steps[place]);
  const isReplaced = log.first <= index && log.at(index).term !== term;
  return { id, count, step, from: at[step - 1], to: at[steps[place] - 1], isReplaced };
}
