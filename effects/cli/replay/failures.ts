// Errors for readable recordings, which exit with code 1.
import { Disagreement } from "../../replay/recording/record.ts";
import type { Problem } from "../../runtime/problem.ts";
import { Failure } from "../exit_code.ts";

/** The replay diverges from the recording, so the command cannot continue. */
export class ReplayDiverged extends Failure {
  override name = "NotAsRecorded";
}

/** The requested key, index, term or step is not in the recordings. */
export class NotFound extends Failure {
  override name = "NotFound";
}

/** Converts a {@linkcode Disagreement} to a failure with `hint` appended. Other problems are unchanged. */
export function withHint(hint: string): (problem: Problem) => Problem {
  return (problem) =>
    problem instanceof Disagreement ? new ReplayDiverged(`${problem.message}\n  ${hint}`, problem.place) : problem;
}
