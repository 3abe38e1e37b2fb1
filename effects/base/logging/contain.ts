// Contains the exceptions of code that only serves an alarm or a diagnosis. Such code must never end a node or a job,
// whether it is ours or a program's, so its failure is logged and the caller continues.
import { isInstance } from "../realm.ts";
import { errorFields } from "./error_fields.ts";
import type { Logger } from "./logger.ts";
import { defaultLogger } from "./writers.ts";

/** The `code` of the log event for a contained exception. */
export const DIAGNOSTIC_FAILED = "DiagnosticFailed";

/** Returns `work` as a function that logs its first exception, and returns undefined for every exception. */
export function contain<Args extends unknown[], Result>(
  logger: Logger,
  source: string,
  work: (...args: Args) => Result,
): (...args: Args) => Result | undefined {
  return catching(work, (error) => logFailureOnce(logger, source, error));
}

/** Passes each exception of `work` to `report`. That includes rejections, because a program's method may be `async`. */
function catching<Args extends unknown[], Result>(
  work: (...args: Args) => Result,
  report: (error: unknown, args: Args) => void,
): (...args: Args) => Result | undefined {
  return (...args) => {
    try {
      const result = work(...args);
      if (isInstance(result, Promise)) result.catch((error) => report(error, args));
      return result;
    } catch (error) {
      report(error, args);
      return undefined;
    }
  };
}

/** The methods `Name` of an observer, which return undefined after an exception. */
export type Contained<Observer, Name extends keyof Observer> = {
  readonly [N in Name]: Observer[N] extends (...args: infer Args) => infer Result
    ? (...args: Args) => Result | undefined
    : never;
};

/** Applies `contain` to methods of `observer`. Each is looked up when it is called, because a test may replace it. */
export function containMethods<Name extends string, Observer extends Record<Name, (...args: never[]) => unknown>>(
  logger: Logger,
  source: string,
  observer: Observer,
  names: readonly Name[],
): Contained<Observer, Name> {
  const methods: Record<string, unknown> = {};
  for (const name of names) methods[name] = contain(logger, source, (...args: never[]) => observer[name](...args));
  return methods as Contained<Observer, Name>;
}

/** Returns a logger that never throws. Standard error gets the first exception of `logger`, and the errors it drops. */
export function containLogger(logger: Logger): Logger {
  // `defaultLogger` itself would report only one of all the loggers in this process.
  const standardError: Logger = { log: (...event) => defaultLogger.log(...event) };
  const log = catching((...event: Parameters<Logger["log"]>) => logger.log(...event), (error, event) => {
    logFailureOnce(standardError, "logger", error);
    standardError.log(...event);
  });
  return { log };
}

/** The sources whose failure each logger has received. Most of them run on every tick or request. */
const LOGGED_SOURCES: WeakMap<Logger, Set<string>> = new WeakMap();

/** Logs the first exception of `source`. */
export function logFailureOnce(logger: Logger, source: string, error: unknown): void {
  const sources = LOGGED_SOURCES.get(logger) ?? new Set<string>();
  if (sources.has(source)) return;
  LOGGED_SOURCES.set(logger, sources.add(source));
  const message = "Diagnostic code threw an exception. Work continues, but logs, metrics or alarms may be incomplete.";
  logger.log("error", message, { code: DIAGNOSTIC_FAILED, source, ...errorFields(error) });
}
