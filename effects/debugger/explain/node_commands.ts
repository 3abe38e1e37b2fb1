// Describes the commands in a recording of `startNode`, whose entries wrap each command with its time and its session.
import { inspect } from "node:util";
import type { Bytes } from "../../../core/entry.ts";
import { escapeControls } from "../../base/logging/writers.ts";
import { decodeValue } from "../../machine/values/decode.ts";
import { isTagged } from "../../machine/values/format.ts";
import type { KeyOptions } from "./key_matcher.ts";
import { commandIn, describeKvData } from "./kv_data.ts";
import { orNull } from "../../base/or_null.ts";

/** The maximum number of characters shown of a JSON command. */
const MAX_SHOWN_CHARS = 200;

const ONE_LINE = { breakLength: Infinity, compact: true, depth: 16, maxArrayLength: null, maxStringLength: null };

/** A user's function, which may throw or return anything. */
type CustomDescriber = (data: Bytes) => unknown;

/** Returns the describers for such a recording: a short one for output, and a full one for searches. */
export function nodeCommandWords(custom?: CustomDescriber): KeyOptions {
  return {
    describe: (data) => describeEntryData(data, custom, abridge),
    fullText: (data) => describeEntryData(data, custom, (json) => json),
  };
}

/** Tries the user's describer first, then JSON, and then RaftKV's commands. */
function describeEntryData(
  data: Bytes,
  custom: CustomDescriber | undefined,
  formatJson: (json: string) => string,
): string | null {
  const command = commandIn(data);
  if (command === null) return describeKvData(data);
  const description = custom?.(command);
  if (typeof description === "string") return description;

  const json = jsonIn(command);
  if (json === null) return describeKvData(data);
  // The few bytes of a JSON number or string can also decode as a RaftKV command, which is then the likelier meaning.
  const isArrayOrObject = /^[[{]/.test(json);
  return isArrayOrObject ? formatJson(json) : describeKvData(data) ?? formatJson(json);
}

/** The command as one line of text, if it is JSON or a tagged value such as a `Map`. Null otherwise. */
function jsonIn(command: Bytes): string | null {
  return orNull(() => {
    if (isTagged(command)) return escapeControls(inspect(decodeValue(command), ONE_LINE));
    const text = new TextDecoder("utf-8", { fatal: true }).decode(command);
    JSON.parse(text);
    return escapeControls(text.trim().replaceAll(/[\t\n\r]+/g, " "));
  });
}

function abridge(json: string): string {
  return json.length > MAX_SHOWN_CHARS ? `${json.slice(0, MAX_SHOWN_CHARS)}…` : json;
}
