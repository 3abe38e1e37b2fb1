// Recognizes the files that are logs of their own, although their names look like parts of a rotated log.
import * as O from "fp-ts/lib/Option.js";
import type { LogEvent } from "../events/log_event.ts";
import { LogReader } from "../formats/native/log_reader.ts";
import { type Passes, SavedLog } from "../lines/saved_log.ts";

/** Whether a file is a whole native log that `recordLog` did not write. It has a header, or only a single node. */
export function* isHandwritten(log: SavedLog): Passes<boolean> {
  const reader = new LogReader(log.name);
  let mayBe = true;
  yield* log.read((line) => {
    const events = O.toNullable(O.tryCatch(() => reader.take(line.text, line)));
    return mayBe &&= events !== null && !reader.isRecorded && !reader.lacksHeader &&
      (reader.headers.length > 0 || !events.some(isHostReport));
  });
  return mayBe && reader.messages > 0;
}

function isHostReport({ happened }: LogEvent): boolean {
  return "message" in happened && ["Persisted", "Applied"].includes(happened.message.type);
}
