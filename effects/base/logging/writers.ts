// The loggers that write lines: text for people, and JSON Lines for programs.
import { decodeOrThrow, type OptionTable } from "../options/decode.ts";
import { BOOLEAN, FUNCTION, oneOf } from "../options/types.ts";
import { isLogged, LOG_LEVELS, type LogFields, type Logger, type LogLevel } from "./logger.ts";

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
function writeSafely(write: WriteLine, line: string): void {
  try {
    write(line);
  } catch {
    // A logging failure cannot be logged.
  }
}

/** Options of {@linkcode textLogger}. */
export interface TextOptions extends WriterOptions {
  /** Whether to color the level with ANSI escapes. Default: false. */
  readonly colors?: boolean;
}

const WRITER_OPTIONS: OptionTable<WriterOptions> = { level: oneOf(...LOG_LEVELS), wall: FUNCTION };
const TEXT_OPTIONS: OptionTable<TextOptions> = { ...WRITER_OPTIONS, colors: BOOLEAN };

/**
 * Writes each event as one line: time, level, message and `name=value` fields. Control characters are escaped, so
 * logged data cannot forge lines or control the terminal.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { textLogger } from "@raftfold/raftfold";
 *
 * const lines: string[] = [];
 * textLogger((line) => lines.push(line)).log("warn", "The disk is slow.", { ms: 120, path: "data/1 a" });
 * assertEquals(lines, ['warn  The disk is slow. ms=120 path="data/1 a"']);
 * ```
 *
 * @category Logging and tracing
 */
export function textLogger(write: WriteLine, options: TextOptions = {}): Logger {
  const { level: min = "info", wall, colors = false } = decodeOrThrow(options, TEXT_OPTIONS);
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

type JsonValue = string | number | boolean | null;

/**
 * Writes each event as one JSON object: `time`, `level`, `message`, then its fields. A field with one of those three
 * names gets the prefix `fields.`. Non-finite numbers are written as strings.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { jsonLogger } from "@raftfold/raftfold";
 *
 * const lines: string[] = [];
 * jsonLogger((line) => lines.push(line)).log("warn", "The disk is slow.", { ms: 120 });
 * assertEquals(lines, ['{"level":"warn","message":"The disk is slow.","ms":120}']);
 * ```
 *
 * @category Logging and tracing
 */
export function jsonLogger(write: WriteLine, options: WriterOptions = {}): Logger {
  const { level: min = "info", wall } = decodeOrThrow(options, WRITER_OPTIONS);
  return {
    log(level: LogLevel, message: string, fields?: LogFields): void {
      if (!isLogged(level, min)) return;
      const event: Record<string, JsonValue> = wall === undefined ? {} : { time: wall() };
      event.level = level;
      event.message = message;
      if (fields !== undefined) addFields(event, fields);
      writeSafely(write, JSON.stringify(event));
    },
  };
}

function addFields(event: Record<string, JsonValue>, fields: LogFields): void {
  for (const [name, value] of Object.entries(fields)) {
    const key = name === "time" || name === "level" || name === "message" ? `fields.${name}` : name;
    event[key] = jsonValue(value);
  }
}

function jsonValue(value: JsonValue): JsonValue {
  return typeof value === "number" && !Number.isFinite(value) ? String(value) : value;
}

/** The default logger. It writes warnings and errors to standard error. A healthy cluster logs neither. */
export const defaultLogger: Logger = textLogger((line) => console.error(line), { level: "warn" });
