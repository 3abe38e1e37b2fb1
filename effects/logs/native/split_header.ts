// Separates the fields of a native header that say how the log was written from those that describe its nodes.
//
// A person may type a remark with any name into a header. So such a field counts only in a header with `version`, which
// a program has written, and only with exactly the value that the program gives it.
import type { JsonObject } from "./json_objects.ts";
import { isShell, type Shell } from "../../json/shell_tags.ts";
import { REPEATED_HEADER_END } from "./log_line.ts";
import { isObject } from "../../json/struct.ts";

/** What a header says about how its log was written, and its other fields. */
interface SplitHeader {
  readonly fields: JsonObject["value"];
  /** Whether it only repeats the states of running nodes, so that a log can be read from here on. */
  readonly isRepeated: boolean;
  /** The host that has run the nodes, if it is one of raftfold's. */
  readonly shell: Shell | undefined;
  /** Whether the source of the log lacks steps. */
  readonly isPartial: boolean;
  /** Whether the log has lines for stops and other disruptions. */
  readonly logsDisruptions: boolean;
}

/** `text` is the line on which the header ends. */
export function splitHeader(header: JsonObject["value"], text: string): SplitHeader {
  const isFromProgram = "version" in header;
  const hasStates = Array.isArray(header.nodes) && header.nodes.some(isObject);
  const isRepeated = isFromProgram && hasStates && text.endsWith(REPEATED_HEADER_END);
  const shell = isFromProgram && isShell(header.host) ? header.host : undefined;
  const isPartial = isFromProgram && header.partial === true;
  const logsDisruptions = isFromProgram && header.events === "logged";

  const fields = { ...header };
  if (isRepeated) delete fields.repeated;
  if (shell !== undefined) delete fields.host;
  if (isPartial) delete fields.partial;
  if (logsDisruptions) delete fields.events;
  return { fields, isRepeated, shell, isPartial, logsDisruptions };
}
