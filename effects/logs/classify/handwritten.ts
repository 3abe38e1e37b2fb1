// Recognizes files that are complete logs, although their names look like parts of a rotated one. For example, a person
// may save two separate scenarios as `case.jsonl` and `case.jsonl.1`, which must not be concatenated.
import type { LogEvent } from "../events/log_event.ts";
import { LogReader } from "../native/log_reader.ts";
import type { Passes, SavedLog } from "../lines/saved_log.ts";
import { type Opening, opensWithMessages } from "./opening.ts";
import { orNull } from "../../base/or_null.ts";

/** Whether a file is a whole native log that `recordLog` did not write. It has a header, or only a single node. */
export function* isWholeHandwrittenLog(log: SavedLog): Passes<boolean> {
  const reader = new LogReader(log.name);
  let isCandidate = true;
  yield* log.read((line) => {
    const events = orNull(() => reader.take(line.text, line));
    const isHandwrittenForm = !reader.isRecorded && !reader.lacksHeader;
    // Without a header the disk is instant, so only a program's log would have the host's reports.
    const needsHeader = events !== null && events.some(isHostReport);
    isCandidate &&= events !== null && isHandwrittenForm && (reader.headers.length > 0 || !needsHeader);
    return isCandidate;
  });
  return isCandidate && reader.messages > 0;
}

function isHostReport({ happened }: LogEvent): boolean {
  return happened.kind === "message" && ["Persisted", "Applied"].includes(happened.message.type);
}

/**
 * Whether a file without a header is a log of its own, because `recordLog` has written none of the files in its
 * `rotation`. Unlike `isWholeHandwrittenLog`, it needs only their first lines, so it suits the search of a directory.
 */
export function isStandaloneLog(opening: Opening, rotation: readonly { readonly opening: Opening }[]): boolean {
  return opensWithMessages(opening) && opening.kind !== "header" &&
    !rotation.some(({ opening }) => opening.isProgramOutput);
}
