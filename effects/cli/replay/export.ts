// `export`: writes recordings as text: JSON Lines, a message log, or a sequence diagram.
import { eventsOfTimeline, sequenceDiagram, type Timeline } from "../../debugger/mod.ts";
import { type NodeRecording, withLoggedTimes } from "../../debugger/open/mod.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import type { ReadCount } from "../../base/input/read_count.ts";
import { Problem } from "../../base/problem.ts";
import type { ExitCode } from "../exit_code.ts";
import { type Output, printData } from "../terminal/output.ts";
import type { Progress } from "../terminal/progress.ts";
import type { ExportOptions } from "./options.ts";
import { cannotWrite, prepareOutputPath, writeFile } from "./output_files.ts";
import { exportLines } from "../../recording/mod.ts";
import { type CommandInput, openInput } from "./input.ts";
import { logOf } from "./log_output.ts";

/** The number of steps drawn without `--to-step`. */
const DEFAULT_DIAGRAM_STEPS = 200;

const EXPORTERS = { jsonl: exportAsLines, log: exportAsLog, mermaid: exportAsDiagram };
/** Runs `export`. Exits with 2 if reading or writing fails. */
export async function exportRecordings(options: ExportOptions, output: Output): Promise<ExitCode> {
  const { from, paths, run, to, toStep } = options;
  if (to !== "mermaid" && (from ?? toStep) !== undefined) {
    throw new BadInput("--from and --to-step require --to mermaid. The other formats always contain all steps.");
  }
  await EXPORTERS[to](await openInput(paths, output, { run }), options, output);
  return 0;
}

async function exportAsDiagram(input: CommandInput, options: ExportOptions, output: Output): Promise<void> {
  const { json, out } = options;
  const lines = buildDiagram(await input.timeline(), options);
  if (out !== undefined) {
    await writeFile(out, lines, input.recordings);
    output.out(describeFile(out, lines.length, { json }));
  } else if (json) output.out(JSON.stringify({ diagram: lines.join("\n") }));
  else for (const line of lines) output.out(line);
}

function describeFile(file: string, lines: number, { json }: { readonly json: boolean }): string {
  return json ? JSON.stringify({ exported: [{ file, lines }] }) : `${file}: ${lines} lines`;
}

function buildDiagram(timeline: Timeline, { from = 1, toStep }: ExportOptions): readonly string[] {
  const to = toStep ?? from + DEFAULT_DIAGRAM_STEPS - 1;
  if (to < from) {
    throw new BadInput(`--to-step: step ${to} is before step ${from}, the first step of the diagram.`);
  }
  if (from > timeline.length) {
    const available = `these recordings contain steps 1 to ${timeline.length}`;
    throw new BadInput(`Steps ${from} to ${to} are out of range: ${available}.`);
  }
  return sequenceDiagram(timeline, { from, to });
}

interface ExportedFile {
  readonly name: string;
  readonly file: string;
  readonly lines: number;
}

/** Writes recordings as JSON Lines: one to the output or a file, several to a folder. */
async function exportAsLines(input: CommandInput, { json, out }: ExportOptions, output: Output): Promise<void> {
  if (out === undefined) return await printOnlyRecording(input, output);
  const exported = await exportAll(input, out);
  if (json) output.out(JSON.stringify({ exported }));
  else for (const { name, file, lines } of exported) output.out(`${name}: ${lines} lines in ${file}`);
}

/** Writes recordings as one message log in timeline order. */
async function exportAsLog(input: CommandInput, { json, out }: ExportOptions, output: Output): Promise<void> {
  await input.requireOnlyMessages();
  const timeline = await input.timeline();
  const lines = asBatches(logOf(() => eventsOfTimeline(timeline), timeline, input.recordings));
  if (out === undefined) return await printLines(lines, output);
  await prepareOutputPath(out, input.recordings);
  output.out(describeFile(out, await writeLines(lines, out), { json }));
}

/** Writes the lines of the only recording to the output. */
function printOnlyRecording(input: CommandInput, output: Output): Promise<void> {
  const { recordings } = input;
  if (recordings.length > 1) {
    throw new BadInput(`Exporting ${recordings.length} recordings requires an output directory. Pass one with --out.`);
  }
  // A bar on the terminal that shows the lines would be drawn between them.
  const barOutput = { ...output, terminal: output.terminal && output.prints !== true };
  const count = { bytes: 0 };
  const lines = linesOf(recordings[0], count);
  return input.read((bar) => printLines(lines, output, progressCallback(bar, count)), barOutput);
}

type LineBatches = AsyncIterable<readonly string[]> | Iterable<readonly string[]>;

function linesOf({ records, story }: NodeRecording, count: ReadCount): AsyncIterable<readonly string[]> {
  return exportLines(story?.isJoined ? withLoggedTimes(records(count)) : records(count));
}

async function printLines(lines: LineBatches, output: Output, progress?: OnLinesWritten): Promise<void> {
  for await (const batch of lines) {
    for (const line of batch) printData(output, line);
    await progress?.(batch.length);
  }
}

function exportAll(input: CommandInput, out: string): Promise<readonly ExportedFile[]> {
  const { recordings } = input;
  return input.read(async (bar) => {
    const count = { bytes: 0 };
    const progress = progressCallback(bar, count);
    const exported: ExportedFile[] = [];
    for (const recording of recordings) {
      const { name } = recording;
      const file = recordings.length === 1 ? out : uniqueOutputPath(out, name, exported.map(({ file }) => file));
      await prepareOutputPath(file, recordings);
      exported.push({ name, file, lines: await writeLines(linesOf(recording, count), file, progress) });
    }
    return exported;
  });
}

/** Called with the number of lines just written. */
type OnLinesWritten = (lines: number) => Promise<void>;

function progressCallback(bar: Progress, count: { readonly bytes: number }): OnLinesWritten {
  let written = 0;
  return (lines) => {
    written += lines;
    return bar.update(count.bytes, written);
  };
}

/** Writes lines to a file, gzipped if its name ends in `.gz`. Returns the line count. */
async function writeLines(lines: LineBatches, path: string, progress?: OnLinesWritten): Promise<number> {
  const file = await Deno.create(path).catch((error) => {
    throw cannotWrite(path, error);
  });
  try {
    return await writeTo(file, lines, { isCompressed: path.endsWith(".gz") }, progress);
  } catch (error) {
    // A partial file would look like a corrupt recording.
    await Deno.remove(path).catch(() => {});
    throw error instanceof Problem ? error : cannotWrite(path, error);
  }
}

async function writeTo(
  file: Deno.FsFile,
  lines: LineBatches,
  { isCompressed }: { readonly isCompressed: boolean },
  progress?: OnLinesWritten,
): Promise<number> {
  const text = new TransformStream<string, string>();
  const encoded = text.readable.pipeThrough(new TextEncoderStream());
  const bytes = isCompressed ? encoded.pipeThrough(new CompressionStream("gzip")) : encoded;
  const written = bytes.pipeTo(file.writable);
  const writer = text.writable.getWriter();
  let count = 0;
  try {
    for await (const batch of lines) {
      count += batch.length;
      await writer.write(batch.map((line) => `${line}\n`).join(""));
      await progress?.(batch.length);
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

function* asBatches(lines: Iterable<string>): Generator<readonly string[]> {
  for (const line of lines) yield [line];
}
