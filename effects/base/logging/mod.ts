// The public loggers. Without one, the library prints warnings and errors to standard error.
export { type LogFields, type Logger, type LogLevel, silentLogger } from "./logger.ts";
export { jsonLogger, textLogger, type TextOptions, type WriteLine, type WriterOptions } from "./writers.ts";
