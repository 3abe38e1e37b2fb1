// Locks a store's directory, so that only one process uses it, and explains why that fails.
import { DatabaseSync } from "node:sqlite";
import { accessAdvice, describeFileError, withAccessAdvice } from "../../../base/input/file_error.ts";
import { NO_SPACE, spaceLimitOf } from "../../../base/input/no_space.ts";
import { reasonOf } from "../../../base/problem.ts";
import { StoreFailure } from "../store.ts";
import { createFile } from "../../../machine/sqlite_file/files.ts";
import { checkWritable, LOCK, makeFolder } from "./database_files.ts";

/** How long to wait for a terminated worker to release the lock. */
const LOCK_TIMEOUT_MS = 1000;

/**
 * Creates and locks `folder` until the returned connection is closed or the process exits. The lock is an exclusive
 * transaction on an empty database, which works on every platform. Without it, a second process would delete the files
 * of a restore in progress as leftovers.
 */
export function lockFolder(folder: string): DatabaseSync {
  const refused = (why: string): StoreFailure => new StoreFailure(`Cannot open the store in ${folder}: ${why}.`);
  try {
    makeFolder(folder);
    checkWritable(folder);
    createFile(`${folder}/${LOCK}`);
  } catch (error) {
    throw refused(withAccessAdvice(describeFileError(error), error, folder));
  }
  let lock: DatabaseSync;
  try {
    lock = new DatabaseSync(`${folder}/${LOCK}`);
  } catch (error) {
    // SQLite omits the cause, and opening the file to find it out could release this process's own lock.
    throw refused(`${reasonOf(error)}. The usual cause is a missing permission: ${accessAdvice(`${folder}/${LOCK}`)}`);
  }
  try {
    lock.exec(`PRAGMA busy_timeout = ${LOCK_TIMEOUT_MS}; PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE`);
    return lock;
  } catch (error) {
    lock.close();
    throw refused(causeOf(error, folder));
  }
}

/** Explains a SQLite error. It matches the message because not every runtime exposes the error code. */
function causeOf(error: unknown, directory: string): string {
  const limit = spaceLimitOf(error, { directory });
  if (limit !== null) return NO_SPACE[limit];
  const message = reasonOf(error);
  if (message.includes("is locked")) return "it is open already. Stop the node or the command that uses it";
  return message;
}
