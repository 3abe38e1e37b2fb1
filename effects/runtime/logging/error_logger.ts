// The default logger. It prints errors, so that a node never fails silently.
import type { Logger } from "./logger.ts";
import { textLogger } from "./writers.ts";

/** Writes errors to standard error. */
export const errorLogger: Logger = textLogger((line) => console.error(line), { level: "error" });
