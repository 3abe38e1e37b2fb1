// `view`: shows recordings in a browser.
import { linesOfSentences } from "../../describe/sentence.ts";
import { describeReport } from "../../logs/mod.ts";
import {
  findRecordings,
  foreignLogOf,
  type FoundRecording,
  type OpenRecording,
  reportsOf,
} from "../../debugger/open/mod.ts";
import { SegmentDecoder } from "../../recording/mod.ts";
import { newestSegments, serveViewer, type ViewerServer } from "../../debugger/viewer/mod.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import type { ExitCode } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import type { Progress } from "../terminal/progress.ts";
import { listenForSignals } from "../terminal/signals.ts";
import { openInput } from "./input.ts";
import type { ViewOptions } from "./options.ts";

/** Serves the viewer for recordings until `interrupt` aborts, or until Ctrl-C or SIGTERM. */
export async function view(
  options: ViewOptions & {
    /** The URL fragment that selects the initial view. */
    readonly hash?: string;
  },
  output: Output,
  interrupt?: AbortSignal,
): Promise<ExitCode> {
  const found = await (options.follow ? findLiveRecordings(options) : readRecordings(options, output));
  const server = serve(found, options);
  try {
    return await show(`${server.url}${options.hash ?? ""}`, found, options, output, interrupt);
  } finally {
    await server.close();
  }
}

function serve(found: readonly FoundRecording[], { files, follow: live, port }: ViewOptions): ViewerServer {
  const sources = live ? () => newestSegments(files) : () => Promise.resolve(found);
  try {
    return serveViewer({ live, port, sources });
  } catch (error) {
    if (!(error instanceof Deno.errors.AddrInUse)) throw error;
    throw new BadInput(`port ${port} is in use. Choose another one with --port.`);
  }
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

/** Reads all recordings before the viewer serves them, so that errors, violations and hints appear in the terminal. */
async function readRecordings({ files, run }: ViewOptions, output: Output): Promise<readonly FoundRecording[]> {
  const input = await openInput(files, output, { run });
  foreignLogOf(input.recordings); // throws if the files are not the logs of one run
  const faulty = reportsOf(input.recordings).filter(({ hints, violations }) => violations.length + hints.length > 0);
  for (const line of linesOfSentences(faulty.flatMap(describeReport))) output.err(line);
  await input.read((bar) => readAll(input.recordings, bar));
  return input.found;
}

async function readAll(recordings: readonly OpenRecording[], bar: Progress): Promise<void> {
  const count = { bytes: 0 };
  let steps = 0;
  for (const { records } of recordings) {
    for await (const batch of records(count)) {
      for (const { record } of batch) if (record.type === "Steps") steps += record.messages.length;
      await bar.update(count.bytes, steps);
    }
  }
}

/** Checks only the newest segments, and each by itself, because they may still be growing. */
async function findLiveRecordings({ files: paths, run }: ViewOptions): Promise<readonly FoundRecording[]> {
  const found = await findRecordings(paths, run);
  for (const { files, format } of await newestSegments(paths)) {
    if (format !== "segments") continue;
    for (const path of files) {
      const decoder = new SegmentDecoder(path);
      for await (const chunk of (await Deno.open(path)).readable) decoder.push(chunk);
    }
  }
  return found;
}

/** Whether a graphical display is available. */
export function hasDisplay(): boolean {
  if (Deno.build.os === "darwin" || Deno.build.os === "windows") return true;
  return ["DISPLAY", "WAYLAND_DISPLAY"].some((name) => (Deno.env.get(name) ?? "") !== "");
}

/** Opens `url`, and returns whether that succeeded. */
async function openBrowser(url: string): Promise<boolean> {
  const [program, ...args] = browserCommand(url);
  try {
    const { success } = await new Deno.Command(program, { args, stdin: "null", stdout: "null", stderr: "null" })
      .output();
    return success;
  } catch {
    return false;
  }
}

function browserCommand(url: string): readonly string[] {
  switch (Deno.build.os) {
    case "darwin":
      return ["open", url];
    case "windows":
      return ["cmd", "/c", "start", "", url];
    default:
      return ["xdg-open", url];
  }
}
