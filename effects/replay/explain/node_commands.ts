// Describes the commands in a recording of `startNode`, whose entries wrap each command with its time and its session.
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import { escapeControls } from "../../base/logging/writers.ts";
import type { Describer } from "./describe_entry.ts";
import type { KeyOptions } from "./key_writes.ts";
import { commandIn, describeKvData } from "./kv_data.ts";

/** The maximum number of characters shown of a JSON command. */
const MAX_SHOWN_CHARS = 200;

/** A user's function, which may throw or return anything. */
type OwnDescriber = (data: Bytes) => unknown;

/** Describes a command with `own`, or else as JSON or as one of RaftKV. It throws only if both calls of `own` do. */
export function nodeCommandWords(own?: OwnDescriber): KeyOptions {
  const describerOf = (show: (json: string) => string): Describer => (data) => {
    const command = commandIn(data);
    const said = own === undefined ? null : describeWith(own, command, data);
    if (said !== null) return said;
    const json = command === null ? null : jsonIn(command);
    // A few bytes, such as a number, can be both.
    return json !== null && /^[[{]/.test(json) ? show(json) : describeKvData(data) ?? (json && show(json));
  };
  return { describe: describerOf(abridge), fullText: describerOf((json) => json) };
}

/** Modules were first written for whole entries, so they get one if they make nothing of the command. */
function describeWith(own: OwnDescriber, command: Bytes | null, entry: Bytes): string | null {
  const first = command === null ? O.some(null) : O.tryCatch(() => own(command));
  if (O.isSome(first) && typeof first.value === "string") return first.value;
  const second = O.isSome(first) ? O.toNullable(O.tryCatch(() => own(entry))) : own(entry);
  return typeof second === "string" ? second : null;
}

/** The text on one line, if the bytes are JSON. */
function jsonIn(command: Bytes): string | null {
  return O.toNullable(O.tryCatch(() => {
    const text = new TextDecoder("utf-8", { fatal: true }).decode(command);
    JSON.parse(text);
    return escapeControls(text.trim().replaceAll(/[\t\n\r]+/g, " "));
  }));
}

function abridge(json: string): string {
  return json.length > MAX_SHOWN_CHARS ? `${json.slice(0, MAX_SHOWN_CHARS)}…` : json;
}
