// Describes file system errors for users.
import { reasonOf } from "../problem.ts";
import { isInstance } from "../realm.ts";
import { NO_SPACE, spaceLimitOf } from "./no_space.ts";

const DESCRIPTIONS_BY_CODE: ReadonlyMap<unknown, string> = new Map([
  ["EACCES", "permission denied"],
  ["EPERM", "permission denied"],
  ["EROFS", "the file system is read-only"],
  ["EEXIST", "a file or a dangling symlink already has this name"],
  ["ENOTDIR", "part of the path is a file, not a directory"],
  ["EISDIR", "it is a directory, not a file"],
  ["ENOENT", "there is no such file or directory"],
  ["EMFILE", "this process has too many files open (see `ulimit -n`)"],
  ["ENFILE", "this machine has too many files open"],
]);

/** Describes a file system error by its code, falling back to its message. */
export function describeFileError(error: unknown): string {
  const limit = spaceLimitOf(error);
  if (limit !== null) return NO_SPACE[limit];
  const code = isInstance(error, Error) && "code" in error ? error.code : undefined;
  return DESCRIPTIONS_BY_CODE.get(code) ?? reasonOf(error);
}
