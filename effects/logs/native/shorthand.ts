// Rewrites what people write by hand into the form that the message codec reads: the message and field names of the
// Raft paper's Figure 2, and any JSON value as a command.
import { MESSAGE_TYPES } from "../../wire/message_table.ts";
import { isObject } from "../../json/struct.ts";

type Json = Readonly<Record<string, unknown>>;

const FIELD_NAMES: ReadonlyMap<string, string> = new Map([
  ["leaderId", "from"],
  ["candidateId", "from"],
  ["leaderCommit", "commit"],
  ["voteGranted", "granted"],
  ["matchIndex", "index"],
]);

/** The paper's fields that are one half of a log position. */
const POSITION_FIELDS: ReadonlyMap<string, readonly [field: string, part: string]> = new Map([
  ["prevLogIndex", ["prev", "index"]],
  ["prevLogTerm", ["prev", "term"]],
  ["lastLogIndex", ["last", "index"]],
  ["lastLogTerm", ["last", "term"]],
]);

const ENTRY_FIELDS: ReadonlySet<string> = new Set(["index", "term", "type", "size"]);
const ENTRY_TYPES: ReadonlySet<unknown> = new Set([undefined, "normal", "confChange", "confChangeV2", "empty"]);

const TYPES: ReadonlySet<string> = new Set(MESSAGE_TYPES.names);

/** What the paper calls the field at `path` of a message, such as `prevLogIndex` for `prev.index`. */
export function paperNameOf(path: string): string | undefined {
  for (const [name, parts] of POSITION_FIELDS) if (parts.join(".") === path) return name;
  // The paper's other names depend on the type of the message.
  return ["leaderCommit", "voteGranted"].find((name) => FIELD_NAMES.get(name) === path);
}

/** Whether an unknown field can be ignored. One that may be a field of Raft under another name would change the meaning. */
export function isRemark(name: string): boolean {
  return !/term|index|idx|comm?it|^ent|prev|last|rej|succ|accept|^ok$|grant|vote|hint|rand|^opt/i.test(name);
}

/** Expands the shorthand in a message. Anything else is left for the codec to accept or reject. */
export function expandShorthand(message: unknown): unknown {
  if (!isObject(message) || typeof message.type !== "string") return message;
  const type = message.type
    .replace(/^AppendEntries/, "Append")
    .replace(/(?:Reply|Result)$/, "Response")
    .replace(/(?:Args|Request|RPC)$/, "");
  if (!TYPES.has(type)) return message; // the error must quote the type as it was written
  const expanded: Record<string, unknown> = {};
  for (const [name, value] of Object.entries(message)) {
    if (name === "__proto__") return message; // assigning it would hide it from the codec
    expandField(expanded, type, name, value);
  }
  expanded.type = type;
  return expanded;
}

/** Adds one field of a message of this `type` to `expanded`, under the name and in the form that the codec reads. */
function expandField(expanded: Record<string, unknown>, type: string, name: string, value: unknown): void {
  const position = POSITION_FIELDS.get(name);
  if (position !== undefined) {
    const [field, part] = position;
    expanded[field] = { index: 0, term: 0, ...Object(expanded[field]), [part]: value };
  } else if (name === "success" && type === "AppendResponse" && typeof value === "boolean") {
    // A response accepts unless it has a hint.
    if (value) return;
    expanded.hint ??= { index: 0, term: 0 };
    expanded.index ??= 0;
  } else if (name === "command" && type === "Propose") {
    expanded.entries = [commandText(value)];
  } else if (name === "entries" && Array.isArray(value)) {
    expanded.entries = value.map(expandEntry);
  } else {
    expanded[FIELD_NAMES.get(name) ?? name] = value;
  }
}

/** Expands an entry that is, or contains, a command other than a string. */
export function expandEntry(entry: unknown): unknown {
  if (!isObject(entry) || !ENTRY_TYPES.has(entry.type)) return commandText(entry);
  if ("change" in entry || typeof entry.data === "string") return entry;
  const { command, data, ...position } = entry;
  const hasOwnFields = Object.keys(position).some((name) => !ENTRY_FIELDS.has(name));
  // With a term it is meant as an entry, and the codec reports the misspelled field.
  if (hasOwnFields) return "term" in entry ? entry : commandText(entry);
  if (command !== undefined) return { ...position, data: commandText(command) };
  const isReadable = data === undefined || (isObject(data) && isEncodedBytes(data));
  return isReadable ? entry : { ...position, data: commandText(data) };
}

/** Whether an object is one of the forms in which JSON holds bytes, such as a serialized `Buffer` or `Uint8Array`. */
function isEncodedBytes(data: Json): boolean {
  return "base64" in data || "length" in data || data.type === "Buffer" ||
    Object.keys(data).every((key) => /^\d+$/.test(key));
}

function commandText(command: unknown): unknown {
  try {
    return typeof command === "string" || command === null ? command : JSON.stringify(command);
  } catch {
    return null; // nested too deeply; the codec rejects null
  }
}
