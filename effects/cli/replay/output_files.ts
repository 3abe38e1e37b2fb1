// Creates the output files and directories of commands.
import type { OpenRecording } from "../../debugger/open/mod.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import { type Problem, reasonOf } from "../../base/problem.ts";

type Inputs = readonly Pick<OpenRecording, "files">[];

/** Creates a directory and its parents. */
export async function makeDirectory(path: string): Promise<void> {
  try {
    await Deno.mkdir(path, { recursive: true });
  } catch (error) {
    const isFile = error instanceof Deno.errors.AlreadyExists || error instanceof Deno.errors.NotADirectory;
    throw new BadInput(
      isFile
        ? `${path}: cannot create the directory, because a file is in the way. Choose another name with --out.`
        : `${path}: cannot create the directory (${reasonOf(error)}).`,
    );
  }
}

/** Creates the parent directory of `path`. Fails if `path` is a directory or one of the input `recordings`. */
export async function prepareOutputPath(path: string, recordings: Inputs = []): Promise<void> {
  if (await isDirectory(path)) throw new BadInput(`${path}: this is a directory. Pass a file name to --out.`);
  const lastSlash = path.lastIndexOf("/");
  if (lastSlash > 0) await makeDirectory(path.slice(0, lastSlash));
  if (await isOneOf(path, recordings.flatMap(({ files }) => files))) {
    throw new BadInput(`${path}: the output would overwrite the input. Choose another name with --out.`);
  }
}

async function isDirectory(path: string): Promise<boolean> {
  return path.endsWith("/") || ((await Deno.stat(path).catch(() => null))?.isDirectory ?? false);
}

async function isOneOf(path: string, files: readonly string[]): Promise<boolean> {
  const realPath = await Deno.realPath(path).catch(() => null);
  if (realPath === null) return false;
  for (const file of files) if (await Deno.realPath(file) === realPath) return true;
  return false;
}

/** Writes a text file, creating its directory. Never overwrites the input `recordings`. */
export async function writeFile(path: string, lines: readonly string[], recordings: Inputs = []): Promise<void> {
  await prepareOutputPath(path, recordings);
  try {
    await Deno.writeTextFile(path, `${lines.join("\n")}\n`);
  } catch (error) {
    throw cannotWrite(path, error);
  }
}

export function cannotWrite(path: string, error: unknown): Problem {
  return new BadInput(`${path}: cannot be written (${reasonOf(error)}).`);
}
