import { assertEquals, assertRejects } from "@std/assert";
import * as TE from "fp-ts/lib/TaskEither.js";
import { type ExitCode, exitCode, Failure } from "../../effects/cli/exit_code.ts";
import { CapturedOutput } from "./captured_output.ts";
import { BadInput } from "../../effects/base/input/bad_input.ts";
import type { Place, Problem } from "../../effects/base/problem.ts";

type End = readonly [code: ExitCode, out: readonly string[], err: readonly string[]];

async function endOf(command: TE.TaskEither<Problem, ExitCode>, json?: boolean): Promise<End> {
  const output = new CapturedOutput();
  const code = await exitCode(output, { json })(command);
  return [code, output.lines, output.errors];
}

Deno.test("a command without a problem ends with its own exit code", async () => {
  assertEquals(await endOf(TE.right(0)), [0, [], []]);
  assertEquals(await endOf(TE.right(1), true), [1, [], []]);
});

Deno.test("invalid usage exits with 2, a failure with 1, and both print the reason", async () => {
  assertEquals(await endOf(TE.left(new BadInput("no such file"))), [2, [], ["error: no such file"]]);
  assertEquals(await endOf(TE.left(new Failure("not found"))), [1, [], ["error: not found"]]);
});

Deno.test("with --json a program gets the kind of the problem, and the place if there is one", async () => {
  const place: Place = { file: "a.jsonl", at: 3, unit: "line" };
  assertEquals(await endOf(TE.left(new BadInput("no record", place)), true), [
    2,
    ['{"error":{"kind":"BadInput","message":"no record","file":"a.jsonl","at":3,"unit":"line"}}'],
    ["error: no record"],
  ]);
  const [, out] = await endOf(TE.left(new Failure("not found")), true);
  assertEquals(out, ['{"error":{"kind":"Failure","message":"not found"}}']);
});

Deno.test("an unexpected exception is rethrown", async () => {
  await assertRejects(() => endOf(() => Promise.reject(new TypeError("a defect"))), TypeError, "a defect");
});
