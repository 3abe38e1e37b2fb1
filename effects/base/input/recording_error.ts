// The error of the readers of recordings and message logs.
import { describePlace, type Place, Problem, recognizeAcrossCopies } from "../problem.ts";

/** Thrown for an unreadable or corrupt recording. */
export class RecordingError extends Problem {
  /** The name of the error. */
  override name = "RecordingError";
  /** The position of the error. */
  declare readonly place: Place;
  /** The message without the position. */
  readonly reason: string;

  /** `reason` starts in lower case, because it follows the position. */
  constructor(place: Place, reason: string) {
    super(`${describePlace(place)}: ${reason}`, place);
    this.reason = reason;
  }
}
recognizeAcrossCopies(RecordingError, "RecordingError");
