// The `explain` command: describes what happened in a run, and why.
import { stat } from "node:fs/promises";
import type { NodeId } from "../../../core/entry.ts";
import { linesOfSentences } from "../../describe/sentence.ts";
import type { LogReport } from "../../logs/mod.ts";
import {
  classifyPath,
  clustersBelow,
  findSkippedLogs,
  foreignLogOf,
  reportsOf,
  unreadRecordings,
} from "../../debugger/open/mod.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import { escapeControls } from "../../base/logging/writers.ts";
import type { ExitCode } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import type { Chapter } from "./explain_chapters.ts";
import { loadDataModule, wordsForLog } from "./explain_data.ts";
import { explainLogsOnly } from "./explain_logs.ts";
import { openInput } from "./input.ts";
import type { ExplainOptions } from "./options.ts";
import { explainForeignLog } from "./explain_foreign.ts";
import { explainRecordings } from "./explain_recordings.ts";

/**
 * Runs `explain`. Exits with 1 if the subject is not found or the replay diverges, and with 2 if the input is
 * unreadable.
 */
export async function explain(options: ExplainOptions, output: Output): Promise<ExitCode> {
  const { files, json, logs } = options;
  if (files.length + logs.length === 0) {
    throw new BadInput("explain needs recordings, a message log, or --logs <files>.");
  }
  checkOptions(options);
  await warnOfSkippedLogs(logs, output);
  const result = files.length > 0
    ? await explainFiles(options, output)
    : { nodes: [], steps: 0, chapters: [{ title: "Logs", sentences: await explainLogsOnly(logs, options) }] };
  for (const line of json ? [JSON.stringify(result)] : formatChapters(result.chapters)) output.out(line);
  return 0;
}

/** What `--json` prints. */
interface Result extends Pick<LogReport, "hints" | "violations"> {
  readonly nodes: readonly NodeId[];
  readonly steps: number;
  readonly chapters: readonly Chapter[];
}

async function explainFiles(options: ExplainOptions, output: Output): Promise<Result> {
  const { data, files, run } = options;
  const input = await openInput(await withoutEmptyDirectories(files, output), output, { run });
  const module = data === undefined ? undefined : await loadDataModule(data);
  const log = foreignLogOf(input.recordings);
  // With another reducer, the question is what that reducer does.
  const { chapters, timelines } = log === null || options.with !== undefined
    ? await explainRecordings(input, options, module)
    : explainForeignLog(log, options, wordsForLog(module));
  const reports = reportsOf(input.recordings);
  return {
    nodes: [...new Set(timelines.flatMap(({ nodes }) => nodes))].sort((a, b) => a - b),
    steps: timelines.reduce((sum, { length }) => sum + length, 0),
    chapters,
    violations: reports.flatMap(({ violations }) => violations),
    hints: reports.flatMap(({ hints }) => hints),
  };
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

function checkOptions(
  { at, clientError, from, index, key, logs, node, step, term, ticket, to }: ExplainOptions,
): void {
  const time = at ?? from ?? to;
  // An index or a time may narrow `--key`, so those three count as one query.
  const queries = [key ?? index ?? time, clientError, term, step, ticket].filter((value) => value !== undefined);
  if (queries.length > 1) {
    throw new BadInput("Use only one of --key, --at, --client-error, --index, --term, --step and --ticket.");
  }
  if (key === undefined && index !== undefined && time !== undefined) {
    throw new BadInput("Use only one of --index and --at.");
  }
  if (at !== undefined && (from ?? to) !== undefined) {
    throw new BadInput("--at cannot be combined with --from or --to.");
  }
  if (key === "") throw new BadInput("--key must not be empty. Quote keys that contain spaces.");
  if (logs.length > 0 && (key ?? index ?? clientError ?? term ?? step ?? ticket) !== undefined) {
    throw new BadInput("--logs can only be combined with --at, --from and --to.");
  }
  if (node !== undefined && ticket === undefined) throw new BadInput("--node requires --ticket.");
}

function formatChapters(chapters: readonly Chapter[]): readonly string[] {
  return chapters.flatMap(({ sentences, title }, i) => {
    const lines = linesOfSentences(sentences);
    if (title === "") return lines;
    return [...(i === 0 ? [] : [""]), title, ...lines.map((line) => `  ${line}`)];
  });
}
