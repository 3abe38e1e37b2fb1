// Rate-limits repeated log events, so that a persistent problem does not flood the log.
import type { Clock } from "../clock/clock.ts";
import type { LogFields, Logger, LogLevel } from "./logger.ts";
import { counterOf } from "./recurring.ts";

/** Options of {@linkcode limitRepeats}. */
export interface RepeatOptions {
  /** The clock that measures the interval. */
  readonly clock: Pick<Clock, "now">;
  /** The minimum interval between equal events, in milliseconds. `Infinity` logs each event only once. */
  readonly everyMs: number;
  /** Events with the same key count as equal. Default: the level and the message. */
  readonly key?: (level: LogLevel, message: string, fields: LogFields | undefined) => string;
}

/** The number of distinct events to track. The least recently logged one is evicted first. */
const MAX_KEYS = 1_000;

interface LastLogged {
  at: number;
  repeats: number;
}

/**
 * Logs equal events at most once per `everyMs`. The next logged event reports the number suppressed in its `repeats`
 * field.
 *
 * @category Logging and tracing
 */
export function limitRepeats(logger: Logger, options: RepeatOptions): Logger {
  return limitRecentRepeats(logger, options, Infinity);
}

/** For keys that fall out of use, such as node ids. A new event evicts those that were last logged over `ttlMs` ago. */
export function limitRecentRepeats(logger: Logger, options: RepeatOptions, ttlMs: number): Logger {
  const { clock, everyMs, key = levelAndMessage } = options;
  const seen = new Map<string, LastLogged>();
  return {
    log(level: LogLevel, message: string, fields?: LogFields): void {
      const name = key(level, message, fields);
      const now = clock.now();
      const before = seen.get(name);
      if (before !== undefined && now - before.at < everyMs) {
        before.repeats++;
        counterOf(logger)?.count(level, message, fields); // the status still counts a suppressed event
        return;
      }
      seen.delete(name); // reinsert, to keep the map in LRU order
      for (const [oldest, { at }] of seen) {
        if (seen.size < MAX_KEYS && now - at <= ttlMs) break;
        seen.delete(oldest);
      }
      seen.set(name, { at: now, repeats: 0 });
      logger.log(level, message, before?.repeats ? { ...fields, repeats: before.repeats } : fields);
    },
  };
}

function levelAndMessage(level: LogLevel, message: string): string {
  return `${level} ${message}`;
}
