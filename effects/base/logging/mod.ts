// The public loggers. Without one, the library prints errors to standard error.
export * from "./logger.ts";
export { limitRepeats, type RepeatOptions } from "./repeats.ts";
export { jsonLogger, textLogger, type TextOptions, type WriteLine, type WriterOptions } from "./writers.ts";
