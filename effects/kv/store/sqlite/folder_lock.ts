// Locks a store's directory. A second process would delete the files of a restore in progress as leftovers.
import { DatabaseSync } from "node:sqlite";
import { describeFileError } from "../../../runtime/input/file_error.ts";
import { reasonOf } from "../../../runtime/problem.ts";
import { StoreFailure } from "../store.ts";
import { checkWritable, createFile, makeFolder } from "./database_files.ts";

/** How long to wait for a terminated worker to release the lock. */
const LOCK_TIMEOUT_MS = 1000;

/**
 * Creates and locks `folder` until the returned connection is closed or the process exits. The lock is an exclusive
 * transaction on an empty database, which works on every platform.
 */
export function lockFolder(folder: string): DatabaseSync {
  const refused = (why: string): StoreFailure => new StoreFailure(`Cannot open the store in ${folder}: ${why}.`);
  try {
    makeFolder(folder);
    checkWritable(folder);
    createFile(`${folder}/lock`);
  } catch (error) {
    throw refused(describeFileError(error));
  }
  const lock = new DatabaseSync(`${folder}/lock`);
  try {
    lock.exec(`PRAGMA busy_timeout = ${LOCK_TIMEOUT_MS}; BEGIN EXCLUSIVE`);
    return lock;
  } catch (error) {
    lock.close();
    throw refused(causeOf(reasonOf(error)));
  }
}

/** Explains a SQLite error. It matches the message because not every runtime exposes the error code. */
function causeOf(message: string): string {
  if (message.includes("is locked")) return "it is open already. Stop the node or the command that uses it";
  return message.includes("is full") ? "the disk is full" : message;
}
