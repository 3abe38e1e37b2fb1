// Reads the histories that `simulate --export` and `torture --history` write.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import { PathReporter } from "io-ts/lib/PathReporter.js";
import type { Operation, OperationName } from "../../../effects/testing/history/operation.ts";

/** An error in a history file. */
export interface HistoryError {
  /** The name of the error. */
  readonly type: "HistoryError";
  /** The line number, starting at 1. */
  readonly line: number;
  /** A description of the error. */
  readonly message: string;
}

/** Parses JSON Lines. Outputs may also be numbers or booleans, and null fields may be omitted. */
export function decodeHistory(text: string): Either<HistoryError, readonly Operation[]> {
  const operations: Operation[] = [];
  for (const [index, line] of text.split("\n").entries()) {
    if (line.trim() === "") continue;
    const decoded = decodeLine(line);
    if (E.isLeft(decoded)) return E.left({ type: "HistoryError", line: index + 1, message: decoded.left });
    operations.push(decoded.right);
  }
  return E.right(operations);
}

const OperationNameCodec: t.Type<OperationName> = t.union([
  t.literal("get"),
  t.literal("put"),
  t.literal("append"),
  t.literal("cas"),
  t.literal("delete"),
  t.literal("incr"),
]);
const NullishCodec = t.union([t.null, t.undefined]);
const ScalarCodec = t.union([t.string, t.number, t.boolean, NullishCodec]);
const LineCodec = t.type({
  client: t.number,
  op: OperationNameCodec,
  key: t.string,
  value: ScalarCodec,
  expect: t.union([t.string, NullishCodec]),
  call: t.number,
  return: t.union([t.number, NullishCodec]),
  ok: t.union([t.boolean, NullishCodec]),
  output: ScalarCodec,
});

function decodeLine(line: string): Either<string, Operation> {
  let json: unknown;
  try {
    json = JSON.parse(line);
  } catch {
    return E.left("Cannot read an operation: the line is not valid JSON.");
  }
  const decoded = LineCodec.decode(json);
  if (E.isLeft(decoded)) return E.left(`Cannot read an operation: ${PathReporter.report(decoded)[0]}`);
  const { client, op, key, value, expect, call, return: returned, ok, output } = decoded.right;
  const end = returned ?? null;
  if (end !== null && end < call) return E.left("Cannot read an operation: it returns before it is called.");
  if (end === null && typeof ok === "boolean") {
    return E.left("Cannot read an operation: a known outcome requires a return time.");
  }
  if (value == null && (op === "put" || op === "append" || op === "cas")) {
    return E.left(`Cannot read an operation: ${op} needs a value.`);
  }
  if (op === "incr" && [value, output].some((text) => !isInteger(text))) {
    return E.left("Cannot read an operation: the value and output of incr must be integers.");
  }
  return E.right({
    client,
    op,
    key,
    value: toText(value),
    expect: expect ?? null,
    call,
    return: ok == null ? null : end,
    ok: ok ?? null,
    output: toText(output),
  });
}

function isInteger(scalar: t.TypeOf<typeof ScalarCodec>): boolean {
  return scalar == null || /^-?\d+$/.test(String(scalar));
}

function toText(scalar: t.TypeOf<typeof ScalarCodec>): string | null {
  if (scalar === null || scalar === undefined) return null;
  return typeof scalar === "boolean" ? (scalar ? "1" : "0") : String(scalar);
}
