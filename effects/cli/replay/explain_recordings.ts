// `explain` for recordings and native logs: replays them, and answers the query for each cluster in them.
import type { Sentence } from "../../describe/sentence.ts";
import {
  type DescribeOptions,
  explainFindings,
  explainLeadership,
  explainOddities,
  explainRange,
  findingsInRanges,
  findingsOf,
  formatExtent,
  type Timeline,
  timeRangeOf,
} from "../../debugger/mod.ts";
import {
  type CheckedGroup,
  describeFindingsFirst,
  describeReport,
  type Hint,
  isFromRecorder,
  splitCause,
} from "../../logs/mod.ts";
import { findingsBehind, type NodeRecording, remainingBytes, reportsOf } from "../../debugger/open/mod.ts";
import { Problem } from "../../base/problem.ts";
import { nodesInWords } from "../../base/words.ts";
import { answerQuery, type Chapter, type Explanation, MAX_TERMS } from "./explain_chapters.ts";
import { type DataModule, wordsForLog, wordsForRecording } from "./explain_data.ts";
import { readLogs } from "./explain_logs.ts";
import type { CommandInput } from "./input.ts";
import { ReplayDiverged } from "./failures.ts";
import { loadReducer } from "./load_module.ts";
import type { ExplainOptions } from "./options.ts";
import { formatTimeRange, hasTimeOption, resolveTimeRange } from "./time_options.ts";

/** The timeline of each cluster, with the chapters to print before their explanation. */
interface PrefacedTimelines {
  readonly timelines: readonly Timeline[];
  readonly preface: readonly Chapter[];
}

export async function explainRecordings(
  input: CommandInput,
  options: ExplainOptions,
  module: DataModule | undefined,
): Promise<Explanation> {
  const isOverview = !needsPayloads(options) && options.term === undefined;
  const reports = reportsOf(input.recordings);
  const wordsFor = (timeline: Timeline): DescribeOptions =>
    reports.length > 0 ? wordsForLog(module) : wordsForRecording(timeline, module);
  const logCheck = {
    hasOwnHost: reports.length > 0,
    hasFailed: reports.some(({ verdict }) => verdict === "failed"),
    doubt: checkedGroupsOf(input.recordings).flatMap(({ result }) => result.deploymentHints).at(0),
  };
  const { preface, timelines } = await loadTimelines(input, options);
  const answers: Answer[] = [];
  for (const timeline of timelines) {
    answers.push(await buildChapters(timeline, options, wordsFor(timeline), logCheck).catch(asAnswer));
  }
  const chapters = withSafetyReport(combineClusters(timelines, answers), input.recordings, { isOverview });
  return { timelines, chapters: [...preface, ...chapters] };
}

/** The chapters about one cluster, or why the query has no answer there. */
type Answer = readonly Chapter[] | Problem;

function asAnswer(error: unknown): Answer {
  if (error instanceof Problem) return error;
  throw error;
}

/** What the check of a message log has found, if the recordings come from one. */
interface LogCheck {
  readonly hasOwnHost: boolean;
  readonly hasFailed: boolean;
  /** A hint about the deployment. It may have a harmless cause, but then "no problem" is not certain either. */
  readonly doubt: Hint | undefined;
}

/** Answers the query. Without one, gives an overview of the timeline or time range, starting with the findings. */
async function buildChapters(
  timeline: Timeline,
  options: ExplainOptions,
  words: DescribeOptions,
  logCheck: LogCheck,
): Promise<readonly Chapter[]> {
  const answer = answerQuery(timeline, options, words);
  if (answer !== null) return answer;
  const range = resolveTimeRange(timeline, options);
  const findings = range === null ? findingsOf(timeline) : findingsInRanges(timeline, [range]);
  const logs = options.logs.length === 0 ? null : await readLogs(timeline, options.logs, { findings, range });
  const elsewhere = logs?.elsewhere;
  const summary = findings.length === 0 && logs === null ? insteadOfAllClear(logCheck) : null;
  const chapters = range === null
    ? [
      { title: "", sentences: summary ?? explainFindings(timeline, findings, elsewhere, logCheck) },
      { title: "Leadership", sentences: explainLeadership(timeline, MAX_TERMS) },
      { title: "Other anomalies", sentences: explainOddities(timeline) },
    ]
    : [{
      title: formatTimeRange(range, timeline),
      sentences: explainRange(timeline, range, words, { findings, elsewhere }),
    }];
  return [...chapters, { title: "Logs", sentences: logs?.rest ?? [] }].filter(({ sentences }) => sentences.length > 0);
}

/** What to say instead of "No problem was found", if the check of a message log contradicts that. */
function insteadOfAllClear({ doubt, hasFailed }: LogCheck): readonly Sentence[] | null {
  if (hasFailed) return [];
  return doubt === undefined ? null : [sentenceOf(`No incident was found, but ${doubt.message}. ${doubt.cause}`)];
}

function checkedGroupsOf(recordings: readonly NodeRecording[]): readonly CheckedGroup[] {
  return findingsBehind(recordings).flatMap(({ story }) => story.groups);
}

function sentenceOf(text: string): Sentence {
  return { depth: 0, text, steps: [] };
}

/**
 * Adds the safety check of message logs to an explanation. Findings and anomalies assume that correct reducers sent the
 * messages, so the overview omits them for a log that is foreign or violates Raft, unless `recordLog` wrote it.
 */
function withSafetyReport(
  chapters: readonly Chapter[],
  recordings: readonly NodeRecording[],
  { isOverview }: { readonly isOverview: boolean },
): readonly Chapter[] {
  const reports = reportsOf(recordings);
  const parts = reports.map(splitCause);
  const cause = parts.flatMap(({ cause }) => cause);
  if (isOverview && cause.length > 0) {
    // The findings would blame a disk, a network or nothing for what follows from that cause.
    return [
      { title: "", sentences: cause },
      { title: "Safety", sentences: parts.flatMap(({ rest }) => describeReport(rest)) },
      ...chapters.filter(({ title }) => title.endsWith("Leadership") || title === "Logs"),
    ];
  }
  const safety = { title: "Safety", sentences: reports.flatMap(describeReport) };
  const isIllustration = reports.some((report) => report.isIllustration);
  // raftfold's own hosts ("shells") keep the rules for hosts, so a hint about one means that its storage or network is faulty.
  const hasFaultyPart = checkedGroupsOf(recordings)
    .some(({ result: { hostHints, shell } }) => shell !== undefined && hostHints.length > 0);
  if (!isIllustration && !hasFaultyPart && reports.every(({ violations }) => violations.length === 0)) {
    return isOverview && reports.length > 0 ? [...chapters, safety] : chapters;
  }
  if (findingsBehind(recordings).every(({ log }) => isFromRecorder(log.origin))) {
    return [
      { ...safety, sentences: reports.flatMap(describeFindingsFirst) },
      ...chapters.map((chapter) => isOverview && chapter.title === "" ? { ...chapter, title: "Incidents" } : chapter),
    ];
  }
  const caveat = isIllustration
    ? "Timeouts are inferred, and the logged nodes may have acted differently."
    : "A message that is not in the log counts as undelivered.";
  const text = `The rest shows what the reducer does with these messages. ${caveat}`;
  return [
    safety,
    { title: "Illustration", sentences: [sentenceOf(text)] },
    ...chapters.filter(({ title }) => !isOverview || title === "Leadership" || title === "Logs"),
  ];
}

/** Joins the answers about each cluster. A query fails only if it fails for every cluster. */
function combineClusters(
  timelines: readonly Timeline[],
  answers: readonly Answer[],
): readonly Chapter[] {
  const [first] = answers;
  if (answers.every((answer) => answer instanceof Problem)) throw first;
  if (answers.length === 1 && !(first instanceof Problem)) return first;
  const intro =
    `The recordings belong to ${timelines.length} different clusters. Each has its own terms, indexes and step numbers.`;
  return [
    { title: "", sentences: [sentenceOf(intro)] },
    ...timelines.flatMap((timeline, i): readonly Chapter[] => {
      const answer = answers[i];
      const extent = timeRangeOf(timeline);
      const name = `Cluster ${i + 1}`;
      const scope = sentenceOf(
        `Recorded on ${nodesInWords(timeline.nodes)}${extent === null ? "" : `, ${formatExtent(extent)}`}.`,
      );
      const chapters = answer instanceof Problem ? [{ title: "", sentences: [sentenceOf(answer.message)] }] : answer;
      const untitled = chapters.filter(({ title }) => title === "").flatMap(({ sentences }) => sentences);
      return [
        { title: name, sentences: [scope, ...untitled] },
        ...chapters.filter(({ title }) => title !== "").map((chapter) => ({
          ...chapter,
          title: `${name}: ${chapter.title}`,
        })),
      ];
    }),
  ];
}

/** Above this recording size, payloads are dropped unless the query needs them. */
const LARGE_RECORDING_BYTES = 64 * 2 ** 20;

/** Whether the query needs command payloads. The overview does not. */
function needsPayloads(options: ExplainOptions): boolean {
  const { clientError, index, key, step, ticket } = options;
  return [clientError, index, key, step, ticket].some((query) => query !== undefined) || hasTimeOption(options);
}

/** Builds the timelines with the reducer given by `--with`, and adds a preface if that diverges from the recording. */
async function loadTimelines(input: CommandInput, options: ExplainOptions): Promise<PrefacedTimelines> {
  // For small recordings, hashing the payloads costs more than keeping them.
  const withoutPayloads = !needsPayloads(options) && remainingBytes(input.recordings) > LARGE_RECORDING_BYTES;
  const step = options.with === undefined ? undefined : await loadReducer(options.with);
  try {
    return { timelines: await input.timelines({ step, withoutPayloads }), preface: [] };
  } catch (error) {
    if (step === undefined || !(error instanceof ReplayDiverged)) throw error;

    const text = `Replayed with ${options.with}, which diverges from the recording: ${error.summary}`;
    return {
      timelines: await input.timelines({ step, verify: false, withoutPayloads }),
      preface: [{ title: "Another version", sentences: [sentenceOf(text)] }],
    };
  }
}
