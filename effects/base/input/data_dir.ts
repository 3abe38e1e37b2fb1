// Creates data directories that only their owner can access.
import fs from "node:fs";
import { dirname } from "node:path";
import process from "node:process";
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { restrictOnWindows } from "../platform/windows_access.ts";
import { BadInput } from "./bad_input.ts";
import { codeOf, describeFileError, isForbidden, withAccessAdvice } from "./file_error.ts";

const OWNER_ONLY = 0o700;

/** Creates the directory if it does not exist. `option` names the flag in error messages. */
export function createDataDir(path: string, option: string): Either<BadInput, void> {
  // Usually an unset shell variable. It must not silently mean the current directory.
  if (path === "") return E.left(new BadInput(`${option} must be a directory path, got an empty string.`));
  return E.tryCatch(
    () => void makeDirectory(path),
    (error) => {
      const problem = withAccessAdvice(`Cannot use ${option}: ${path}: ${describeFileError(error)}`, error, path);
      // A directory that is only forbidden may hold this node's data.
      return new BadInput(isForbidden(error) ? `${problem}.` : `${problem}. Choose another directory.`);
    },
  );
}

/**
 * Creates the directory and its missing parents, and returns whether it was missing. Deno's recursive `mkdir` examines the
 * parent, and would prompt for it, so it is used only if the plain one fails. `makeParent` is called first if the parent is
 * missing.
 */
export function makeDirectory(path: string, makeParent?: (parent: string) => void): boolean {
  try {
    fs.mkdirSync(path, { mode: OWNER_ONLY });
  } catch (error) {
    if (codeOf(error) === "ENOENT") makeParent?.(dirname(path));
    if (fs.mkdirSync(path, { recursive: true, mode: OWNER_ONLY }) === undefined) return false;
  }
  if (process.platform === "win32") restrictOnWindows(path);
  return true;
}
