// The failures of replay commands whose input was readable. They exit with code 1, and their `name` is the `kind` of the
// error that `--json` prints.
import { Failure } from "../exit_code.ts";
import type { Place } from "../../base/problem.ts";

/** The replay diverges from the recording, so the command cannot continue. */
export class ReplayDiverged extends Failure {
  override name = "NotAsRecorded";

  /** `summary` says where it diverges. Each of the `details` becomes a further, indented line. */
  constructor(readonly summary: string, details: readonly string[], place: Place | null) {
    super([summary, ...details].join("\n  "), place);
  }
}

/** The requested key, index, term or step is not in the recordings. */
export class NotFound extends Failure {
  override name = "NotFound";
}
