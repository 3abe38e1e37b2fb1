// A logger that writes one human-readable line per event.
import { isLogged } from "./level.ts";
import type { LogFields, Logger, LogLevel } from "./logger.ts";
import { type WriteLine, type WriterOptions, writeSafely } from "./writer.ts";

/** Options of {@linkcode textLogger}. */
export interface TextOptions extends WriterOptions {
  /** Whether to color the level with ANSI escapes. Default: false. */
  readonly colors?: boolean;
}

/**
 * Writes each event as one line: time, level, message and `name=value` fields. Control characters are escaped, so
 * logged data cannot forge lines or control the terminal.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { textLogger } from "./text_logger.ts";
 *
 * const lines: string[] = [];
 * textLogger((line) => lines.push(line)).log("warn", "The disk is slow.", { ms: 120, path: "data/1 a" });
 * assertEquals(lines, ['warn  The disk is slow. ms=120 path="data/1 a"']);
 * ```
 *
 * @category Logging and tracing
 */
export function textLogger(write: WriteLine, options: TextOptions = {}): Logger {
  const { level: min = "info", wall, colors = false } = options;
  return {
    log(level: LogLevel, message: string, fields?: LogFields): void {
      if (!isLogged(level, min)) return;
      const time = wall === undefined ? "" : `${wall()} `;
      writeSafely(write, `${time}${formatLevel(level, colors)} ${escapeControls(message)}${formatFields(fields)}`);
    },
  };
}

/** ANSI color codes. */
const COLORS: Readonly<Record<LogLevel, string>> = {
  debug: "\x1b[90m",
  info: "\x1b[36m",
  warn: "\x1b[33m",
  error: "\x1b[31m",
};

function formatLevel(level: LogLevel, colors: boolean): string {
  const padded = level.padEnd(5);
  return colors ? `${COLORS[level]}${padded}\x1b[0m` : padded;
}

function formatFields(fields: LogFields | undefined): string {
  if (fields === undefined) return "";
  return Object.entries(fields).map(([name, value]) => ` ${formatValue(name)}=${formatValue(value)}`).join("");
}

/** Formats a value, quoting it if it contains spaces or special characters. */
function formatValue(value: string | number | boolean | null): string {
  if (typeof value !== "string") return String(value);
  return /^[^\s"=]+$/.test(value) && value === escapeControls(value) ? value : escapeControls(JSON.stringify(value));
}

/** C0 and C1 control characters, line separators and bidirectional overrides. */
// deno-lint-ignore no-control-regex
const CONTROL_CHARACTERS = /[\u0000-\u001f\u007f-\u009f\u2028\u2029\u202a-\u202e\u2066-\u2069]/g;

/** Escapes control characters, so that the text is safe to print to a terminal. */
export function escapeControls(text: string): string {
  return text.replace(CONTROL_CHARACTERS, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`);
}
