// The `explain` command: describes what happened in a run, and why.
import { stat } from "node:fs/promises";
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as T from "fp-ts/lib/Task.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import type { DescribeOptions, Describer } from "../../replay/explain/describe_entry.ts";
import { describeKvData } from "../../replay/explain/kv_data.ts";
import { linesOfSentences, type Sentence } from "../../replay/common/sentence.ts";
import { explainOddities } from "../../replay/explain/anomalies.ts";
import { explainFindings, findingsInRanges } from "../../replay/explain/findings.ts";
import { formatExtent, timeRangeOf } from "../../replay/explain/format_time.ts";
import { explainLeadership } from "../../replay/explain/leadership.ts";
import { explainRange } from "../../replay/explain/time_range.ts";
import { findingsOf } from "../../replay/findings/findings_of.ts";
import { describeReport, type LogReport } from "../../replay/message_log/report.ts";
import { foreignLogOf, reportsOf } from "../../replay/open/read_recordings.ts";
import { classifyPath } from "../../replay/open/find_recordings.ts";
import { clustersBelow } from "../../replay/open/search_folder.ts";
import type { Timeline } from "../../replay/timeline/timeline.ts";
import { BadInput, refused } from "../../runtime/input/bad_input.ts";
import { attempt, attemptNow, orThrow, type Problem, reasonOf } from "../../runtime/problem.ts";
import { nodesInWords } from "../../runtime/words.ts";
import type { ExitCode } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import { formatTimeRange, hasTimeOption, resolveTimeRange } from "./time_options.ts";
import { answerQuery, type Chapter, type Explanation, MAX_TERMS } from "./explain_chapters.ts";
import { explainForeignLog } from "./explain_log.ts";
import { type CommandInput, openInput, remainingBytes, ReplayDiverged } from "./input.ts";
import { loadModule, loadReducer } from "./load_module.ts";
import type { ExplainOptions } from "./options.ts";
import { explainLogsOnly, readLogs } from "./read_logs.ts";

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
    TE.flatMapTask(() => () => withoutEmptyDirectories(files, output)),
    TE.flatMap((paths) => openInput(paths, output, { run })),
    TE.map((input) => ({ input })),
    TE.bindW("words", () => data === undefined ? TE.right({}) : loadDescriber(data)),
    TE.bindW("log", ({ input }) => TE.fromEither(attemptNow(() => foreignLogOf(input.recordings)))),
    TE.bindW("explained", ({ input, log, words }) =>
      // With another reducer, the question is what that reducer does.
      log === null || options.with !== undefined
        ? explainRecordings(input, options, words)
        : TE.fromEither(explainForeignLog(log, options, words))),
    TE.map(({ explained: { chapters, timelines }, input }): ExitCode => {
      const reports = reportsOf(input.recordings);
      const [violations, hints] = [reports.flatMap((one) => one.violations), reports.flatMap((one) => one.hints)];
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
  words: DescribeOptions,
): TaskEither<Problem, Explanation> {
  const isOverview = !needsPayloads(options) && options.term === undefined;
  return pipe(
    loadTimelines(input, options),
    TE.flatMap(({ preface, timelines }) =>
      pipe(
        timelines,
        T.traverseSeqArray((timeline) => buildChapters(timeline, options, words)),
        T.map((answers) => combineClusters(timelines, answers)),
        TE.map((chapters) => ({
          timelines,
          chapters: [...preface, ...withSafetyReport(chapters, reportsOf(input.recordings), isOverview)],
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
    output.err(`Skipped ${path}: it holds no recording. A node records nothing until it has an id.`);
  }
  return paths.filter((path) => !empty.includes(path));
}

function explainWithoutRecording(options: ExplainOptions, output: Output): TaskEither<Problem, ExitCode> {
  if (options.logs.length === 0) {
    return TE.fromEither(refused("explain needs recordings, a message log, or --logs <files>."));
  }
  return pipe(
    TE.fromEither(checkOptions(options)),
    TE.flatMap(() => explainLogsOnly(options.logs, options)),
    TE.map((sentences): ExitCode => {
      const chapters = [{ title: "Logs", sentences }];
      if (options.json) output.out(JSON.stringify({ nodes: [], steps: 0, chapters }));
      else for (const line of formatChapters(chapters)) output.out(line);
      return 0;
    }),
  );
}

/** Answers the query. Without one, gives an overview of the timeline or time range, starting with the findings. */
function buildChapters(
  timeline: Timeline,
  options: ExplainOptions,
  words: DescribeOptions,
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
    const chapters = range === null
      ? [
        { title: "", sentences: explainFindings(timeline, findings, elsewhere) },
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
 * messages, so the overview omits them for a log that is foreign or violates Raft.
 */
function withSafetyReport(
  chapters: readonly Chapter[],
  reports: readonly LogReport[],
  isOverview: boolean,
): readonly Chapter[] {
  const safety = { title: "Safety", sentences: reports.flatMap(describeReport) };
  const isIllustration = reports.some((report) => report.isIllustration);
  if (!isIllustration && reports.every(({ violations }) => violations.length === 0)) {
    return isOverview && reports.length > 0 ? [...chapters, safety] : chapters;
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
      const [answer, extent, name] = [answers[i], timeRangeOf(timeline), `Cluster ${i + 1}`];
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
    const text = `Replayed with ${options.with}, which diverges from the recording: ${
      read.left.message.split("\n")[0]
    }`;
    return {
      timelines: orThrow(await input.timelines({ step, verify: false, withoutPayloads })()),
      preface: [{ title: "Another version", sentences: [{ depth: 0, text, steps: [] }] }],
    };
  });
}

/** Loads the `--data` module. Its default export is tried before the RaftKV describer. */
function loadDescriber(specifier: string): TaskEither<Problem, DescribeOptions> {
  return pipe(
    loadModule(specifier),
    TE.map((module) => module.default),
    TE.filterOrElse(isFunction, () => new BadInput(`${specifier}: the default export must be a function.`)),
    TE.map((describe) => {
      const describer: Describer = (data) => {
        try {
          const said = describe(data);
          return typeof said === "string" ? said : describeKvData(data);
        } catch (error) {
          throw new BadInput(`${specifier}: the default export threw on a command (${reasonOf(error)}).`);
        }
      };
      return { describe: describer };
    }),
  );
}

function isFunction(value: unknown): value is (data: Uint8Array) => unknown {
  return typeof value === "function";
}

function formatChapters(chapters: readonly Chapter[]): readonly string[] {
  return chapters.flatMap(({ sentences, title }, i) => {
    const lines = linesOfSentences(sentences);
    if (title === "") return lines;
    return [...(i === 0 ? [] : [""]), title, ...lines.map((line) => `  ${line}`)];
  });
}
