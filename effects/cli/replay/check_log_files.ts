// Reads and checks message logs within the heap's limit, under a progress bar. `replay` and `shrink` both read here, so
// that they accept the same files and find the same things.
import { type HooksFor, type LogSource, type ReadLogOptions, type ReplayedLog, replayLogs } from "../../logs/mod.ts";
import { sizeOf } from "../../debugger/open/mod.ts";
import { readLines } from "../../base/input/reader.ts";
import type { Output } from "../terminal/output.ts";
import { type Progress, underProgressBar } from "../terminal/progress.ts";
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

async function check(
  files: readonly string[],
  bar: Progress,
  { hooksFor, ...options }: CheckOptions,
): Promise<CheckedFiles> {
  const progress = new CheckProgress(bar);
  await bar.ready();
  const sources = files.map((name) => progress.sourceFor(name));
  const logs = await replayLogs(sources, (lines) => {
    const hooks = hooksFor(lines);
    return {
      ...hooks,
      onEvent: (event, steps, isExact) => {
        progress.checked(event.line);
        hooks.onEvent?.(event, steps, isExact);
      },
    };
  }, { ...options, onProgress: (lines) => progress.merged(lines) });
  return { logs, sources };
}

/** The number of checked lines between two updates of the progress bar. */
const LINES_PER_UPDATE = 4_096;

/**
 * Updates the progress bar, and checks the heap at the same moments. Each byte counts twice: when it is read, and when its
 * line is merged with the other files and checked.
 */
class CheckProgress {
  readonly #bar: Progress;
  readonly #checkMemory = heapGuard();
  readonly #read = { bytes: 0, lines: 0 };
  #mergedLines = 0;
  #checkedLines = 0;
  #latestLine = 0;

  constructor(bar: Progress) {
    this.#bar = bar;
  }

  /** A source that counts what is read from the file. A file is read several times, but only its longest pass counts. */
  sourceFor(name: string): LogSource {
    const read = this.#read;
    let longest = { bytes: 0, lines: 0 };
    return {
      name,
      maxLineChars: maxLineChars(),
      async *open(options) {
        const pass = { bytes: 0, lines: 0 };
        for await (const lines of readLines(name, pass, options)) {
          yield lines;
          pass.lines += lines.length;
          if (pass.lines <= longest.lines) continue;
          read.bytes += pass.bytes - longest.bytes;
          read.lines += pass.lines - longest.lines;
          longest = { ...pass };
        }
      },
    };
  }

  merged(lines: number): void {
    this.#mergedLines += lines;
    this.#update();
  }

  /** Call for each event. One line may have several. */
  checked(line: number): void {
    if (line === this.#latestLine) return;
    this.#latestLine = line;
    if (++this.#checkedLines % LINES_PER_UPDATE === 0) this.#update();
  }

  #update(): void {
    this.#checkMemory();
    const { bytes, lines } = this.#read;
    const stages = this.#mergedLines > 0 ? 2 : 1;
    const share = (this.#checkedLines + this.#mergedLines) / (lines || 1) / stages;
    this.#bar.show(Math.round(bytes * (1 + Math.min(1, share))), lines);
  }
}
