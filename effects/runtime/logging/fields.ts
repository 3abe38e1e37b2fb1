// Adds context fields to a logger.
import type { LogFields, Logger, LogLevel } from "./logger.ts";

/**
 * Adds `fields` to every event. An event's own fields take precedence.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { withFields } from "./fields.ts";
 * import { jsonLogger } from "./json_logger.ts";
 *
 * const lines: string[] = [];
 * withFields(jsonLogger((line) => lines.push(line)), { node: 1 }).log("info", "Elected.", { term: 7 });
 * assertEquals(lines, ['{"level":"info","message":"Elected.","node":1,"term":7}']);
 * ```
 *
 * @category Logging and tracing
 */
export function withFields(logger: Logger, fields: LogFields): Logger {
  return {
    log(level: LogLevel, message: string, own?: LogFields): void {
      logger.log(level, message, own === undefined ? fields : { ...fields, ...own });
    },
  };
}
