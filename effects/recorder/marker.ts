// Writes and reads the marker at the start of a numbered line: `{"raftfold":"ID:NUMBER:CHECKSUM",`. It names the
// recorder, numbers the line, and has a CRC-32 of the whole line. With it, `replay` can find the lines inside any
// logger's output, and knows which are missing or damaged. docs/maintainers/layouts.md defines the format.
import { parseJson } from "../base/parse_json.ts";
import { isShell } from "../json/shell_tags.ts";
import { isObject } from "../json/struct.ts";
import { tableChecksum } from "../wire/checksum.ts";
import { orNull } from "../base/or_null.ts";

export interface LineId {
  /** The id of the recorder. */
  readonly id: string;
  /** From 1. */
  readonly number: number;
}

/** A line whose checksum is right. */
export interface NumberedLine extends LineId {
  readonly checksum: number;
  /** The line without its marker. */
  readonly text: string;
}

const MARKER_START = '{"raftfold":"';

const ID = String.raw`[\w.-]{1,64}`;
const ID_AND_NUMBER = String.raw`(${ID}):([1-9]\d{0,14}):`;

export const RECORDER_ID: RegExp = new RegExp(`^${ID}$`);

/** A marker as it was written. */
export const EXACT_MARKER: RegExp = new RegExp(String.raw`^\{"raftfold":"${ID_AND_NUMBER}([\da-f]{8})",`);

/** A double quote, as it looks after any number of rounds of escaping by JSON, CSV or XML. */
const QUOTE = String.raw`(?:\\{0,15}(?:"(?:\\{0,7}")?|&quot;|&#34;|&#x22;)|\\{1,8}u0022)`;

/** A marker anywhere in a text. It may be reformatted or escaped. */
export const ANY_MARKER: RegExp = new RegExp(`raftfold${QUOTE} ?: ?${QUOTE}${ID_AND_NUMBER}[\\da-f]{8}(?!\\w)`);

/** Every line of `recordLog` has one of these fields. */
const OWN_FIELD = new RegExp(`${QUOTE}(?:nodes?|version)${QUOTE}`);

const CHECKSUM_CHARS = 8;
const ZERO = 0x30;

/**
 * The characters to escape: all non-ASCII ones, and the last letter of `raftfold`, so that no command looks like a
 * marker or a statement, even in a fragment of its line.
 */
const ESCAPED = /[\x7f-\uffff]|(?<=raftfol)d/g;

/** A collector may split a longer line, and journald strips the spaces at the end of each part. */
const MAX_CHARS_WITH_SPACES = 16_000;

/** Adds the marker to `json`, which must be an object as `JSON.stringify` writes it. */
export function withMarker({ id, number }: LineId, json: string): string {
  const head = `${MARKER_START}${id}:${number}:`;
  const rest = `",${escaped(json).slice(1)}`;
  const checksum = checksumOf(head + "0".repeat(CHECKSUM_CHARS) + rest, head.length);
  return head + checksum.toString(16).padStart(CHECKSUM_CHARS, "0") + rest;
}

function escaped(json: string): string {
  const ascii = json.replace(ESCAPED, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`);
  return ascii.length > MAX_CHARS_WITH_SPACES ? ascii.replaceAll(" ", "\\u0020") : ascii;
}

/** Returns null unless `line` is exactly as it was written. */
export function readExact(line: string): NumberedLine | null {
  const match = EXACT_MARKER.exec(line);
  if (match === null) return null;
  const [marker, id, number, digits] = match;
  const checksum = parseInt(digits, 16);
  const digitsAt = marker.length - '",'.length - CHECKSUM_CHARS;
  if (checksum !== checksumOf(line, digitsAt)) return null;
  return { id, number: Number(number), checksum, text: `{${line.slice(marker.length)}` };
}

/** Also reads an object that was parsed and printed again, as by `jq`, or to which a logger has added fields. */
export function readReformatted(object: string): NumberedLine | null {
  const exact = readExact(object);
  if (exact !== null) return exact;
  const value = orNull((): unknown => parseJson(object));
  if (!isObject(value) || typeof value.raftfold !== "string") return null;

  // Rebuilds the line from the recorder's own fields, in their original order.
  const { at, disk, malformed, message, node, nodes, options, raftfold, repeated, state, version } = value;
  // A logger may have added the name of its machine as `host`.
  const host = isShell(value.host) ? value.host : undefined;
  const own = nodes === undefined
    ? { node, at, message, state, malformed }
    : { version, nodes, options, host, repeated, disk };
  // A value can be nested too deeply to be printed.
  const json = orNull(() => JSON.stringify(own));
  return json === null ? null : readExact(`${MARKER_START}${raftfold}",${escaped(json).slice(1)}`);
}

/** What the first marker in a damaged line claims. */
export function claimedIdOf(text: string): LineId | null {
  const [, id, number] = ANY_MARKER.exec(text) ?? [];
  return id === undefined ? null : { id, number: Number(number) };
}

/** Whether a line with a wrong checksum still looks like a recorder's. */
export function resemblesNumberedLine(text: string): boolean {
  return OWN_FIELD.test(text);
}

const UTF_8 = new TextEncoder();

/** Allocating the bytes of each line would cost more than its checksum. */
const SHARED_BYTES = new Uint8Array(1 << 14);

/** The CRC-32 of a line, with zeros in place of the digits that begin at `digitsAt`. */
function checksumOf(line: string, digitsAt: number): number {
  // A UTF-16 code unit takes at most three bytes.
  const isShort = 3 * line.length <= SHARED_BYTES.length;
  const bytes = isShort ? SHARED_BYTES : UTF_8.encode(line);
  const length = isShort ? UTF_8.encodeInto(line, bytes).written : bytes.length;
  for (let i = 0; i < CHECKSUM_CHARS; i++) bytes[digitsAt + i] = ZERO;
  return tableChecksum(bytes, 0, length);
}
