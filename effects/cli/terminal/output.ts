// A command's output streams, which tests can capture.
import type { Drawing } from "./drawing.ts";

/** Line-based stdout and stderr. */
export interface Output {
  /** Writes a line of the result. */
  readonly out: (line: string) => void;
  /** Writes a diagnostic line. */
  readonly err: (line: string) => void;
  /** Whether `err` goes to a terminal, where a progress bar can be drawn. */
  readonly terminal: boolean;
  /** Whether `out` goes to a terminal, where a progress bar would interleave with a long result. */
  readonly prints?: boolean;
  /** The progress bar renderer. Default: this process's terminal. */
  readonly drawing?: Drawing;
}

/** The streams of this process. */
export function processOutput(): Output {
  return {
    out: (line) => console.log(line),
    err: (line) => console.error(line),
    terminal: Deno.stderr.isTerminal(),
    prints: Deno.stdout.isTerminal(),
  };
}
