// Writes message logs. `recordLog` wraps the reducer, and the codecs here define a line's message and state.
// `startHost` and `startNode` both load this directory, so it imports no checker.
export { LOG_CODECS, payload } from "./dialect.ts";
export {
  describeLinks,
  type Disruption,
  isBlocked,
  type Link,
  type LoggedDisruption,
  type StatedDisruption,
  stoppedBy,
  type TimedDisruption,
} from "./disruption.ts";
export { isSameState, linesOfWholeRun, type LogTraits, LogWriter, type WholeRunEvent } from "./log_writer.ts";
export {
  ANY_MARKER,
  claimedIdOf,
  EXACT_MARKER,
  type LineId,
  type NumberedLine,
  readExact,
  readReformatted,
  resemblesNumberedLine,
} from "./marker.ts";
export { EXPECTATIONS, type Malformed } from "./malformed.ts";
export { Message } from "./message.ts";
export { Node } from "./node.ts";
export { type RecordedLog, recordLog, type RecordLogOptions } from "./record_log.ts";
export { LOG_VERSION, optionsInVersion } from "./version.ts";
