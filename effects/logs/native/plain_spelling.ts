// Normalizes the spelling of a handwritten line: removes the quotes around ids, terms and indexes, reads a type such as
// `REQUEST_VOTE` as `RequestVote`, and expands states that are written as in the Raft paper.
//
// The logs of other implementations have these spellings too, so they must not decide which format a log has. That is
// why this is separate from `shorthand.ts`.
import { MESSAGE_TYPES } from "../../wire/message_table.ts";
import { isObject } from "../../json/struct.ts";

type Json = Readonly<Record<string, unknown>>;

/** The paper's names for the fields of a state. Figure 4 calls the role a server's state. */
export const STATE_FIELD_NAMES: ReadonlyMap<string, string> = new Map([
  ["currentTerm", "term"],
  ["votedFor", "vote"],
  ["commitIndex", "commit"],
  ["lastApplied", "applied"],
  ["leaderId", "lead"],
  ["state", "role"],
]);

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

/** In place of a state's field `own`: the node has just taken its role. JSON cannot express this value. */
export const NEW_IN_ROLE: unique symbol = Symbol("new in role");

/** Normalizes one parsed line. */
export function withPlainSpelling(line: Json): Json {
  const plain = respellFields(line, respellValue);
  if (Array.isArray(line.nodes)) plain.nodes = line.nodes.map(respellValue).map(expandState);
  if ("state" in line) plain.state = expandState(plain.state);
  return plain;
}

/** Normalizes a value on the top level of a line, where a message or a state may be nested once. */
function respellValue(value: unknown): unknown {
  if (!isObject(value)) return unquoteNumber(value);
  const plain = respellFields(value, unquoteNumber);
  if (Array.isArray(value.nodes)) plain.nodes = value.nodes.map(unquoteNumber).map(expandState);
  return plain;
}

/** Copies an object with its type normalized, and `respell` applied to the fields that may hold numbers. */
function respellFields(object: Json, respell: (value: unknown) => unknown): Record<string, unknown> {
  const plain = { ...object };
  for (const [name, value] of Object.entries(object)) {
    if (NUMBER_FIELDS.has(name) || name === "message" || name === "state") plain[name] = respell(value);
    else if (OBJECT_FIELDS.has(name) && isObject(value)) {
      plain[name] = { ...value, index: respell(value.index), term: respell(value.term) };
    }
  }
  if (typeof object.type === "string") {
    plain.type = TYPES_IN_LOWER_CASE.get(object.type.toLowerCase().replace(/[_-]/g, "")) ?? object.type;
  }
  return plain;
}

function unquoteNumber(value: unknown): unknown {
  return typeof value === "string" && /^\d{1,15}$/.test(value) ? Number(value) : value;
}

/** Gives the fields and the role of a state the names that the codec reads. */
function expandState(state: unknown): unknown {
  if (!isObject(state)) return state;
  const expanded = Object.fromEntries(
    Object.entries(state).map(([name, value]) => {
      const field = STATE_FIELD_NAMES.get(name);
      // If the state has both names, the codec reports the paper's.
      return field === undefined || field in state ? [name, value] : [field, value];
    }),
  );
  if (expanded.vote === -1) expanded.vote = null; // as many implementations write "no vote"
  if (typeof expanded.role === "string" && expanded.role !== "preCandidate") {
    expanded.role = expanded.role.toLowerCase();
  }
  if (expanded.role === "leader" || expanded.role === "candidate" || expanded.role === "preCandidate") {
    expanded.own ??= NEW_IN_ROLE;
  }
  return expanded;
}
