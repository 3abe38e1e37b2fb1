// The `explain` command: describes what happened in a run, and why.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import * as T from "fp-ts/lib/Task.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { pipe } from "fp-ts/lib/function.js";
import { stat } from "node:fs/promises";
import type { Entry } from "../../../core/entry.ts";
import { many } from "../../describe/describe.ts";
import { linesOfSentences, type Sentence } from "../../describe/sentence.ts";
import {
  buildLoggedTimeline,
  describeEntry,
  describeGroup,
  type DescribeOptions,
  explainFindings,
  explainLeadership,
  explainLoggedEntry,
  explainLoggedStep,
  explainLoggedTerms,
  explainOddities,
  explainRange,
  findingsInRanges,
  findingsOf,
  formatExtent,
  groupsByRelevance,
  loggedEntries,
  loggedTerms,
  type LoggedTimeline,
  type Timeline,
  timeRangeOf,
} from "../../debugger/mod.ts";
import { type CheckedGroup, describeReport, type Hint, type LogReport, type LogStory } from "../../logs/mod.ts";
import {
  classifyPath,
  clustersBelow,
  findingsBehind,
  findSkippedLogs,
  foreignLogOf,
  type NodeRecording,
  remainingBytes,
  reportsOf,
  unreadRecordings,
} from "../../debugger/open/mod.ts";
import { refused } from "../../base/input/bad_input.ts";
import { escapeControls } from "../../base/logging/writers.ts";
import { attempt, attemptNow, orThrow, type Problem } from "../../base/problem.ts";
import { nodesInWords } from "../../base/words.ts";
import type { ExitCode } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import { answerQuery, type Chapter, type Explanation, MAX_TERMS, resolveStep } from "./explain_chapters.ts";
import { type DataModule, loadDataModule, wordsForLog, wordsForRecording } from "./explain_data.ts";
import { explainLogsOnly, readLogs } from "./explain_logs.ts";
import { type CommandInput, NotFound, openInput, ReplayDiverged } from "./input.ts";
import { loadReducer } from "./load_module.ts";
import type { ExplainOptions } from "./options.ts";
import { formatTimeRange, hasTimeOption, resolveTimeRange } from "./time_options.ts";

/** The timeline of each cluster, with the chapters to print before their explanation. */
interface PrefacedTimelines {
  readonly timelines: readonly Timeline[];
  readonly preface: readonly Chapter[];
}

/**
 * Runs `explain`. Exits with 1 if the subject is not found or the replay diverges, and with 2 if the input is
 * unreadable.
 */
export function explain(options: ExplainOptions, output: Output): TaskEither<Problem, ExitCode> {
  const { data, files, json, run } = options;
  if (files.length === 0) return explainWithoutRecording(options, output);
  return pipe(
    TE.fromEither(checkOptions(options)),
    TE.tapTask(() => () => warnOfSkippedLogs(options.logs, output)),
    TE.flatMapTask(() => () => withoutEmptyDirectories(files, output)),
    TE.flatMap((paths) => openInput(paths, output, { run })),
    TE.map((input) => ({ input })),
    TE.bindW("module", () => loadDataModule(data)),
    TE.bindW("log", ({ input }) => TE.fromEither(attemptNow(() => foreignLogOf(input.recordings)))),
    TE.bindW("explained", ({ input, log, module }) =>
      // With another reducer, the question is what that reducer does.
      log === null || options.with !== undefined
        ? explainRecordings(input, options, module)
        : TE.fromEither(explainForeignLog(log, options, wordsForLog(module)))),
    TE.map(({ explained: { chapters, timelines }, input }): ExitCode => {
      const reports = reportsOf(input.recordings);
      const violations = reports.flatMap((one) => one.violations);
      const hints = reports.flatMap((one) => one.hints);
      if (json) {
        const nodes = [...new Set(timelines.flatMap(({ nodes }) => nodes))].sort((a, b) => a - b);
        const steps = timelines.reduce((sum, { length }) => sum + length, 0);
        output.out(JSON.stringify({ nodes, steps, chapters, violations, hints }));
      } else for (const line of formatChapters(chapters)) output.out(line);
      return 0;
    }),
  );
}

function explainRecordings(
  input: CommandInput,
  options: ExplainOptions,
  module: DataModule | undefined,
): TaskEither<Problem, Explanation> {
  const isOverview = !needsPayloads(options) && options.term === undefined;
  const reports = reportsOf(input.recordings);
  const wordsFor = (timeline: Timeline): DescribeOptions =>
    reports.length > 0 ? wordsForLog(module) : wordsForRecording(timeline, module);
  const source = {
    hasOwnHost: reports.length > 0,
    hasFailed: reports.some(({ verdict }) => verdict === "failed"),
    doubt: findingsBehind(input.recordings).flatMap(({ story }) => story.groups).flatMap(({ result }) =>
      result.deploymentHints
    ).at(0),
  };
  return pipe(
    loadTimelines(input, options),
    TE.flatMap(({ preface, timelines }) =>
      pipe(
        timelines,
        T.traverseSeqArray((timeline) => buildChapters(timeline, options, wordsFor(timeline), source)),
        T.map((answers) => combineClusters(timelines, answers)),
        TE.map((chapters) => ({
          timelines,
          chapters: [...preface, ...withSafetyReport(chapters, input.recordings, isOverview)],
        })),
      )
    ),
  );
}

/** A node that waits in discovery has recorded nothing, which must not hide what the other nodes recorded. */
async function withoutEmptyDirectories(paths: readonly string[], output: Output): Promise<readonly string[]> {
  const empty: string[] = [];
  for (const path of paths) {
    const isDirectory = (await stat(path).catch(() => null))?.isDirectory();
    if (isDirectory && (await clustersBelow(path)).length === 0 && await classifyPath(path) === "other") {
      empty.push(path);
    }
  }
  if (empty.length === paths.length) return paths;
  for (const path of empty) {
    const [unread] = await unreadRecordings(path, []);
    output.err(
      unread === undefined
        ? `Skipped ${path}: it holds no recording. A node records nothing until it has an id.`
        : escapeControls(`Skipped ${unread.file}: ${unread.reason}.`),
    );
  }
  return paths.filter((path) => !empty.includes(path));
}

async function warnOfSkippedLogs(logs: readonly string[], output: Output): Promise<void> {
  for (const { file, reason } of await findSkippedLogs(logs)) {
    output.err(escapeControls(`warning: ${file} was not read: ${reason}.`));
  }
}

function explainWithoutRecording(options: ExplainOptions, output: Output): TaskEither<Problem, ExitCode> {
  if (options.logs.length === 0) {
    return TE.fromEither(refused("explain needs recordings, a message log, or --logs <files>."));
  }
  return pipe(
    TE.fromEither(checkOptions(options)),
    TE.tapTask(() => () => warnOfSkippedLogs(options.logs, output)),
    TE.flatMap(() => explainLogsOnly(options.logs, options)),
    TE.map((sentences): ExitCode => {
      const chapters = [{ title: "Logs", sentences }];
      if (options.json) output.out(JSON.stringify({ nodes: [], steps: 0, chapters }));
      else for (const line of formatChapters(chapters)) output.out(line);
      return 0;
    }),
  );
}

/** What the check of a message log has found, if the recordings come from one. */
interface Source {
  readonly hasOwnHost: boolean;
  readonly hasFailed: boolean;
  /** A hint about the deployment. It may have a harmless cause, but then "no problem" is not certain either. */
  readonly doubt: Hint | undefined;
}

/** Answers the query. Without one, gives an overview of the timeline or time range, starting with the findings. */
function buildChapters(
  timeline: Timeline,
  options: ExplainOptions,
  words: DescribeOptions,
  source: Source,
): TaskEither<Problem, readonly Chapter[]> {
  return attempt(async () => {
    const answer = answerQuery(timeline, options, words);
    if (answer !== null) return orThrow(answer);
    const range = orThrow(resolveTimeRange(timeline, options));
    const findings = range === null ? findingsOf(timeline) : findingsInRanges(timeline, [range]);
    const logs = options.logs.length === 0
      ? null
      : orThrow(await readLogs(timeline, options.logs, { findings, range })());
    const elsewhere = logs?.elsewhere;
    // "No problem was found" would contradict the section on safety.
    const omitsFindings = source.hasFailed && findings.length === 0 && logs === null;
    const summary = source.doubt !== undefined && findings.length === 0 && logs === null
      ? [{ depth: 0, text: `No incident was found, but ${source.doubt.message}. ${source.doubt.cause}`, steps: [] }]
      : explainFindings(timeline, findings, elsewhere, source);
    const chapters = range === null
      ? [
        { title: "", sentences: omitsFindings ? [] : summary },
        { title: "Leadership", sentences: explainLeadership(timeline, MAX_TERMS) },
        { title: "Other anomalies", sentences: explainOddities(timeline) },
      ]
      : [{
        title: formatTimeRange(range, timeline),
        sentences: explainRange(timeline, range, words, { findings, elsewhere }),
      }];
    return [...chapters, { title: "Logs", sentences: logs?.rest ?? [] }].filter(({ sentences }) =>
      sentences.length > 0
    );
  });
}

/**
 * Adds the safety check of message logs to an explanation. Findings and anomalies assume that correct reducers sent the
 * messages, so the overview omits them for a log that is foreign or violates Raft, unless `recordLog` wrote it.
 */
function withSafetyReport(
  chapters: readonly Chapter[],
  recordings: readonly NodeRecording[],
  isOverview: boolean,
): readonly Chapter[] {
  const reports = reportsOf(recordings);
  const safety = { title: "Safety", sentences: reports.flatMap(describeReport) };
  const isIllustration = reports.some((report) => report.isIllustration);
  // A shell breaks no rule of its own accord, so such a hint names the fault of its storage or network.
  const hasFaultyPart = findingsBehind(recordings).flatMap(({ story }) => story.groups)
    .some(({ result: { hostHints, shell } }) => shell !== undefined && hostHints.length > 0);
  if (!isIllustration && !hasFaultyPart && reports.every(({ violations }) => violations.length === 0)) {
    return isOverview && reports.length > 0 ? [...chapters, safety] : chapters;
  }
  if (findingsBehind(recordings).every(({ log }) => log.native?.isRecorded)) {
    return [safety, ...chapters.map((one) => isOverview && one.title === "" ? { ...one, title: "Incidents" } : one)];
  }
  const caveat = isIllustration
    ? "Timeouts are inferred, and the logged nodes may have acted differently."
    : "A message that is not in the log counts as undelivered.";
  const text = `The rest shows what the reducer does with these messages. ${caveat}`;
  return [
    safety,
    { title: "Illustration", sentences: [{ depth: 0, text, steps: [] }] },
    ...chapters.filter(({ title }) => !isOverview || title === "Leadership" || title === "Logs"),
  ];
}

/** Joins the answers about each cluster. A query fails only if it fails for every cluster. */
function combineClusters(
  timelines: readonly Timeline[],
  answers: readonly Either<Problem, readonly Chapter[]>[],
): Either<Problem, readonly Chapter[]> {
  if (answers.length === 1 || answers.every(E.isLeft)) return answers[0];
  const say = (text: string): Sentence => ({ depth: 0, text, steps: [] });
  const intro =
    `The recordings belong to ${timelines.length} different clusters. Each has its own terms, indexes and step numbers.`;
  return E.right([
    { title: "", sentences: [say(intro)] },
    ...timelines.flatMap((timeline, i): readonly Chapter[] => {
      const answer = answers[i];
      const extent = timeRangeOf(timeline);
      const name = `Cluster ${i + 1}`;
      const scope = say(
        `Recorded on ${nodesInWords(timeline.nodes)}${extent === null ? "" : `, ${formatExtent(extent)}`}.`,
      );
      const chapters = E.isLeft(answer) ? [{ title: "", sentences: [say(answer.left.message)] }] : answer.right;
      const untitled = chapters.filter(({ title }) => title === "").flatMap(({ sentences }) => sentences);
      return [
        { title: name, sentences: [scope, ...untitled] },
        ...chapters.filter(({ title }) => title !== "").map((one) => ({ ...one, title: `${name}: ${one.title}` })),
      ];
    }),
  ]);
}

function checkOptions(
  { at, clientError, from, index, key, logs, node, step, term, ticket, to }: ExplainOptions,
): Either<Problem, void> {
  const time = at ?? from ?? to;
  if ([key ?? index ?? time, clientError, term, step, ticket].filter((one) => one !== undefined).length > 1) {
    return refused("Use only one of --key, --at, --client-error, --index, --term, --step and --ticket.");
  }
  if (key === undefined && index !== undefined && time !== undefined) {
    return refused("Use only one of --index and --at.");
  }
  if (at !== undefined && (from ?? to) !== undefined) return refused("--at cannot be combined with --from or --to.");
  if (key === "") return refused("--key must not be empty. Quote keys that contain spaces.");
  if (logs.length > 0 && (key ?? index ?? clientError ?? term ?? step ?? ticket) !== undefined) {
    return refused("--logs can only be combined with --at, --from and --to.");
  }
  if (node !== undefined && ticket === undefined) return refused("--node requires --ticket.");
  return E.right(undefined);
}

/** Above this recording size, payloads are dropped unless the query needs them. */
const LARGE_RECORDING_BYTES = 1 << 26;

/** Whether the query needs command payloads. The overview does not. */
function needsPayloads(options: ExplainOptions): boolean {
  const { clientError, index, key, step, ticket } = options;
  return [clientError, index, key, step, ticket].some((asked) => asked !== undefined) || hasTimeOption(options);
}

/** Builds the timelines with the reducer given by `--with`, and adds a preface if that diverges from the recording. */
function loadTimelines(input: CommandInput, options: ExplainOptions): TaskEither<Problem, PrefacedTimelines> {
  // For small recordings, hashing the payloads costs more than keeping them.
  const withoutPayloads = !needsPayloads(options) && remainingBytes(input.recordings) > LARGE_RECORDING_BYTES;
  return attempt(async () => {
    const step = options.with === undefined ? undefined : orThrow(await loadReducer(options.with)());
    const read = await input.timelines({ step, withoutPayloads })();
    if (E.isRight(read) || step === undefined || !(read.left instanceof ReplayDiverged)) {
      return { timelines: orThrow(read), preface: [] };
    }
    const difference = read.left.message.split("\n")[0];
    const text = `Replayed with ${options.with}, which diverges from the recording: ${difference}`;
    return {
      timelines: orThrow(await input.timelines({ step, verify: false, withoutPayloads })()),
      preface: [{ title: "Another version", sentences: [{ depth: 0, text, steps: [] }] }],
    };
  });
}

function formatChapters(chapters: readonly Chapter[]): readonly string[] {
  return chapters.flatMap(({ sentences, title }, i) => {
    const lines = linesOfSentences(sentences);
    if (title === "") return lines;
    return [...(i === 0 ? [] : [""]), title, ...lines.map((line) => `  ${line}`)];
  });
}

interface ForeignLog {
  readonly report: LogReport;
  readonly story: LogStory;
  readonly timeline: LoggedTimeline;
}

const MAX_GROUPS = 3;
const MAX_ENTRIES = 10;

function explainForeignLog(
  { report, story }: Omit<ForeignLog, "timeline">,
  options: ExplainOptions,
  words: DescribeOptions,
): Either<Problem, Explanation> {
  const timeline = buildLoggedTimeline(story);
  const withNames = ({ sentences, title }: Chapter): Chapter => ({
    title: story.names.inText(title),
    sentences: sentences.map((sentence) => ({ ...sentence, text: story.names.inText(sentence.text) })),
  });
  const safety = { title: "Safety", sentences: describeReport(report) };
  return pipe(
    // The user's `--data` module may throw.
    E.flatten(attemptNow(() => answer({ report, story, timeline }, options, words))),
    E.map((chapters) => ({ timelines: [timeline], chapters: [safety, ...chapters.map(withNames)] })),
  );
}

function answer(
  { story, timeline }: ForeignLog,
  options: ExplainOptions,
  words: DescribeOptions,
): Either<Problem, readonly Chapter[]> {
  const { clientError, index, key, logs, step, term, ticket } = options;
  if (clientError !== undefined || ticket !== undefined || logs.length > 0) {
    return refused("--client-error, --ticket and --logs need raftfold's own recordings. Use --term, --index or --key.");
  }
  if (step !== undefined) {
    return pipe(
      resolveStep(timeline, step),
      E.map((number) => [{ title: "Step", sentences: explainLoggedStep(timeline, number) }]),
    );
  }
  if (key !== undefined || index !== undefined) {
    const isWanted = (entry: Entry): boolean =>
      (index ?? entry.index) === entry.index &&
      (key === undefined || new TextDecoder().decode(entry.data).includes(key) ||
        describeEntry(entry, words).includes(key));
    const chapters = chaptersOf(
      story,
      "Entries",
      (group) =>
        loggedEntries(group, isWanted).slice(-MAX_ENTRIES).flatMap((entry) =>
          explainLoggedEntry(story, group, entry, words)
        ),
    );
    const what = key === undefined
      ? `--index: no logged append carries index ${index}`
      : `--key: no logged entry contains ${key}`;
    return chapters.length > 0 ? E.right(chapters) : E.left(new NotFound(`${what}.`));
  }
  return pipe(
    resolveTimeRange(timeline, options),
    E.map((range) =>
      chaptersOf(story, "Leadership", (group) => {
        const terms = new Map([...loggedTerms(group, range)].filter(([one]) => one === (term ?? one)));
        return explainLoggedTerms(story, terms, MAX_TERMS);
      })
    ),
    E.filterOrElseW(
      (chapters) => term === undefined || chapters.length > 0,
      () => new NotFound(`--term: the log shows nothing of term ${term}.`),
    ),
  );
}

/** A chapter for each of the first groups that have something to say. Failed tests and violations come first. */
function chaptersOf(
  story: LogStory,
  title: string,
  explain: (group: CheckedGroup) => Chapter["sentences"],
): readonly Chapter[] {
  const chapters = groupsByRelevance(story)
    .map((group) => ({
      title: story.groups.length === 1 ? title : `${title} of ${describeGroup(group)}`,
      sentences: explain(group),
    }))
    .filter(({ sentences }) => sentences.length > 0);
  if (chapters.length <= MAX_GROUPS) return chapters;
  const text = `The log has ${many(chapters.length - MAX_GROUPS, "more group")}. --run <name> selects a test.`;
  return [...chapters.slice(0, MAX_GROUPS), { title: "", sentences: [{ depth: 0, text, steps: [] }] }];
}
