// Creates the output files and directories of commands.
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import type { OpenRecording } from "../../debugger/open/mod.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import { type Problem, reasonOf } from "../../base/problem.ts";

type Inputs = readonly Pick<OpenRecording, "files">[];

/** Creates a directory and its parents. */
export function makeDirectory(path: string): TaskEither<Problem, void> {
  return TE.tryCatch(() => Deno.mkdir(path, { recursive: true }), (error) => {
    const isFile = error instanceof Deno.errors.AlreadyExists || error instanceof Deno.errors.NotADirectory;
    return new BadInput(
      isFile
        ? `${path}: cannot create the directory, because a file is in the way. Choose another name with --out.`
        : `${path}: cannot create the directory (${reasonOf(error)}).`,
    );
  });
}

/** Creates the parent directory of `path`. Fails if `path` is a directory or one of the input `recordings`. */
export function prepareOutputPath(path: string, recordings: Inputs = []): TaskEither<Problem, void> {
  const cut = path.lastIndexOf("/");
  return pipe(
    TE.fromTask(() => isDirectory(path)),
    TE.filterOrElse(
      (isFolder) => !isFolder,
      () => new BadInput(`${path}: this is a directory. Pass a file name to --out.`),
    ),
    TE.flatMap(() => cut > 0 ? makeDirectory(path.slice(0, cut)) : TE.right(undefined)),
    TE.flatMap(() => TE.fromTask(() => isOneOf(path, recordings.flatMap(({ files }) => files)))),
    TE.filterOrElse(
      (isRead) => !isRead,
      () => new BadInput(`${path}: the output would overwrite the input. Choose another name with --out.`),
    ),
    TE.map(() => undefined),
  );
}

async function isDirectory(path: string): Promise<boolean> {
  return path.endsWith("/") || ((await Deno.stat(path).catch(() => null))?.isDirectory ?? false);
}

async function isOneOf(path: string, files: readonly string[]): Promise<boolean> {
  const there = await Deno.realPath(path).catch(() => null);
  if (there === null) return false;
  for (const file of files) if (await Deno.realPath(file) === there) return true;
  return false;
}

/** Writes a text file, creating its directory. Never overwrites the input `recordings`. */
export function writeFile(
  path: string,
  lines: readonly string[],
  recordings: Inputs = [],
): TaskEither<Problem, void> {
  return pipe(
    prepareOutputPath(path, recordings),
    TE.flatMap(() => TE.tryCatch(() => Deno.writeTextFile(path, `${lines.join("\n")}\n`), cannotWrite(path))),
  );
}

export function cannotWrite(path: string): (error: unknown) => Problem {
  return (error) => new BadInput(`${path}: cannot be written (${reasonOf(error)}).`);
}
