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

/** The paper's names for the fields of a state. Figure 4 calls the role a server's state. */
export const STATE_FIELD_NAMES: ReadonlyMap<string, string> = new Map([
  ["currentTerm", "term"],
  ["votedFor", "vote"],
  ["commitIndex", "commit"],
  ["lastApplied", "applied"],
  ["leaderId", "lead"],
  ["state", "role"],
]);

const ENTRY_FIELDS: ReadonlySet<string> = new Set(["index", "term", "type", "size"]);
const ENTRY_TYPES: ReadonlySet<unknown> = new Set([undefined, "normal", "confChange", "confChangeV2", "empty"]);

const ID_FIELDS = ["node", "id", "from", "to", "leaderId", "candidateId", "peer", "transferee"];
const NUMBER_FIELDS = new Set([
  ...ID_FIELDS,
  ...["term", "index", "commit", "ticket", "count", "vote", "votedFor", "currentTerm", "commitIndex", "lastApplied"],
  ...["leaderCommit", "prevLogIndex", "prevLogTerm", "lastLogIndex", "lastLogTerm", "matchIndex"],
]);
/** The fields that hold further numbers. Entries are not among them, because their fields may belong to a command. */
const OBJECT_FIELDS = new Set(["prev", "last", "hint"]);

const PAPER_TYPES = ["AppendEntries", "AppendEntriesResponse", "AppendEntriesReply", "RequestVoteReply"];
const TYPES_IN_LOWER_CASE: ReadonlyMap<string, string> = new Map(
  [...MESSAGE_TYPES.names, ...PAPER_TYPES].map((type) => [type.toLowerCase(), type]),
);

const TYPES: ReadonlySet<string> = new Set(MESSAGE_TYPES.names);

/**
 * Removes the quotes around the ids, terms and indexes of a line, reads a type such as `REQUEST_VOTE` as `RequestVote`, and expands
 * states that are written as in the paper. The logs of other implementations have all of these too, so they must not
 * decide which format a log has.
 */
export function withPlainSpelling(line: Json, isNested = false): Json {
  const plain = { ...line };
  const respell = (value: unknown): unknown => {
    if (isObject(value) && !isNested) return withPlainSpelling(value, true);
    return typeof value === "string" && /^\d{1,15}$/.test(value) ? Number(value) : value;
  };
  for (const [name, value] of Object.entries(line)) {
    if (NUMBER_FIELDS.has(name) || name === "message" || name === "state") plain[name] = respell(value);
    else if (OBJECT_FIELDS.has(name) && isObject(value)) {
      plain[name] = { ...value, index: respell(value.index), term: respell(value.term) };
    }
  }
  if (Array.isArray(line.nodes)) plain.nodes = line.nodes.map(respell).map(expandState);
  if (!isNested && "state" in line) plain.state = expandState(plain.state);
  if (typeof line.type === "string") {
    plain.type = TYPES_IN_LOWER_CASE.get(line.type.toLowerCase().replace(/[_-]/g, "")) ?? line.type;
  }
  return plain;
}

function expandState(state: unknown): unknown {
  if (!isObject(state)) return state;
  const expanded = Object.fromEntries(
    Object.entries(state).map(([name, value]) => {
      const field = STATE_FIELD_NAMES.get(name);
      // If the state has both names, the codec reports the paper's.
      return field === undefined || field in state ? [name, value] : [field, value];
    }),
  );
  if (expanded.vote === -1) expanded.vote = null;
  if (typeof expanded.role === "string" && expanded.role !== "preCandidate") {
    expanded.role = expanded.role.toLowerCase();
  }
  if (expanded.role === "leader" || expanded.role === "candidate" || expanded.role === "preCandidate") {
    expanded.own ??= NEW_IN_ROLE;
  }
  return expanded;
}

/** In place of a state's field `own`: the node has just taken its role. JSON cannot express this value. */
export const NEW_IN_ROLE: unique symbol = Symbol("new in role");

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
  return data === undefined || (isObject(data) && isEncodedBytes(data))
    ? entry
    : { ...position, data: commandText(data) };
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
