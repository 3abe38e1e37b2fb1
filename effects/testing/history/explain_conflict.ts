// Explains why a history is not linearizable: a table of the conflicting operations, and the response that no order of
// them allows.
import type { Value } from "./model.ts";
import { isDone, type Operation } from "./operation.ts";

/** A set of operations on one key that cannot be linearized. */
export interface Conflict {
  readonly key: string;
  /** The operations, in invocation order. */
  readonly operations: readonly Operation[];
  /** The operation whose response rules out every order. */
  readonly last: Operation;
  /** The possible values of the key at that point. */
  readonly values: readonly Value[];
  /** The number of other operations on the key. */
  readonly others: number;
}

const MAX_LISTED_VALUES = 6;
/** Values are truncated to this many characters. */
const MAX_VALUE_CHARS = 120;

/** A history that spans this many units of time is assumed to count nanoseconds. */
const MIN_NANOSECOND_SPAN = 10_000;
/** The explanation, line by line. */
export function explainConflict({ key, operations, last, values, others }: Conflict): readonly string[] {
  const time = relativeTimeFormatter(operations);
  const rows = operations.map((operation) => {
    const end = operation.return === null ? "…" : time(operation.return);
    return [
      `${time(operation.call)} – ${end}`,
      `client ${operation.client}`,
      `${describeRequest(operation)} → ${describeResponse(operation)}`,
    ];
  });
  const width = (column: number): number => Math.max(...rows.map((row) => row[column].length));
  const widths = [width(0), width(1)];
  const count = operations.length === 1 ? "This operation cannot" : `These ${operations.length} operations cannot`;
  return [
    `Key ${quote(key)} is not linearizable. ${count} be put into any order:`,
    ...rows.map(([times, client, what]) => `  ${times.padStart(widths[0])}  ${client.padEnd(widths[1])}  ${what}`),
    describeContradiction(last, values),
    ...(others > 0 ? [`None of the ${others} other operations on the key resolves the conflict.`] : []),
  ];
}

function describeContradiction(last: Operation, values: readonly Value[]): string {
  const who = `client ${last.client} received ${describeResponse(last)}`;
  if (values.length === 0 || values.length > MAX_LISTED_VALUES) return `No order explains that ${who}.`;
  return `When ${who}, the key can only have been ${values.map(describeValue).join(" or ")}.`;
}

function describeValue(value: Value): string {
  return value === null ? "nil" : quote(value);
}

function describeRequest({ op, value, expect }: Operation): string {
  if (op === "cas") return `cas from ${expect === null ? "nothing" : quote(expect)} to ${quote(value ?? "")}`;
  if (op === "incr") return `incr by ${value ?? "1"}`;
  return value === null ? op : `${op} ${quote(value)}`;
}

function describeResponse(operation: Operation): string {
  const { op, ok, output } = operation;
  if (ok === false) return "certainly failed";
  if (!isDone(operation)) return "no answer";
  switch (op) {
    case "get":
      return output === null ? "nil" : quote(output);
    case "put":
      return "done";
    case "cas":
      return output === "0" ? "mismatch" : "done";
    case "delete":
      return output === "0" ? "not found" : "done";
    case "append":
      return output === null ? "done" : `${output} bytes`;
    case "incr":
      return output ?? "done";
  }
}

function quote(text: string): string {
  const whole = JSON.stringify(text);
  return whole.length > MAX_VALUE_CHARS
    ? `${whole.slice(0, MAX_VALUE_CHARS / 2)}…${whole.slice(-MAX_VALUE_CHARS / 2)}`
    : whole;
}

/** Formats times relative to the earliest one, converting to milliseconds if they look like nanoseconds. */
function relativeTimeFormatter(operations: readonly Operation[]): (time: number) => string {
  const times = operations.flatMap(({ call, return: end }) => end === null ? [call] : [call, end]);
  const first = Math.min(...times);
  const inNanoseconds = Math.max(...times) - first >= MIN_NANOSECOND_SPAN;
  return (time) => inNanoseconds ? `${((time - first) / 1e6).toFixed(3)} ms` : String(Math.round(time - first));
}
