/**
 * Turns a command's result into an error message, a JSON error object and an exit code.
 *
 * A command is a `TaskEither` with a problem on the left and the exit code on the right:
 *
 * ```ts ignore
 * export const count = (file: string, options: CountOptions, output: Output): Promise<ExitCode> =>
 *   pipe(
 *     readLines(file),
 *     TE.filterOrElse((lines) => lines.length > 0, () => new Failure(`${file} has no line.`)),
 *     TE.map((lines): ExitCode => {
 *       output.out(`${lines.length}`);
 *       return 0;
 *     }),
 *     exitCode(output, options),
 *   );
 * ```
 *
 * Work that throws its problems is wrapped: `exitCode(output, options)(attempt(async () => …))`.
 *
 * @module
 */
import type { CommanderError } from "commander";
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import { BadInput } from "../base/input/bad_input.ts";
import { Problem, reasonOf } from "../base/problem.ts";
import type { Output } from "./terminal/output.ts";

/** 0: success. 1: the command found a problem or failed. 2: invalid usage or input. */
export type ExitCode = 0 | 1 | 2;

/** A failure despite correct usage: exit code 1. Every other problem gives exit code 2. */
export class Failure extends Problem {
  override name = "Failure";
}

/** Runs a command. Prints a problem to stderr, and with `json` also as an object to stdout. */
export function exitCode(
  output: Output,
  { json = false }: { readonly json?: boolean } = {},
): (command: TaskEither<Problem, ExitCode>) => Promise<ExitCode> {
  return async (command) => {
    const ended = await command().catch(asMissingPermission);
    if (E.isRight(ended)) return ended.right;
    output.err(`error: ${ended.left.message}`);
    if (json) output.out(errorLine(ended.left));
    return ended.left instanceof Failure && !lacksPermission(ended.left) ? 1 : 2;
  };
}

/**
 * A missing permission is invalid usage, wherever a command meets it. Only Deno's message identifies it, because a refused
 * import is a plain `TypeError`, and commands quote the message in their own problems.
 */
function lacksPermission(error: unknown): boolean {
  return /Requires .*, run again with the --allow-\w+ flag/.test(reasonOf(error));
}

function asMissingPermission(error: unknown): Either<Problem, never> {
  if (!lacksPermission(error)) throw error;
  return E.left(new BadInput(`Deno has refused a permission. ${reasonOf(error).split("\n")[0]}.`));
}

/** The exit code when commander ends the program: 0 after help or version, otherwise 2. */
export function parserExitCode({ exitCode }: CommanderError): ExitCode {
  return exitCode === 0 ? 0 : 2;
}

function errorLine({ message, name, place }: Problem): string {
  const { file, at, unit } = place ?? {};
  return JSON.stringify({ error: { kind: name, message, file, at, unit } });
}
