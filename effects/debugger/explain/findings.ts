// Formats the findings with which `raftfold explain` begins: incidents such as a crash, a partition or a slow disk.
// `findings/findings_of.ts` finds them in the recordings, and the caller may add what the nodes' text logs show.
import { describeFinding, describeLoggedFinding, durationInWords } from "../../runtime/findings/describe_finding.ts";
import type { Finding } from "../../runtime/findings/finding.ts";
import { Narrator, type Sentence } from "../../describe/sentence.ts";
import { many } from "../../describe/describe.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { findingsOf, nextStepsOf } from "../findings/findings_of.ts";
import { nodesInWords } from "../../base/words.ts";
import { hasTicks, lastStepUpTo } from "../timeline/index/steps.ts";
import type { TimeRange } from "./format_time.ts";
import type { ReplicaAlarm } from "./replica_alarms.ts";
import { overlap } from "./parse_time.ts";
import { isPlannedMove } from "../../runtime/findings/move_reasons.ts";

const MAX_FINDINGS = 5;

/** Information from outside the recordings, such as node logs. */
export interface KnownElsewhere {
  /** Descriptions of incidents that the recordings do not show. */
  readonly incidents: readonly string[];
  /** Findings that the recordings do not show. */
  readonly findings?: readonly Finding[];
  /**
   * The nodes' alarms about their replicas, which may have no time.
   *
   * @ignore
   */
  readonly alarms?: readonly ReplicaAlarm[];
  /** Returns extra lines for the finding at this index. */
  readonly of: (finding: number) => readonly string[];
}

interface FindingsSource {
  /** Whether the user's own code runs the reducer, and not one of raftfold's nodes. */
  readonly hasOwnHost?: boolean;
}

/**
 * Describes `findings` (default: all in the timeline), or says that there are none. Returns nothing for a recording
 * without times.
 */
export function explainFindings(
  timeline: Timeline,
  findings?: readonly Finding[],
  elsewhere: KnownElsewhere = { incidents: [], of: () => [] },
  { hasOwnHost = false }: FindingsSource = {},
): readonly Sentence[] {
  const { at } = timeline.columns;
  const narrator = new Narrator();
  const { alarms = [] } = elsewhere;
  for (const { text } of alarms) narrator.say(0, text);
  const hasTimes = at[at.length - 1] > at[0];
  if (!hasTimes) return narrator.sentences;

  const all = findings ?? findingsOf(timeline);
  const others = elsewhere.findings ?? [];
  const hasOtherEvidence = alarms.length + others.length + elsewhere.incidents.length > 0;
  if (hasOnlyNotes(timeline, all) && !hasOtherEvidence && hasTicks(timeline)) {
    narrator.say(0, `No problem was found in ${describeScope(timeline, { hasOwnHost })}.`);
  }

  narrateFindings(timeline, all, elsewhere, narrator, hasOwnHost ? describeLoggedFinding : describeFinding);
  for (const incident of [...others.map(describeFinding), ...elsewhere.incidents]) narrator.say(0, incident);

  const known = [...all, ...others, ...alarms.map(({ finding }) => finding)];
  // The next steps are commands for raftfold's nodes, which another host of the reducer does not have.
  const isAnyOngoing = known.some(({ to }) => to === null);
  if (isAnyOngoing && !hasOwnHost) {
    for (const step of nextStepsOf(timeline, known)) narrator.say(0, `Next: ${step}`);
  }
  return narrator.sentences;
}

/** A planned move of the leader is only a note. `findings` may cover just a time range, so this checks the whole timeline too. */
function hasOnlyNotes(timeline: Timeline, findings: readonly Finding[]): boolean {
  if (findings.length === 0) return true;
  return findings.every(isPlannedMove) && findingsOf(timeline).every(isPlannedMove);
}

/** Describes the most important findings, each with what other sources know about it. */
function narrateFindings(
  timeline: Timeline,
  findings: readonly Finding[],
  elsewhere: KnownElsewhere,
  narrator: Narrator,
  describe: (finding: Finding) => string,
): void {
  for (const [i, finding] of findings.slice(0, MAX_FINDINGS).entries()) {
    const prefix = isPlannedMove(finding) ? "Note: " : "";
    narrator.say(0, prefix + describe(finding), [lastStepUpTo(timeline, finding.from)]);
    for (const line of elsewhere.of(i)) narrator.say(1, line);
  }
  const omitted = findings.length - MAX_FINDINGS;
  if (omitted > 0) narrator.say(0, `Not shown: ${many(omitted, "less important finding")}.`);
}

function describeScope(timeline: Timeline, { hasOwnHost }: FindingsSource): string {
  const { columns: { at }, nodes } = timeline;
  const members = [...timeline.state(timeline.length).values()].flatMap(({ configuration }) => configuration.members);
  const missing = [...new Set(members)].filter((id) => !nodes.includes(id)).sort((a, b) => a - b);
  const unseen = hasOwnHost
    ? "A message log does not show requests that never reached the reducer"
    : "Nearly full disks and requests that never reached the Raft log appear only in the nodes' logs (--logs)";
  const found = `${durationInWords(at[at.length - 1] - at[0])} of recordings of ${nodesInWords(nodes)}. ${unseen}`;
  return missing.length === 0 ? found : `${found}. There is no recording of ${nodesInWords(missing)}`;
}

/** The findings that overlap with any of `ranges`. */
export function findingsInRanges(timeline: Timeline, ranges: readonly TimeRange[]): readonly Finding[] {
  if (ranges.length === 0) return [];
  return findingsOf(timeline).filter(({ from, to }) =>
    ranges.some((range) => overlap({ from, to: to ?? Infinity }, range))
  );
}
