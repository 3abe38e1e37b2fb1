// Detects whether a message log is in this library's format or in another implementation's.
import { BadInput } from "../../runtime/input/bad_input.ts";
import { ForeignReader } from "./foreign/foreign_reader.ts";
import { RecordingError } from "../recording/record.ts";
import { SUPPORTED_FORMATS } from "./formats.ts";
import { GAPS } from "./gaps.ts";
import { statementOf } from "./statements.ts";
import { isTraceLine } from "./test_output.ts";
import { isUnreadable, type NodeNames } from "./log_event.ts";
import { LogReader } from "./native/log_reader.ts";

/** One pass over the lines of a file, which avoids holding its text in memory. */
export interface Pass {
  /** Whether invalid UTF-8 is an error. Other programs' logs may contain any bytes. */
  readonly isStrict: boolean;
  /** Returns false to end the pass early. */
  readonly take: (line: string) => boolean;
}

/** The error for a file without messages. */
export class NoMessages extends BadInput {
  constructor(message: string, readonly hasDamagedMessage: boolean) {
    super(message);
  }
}

export function noMessagesError(file: string, unreadableLine = 0, hasDamagedMessage = false): BadInput {
  const near = unreadableLine === 0
    ? ""
    : ` Line ${unreadableLine} looks like one, but its nodes or fields are not recognized. A message must name its sender and its receiver.`;
  return new NoMessages(`${file}: no Raft messages found.${near} ${SUPPORTED_FORMATS}.`, hasDamagedMessage);
}

/** The native format also accepts the paper's names. */
const PAPER_FIELD = /"(?:candidateId|leaderId)"/;

/** A message whose type is written as in the native format. */
const NATIVE_MESSAGE =
  /^[\s[]*\{.{0,200}"type": ?"(?:RequestVote|Append|Heartbeat|InstallSnapshot|Campaign|Tick|Propose)/;

/** A header and a message that are meant to be native, with any quotes, or pasted as a Markdown quote or list. */
const LOOSE_HEADER = /^[\s[>*\d.)-]{0,20}\{\s?["'“]?nodes["'”]?\s?:/i;
const LOOSE_MESSAGE =
  /\btype["'”]?\s?:\s?["'“]?(?:RequestVote|Append|Heartbeat|InstallSnapshot|Campaign|Tick|Propose)/i;

/**
 * The first message decides the format. A log that is meant to be native stays native even if it is invalid, because the
 * other readers would skip the lines that they do not know and report a clean run.
 */
export function* chooseReader(file: string, names: NodeNames): Generator<Pass, LogReader | ForeignReader> {
  // What people may type in a native log, such as an extra field, is also usual in the log of another implementation.
  const [native, foreign] = [new LogReader(file, { isStrict: true }), new ForeignReader()];
  let [isValidNative, looksNative, hasHeader, isNative, hasFinding] = [true, false, false, false, false];
  let [number, unreadableLine, hasNodes, hasLooseHeader] = [0, 0, false, false];
  let [isBlank, hasDamagedMessage, mayBeForeign] = [true, false, false];
  let hasMarker = false;
  yield {
    isStrict: false,
    take: (text) => {
      number++;
      const stated = statementOf(text, Number)?.happened ?? null;
      hasFinding ||= stated !== null && "applied" in stated;
      const line = stated === null ? text : "";
      isBlank &&= line.trim() === "";
      const events = foreign.take(line);
      const damaged = events.filter(isUnreadable);
      const isDamaged = damaged.length > 0;
      // Any other line that mentions an RPC may be debug output.
      hasDamagedMessage ||= damaged.some(({ resembles }) => resembles?.length !== 0);
      // Without a header, the paper's RPCs are another implementation's, unless the whole log is valid as a native one.
      mayBeForeign ||= !hasHeader && !hasLooseHeader && foreign.messages > 0 && PAPER_FIELD.test(line);
      try {
        if (isValidNative && native.take(line).length > 0) hasHeader = true;
      } catch (error) {
        if (!(error instanceof RecordingError)) throw error;
        isValidNative = false;
      }
      looksNative ||= /^[\s[]*\{?\W?(?:nodes?|type|version|voters)["']?:/.test(line.slice(0, 100));
      if (isValidNative) return native.messages === 0 || mayBeForeign;
      if (mayBeForeign && hasHeader) return false;
      if (isDamaged) unreadableLine ||= number;
      hasMarker ||= !hasHeader && line.startsWith("raftfold: test");
      hasNodes ||= /^[\s[{]*"nodes": ?\[/.test(line);
      // After a header, a line with the paper's fields is a typing error. Only protobuf messages cannot be one.
      const isProtobuf = foreign.messages > 0 && (foreign.format === "tinykv" || foreign.format === "etcd");
      // A vote request with neither a candidate nor a last entry relies on the defaults of the native format.
      const usesDefault = !/candidate|"cid"/i.test(line) &&
        events.some(({ happened }) => "rpc" in happened && happened.rpc.gap === GAPS.noLastEntry);
      isNative = hasHeader ? !isProtobuf : (hasNodes || isDamaged || usesDefault) && NATIVE_MESSAGE.test(line);
      hasLooseHeader ||= LOOSE_HEADER.test(line);
      isNative ||= hasLooseHeader && foreign.messages === 0 && LOOSE_MESSAGE.test(line);
      isNative &&= !hasMarker;
      hasFinding ||= isTraceLine(line) || /^--- FAIL: |"Action":"fail"|^panic: /.test(line);
      return !hasHeader && !isNative && foreign.messages === 0 && !isTraceLine(line);
    },
  };
  if ((isValidNative && !isBlank) || isNative) return new LogReader(file);
  // A test that fails before its first message still has something to report.
  if (hasFinding || foreign.messages > 0 || foreign.format === "etcd-trace") return new ForeignReader(names);
  if (looksNative && !hasMarker) return new LogReader(file);
  throw noMessagesError(file, unreadableLine, hasDamagedMessage);
}
