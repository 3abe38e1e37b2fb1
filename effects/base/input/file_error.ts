// Describes file system errors for users.
import fs from "node:fs";
import { dirname } from "node:path";
import process from "node:process";
import * as O from "fp-ts/lib/Option.js";
import { mayRead } from "../platform/permissions.ts";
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
  return DESCRIPTIONS_BY_CODE.get(codeOf(error)) ?? reasonOf(error);
}

export function codeOf(error: unknown): unknown {
  return isInstance(error, Error) && "code" in error ? error.code : undefined;
}

/** Whether the file system or Deno has refused an operation for lack of permission. */
export function isForbidden(error: unknown): boolean {
  return codeOf(error) === "EACCES" || codeOf(error) === "EPERM" || isForbiddenByDeno(error);
}

// Deno's permission errors have a name but no code.
function isForbiddenByDeno(error: unknown): boolean {
  return isInstance(error, Error) && error.name === "NotCapable";
}

/**
 * Appends what to do, if `error` is a lack of permission for `path` or for the path that it names itself. Neither
 * `description` nor the result ends in a period.
 */
export function withAccessAdvice(description: string, error: unknown, path: string): string {
  if (!isForbidden(error)) return description;
  // Deno names only the first flag that is missing.
  if (isForbiddenByDeno(error)) return `${description}. This directory needs both --allow-read and --allow-write`;
  const named: unknown = Object(error).path;
  return `${description}. ${accessAdvice(typeof named === "string" ? named : path)}`;
}

/** Says who owns `path` and how to get access. It omits this process's user, for which Deno would prompt. */
export function accessAdvice(path: string): string {
  const owner = process.platform === "win32" ? undefined : describeOwner(path); // Windows has no numeric owners
  return owner === undefined
    ? "Give this process's user read and write access"
    : `${owner}. Run this process as that user, or give the current user read and write access to raftfold's files`;
}

/** A path that is missing or unreachable depends on its nearest ancestor that can be examined. */
function describeOwner(path: string): string | undefined {
  if (!mayRead(path)) return undefined;
  const stats = O.toUndefined(O.tryCatch(() => fs.statSync(path)));
  if (stats === undefined) return dirname(path) === path ? undefined : describeOwner(dirname(path));
  return `${path} belongs to user ${stats.uid} and has mode ${(stats.mode & 0o777).toString(8)}`;
}
