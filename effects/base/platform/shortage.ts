// Recognizes errors that come from this process's own lack of a resource. Such an error says nothing about a lock or its
// holder, so it must never count as a free lock or a dead process. Each caller meets these errors in another form.
import { reasonOf } from "../problem.ts";
import { isInstance } from "../realm.ts";

const OUT_OF_FILES: readonly unknown[] = ["EMFILE", "ENFILE"];

/** How the runtimes and `describeFileError` report a lack of descriptors, memory or processes. */
const SHORTAGE_TEXT = /too many (files open|open files)|\b(EMFILE|ENFILE|ENOMEM|EAGAIN)\b|cannot allocate memory/i;

/** `flock` exists but gave no answer, for example at the limit of processes. Another process may hold the lock. */
export class FlockFailure extends Error {}

/** Whether the process or the machine has no free descriptor. Closing a spare one can cure that. */
export function isOutOfFiles(error: unknown): boolean {
  return hasCode(error, OUT_OF_FILES);
}

/** Whether a read has failed for lack of descriptors or memory. */
export function isReadShortage(error: unknown): boolean {
  return hasCode(error, [...OUT_OF_FILES, "ENOMEM"]);
}

/** The same for `connect`, which also needs buffers. Here `EAGAIN` is the listener's full queue, and not a shortage. */
export function isConnectShortage(error: unknown): boolean {
  return isReadShortage(error) || hasCode(error, ["ENOBUFS"]);
}

/** Whether a later attempt at a lock or a start may succeed. It reads the text, because a failed start has no code. */
export function isShortage(error: unknown): boolean {
  return error instanceof FlockFailure || SHORTAGE_TEXT.test(reasonOf(error));
}

function hasCode(error: unknown, codes: readonly unknown[]): boolean {
  return isInstance(error, Error) && "code" in error && codes.includes(error.code);
}
