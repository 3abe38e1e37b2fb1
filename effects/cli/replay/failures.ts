// The failures of commands whose input was readable. They exit with code 1.
import { Failure } from "../exit_code.ts";

/** The replay diverges from the recording, so the command cannot continue. */
export class ReplayDiverged extends Failure {
  override name = "NotAsRecorded";
}

/** The requested key, index, term or step is not in the recordings. */
export class NotFound extends Failure {
  override name = "NotFound";
}
