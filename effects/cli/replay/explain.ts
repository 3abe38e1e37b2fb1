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
import { linesOfSentences } from "../../replay/common/sentence.ts";
import { findingsInRanges } from "../../replay/explain/findings.ts";
import type { TimeRange } from "../../replay/explain/format_time.ts";
import { findingsOf } from "../../replay/findings/findings_of.ts";
import { foreignLogOf, reportsOf } from "../../replay/open/read_recordings.ts";
import { classifyPath } from "../../replay/open/find_recordings.ts";
import { clustersBelow } from "../../replay/open/search_folder.ts";
import type { OpenRecording } from "../../replay/open/open_recordings.ts";
import type { Timeline } from "../../replay/timeline/timeline.ts";
import { BadInput, refused } from "../../runtime/input/bad_input.ts";
import { attemptNow, type Problem, reasonOf } from "../../runtime/problem.ts";
import type { ExitCode } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import { hasTimeOption, resolveTimeRange } from "./time_options.ts";
import {
  answerQuery,
  buildOverview,
  type Chapter,
  combineClusters,
  type Explanation,
  withSafetyReport,
} from "./explain_chapters.ts";
import { explainForeignLog } from "./explain_log.ts";
import { ReplayDiverged } from "./failures.ts";
import { loadModule, loadReducer } from "./load_module.ts";
import { openNodes, readTimelines, remainingBytes } from "./open_nodes.ts";
import type { ExplainOptions } from "./options.ts";
import { explainLogsOnly, type LogReport, readLogs } from "./read_logs.ts";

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
    TE.flatMap((paths) => openNodes(paths, output, { run })),
    TE.map((recordings) => ({ recordings })),
    TE.bindW("words", () => data === undefined ? TE.right({}) : loadDescriber(data)),
    TE.bindW("log", ({ recordings }) => TE.fromEither(attemptNow(() => foreignLogOf(recordings)))),
    TE.bindW("explained", ({ log, recordings, words }) =>
      // With another reducer, the question is what that reducer does.
      log === null || options.with !== undefined
        ? explainRecordings(recordings, options, words, output)
        : TE.fromEither(explainForeignLog(log, options, words))),
    TE.map(({ explained: { chapters, timelines }, recordings }): ExitCode => {
      const reports = reportsOf(recordings);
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
  recordings: readonly OpenRecording[],
  options: ExplainOptions,
  words: DescribeOptions,
  output: Output,
): TaskEither<Problem, Explanation> {
  const isOverview = !needsPayloads(options) && options.term === undefined;
  return pipe(
    loadTimelines(recordings, options, output),
    TE.flatMap(({ preface, timelines }) =>
      pipe(
        timelines,
        T.traverseSeqArray((timeline) => buildChapters(timeline, options, words)),
        T.map((answers) => combineClusters(timelines, answers)),
        TE.map((chapters) => ({
          timelines,
          chapters: [...preface, ...withSafetyReport(chapters, reportsOf(recordings), isOverview)],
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

function buildChapters(
  timeline: Timeline,
  options: ExplainOptions,
  words: DescribeOptions,
): TaskEither<Problem, readonly Chapter[]> {
  // The user's `--data` module may throw.
  const answer = attemptNow(() => answerQuery(timeline, options, words));
  if (E.isLeft(answer)) return TE.left(answer.left);
  if (answer.right !== null) return TE.fromEither(answer.right);
  const asked: Either<Problem, TimeRange | null> = hasTimeOption(options)
    ? resolveTimeRange(timeline, options)
    : E.right(null);
  return pipe(
    TE.fromEither(asked),
    TE.flatMap((range) => {
      const findings = range === null ? findingsOf(timeline) : findingsInRanges(timeline, [range]);
      const logs: TaskEither<Problem, LogReport | null> = options.logs.length === 0
        ? TE.right(null)
        : readLogs(timeline, options.logs, { findings, range });
      const withLogs = (logs: LogReport | null): Either<Problem, readonly Chapter[]> =>
        attemptNow(() => buildOverview(timeline, { findings, logs, range }, words));
      return pipe(logs, TE.flatMapEither(withLogs));
    }),
  );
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
function loadTimelines(
  recordings: readonly OpenRecording[],
  options: ExplainOptions,
  output: Output,
): TaskEither<Problem, PrefacedTimelines> {
  const { with: other } = options;
  // For small recordings, hashing the payloads costs more than keeping them.
  const withoutPayloads = !needsPayloads(options) && remainingBytes(recordings) > LARGE_RECORDING_BYTES;
  const plain = (timelines: readonly Timeline[]): PrefacedTimelines => ({ timelines, preface: [] });
  if (other === undefined) return pipe(readTimelines(recordings, { withoutPayloads }, output), TE.map(plain));
  return pipe(
    loadReducer(other),
    TE.flatMap((step) =>
      pipe(
        readTimelines(recordings, { step, withoutPayloads }, output),
        TE.map(plain),
        TE.orElse((problem) => {
          if (!(problem instanceof ReplayDiverged)) return TE.left(problem);
          const [why] = problem.message.split("\n");
          const text = `Replayed with ${other}, which diverges from the recording: ${why}`;
          const preface = [{ title: "Another version", sentences: [{ depth: 0, text, steps: [] }] }];
          return pipe(
            readTimelines(recordings, { step, verify: false, withoutPayloads }, output),
            TE.map((timelines) => ({ timelines, preface })),
          );
        }),
      )
    ),
  );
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
