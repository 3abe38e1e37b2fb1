// Gets the message of a caught error. This is not in `problem.ts`, so that the entry point `/host` need not load that
// file.
import { isInstance } from "./realm.ts";

/**
 * The message of a thrown value. An `AggregateError` often has none, as after a failed `connect`, so its parts are
 * joined.
 */
export function reasonOf(error: unknown): string {
  if (isInstance(error, AggregateError) && error.message === "") {
    return [...new Set(error.errors.map(reasonOf))].join("; ") || error.name;
  }
  return isInstance(error, Error) ? error.message : String(error);
}
