// Reads single fields of a logged protobuf message, for `raftpb.ts`.
//
// Most printers omit a field whose value is zero, so a missing field usually means 0. If the line may instead be
// damaged, or use an unknown name for the field, these functions throw `MALFORMED`: a wrong guess could blame a correct
// node.
import { type Bytes, type Entry, entryAt, NO_BYTES, NO_ENTRIES, proposal } from "../../../../core/entry.ts";
import type { MessageType } from "../../../../core/message.ts";
import { isInstance } from "../../../base/realm.ts";
import { type Fields, type FieldValue, integerField, MALFORMED, textField } from "./fields.ts";

/** The fields of messages and entries in any dialect, and the numbers that loggers add beside them. */
const KNOWN_FIELDS =
  /^(?:(?:msg|entry)?type|to|from|(?:log|commit)?term|index|entries|commit|snapshot|metadata|data|reject(?:hint)?|context|vote|responses|requestsnapshot|\w*priority|synclog|xxx\w+|node|at|ts|time\w*|\w*id)$/;

/** A message with this many fields, some of them zero, comes from a printer that omits none. */
const MIN_FULL_FIELDS = 9;

/** Reads an integer field of a message. Throws if the line may have lost it. */
export function numberField(type: MessageType, fields: Fields, name: string): number {
  // A printer may write null for a field that is not set. That means 0 only for the commit index and an empty log.
  const isNull = (field: string): boolean => fields.get(field)?.length === 0;
  if (isNull(name) && name !== "commit") {
    const isEmptyLog = isNull("index") && isNull("logterm") && type !== "AppendResponse";
    if (name === "term" || !isEmptyLog) throw MALFORMED;
  }
  return integerField(requireReadable(fields, name), name);
}

export function isRejection(type: MessageType, fields: Fields): boolean {
  if (type === "AppendResponse" || type.endsWith("VoteResponse")) requireReadable(fields, "reject");
  const reject = textField(fields, "reject") ?? "false";
  if (reject !== "true" && reject !== "false") throw MALFORMED;
  return reject === "true";
}

/**
 * Returns `fields`, unless the field `name` is missing and that may not mean zero: the printer omits no zeros, or an
 * unknown field could be this one under another name.
 */
export function requireReadable(fields: Fields, name: string): Fields {
  if (fields.has(name)) return fields;
  for (const [otherName, [value]] of fields) {
    // Some printers omit an empty list but not a zero.
    const isZero = name === "entries" ? value === undefined : value === "0" || value === "false";
    if (fields.size >= MIN_FULL_FIELDS && isZero) throw MALFORMED;
    if (!KNOWN_FIELDS.test(otherName) && couldBeValueOf(name, value)) throw MALFORMED;
  }
  return fields;
}

/** Whether the field `name` could have this value, and would then not be zero. */
function couldBeValueOf(name: string, value: FieldValue | undefined): boolean {
  switch (name) {
    case "data":
      return true;
    case "entries":
      return value instanceof Map;
    case "reject":
      return String(value) === "true";
    default:
      return /^[1-9]\d*$/.test(String(value));
  }
}

/** A field of a rejection. One that is not a safe integer reads as 0. */
export function hintField(fields: Fields, name: string): number {
  return /^\d{1,15}$/.test(textField(fields, name) ?? "") ? integerField(fields, name) : 0;
}

export function entriesOf(fields: Fields): readonly Entry[] {
  const entries = fields.get("entries") ?? [];
  if (entries.length === 0) return NO_ENTRIES;
  return entries.map((entry) => {
    if (!(entry instanceof Map)) throw MALFORMED;
    const type = textField(entry, "entrytype") ?? textField(entry, "type") ?? "";
    const content = proposal(
      bytesOf(requireReadable(entry, "data").get("data") ?? []),
      /^[12]$|ConfChange/.test(type) ? "confChange" : "normal",
    );
    return entryAt(content, integerField(entry, "index"), integerField(entry, "term"));
  });
}

/** `%+v` prints bytes as a list of numbers. */
function bytesOf(values: readonly FieldValue[]): Bytes {
  const [first = NO_BYTES] = values;
  return isInstance(first, Uint8Array) ? first : new Uint8Array(values.map(Number));
}
