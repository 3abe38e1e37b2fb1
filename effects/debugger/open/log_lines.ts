// Reads the lines of a log, which may be a pipe, or a file that is compressed, truncated or in UTF-16.
import { realpath, stat } from "node:fs/promises";
import { BadInput } from "../../base/input/bad_input.ts";
import { readChunks, readFirstBytes } from "../../base/input/file_chunks.ts";
import { describeFileError } from "../../base/input/file_error.ts";
import { isGzip } from "../../base/input/gzip.ts";
import { MixedEncodings } from "../../base/input/text_decoder.ts";
import { TextLines, type TextLinesOptions } from "../../base/input/text_lines.ts";
import { LineRestorer } from "../../logs/mod.ts";

/** Longer lines are truncated. */
const MAX_LINE_CHARS = 1 << 16;

/** Yields the lines that a program wrote to a log, each after its collector's prefix. */
export async function* readLogLines(path: string): AsyncGenerator<readonly string[]> {
  const restored: string[] = [];
  const restorer = new LineRestorer(({ prefix, text }) => restored.push(prefix + text), Infinity);
  for await (const lines of readFileLines(path, { escapesBytes: true, longest: MAX_LINE_CHARS })) {
    for (const line of lines) restorer.push(line);
    yield restored.splice(0);
  }
  restorer.finish();
  yield restored;
}

/** Whether the path can be read only once. A terminal counts, but `/dev/null` is empty every time. */
export async function isPipe(path: string): Promise<boolean> {
  const info = await stat(path).catch(() => null);
  if (info === null || info.isFile() || info.isDirectory()) return false;
  return await realpath(path).catch(() => path) !== "/dev/null";
}

/** Yields the lines of a file in batches, tolerating invalid text and truncated gzip data. */
export async function* readFileLines(path: string, options: TextLinesOptions): AsyncGenerator<readonly string[]> {
  const text = new TextLines({ ...options, fatal: false });
  const head = await isPipe(path) ? null : await readFirstBytes(path);
  try {
    for await (const chunk of readChunks(path, head)) yield text.push(chunk);
  } catch (error) {
    if (error instanceof MixedEncodings) throw new BadInput(`${path}: ${error.message}.`);
    // A gzip file that is truncated or still being written fails here, but its earlier lines are valid.
    if (head === null || !isGzip(head)) throw new BadInput(`${path}: ${describeFileError(error)}.`);
  }
  yield text.end();
}
