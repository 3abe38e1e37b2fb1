// Describes the commands in a recording of `startNode`, whose entries wrap each command with its time and its session.
import { inspect } from "node:util";
import type { Bytes } from "../../../core/entry.ts";
import { escapeControls } from "../../base/logging/writers.ts";
import { decodeValue } from "../../machine/values/decode.ts";
import { isTagged } from "../../machine/values/format.ts";
import type { Describer } from "./describe_entry.ts";
import type { KeyOptions } from "./key_writes.ts";
import { commandIn, describeKvData } from "./kv_data.ts";
import { orNull } from "../../base/or_null.ts";

/** The maximum number of characters shown of a JSON command. */
const MAX_SHOWN_CHARS = 200;

const ONE_LINE = { breakLength: Infinity, compact: true, depth: 16, maxArrayLength: null, maxStringLength: null };

/** A user's function, which may throw or return anything. */
type OwnDescriber = (data: Bytes) => unknown;

/** Describes a command with `own`, or else as JSON or as one of RaftKV. */
export function nodeCommandWords(own?: OwnDescriber): KeyOptions {
  const describerOf = (show: (json: string) => string): Describer => (data) => {
    const command = commandIn(data);
    const said = command === null ? null : own?.(command);
    if (typeof said === "string") return said;
    const json = command === null ? null : jsonIn(command);
    // A few bytes, such as a number, can be both.
    return json !== null && /^[[{]/.test(json) ? show(json) : describeKvData(data) ?? (json && show(json));
  };
  return { describe: describerOf(abridge), fullText: describerOf((json) => json) };
}

/** The text on one line, if the bytes are JSON, or a value that JSON cannot hold. */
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
