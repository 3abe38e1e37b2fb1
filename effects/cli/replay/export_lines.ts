// `export --to jsonl` and `--to log`: writes recordings as JSON Lines, or as one message log.
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import type { OpenRecording } from "../../replay/open/open_recordings.ts";
import { exportLines } from "../../replay/recording/export_jsonl.ts";
import { timelineToLog } from "../../replay/timeline/export_log.ts";
import { BadInput } from "../../runtime/input/bad_input.ts";
import { attempt, Problem } from "../../runtime/problem.ts";
import type { ExitCode } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import { type Progress, withProgress } from "../terminal/progress.ts";
import { checkInputs } from "./inputs_only.ts";
import { openNodes, readTimeline, remainingBytes } from "./open_nodes.ts";
import type { ExportOptions } from "./options.ts";
import { cannotWrite, prepareOutputPath } from "./output_files.ts";
import { UnfinishedRuns } from "./unfinished.ts";

/** One exported file. */
interface ExportedFile {
  readonly name: string;
  readonly file: string;
  readonly lines: number;
}

/** Writes recordings as JSON Lines: one to the output or a file, several to a folder. */
export function exportAsLines(
  { json, out, paths, run }: ExportOptions,
  output: Output,
): TaskEither<Problem, ExitCode> {
  const unfinished = new UnfinishedRuns();
  return pipe(
    openNodes(paths, output, { run }),
    TE.map((recordings) => unfinished.in(recordings)),
    TE.flatMap((recordings) => out === undefined ? print(recordings, output) : exportAll(recordings, out, output)),
    TE.map((exported): ExitCode => {
      if (json && out !== undefined) output.out(JSON.stringify({ exported }));
      else for (const { name, file, lines } of exported) output.out(`${name}: ${lines} lines in ${file}`);
      unfinished.warn(output);
      return 0;
    }),
  );
}

/** Writes recordings as one message log in timeline order. */
export function exportAsLog(
  { json, out, paths, run }: ExportOptions,
  output: Output,
): TaskEither<Problem, ExitCode> {
  return pipe(
    openNodes(paths, output, { run }),
    TE.tap(checkInputs),
    TE.flatMap((recordings) =>
      pipe(readTimeline(recordings, {}, output), TE.map((timeline) => ({ recordings, timeline })))
    ),
    TE.flatMap(({ recordings, timeline }) => {
      const lines = timelineToLog(timeline, !recordings.some(({ sequenced }) => sequenced));
      if (out === undefined) return attempt(() => printLines(lines, output));
      return pipe(
        prepareOutputPath(out, recordings),
        TE.flatMap(() => writeLines(lines, out, () => Promise.resolve())),
        TE.map((lines) =>
          output.out(json ? JSON.stringify({ exported: [{ file: out, lines }] }) : `${out}: ${lines} lines`)
        ),
      );
    }),
    TE.map((): ExitCode => 0),
  );
}

/** Writes the lines of the only recording to the output. */
function print(recordings: readonly OpenRecording[], output: Output): TaskEither<Problem, readonly ExportedFile[]> {
  if (recordings.length > 1) {
    return TE.left(
      new BadInput(`Exporting ${recordings.length} recordings requires an output directory. Pass one with --out.`),
    );
  }
  const watching = { ...output, terminal: output.terminal && output.prints !== true };
  return withProgress(watching, remainingBytes(recordings), (bar) =>
    attempt(async () => {
      const count = { bytes: 0 };
      await printLines(exportLines(recordings[0].records(count)), output, progressCallback(bar, count));
      return [];
    }));
}

/** Lines in batches. */
type LineBatches = AsyncIterable<readonly string[]> | Iterable<readonly string[]>;

async function printLines(lines: LineBatches, output: Output, progress?: OnLinesWritten): Promise<void> {
  for await (const some of lines) {
    some.forEach(output.out);
    await progress?.(some.length);
  }
}

function exportAll(
  recordings: readonly OpenRecording[],
  out: string,
  output: Output,
): TaskEither<Problem, readonly ExportedFile[]> {
  const files: string[] = [];
  for (const { name } of recordings) files.push(recordings.length === 1 ? out : uniqueOutputPath(out, name, files));
  return withProgress(output, remainingBytes(recordings), (bar) => {
    const count = { bytes: 0 };
    const progress = progressCallback(bar, count);
    return pipe(
      recordings,
      TE.traverseSeqArrayWithIndex((i, { name, records }) =>
        pipe(
          prepareOutputPath(files[i], recordings),
          TE.flatMap(() => writeLines(exportLines(records(count)), files[i], progress)),
          TE.map((lines) => ({ name, file: files[i], lines })),
        )
      ),
    );
  });
}

/** Called with the number of lines just written. */
type OnLinesWritten = (lines: number) => Promise<void>;

function progressCallback(bar: Progress, count: { readonly bytes: number }): OnLinesWritten {
  let written = 0;
  return (lines) => bar.update(count.bytes, written += lines);
}

/** Writes lines to a file, gzipped if its name ends in `.gz`. Returns the line count. */
function writeLines(
  lines: LineBatches,
  path: string,
  progress: OnLinesWritten,
): TaskEither<Problem, number> {
  return pipe(
    TE.tryCatch(() => Deno.create(path), cannotWrite(path)),
    TE.flatMap((file) =>
      pipe(
        TE.tryCatch(
          () => writeTo(file, lines, path.endsWith(".gz"), progress),
          (error) => error instanceof Problem ? error : cannotWrite(path)(error),
        ),
        // Remove the partial file, which would look like a corrupt recording.
        TE.orElseFirstTaskK(() => () => Deno.remove(path).catch(() => {})),
      )
    ),
  );
}

async function writeTo(
  file: Deno.FsFile,
  lines: LineBatches,
  isCompressed: boolean,
  progress: OnLinesWritten,
): Promise<number> {
  const text = new TransformStream<string, string>();
  const encoded = text.readable.pipeThrough(new TextEncoderStream());
  const bytes = isCompressed ? encoded.pipeThrough(new CompressionStream("gzip")) : encoded;
  const written = bytes.pipeTo(file.writable);
  const writer = text.writable.getWriter();
  let count = 0;
  try {
    for await (const some of lines) {
      count += some.length;
      await writer.write(some.map((line) => `${line}\n`).join(""));
      await progress(some.length);
    }
    await writer.close();
    await written;
    return count;
  } catch (error) {
    await writer.abort(error).catch(() => {});
    await written.catch(() => {});
    throw error;
  }
}

/** A path in `folder` named after the recording, with a numeric suffix if that name is taken. */
function uniqueOutputPath(folder: string, name: string, taken: readonly string[]): string {
  const base = name.replace(/^.*[/\\]/, "").replace(/\.jsonl(\.gz)?$/, "");
  for (let number = 1;; number++) {
    const file = `${folder}/${base}${number === 1 ? "" : `-${number}`}.jsonl`;
    if (!taken.includes(file)) return file;
  }
}
