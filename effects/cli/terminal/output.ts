// A command's output streams, which tests can capture. `progress.ts` draws a progress bar on them.
import { escapeControls } from "../../base/logging/writers.ts";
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

/**
 * Escapes the control characters that a file's name or a user's message may contain, except for tabs and line breaks.
 * The escapes are those of JSON, so a line of JSON keeps its value.
 */
export function withEscapedControls(output: Output): Output {
  const escape = (text: string): string =>
    text.split(/(\t|\r?\n)/).map((part, i) => i % 2 === 0 ? escapeControls(part) : part).join("");
  const { drawing, prints = false, terminal } = output;
  const escaped: Output = {
    out: (line) => output.out(escape(line)),
    err: (line) => output.err(escape(line)),
    terminal,
    prints,
    ...drawing && { drawing },
  };
  if (!prints) UNESCAPED.set(escaped, output);
  return escaped;
}

/** The original of each escaping output, for `printData`. `Output` is public, so it cannot gain a field for this. */
const UNESCAPED = new WeakMap<Output, Output>();

/** Writes a line of a log or a recording. Unless it goes to a terminal, it must equal the line in a written file. */
export function printData(output: Output, line: string): void {
  (UNESCAPED.get(output) ?? output).out(line);
}
