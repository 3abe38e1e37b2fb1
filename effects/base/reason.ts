// Apart from problem.ts, whose class `/host` does not need to load.
import { isInstance } from "./realm.ts";

/** The message of a thrown value. */
export function reasonOf(error: unknown): string {
  if (isInstance(error, AggregateError) && error.message === "") {
    return [...new Set(error.errors.map(reasonOf))].join("; ") || error.name;
  }
  return isInstance(error, Error) ? error.message : String(error);
}
