// The grammar of the lines with which a program states what its messages do not show.
//
//   line      = PREFIX statement FIELD…  |  a logger's record with such a line as a string
//   statement = "raftfold: voters" list  |  "raftfold: applied" NODE INDEX TEXT
//   list      = NODE…, separated by spaces or commas, bare or as one printed collection
//
// Anything else after the keyword is refused, because a guess could blame a correct node.
import type { NodeId } from "../../../core/entry.ts";
import { cached } from "../../base/collections/cached.ts";
import { detached, type Happened, type LogEvent } from "./log_event.ts";

export const STATEMENT_FORMS = "`raftfold: voters NODE NODE…` or `raftfold: applied NODE INDEX TEXT`";

const KEYWORD = /raftfold\s{0,9}:\s{0,9}(voters|applied)\b(?:\s?[:=](?=[\s[]))?/i;
const MISSPELLED = /\braftfold(?:\]?\s(?:voters|applied)|:\s?(?:voter|votes|apply|applies|applying))\b/i;
const MAX_PREFIX_CHARS = 4_000;
/** A container's record may wrap a logger's. */
const MAX_WRAPPERS = 2;

/** A string, with its closing quote if it has one. An apostrophe within a word opens none. */
const STRING = /("|`|(?<!\w\w|\d)')((?:(?!\1)[^\\]|\\.){0,99999})(\1)?/gs;
const MESSAGE_KEY = /\b(?:msg|message)"?[:=] ?$/;
const ANY_KEY = /(?:["']: ?|\w=)$/;
/** A string after these words is a client's data. */
const PAYLOAD = /\b(?:entries|command|data)\W{0,2}[:=]/i;
/** A failure report may quote the code that prints a statement. */
const SOURCE_CODE = /[(,<] ?[f$]?$/;
/** Threads that print at the same time can lose a line break. */
const NEXT_LINE = /raftfold: (?:voters|applied) |"request": ?\{"/;

const APPLIED = /^(\S{1,255})\s+(\d{1,15})(?:\s+(.*))?$/s;
const MAX_VOTERS_CHARS = 10_000;
const COLLECTION = /^(?:Set\(\d+\) |(?:frozen|hash)?set|dict_keys|list|vector|\[\][\w.]+|#)?[[({](.*)[\])}]$/is;
/** Brackets belong to a name only as in `[::1]:80` or `Node(1)`. */
const NAME = /^(?:[^[\](){}]*\[[\w:.%]+\](?=:))?[^[\](){}]*[^[\](){}:](?:[[({][^[\](){}]+[\])}])?$/;
/** In `applied node 1 7 …` or `applied index 7 …`, the first word is a label, unless a node has that name. */
const LABELLED = /^(?:(?:node|server|peer):?\s+\d+\s+(?:\d+\s|index\b|at\b)|(?:index|entry|at|by|on):?\s)/i;
const PROSE = /^(?:and|are|is|now|of|for|in|nodes?|peers|ids|initial|\P{Alphabetic}(?<!\d)\W*)$/iu;

/** What loggers append: `key=value`, `, key: value`, a flat JSON object, or a remark in brackets. */
const LAST_FIELD =
  /(?:\s([\w.@-]+)=(?:"(?:[^"\\]|\\.)*"|[^\s"]*)|, ([\w.-]+): [^\s,{}]+|\s(\{ ?"?\w+"?:)[^{}]*\}|\s([[(][^[\]()]+[\])]))$/;
/** The usual keys of loggers. The last is the shape of a source position, such as `(raft.py:12)`. */
const LOGGER_KEY = /^\W*(?:node|server|peer|thread|pid|host|time|ts\b|level|logger|caller|module|_\._:_)/i;
const MAX_FIELD_CHARS = 300;
const MAX_FIELDS = 16;

/** Every node applies the same text. */
const sharedText = cached(detached);

export interface Statement {
  /** The text before it, which may be the title of a test. */
  readonly prefix: string;
  /** Null if the statement is refused. */
  readonly happened: Happened | null;
  /** The keys of the fields after a list of voters. The statement holds only if a logger added them. */
  readonly fields?: readonly string[];
  /** The list of voters as printed, with those fields. */
  readonly list?: string;
  /** Whether the first word looks like a label. The statement holds only if a node has that name. */
  readonly mayBeLabelled?: boolean;
  /** Whether the line of a refused statement may also hold a message. */
  readonly mayHoldMessage?: boolean;
}

/** Returns null if the line is not meant as a statement. */
export function statementOf(line: string, idOf: (name: string) => NodeId, depth = 0): Statement | null {
  if (!/raftfold/i.test(line)) return null;
  const found = KEYWORD.exec(line) ?? MISSPELLED.exec(line);
  if (found === null || found.index > MAX_PREFIX_CHARS) return null;
  const prefix = line.slice(0, found.index);
  const refused = { prefix, happened: null, mayHoldMessage: true };
  const string = stringAround(line, found.index);
  if (string !== null) {
    const before = line.slice(0, string.start);
    const isWrapped = MESSAGE_KEY.test(before) || (ANY_KEY.test(before) && !PAYLOAD.test(before));
    if (!isWrapped) return PAYLOAD.test(before) || SOURCE_CODE.test(before) ? null : refused;
    return depth < MAX_WRAPPERS && string.isClosed ? statementOf(unescaped(string.text), idOf, depth + 1) : refused;
  }
  const rest = line.slice(found.index + found[0].length).replaceAll("\u00a0", " ").trim();
  const followsMessage = /["']term["']:.*\}$/i.test(prefix);
  if (found[1] === undefined || followsMessage || NEXT_LINE.test(rest)) return refused;
  return { prefix, ...found[1].toLowerCase() === "voters" ? votersOf(rest, idOf) : appliedOf(rest, idOf) };
}

function stringAround(line: string, at: number): { start: number; text: string; isClosed: boolean } | null {
  for (const { 0: whole, 2: text, 3: end, index: start } of line.matchAll(STRING)) {
    if (start > at) break;
    if (start + whole.length > at) return { start, text, isClosed: end !== undefined };
  }
  return null;
}

function unescaped(text: string): string {
  try {
    return JSON.parse(`"${text}"`);
  } catch {
    return text; // Escapes that JSON lacks are the same on every node.
  }
}

function appliedOf(rest: string, idOf: (name: string) => NodeId): Omit<Statement, "prefix"> {
  const [, name, index, text = ""] = APPLIED.exec(rest) ?? [];
  if (name === undefined) return { happened: null };
  const node = idOf(name.replace(/^["'](.+)["']$/, "$1"));
  return {
    happened: { kind: "applied", applied: { node, index: Number(index), text: sharedText(text) } },
    mayBeLabelled: LABELLED.test(rest),
  };
}

/** `isNode` recognizes the names that look like a field, such as `YQ==`. */
export function votersOf(
  rest: string,
  idOf: (name: string) => NodeId,
  isNode: (word: string) => boolean = () => false,
): Omit<Statement, "prefix"> {
  if (rest.length > MAX_VOTERS_CHARS) return { happened: null };
  // In `id=1 id=2`, both words are names.
  const { keys, text } = withoutFields(rest, ({ field, key }) => !rest.startsWith(`${key}=`) && !isNode(field.trim()));
  const unwrapped = (list: string): string => COLLECTION.exec(list)?.[1] ?? list;
  const names = unwrapped(unwrapped(text)).match(/[^\s,"'\\]+/g);
  if (names === null || !names.every((name) => NAME.test(name))) return { happened: null };
  return {
    happened: { kind: "voters", voters: [...new Set(names.map(idOf))].sort((a, b) => a - b) },
    fields: keys,
    list: rest,
  };
}

interface TrailingField {
  readonly key: string;
  /** As printed, with its separator. */
  readonly field: string;
  readonly before: string;
}

/** Yields what look like fields at the end of a line, the last one first. */
export function* trailingFields(line: string): Generator<TrailingField> {
  const keys = new Set<string>();
  let before = line.trimEnd();
  while (keys.size < MAX_FIELDS) {
    const found = LAST_FIELD.exec(before.slice(-MAX_FIELD_CHARS));
    if (found === null) return;
    let key = found[1] ?? found[2] ?? found[3] ?? found[4].replace(/\w+/g, "_");
    // A repeated key counts as another one, because only the last field of `add node=4 node=1` is the logger's.
    while (keys.has(key)) key += "'";
    keys.add(key);
    before = before.slice(0, -found[0].length).trimEnd();
    yield { key, field: found[0], before };
  }
}

/** Removes the fields at the end of a line, for as long as `isField` accepts them. */
export function withoutFields(
  line: string,
  isField: (candidate: TrailingField) => boolean,
): { readonly text: string; readonly keys: readonly string[] } {
  const keys: string[] = [];
  let text = line.trimEnd();
  for (const candidate of trailingFields(line)) {
    if (!isField(candidate)) break;
    keys.push(candidate.key);
    text = candidate.before;
  }
  return { text, keys };
}

/** The keys of a logger's fields at the end of a line, or at the end of the line that a container's record wraps. */
export function fieldsOf(line: string, hasMessage: boolean): readonly string[] {
  const wrapped = /^\{.*?"(?:log|message)": ?"((?:[^"\\]|\\.){0,99999})"/i.exec(line)?.[1];
  // A message may itself look like fields. Any other line may end with a command, such as `x=1`.
  const isField = ({ before, key }: TrailingField): boolean => hasMessage ? /term/i.test(before) : LOGGER_KEY.test(key);
  return withoutFields(wrapped === undefined ? line : unescaped(wrapped), isField).keys;
}

/** A voter may be down for the whole run, and have any name. Only prose, or a word among numbers, is a stray word. */
export function mayBeVoter(name: string, known: readonly string[]): boolean {
  const isNumber = (text: string): boolean => /^\d+$/.test(text);
  return known.includes(name) || (!PROSE.test(name) && (isNumber(name) || !known.every(isNumber)));
}

export function isStatement({ happened }: LogEvent): boolean {
  return happened.kind === "voters" || happened.kind === "applied";
}
