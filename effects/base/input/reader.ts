// Streams the lines of a plain or gzipped text file.
import { stat } from "node:fs/promises";
import { reasonOf } from "../problem.ts";
import { isInstance } from "../realm.ts";
import { BadInput } from "./bad_input.ts";
import { readChunks, readFirstBytes } from "./file_chunks.ts";
import { isGzip } from "./gzip.ts";
import type { ReadCount } from "./read_count.ts";
import { MixedEncodings } from "./text_decoder.ts";
import { TextLines, type TextLinesOptions } from "./text_lines.ts";

/** Yields the lines of the file in batches. */
export async function* readLines(
  path: string,
  count: ReadCount = { bytes: 0 },
  options: TextLinesOptions = {},
): AsyncGenerator<readonly string[]> {
  const head = await readFirstBytes(path).catch(async (error) => {
    await checkFile(path);
    throw error;
  });
  if (head.length === 0) await checkFile(path, options);
  const text = new TextLines(options);
  let line = 0;
  const fail = (what: string): never => {
    throw new BadInput(`${path}:${line + 1}: ${what}`);
  };
  let last: readonly string[] = [];
  try {
    for await (const chunk of readChunks(path, head, count)) {
      const lines = text.push(chunk);
      yield lines;
      line += lines.length;
    }
    last = text.end();
  } catch (error) {
    if (error instanceof BadInput) throw error;
    if (error instanceof MixedEncodings) throw new BadInput(`${path}: ${error.message}.`);
    if (isInstance(error, TypeError)) fail("this is not UTF-8 text. Copy the file again.");
    const why = reasonOf(error);
    if (isGzip(head)) fail(`the compressed data is truncated or corrupt (${why}). Copy the file again.`);
    fail(`cannot be read (${why}). Check the file and its permissions.`);
  }
  if (last.length > 0) yield last;
}

/** Checks that `path` is a file, by default a non-empty one, and returns its size in bytes. */
export async function checkFile(path: string, { mayBeEmpty = false }: TextLinesOptions = {}): Promise<number> {
  const info = await stat(path).catch((error) => {
    if (error.code === "ENOENT") throw new BadInput(`${path}: there is no such file. Check the path.`);
    throw new BadInput(`${path}: cannot be read (${reasonOf(error)}).`);
  });
  if (info.isDirectory()) throw new BadInput(`${path}: this is a directory. Pass the files in it instead.`);
  if (info.size === 0 && !mayBeEmpty) {
    throw new BadInput(`${path}: the file is empty. Record the run again, or copy the file again.`);
  }
  return info.size;
}
