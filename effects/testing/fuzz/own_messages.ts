// Finds raftfold's own messages in whatever a node under test sends: plain, encoded as JSON, batched or in an envelope.
//
// A user may fuzz a host of raftfold's reducer, and such a run is checked more precisely. The host chooses its own wire format,
// so the messages are searched for in the value. If a part of the value may hide a message, it is reported as "opaque".
import * as E from "fp-ts/lib/Either.js";
import { parseJson } from "../../base/parse_json.ts";
import { NO_MEMBERS } from "../../../core/configuration.ts";
import type { PeerMessage } from "../../../core/message.ts";
import { Message } from "../../recorder/mod.ts";
import { isObject } from "../../json/struct.ts";
import { fieldsOf, flagsOf, isPeerType, MESSAGE_TYPES } from "../../wire/message_table.ts";

/** A message, or a value that may hold one in an unknown encoding. */
export type Part = { readonly message: PeerMessage } | { readonly opaque: unknown };

interface Route {
  readonly from: number;
  readonly to: number;
}

/** The fields that each type must have, and all those that it may have. */
const FIELDS: ReadonlyMap<unknown, { readonly required: readonly string[]; readonly all: readonly string[] }> = new Map(
  MESSAGE_TYPES.names.filter(isPeerType).map((type) => {
    const required = ["type", "term", ...Object.keys(fieldsOf(type))];
    return [type, { required, all: [...required, "from", "to", ...flagsOf(type).flat()] }];
  }),
);

/** A name, a command or a UUID. Any other string may be an encoded message. */
const PLAIN_TEXT = /^[ -~]{0,40}$/;
/** A list with this many numbers may be the bytes or the fields of a message. */
const MIN_ENCODED_NUMBERS = 4;

/** `route` supplies the sender and the receiver if a message leaves them to its envelope. */
export function partsIn(value: unknown, route: Route): readonly Part[] {
  if (typeof value === "string") return partsInText(value, route);
  if (typeof value !== "object" || value === null) return [];
  const message = isObject(value) ? decode(value, route) : null;
  if (message !== null) return [{ message }];
  const parts = Object.values(value).flatMap((field) => partsIn(field, route));
  if (parts.some((part) => "message" in part)) {
    // A string beside a message belongs to the envelope, as a checksum does. In a batch, it is a message of its own.
    return parts.filter((part) => Array.isArray(value) || "message" in part || typeof part.opaque !== "string");
  }
  return mayBeMessage(value) || parts.length > 0 ? [{ opaque: value }] : [];
}

function partsInText(text: string, route: Route): readonly Part[] {
  const values = jsonValuesIn(text);
  if (values !== null) return values.flatMap((item) => partsIn(item, route));
  return PLAIN_TEXT.test(text) ? [] : [{ opaque: text }];
}

function mayBeMessage(value: object): boolean {
  if (Array.isArray(value)) return value.filter((item) => typeof item === "number").length >= MIN_ENCODED_NUMBERS;
  return Object.keys(value).some((name) => /term/i.test(name));
}

/** Whether only the reducer has a message of this shape. Any Raft may have a vote with `granted`, for example. */
export function isDistinctive(part: Part): boolean {
  return "message" in part && ("transfer" in part.message || "read" in part.message);
}

/** The JSON of a part. An opaque value is wrapped, so that no reader takes it for a message with omitted fields. */
export function jsonOfPart(part: Part): string {
  return JSON.stringify("message" in part ? Message.encode(part.message) : { unknown: part.opaque });
}

function decode(value: Readonly<Record<string, unknown>>, route: object): PeerMessage | null {
  const fields = FIELDS.get(value.type);
  if (fields === undefined || !fields.required.every((name) => name in value)) return null;
  const known = Object.entries({ ...route, ...value, ...plainSnapshot(value.snapshot) }).filter(([name]) =>
    fields.all.includes(name)
  );
  const decoded = Message.decode(Object.fromEntries(known));
  return E.isRight(decoded) && "to" in decoded.right ? decoded.right : null;
}

/** A snapshot that is sent without the codec may have a node's `configuration`, which also has derived fields. */
function plainSnapshot(snapshot: unknown): object {
  if (!isObject(snapshot) || !isObject(snapshot.configuration)) return {};
  const { data, index, term } = snapshot;
  const ids = Object.entries(snapshot.configuration).filter(([name]) => name in NO_MEMBERS);
  return { snapshot: { index, term, data, configuration: Object.fromEntries(ids) } };
}

/** Reads JSON, or JSON Lines. */
function jsonValuesIn(text: string): readonly unknown[] | null {
  if (!/^\s*[[{]/.test(text)) return null;
  const parse = (texts: readonly string[]): readonly unknown[] | null =>
    E.toUnion(E.tryCatch(() => texts.map((item) => parseJson(item)), () => null));
  return parse([text]) ?? parse(text.trim().split("\n"));
}
