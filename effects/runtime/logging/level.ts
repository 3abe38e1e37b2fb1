// Filters log events by level.
import type { LogFields, Logger, LogLevel } from "./logger.ts";

/**
 * All levels, in ascending severity.
 *
 * @category Logging and tracing
 */
export const LOG_LEVELS: readonly LogLevel[] = ["debug", "info", "warn", "error"];

/**
 * Whether `level` is at least as severe as `min`.
 *
 * @internal
 */
export function isLogged(level: LogLevel, min: LogLevel): boolean {
  return LOG_LEVELS.indexOf(level) >= LOG_LEVELS.indexOf(min);
}

/**
 * Wraps a logger so that it drops events below the level `min`.
 *
 * @category Logging and tracing
 */
export function atLeast(logger: Logger, min: LogLevel): Logger {
  return {
    log(level: LogLevel, message: string, fields?: LogFields): void {
      if (isLogged(level, min)) logger.log(level, message, fields);
    },
  };
}
