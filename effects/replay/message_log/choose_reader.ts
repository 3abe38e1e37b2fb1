// Detects whether a message log is in this library's format or in another implementation's.
import { BadInput } from "../../runtime/input/bad_input.ts";
import { ForeignReader } from "./foreign/foreign_reader.ts";
import { RecordingError } from "../recording/record.ts";
import { SUPPORTED_FORMATS } from "./formats.ts";
import { isTraceLine } from "./go_tests.ts";
import type { NodeNames } from "./log_event.ts";
import { LogReader } from "./native/log_reader.ts";

/** One pass over the lines of a file, which avoids holding its text in memory. */
export interface Pass {
  /** Whether invalid UTF-8 is an error. Other programs' logs may contain any bytes. */
  readonly isStrict: boolean;
  /** Returns false to end the pass early. */
  readonly take: (line: string) => boolean;
}

export function noMessagesError(file: string, unreadableLine = 0): BadInput {
  const near = unreadableLine === 0
    ? ""
    : ` Line ${unreadableLine} looks like one, but its nodes or fields are not recognized.`;
  return new BadInput(`${file}: no Raft messages found.${near} ${SUPPORTED_FORMATS}.`);
}

/** The first message decides the format. Without one, a log that looks native gets the native reader's error. */
export function* chooseReader(file: string, names: NodeNames): Generator<Pass, LogReader | ForeignReader> {
  const [native, foreign] = [new LogReader(file), new ForeignReader()];
  let [isValidNative, looksNative, hasHeader, isTraced] = [true, false, false, false];
  yield {
    isStrict: false,
    take: (line) => {
      try {
        if (isValidNative && native.take(line).length > 0) hasHeader = true;
      } catch (error) {
        if (!(error instanceof RecordingError)) throw error;
        isValidNative = false;
      }
      looksNative ||= /^[\s[]*\{?\W?(?:nodes?|type|version|voters)["']?:/.test(line.slice(0, 100));
      if (!isValidNative) foreign.take(line);
      if (!isValidNative && hasHeader) return false;
      isTraced = !isValidNative && isTraceLine(line);
      return !isTraced && native.messages + foreign.messages === 0;
    },
  };
  // After a header, a line with the paper's fields is a typing error. Only protobuf messages cannot be one.
  if (hasHeader && foreign.format !== "tinykv" && foreign.format !== "etcd") return new LogReader(file);
  if (native.messages === 0 && (isTraced || foreign.messages > 0 || foreign.format === "etcd-trace")) {
    return new ForeignReader(names);
  }
  if (isValidNative || looksNative || hasHeader) return new LogReader(file);
  throw noMessagesError(file, foreign.firstUnreadableLine);
}
