// The form in which a report explains a failure that has no proof of its own cause.
import type { Diagnosis } from "../../checks/mod.ts";
import type { Hint } from "../../logs/mod.ts";

/** The one observation that a report gives for a failure, if there is any, and its causes. */
export interface Reason {
  readonly hint: Pick<Hint, "evidence" | "kind" | "message"> | null;
  readonly diagnosis: Diagnosis;
}
