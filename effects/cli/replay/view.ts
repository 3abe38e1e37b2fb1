// `view`: shows recordings in a browser.
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import { pipe } from "fp-ts/lib/function.js";
import { linesOfSentences } from "../../replay/common/sentence.ts";
import { describeReport } from "../../replay/message_log/report.ts";
import { findRecordings } from "../../replay/open/find_recordings.ts";
import type { OpenRecording } from "../../replay/open/open_recordings.ts";
import { foreignLogOf, type FoundRecording, reportsOf } from "../../replay/open/read_recordings.ts";
import { SegmentDecoder } from "../../replay/recording/segment_decoder.ts";
import { newestSegments } from "../../replay/viewer/recordings.ts";
import { serveViewer, type ViewerServer } from "../../replay/viewer/server.ts";
import { BadInput } from "../../runtime/input/bad_input.ts";
import { attempt, attemptNow, type Problem } from "../../runtime/problem.ts";
import type { ExitCode } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import { type Progress, withProgress } from "../terminal/progress.ts";
import { listenForSignals } from "../terminal/signals.ts";
import { openBrowser } from "./open_browser.ts";
import { openAll, remainingBytes } from "./open_nodes.ts";
import type { ViewOptions } from "./options.ts";
import { UnfinishedRuns } from "./unfinished.ts";

/** Serves the viewer for recordings until `interrupt` aborts, or until Ctrl-C or SIGTERM. */
export function view(
  options: ViewOptions & {
    /** The URL fragment that selects the initial view. */
    readonly hash?: string;
  },
  output: Output,
  interrupt?: AbortSignal,
): TaskEither<Problem, ExitCode> {
  const { files, follow, run } = options;
  return pipe(
    findRecordings(files, run),
    TE.tap((found) => follow ? checkSegments(files) : checkRecordings(found, output)),
    TE.flatMap((found) =>
      TE.bracket(
        serve(found, options),
        ({ url }) => TE.fromTask(() => show(`${url}${options.hash ?? ""}`, found, options, output, interrupt)),
        (server) => TE.fromTask(() => server.close()),
      )
    ),
  );
}

function serve(
  found: readonly FoundRecording[],
  { files, follow: live, port }: ViewOptions,
): TaskEither<Problem, ViewerServer> {
  const sources = live ? () => newestSegments(files) : () => Promise.resolve(found);
  return TE.tryCatch(async () => await serveViewer({ live, port, sources }), (error) => {
    if (!(error instanceof Deno.errors.AddrInUse)) throw error;
    return new BadInput(`port ${port} is in use. Choose another one with --port.`);
  });
}

async function show(
  url: string,
  found: readonly FoundRecording[],
  { json, open }: ViewOptions,
  output: Output,
  interrupt?: AbortSignal,
): Promise<ExitCode> {
  const what = found.length === 1 ? "1 recording" : `${found.length} recordings`;
  const signals = listenForSignals();
  const interrupted = new Promise<void>((resolve) => {
    interrupt?.addEventListener("abort", () => resolve(), { once: true });
    if (interrupt?.aborted) resolve();
  });
  if (json) output.out(JSON.stringify({ url, recordings: found.map(({ name }) => name) }));
  else output.out(`Serving ${what} at ${url}\nPress Ctrl-C to stop.`);
  if (open && !await openBrowser(url)) output.err("Could not open a browser. Open the URL manually.");
  await Promise.race([signals.first, interrupted]);
  signals.close();
  return 0;
}

// ---- Check recordings ----
// Validates recordings before the viewer serves them, so that errors and violations appear in the terminal.

/** Reads all recordings and returns the first error. */
function checkRecordings(found: readonly FoundRecording[], output: Output): TaskEither<Problem, void> {
  const unfinished = new UnfinishedRuns();
  return pipe(
    openAll(found, output),
    TE.tapEither((recordings) => attemptNow(() => foreignLogOf(recordings))),
    TE.map((recordings) => {
      const faulty = reportsOf(recordings).filter(({ violations }) => violations.length > 0);
      for (const line of linesOfSentences(faulty.flatMap(describeReport))) output.err(line);
      return unfinished.in(recordings);
    }),
    TE.flatMap((recordings) =>
      withProgress(output, remainingBytes(recordings), (bar) => attempt(() => readAll(recordings, bar)))
    ),
    TE.map(() => unfinished.warn(output)),
  );
}

async function readAll(recordings: readonly OpenRecording[], bar: Progress): Promise<void> {
  const count = { bytes: 0 };
  let steps = 0;
  for (const { records } of recordings) {
    for await (const some of records(count)) {
      for (const { record } of some) if (record.type === "Steps") steps += record.messages.length;
      await bar.update(count.bytes, steps);
    }
  }
}

/** Decodes the newest segments at `paths` individually, because they may still be growing. */
function checkSegments(paths: readonly string[]): TaskEither<Problem, void> {
  return attempt(async () => {
    for (const { files, format } of await newestSegments(paths)) {
      if (format !== "segments") continue;
      for (const path of files) {
        const decoder = new SegmentDecoder(path);
        for await (const chunk of (await Deno.open(path)).readable) decoder.push(chunk);
      }
    }
  });
}
