// The structured logging interface. Without a logger, the library prints errors to standard error.

/** The severity of an event. */
export type LogLevel = "debug" | "info" | "warn" | "error";

/** The structured data of an event. Never put secrets or user data here. */
export type LogFields = Readonly<Record<string, string | number | boolean | null>>;

/**
 * Receives log events. It must not throw or block.
 *
 * @category Logging and tracing
 */
export interface Logger {
  /**
   * Logs one event. `message` is constant for each kind of event, with variable data in `fields`. The exception is
   * incident reports (those with a `finding` field), whose message names nodes and times.
   */
  log(level: LogLevel, message: string, fields?: LogFields): void;
}

/**
 * Discards all events, including the reason why a node stopped.
 *
 * @category Logging and tracing
 */
export const silentLogger: Logger = { log: () => {} };

/**
 * All levels, in ascending severity.
 *
 * @category Logging and tracing
 */
export const LOG_LEVELS: readonly LogLevel[] = ["debug", "info", "warn", "error"];

/** Whether `level` is at least as severe as `min`. */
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
