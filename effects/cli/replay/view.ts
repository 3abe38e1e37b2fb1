/**
 * `view`: shows recordings in a browser.
 *
 * @module
 */
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import { findRecordings } from "../../replay/open/find_recordings.ts";
import type { FoundRecording } from "../../replay/open/read_recordings.ts";
import { newestSegments } from "../../replay/viewer/recordings.ts";
import { serveViewer, type ViewerServer } from "../../replay/viewer/server.ts";
import { BadInput } from "../../runtime/input/bad_input.ts";
import type { Problem } from "../../runtime/problem.ts";
import type { ExitCode } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import { listenForSignals } from "../terminal/signals.ts";
import { checkRecordings, checkSegments } from "./check_recordings.ts";
import { openBrowser } from "./open_browser.ts";
import type { ViewOptions } from "./options.ts";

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
