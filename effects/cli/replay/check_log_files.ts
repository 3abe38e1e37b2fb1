// Reads and checks message logs within the heap's limit, under a progress bar. `replay` and `shrink` both read here, so
// that they accept the same files and find the same things.
import { type HooksFor, type LogSource, type ReadLogOptions, type ReplayedLog, replayLogs } from "../../logs/mod.ts";
import { sizeOf } from "../../debugger/open/mod.ts";
import { readLines } from "../../base/input/reader.ts";
import { type Output, type Progress, underProgressBar } from "../terminal/output.ts";
import { heapGuard, maxLineChars } from "./heap_limit.ts";

export interface CheckedFiles {
  readonly logs: readonly ReplayedLog[];
  /** For further passes over the files. */
  readonly sources: readonly LogSource[];
}

interface CheckOptions extends Omit<ReadLogOptions, "onProgress"> {
  readonly hooksFor: HooksFor;
}

export async function checkLogFiles(
  files: readonly string[],
  output: Output,
  options: CheckOptions,
): Promise<CheckedFiles> {
  const bytes = await sizeOf({ name: "", format: "log", files });
  return await underProgressBar(output, 2 * bytes, (bar) => check(files, bar, options));
}

/** The number of checked lines between two updates of the progress bar. */
const LINES_PER_UPDATE = 4_096;

/** Each byte counts twice in `bar`: when it is read, and when its line is merged and checked. */
async function check(
  files: readonly string[],
  bar: Progress,
  { hooksFor, ...options }: CheckOptions,
): Promise<CheckedFiles> {
  const counts = files.map(() => ({ bytes: 0, lines: 0 }));
  const total = { bytes: 0, lines: 0 };
  let checkedLines = 0;
  let latestLine = 0;
  let mergedLines = 0;
  const checkMemory = heapGuard();
  const showProgress = (): void => {
    checkMemory();
    const share = (checkedLines + mergedLines) / (total.lines || 1) / (mergedLines > 0 ? 2 : 1);
    bar.show(Math.round(total.bytes * (1 + Math.min(1, share))), total.lines);
  };
  const onProgress = (merged: number): void => {
    mergedLines += merged;
    showProgress();
  };
  await bar.ready();
  const sources = files.map((name, i): LogSource => ({
    name,
    maxLineChars: maxLineChars(),
    async *open(options) {
      const count = { bytes: 0, lines: 0 };
      for await (const lines of readLines(name, count, options)) {
        yield lines;
        // A file is read several times, but only its longest pass counts.
        count.lines += lines.length;
        if (count.lines <= counts[i].lines) continue;
        total.bytes += count.bytes - counts[i].bytes;
        total.lines += count.lines - counts[i].lines;
        counts[i] = { ...count };
      }
    },
  }));
  const logs = await replayLogs(sources, (lines) => {
    const hooks = hooksFor(lines);
    return {
      ...hooks,
      onEvent: (event, steps, isExact) => {
        if (event.line !== latestLine && ++checkedLines % LINES_PER_UPDATE === 0) showProgress();
        latestLine = event.line;
        hooks.onEvent?.(event, steps, isExact);
      },
    };
  }, { ...options, onProgress });
  return { logs, sources };
}
