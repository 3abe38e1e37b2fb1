// Explains the outcome of the writes to a key, for `raftfold explain --key`. `key_writes.ts` finds those writes.
import { describeFinding, durationInWords } from "../../runtime/findings/describe_finding.ts";
import { many, position } from "../../describe/describe.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { type DescribeOptions, onlyDescriber } from "./describe_entry.ts";
import { explainIndex } from "./entry.ts";
import type { KeyWrite, KeyWrites } from "./key_writes.ts";
import { Narrator, type Sentence } from "../../describe/sentence.ts";
import { commitAt } from "../timeline/index/commits.ts";
import { findingsInRanges } from "./findings.ts";
import { formatTime, type TimeRange, timeRangeOf } from "./format_time.ts";

const MAX_LISTED = 20;
/** Writes that take at least this long count as slow, and their cause is looked up. */
export const SLOW_WRITE_MS = 200;
const MAX_CAUSES = 3;

/** Lists the outcome of each write to a key, newest first. A single write is explained in full. */
export function explainKey(
  timeline: Timeline,
  { leftOut, writes }: Pick<KeyWrites, "leftOut" | "writes">,
  options: DescribeOptions = {},
): readonly Sentence[] {
  const narrator = new Narrator();
  if (writes.length === 1) narrateWrite(narrator, timeline, writes[0], options);
  else narrateList(narrator, timeline, writes);
  if (leftOut > 0) {
    narrator.say(
      0,
      `${many(leftOut, "other command")} cannot be searched, because their payloads were not recorded.`,
    );
  }
  return narrator.sentences;
}

function narrateWrite(narrator: Narrator, timeline: Timeline, write: KeyWrite, options: DescribeOptions): void {
  narrateOutcome(narrator, 0, timeline, write);
  for (const cause of causesOfDelays(timeline, [write])) narrator.say(1, cause);
  if (write.id === null) return;
  const story = explainIndex(timeline, write.id.index, onlyDescriber(options));
  narrator.sentences.push(...story.map((sentence) => ({ ...sentence, depth: sentence.depth + 1 })));
}

function narrateList(narrator: Narrator, timeline: Timeline, writes: readonly KeyWrite[]): void {
  const listed = writes.slice(0, MAX_LISTED);
  narrator.say(0, `${writes.length} writes, the newest first (use --index for details):`);
  for (const write of listed) narrateOutcome(narrator, 1, timeline, write);
  if (writes.length > MAX_LISTED) {
    narrator.say(1, `And ${many(writes.length - MAX_LISTED, "earlier write")}: filter with --from and --to.`);
  }
  for (const cause of causesOfDelays(timeline, listed)) narrator.say(0, cause);
}

function narrateOutcome(narrator: Narrator, depth: number, timeline: Timeline, write: KeyWrite): void {
  const { step, text } = writeOutcome(timeline, write);
  narrator.say(depth, `${formatWritePosition(timeline, write)}: ${write.what}. ${text}`, [write.step, step]);
}

/** Describes what went wrong in the cluster while the slow or failed writes waited. */
function causesOfDelays(timeline: Timeline, writes: readonly KeyWrite[]): readonly string[] {
  const waits = writes.flatMap((write): readonly TimeRange[] => {
    const { step, took } = writeOutcome(timeline, write);
    if (write.at === null || took === null || took < SLOW_WRITE_MS) return [];
    const to = step === null ? write.at + SLOW_WRITE_MS : Math.max(write.at, timeline.step(step).at ?? 0);
    return [{ from: write.at, to }];
  });
  return findingsInRanges(timeline, waits).slice(0, MAX_CAUSES).map((finding) => describeFinding(finding));
}

export interface WriteOutcome {
  /** The outcome as a sentence. */
  readonly text: string;
  /** The step that decided the outcome, or null. */
  readonly step: number | null;
  /** Commit latency in milliseconds: `Infinity` if the recordings show no commit, null if its time is unknown. */
  readonly took: number | null;
}

/** Formats a write's time and position: `00:46:16.079 index 80`. */
function formatWritePosition(timeline: Timeline, { at, id }: KeyWrite): string {
  const extent = timeRangeOf(timeline);
  const time = at === null || extent === null ? "" : `${formatTime(at, extent)} `;
  return `${time}${id === null ? "not appended" : `index ${id.index}`}`;
}

export function writeOutcome(timeline: Timeline, { at, id, step, failure }: Omit<KeyWrite, "what">): WriteOutcome {
  const uncommitted = (text: string, step: number | null = null): WriteOutcome => ({ text, step, took: Infinity });
  if (id === null) {
    return uncommitted(
      failure === null ? "The outcome of the write is not recorded." : `The write failed: ${failure}.`,
    );
  }
  const committed = commitAt(timeline, id.index);
  if (committed === null) return uncommitted("The write is not committed in these recordings.");
  if (committed.term === null) {
    return { text: "Its index was compacted, so the outcome is unknown.", step: null, took: null };
  }
  const decidingStep = committed.isRecorded ? committed.step : null;
  if (committed.term !== id.term) {
    const other = position({ index: id.index, term: committed.term });
    return uncommitted(`The write was discarded: entry ${other} was committed at its index instead.`, decidingStep);
  }
  const end = decidingStep === null || step === null ? null : timeline.step(decidingStep).at;
  const took = end === null || at === null ? null : Math.max(0, end - at);
  const after = took === null ? "" : ` after ${durationInWords(took)}`;
  return { text: `It ${decidingStep === null ? "is" : "was"} committed${after}.`, step: decidingStep, took };
}
