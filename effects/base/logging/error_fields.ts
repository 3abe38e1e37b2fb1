// Describes an exception from the application's code. raftfold catches it, so the log is its only trace.
import { reasonOf } from "../problem.ts";
import { isInstance } from "../realm.ts";
import type { LogFields } from "./logger.ts";

const MAX_CAUSES = 8;
const MAX_TRACE_LENGTH = 4_000;
const MAX_FIELD_LENGTH = 8_000;
/** Enough for the traces of an error and all its causes. */
const MAX_STACK_LENGTH = 40_000;
const MAX_SUMMARY_LENGTH = 300;

/** Database drivers and `fetch` quote the URL that they failed on. */
const URL_CREDENTIALS = /(?<=:\/\/)[^\s/]{1,500}@/g;

/** `error` is the message. `stack` has the stack traces of the error and of its causes. */
export function errorFields(error: unknown): LogFields {
  const traces = causeChain(error).map((one) => printed(() => traceOf(one)).slice(0, MAX_TRACE_LENGTH));
  return { error: printed(() => reasonOf(error)), stack: traces.join("\nCaused by: ") };
}

/** Truncates long values, such as an error that quotes a whole response. */
export function boundedFields(fields: LogFields): LogFields {
  return Object.fromEntries(
    Object.entries(fields).map(([name, value]) => {
      const max = name === "stack" ? MAX_STACK_LENGTH : MAX_FIELD_LENGTH;
      const isLong = typeof value === "string" && value.length > max;
      return [name, isLong ? `${value.slice(0, max)}… (${value.length - max} more characters)` : value];
    }),
  );
}

/** The messages of an error and its causes, as one short line. */
export function summarizeError(error: unknown): string {
  const messages = causeChain(error).map((one) => printed(() => messageOf(one) || String(one)).replace(/\.$/, ""));
  const line = messages.reduce((all, next) => all.includes(next) ? all : `${all}: ${next}`).replace(/\s+/g, " ");
  return line.length > MAX_SUMMARY_LENGTH ? `${line.slice(0, MAX_SUMMARY_LENGTH)}…` : line;
}

/** The error, its causes and the parts of an `AggregateError`. A cycle ends the chain. */
export function causeChain(error: unknown): readonly unknown[] {
  const chain = new Set([error]);
  try {
    for (const one of chain) {
      for (const next of [Object(one).cause, ...isInstance(one, AggregateError) ? one.errors : []]) {
        if (next !== undefined && next !== null && chain.size <= MAX_CAUSES) chain.add(next);
      }
    }
  } catch {
    // A getter has thrown, so the rest of the chain is unknown.
  }
  return [...chain];
}

/** Some libraries throw plain objects. Their other fields may hold secrets. */
function messageOf(error: unknown): string {
  const { message } = Object(error);
  return typeof message === "string" && message !== "" ? message : reasonOf(error);
}

function traceOf(error: unknown): string {
  const { stack } = Object(error);
  const message = messageOf(error);
  if (typeof stack !== "string") return message;
  return stack.includes(message) ? stack : `${message}\n${stack}`;
}

/** Anything can be thrown, including values that cannot be converted to a string. */
function printed(print: () => string): string {
  try {
    return print().replace(URL_CREDENTIALS, "***@");
  } catch {
    return "unknown error";
  }
}
