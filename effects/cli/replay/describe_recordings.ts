// What `replay` prints about node recordings, as text and as JSON.
import { inWords, many } from "../../describe/describe.ts";
import { describeWrongStep, type WrongStep, wrongStepToJson } from "../../debugger/edit/wrong_step.ts";
import { type CutEnd, describePlace, type Difference } from "../../recording/mod.ts";
import { type RunSummary, summaryToJson } from "../../describe/run_summary.ts";

export interface ReplayResult {
  readonly name: string;
  readonly summary: RunSummary;
  /** The first difference of each run that has one. */
  readonly differences: readonly Difference[];
  /** The runs that lack an end record. */
  readonly cuts: readonly CutEnd[];
}

/** The result for one recording, with details of its diverging steps. */
export interface DetailedReplayResult extends ReplayResult {
  readonly wrong: readonly WrongStep[];
  /** The number of segment files that are missing between others. */
  readonly missing: number;
}

export const NOT_SHUT_DOWN = "the file is intact, but shows no graceful shutdown";

/** A recorder writes in batches, so even an intact file may end before its node did. */
export const MAY_LACK_STEPS = "The last steps may be missing.";

/** Only the latest unfinished runs are listed. */
const MAX_LISTED = 5;

/** Formats the result for a recording, with its own statistics if it is one of several. */
export function formatResult(
  replayed: DetailedReplayResult,
  { isOneOfSeveral }: { readonly isOneOfSeveral: boolean },
): readonly string[] {
  return [
    ...describeReplayResult(replayed),
    ...replayed.missing > 0 ? [`  ${describeMissingFiles(replayed.missing)}`] : [],
    ...isOneOfSeveral ? describeEvents(replayed.summary).map((line) => `  ${line}`) : [],
    ...replayed.wrong.flatMap((step) => [
      ...describeDifference(step.difference),
      ...describeWrongStep(step).map((line) => `    ${line}`),
    ]),
  ];
}

export function describeMissingFiles(count: number): string {
  return `${many(count, "file is", "files are")} missing between the others`;
}

/** A summary line, followed by notes about gaps and unfinished runs. */
function describeReplayResult({ cuts, name, summary, differences }: ReplayResult): readonly string[] {
  const { nodes, runs, steps } = summary;
  const verdict = differences.length === 0 ? "as recorded" : "not as recorded";
  return [
    `${name}: node ${[...nodes].join(", ")}, ${many(runs, "run")}, ${many(steps, "step")}, ${verdict}`,
    ...describeGaps(summary, cuts),
  ];
}

function describeGaps(
  { cut: unfinishedCount, gaps, leftOut, unreachable }: RunSummary,
  cuts: readonly CutEnd[],
): readonly string[] {
  const lines: string[] = [];
  const maybeTruncated = cuts.filter(({ whole }) => !whole);
  const intactCount = unfinishedCount - maybeTruncated.length;
  if (intactCount > 0) {
    lines.push(
      `  ${many(intactCount, "run")} without an end record: ${NOT_SHUT_DOWN}. ${MAY_LACK_STEPS}`,
    );
  }
  if (maybeTruncated.length > 0) {
    const why = "the node crashed or is still running, or a file is truncated";
    lines.push(`  ${many(maybeTruncated.length, "run")} without an end record: ${why}. ${MAY_LACK_STEPS}`);
  }
  if (maybeTruncated.length > MAX_LISTED) {
    lines.push(`    ${many(maybeTruncated.length - MAX_LISTED, "earlier run")}; --json lists all of them`);
  }
  lines.push(...maybeTruncated.slice(-MAX_LISTED).map((cut) => `    ${describeUnfinishedEnd(cut)}`));
  if (gaps > 0) lines.push(`  the recorder left out ${many(leftOut, "step")} in ${many(gaps, "place")}`);
  if (unreachable > 0) {
    lines.push(`  ${many(unreachable, "step")} precede the first complete keyframe and cannot be replayed`);
  }
  return lines;
}

/** The error message for an unfinished run. */
export function describeUnfinished(cut: CutEnd): string {
  return `${describeUnfinishedEnd(cut)}. ` +
    "It has no end record: the node crashed or is still running, or the file is truncated. " +
    "Accept it with --unfinished, or copy the file again.";
}

function describeUnfinishedEnd({ bytes, place, run, steps }: CutEnd): string {
  const what = run === 0 ? "the run that starts here is empty" : `run ${run} stops here, after step ${steps}`;
  const torn = bytes === 0 ? "" : `; ${many(bytes, "byte")} of a torn record follow`;
  return `${describePlace(place)}: ${what}${torn}`;
}

/** Describes a divergence and its file position. */
function describeDifference({ run, node, step, message, details, place }: Difference): readonly string[] {
  const what = message === null ? "" : ` (${message})`;
  return [`  run ${run} of node ${node}, step ${step}${what}: ${details}`, `    ${describePlace(place)}`];
}

/** The statistics of one recording, in at most two lines. */
function describeEvents(summary: RunSummary): readonly string[] {
  const { firstTerm, lastTerm, elected, committed, snapshotsMade, snapshotsSent, snapshotsInstalled } = summary;
  const terms = Number.isFinite(firstTerm) ? `terms ${firstTerm} to ${lastTerm}` : "no term";
  const parts = [terms, `${many(elected, "election")} won`, `${many(committed, "entry", "entries")} committed`];
  if (snapshotsMade + snapshotsSent + snapshotsInstalled > 0) {
    parts.push(`snapshots: ${snapshotsMade} made, ${snapshotsSent} sent, ${snapshotsInstalled} installed`);
  }
  const reasons = [
    ...formatCounts("campaigned because of", summary.campaigns),
    ...formatCounts("became follower because of", summary.followings),
    ...formatCounts("faults:", summary.faults),
  ];
  return [parts.join(", "), ...(reasons.length > 0 ? [reasons.join("; ")] : [])];
}

function formatCounts(title: string, counts: ReadonlyMap<string, number>): readonly string[] {
  if (counts.size === 0) return [];
  const sorted = [...counts].sort(([, a], [, b]) => b - a);
  return [`${title} ${sorted.map(([reason, count]) => `${inWords(reason)} (${count})`).join(", ")}`];
}

export function replayResultToJson(replayed: readonly ReplayResult[], total: RunSummary, seconds: number): object {
  return {
    recordings: replayed.map(({ cuts, name, summary, differences }) => {
      return { name, summary: summaryToJson(summary), differences, cuts };
    }),
    total: summaryToJson(total),
    differences: replayed.reduce((sum, { differences }) => sum + differences.length, 0),
    unfinished: unfinishedRuns(replayed).length,
    seconds,
  };
}

export function withDetails({ cuts, name, summary, wrong }: DetailedReplayResult): ReplayResult {
  return { name, summary, cuts, differences: wrong.map(wrongStepToJson) };
}

/** The unfinished runs whose files may be truncated. */
export function unfinishedRuns(replayed: readonly ReplayResult[]): readonly CutEnd[] {
  return replayed.flatMap(({ cuts }) => cuts.filter(({ whole }) => !whole));
}
