// A safety violation carries its own proof. An exception or a stall does not, so the fuzzer searches the run for a likely reason.
import type { Diagnosis } from "../../checks/mod.ts";
import type { Hint } from "../../logs/mod.ts";

export interface Reason {
  /** The most telling observation in the run, with the log lines that show it. Null if there is none. */
  readonly hint: Pick<Hint, "evidence" | "kind" | "message"> | null;
  /** The bugs that could cause the failure. */
  readonly diagnosis: Diagnosis;
}
