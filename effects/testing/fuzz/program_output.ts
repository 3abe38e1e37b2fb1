// Reads what a fuzzed program prints (`program.ts`): its answers, and the end of its error output for a report.
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import { BadInput } from "../../base/input/bad_input.ts";
import { parseExactly } from "./values.ts";

/** Go encodes an empty list as null. */
export const Answer = t.partial({
  send: t.union([
    t.null,
    t.array(t.type({ to: t.number, message: t.union([t.UnknownRecord, t.UnknownArray, t.string]) })),
  ]),
  apply: t.union([t.null, t.array(t.type({ index: t.number, command: t.unknown }))]),
  store: t.unknown,
  snapshots: t.boolean,
});

export const ANSWER_FORM = 'Answer each line with one line such as {} or {"send":[{"to":2,"message":{…}}],' +
  '"apply":[{"index":1,"command":"cmd1"}],"store":…}, and print anything else to standard error.';

const MAX_QUOTED_CHARS = 300;

const MAX_STDERR_CHARS = 2_500;

const LINES_BEFORE_PANIC = 2;

/** The two lines of a call in Go's runtime, in its test runner or in an adapter for a course. */
const FOREIGN_GO_FRAME =
  /^.*\n\t.*(?:\/src\/(?:runtime|testing|reflect|internal)\/(?:synctest\/)?\w+\.go|\/(?:mit|tinykv)_fuzz_test\.go):\d+.*\n/gm;

export function parseAnswer(line: string, input: string): t.TypeOf<typeof Answer> {
  const json = E.tryCatch((): unknown => parseExactly(line.trim()), String);
  if (E.isRight(json) && isAnswer(json.right)) return json.right;
  throw new BadInput(
    `The program printed ${quote(line) || "an empty line"} in answer to ${quote(input)}\n${ANSWER_FORM}`,
  );
}

function isAnswer(value: unknown): value is t.TypeOf<typeof Answer> {
  return Answer.is(value) && Object.keys(value).every((key) => Object.hasOwn(Answer.props, key));
}

/** Says why there is no answer to `input`. `exitReason` is null if the program is still running. */
export function describeSilence(exitReason: string | null, input: string, limitMs: number, stderr: string): string {
  const lines = [`The program ${exitReason ?? `did not answer within ${limitMs} ms`}. Its input was ${quote(input)}`];
  if (exitReason === null) {
    lines.push("End each answer with a newline and flush it. If the program is only slow, raise --timeout-ms.");
  }
  const output = endOf(stderr).trimEnd().replace(/[^\P{C}\n\t]/gu, " ");
  if (output !== "") lines.push("Its output ends with:", output.replace(/^/gm, "  "));
  return lines.join("\n");
}

/** Go prints the reason of a panic first, and then a stack that may be longer than the excerpt. */
export function endOf(output: string): string {
  const panic = output.search(/^(?:panic|fatal error): /m);
  if (panic < 0) return output.slice(-MAX_STDERR_CHARS);
  const before = output.slice(Math.max(0, panic - MAX_QUOTED_CHARS), panic).split("\n").slice(-1 - LINES_BEFORE_PANIC);
  const excerpt = before.join("\n") + output.slice(panic, panic + 8 * MAX_STDERR_CHARS).replace(FOREIGN_GO_FRAME, "");
  return excerpt.length > MAX_STDERR_CHARS ? `${excerpt.slice(0, MAX_STDERR_CHARS)}…` : excerpt;
}

export function quote(text: string): string {
  return text.slice(0, MAX_QUOTED_CHARS).trim().replace(/\p{C}/gu, " ") + (text.length > MAX_QUOTED_CHARS ? "…" : "");
}
