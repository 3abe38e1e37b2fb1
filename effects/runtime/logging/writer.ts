// The output side of the text and JSON loggers.
import type { LogLevel } from "./logger.ts";

/** Writes one line. The line has no trailing newline. */
export type WriteLine = (line: string) => void;

/** Options of the text and JSON loggers. */
export interface WriterOptions {
  /** The minimum level to write. Default: `info`. */
  readonly level?: LogLevel;
  /** Returns the formatted timestamp for a line. Default: no timestamps. */
  readonly wall?: () => string;
}

/** Writes a line, or drops it on error: a closed or full output stream must not stop the node. */
export function writeSafely(write: WriteLine, line: string): void {
  try {
    write(line);
  } catch {
    // A logging failure cannot be logged.
  }
}
