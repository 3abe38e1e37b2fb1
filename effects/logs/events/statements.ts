// Parses statements: the lines that a program prints to tell the checker what its messages do not show, namely who the
// voters are and which commands each node applies. A logger may add a prefix and fields, or wrap the line in a record.
//
//   line      = PREFIX statement FIELD…  |  a logger's record with such a line as a string
//   statement = "raftfold: voters" list  |  "raftfold: applied" NODE INDEX TEXT
//   list      = NODE…, separated by spaces or commas, bare or as one printed collection
//
// Anything else after the keyword is refused, because a guess could blame a correct node.
import type { NodeId } from "../../../core/entry.ts";
import { cached } from "../../base/collections/cached.ts";
import { detached, type NativeEvent, type NativeHappened } from "./native_event.ts";
import { unescaped, withoutFields } from "./trailing_fields.ts";

export const STATEMENT_FORMS = "`raftfold: voters NODE NODE…` or `raftfold: applied NODE INDEX TEXT`";

const KEYWORD = /raftfold\s{0,9}:\s{0,9}(voters|applied)\b(?:\s?[:=](?=[\s[]))?/i;
const MISSPELLED = /\braftfold(?:\]?\s(?:voters|applied)|:\s?(?:voter|votes|apply|applies|applying))\b/i;
const MAX_PREFIX_CHARS = 4_000;
/** A container's record may wrap a logger's. */
const MAX_WRAPPERS = 2;

// Patterns for the text around a statement.

/** A string, with its closing quote if it has one. An apostrophe within a word opens none. */
const STRING = /("|`|(?<!\w\w|\d)')((?:(?!\1)[^\\]|\\.){0,99999})(\1)?/gs;
/** The key of a logger's message, and any other key, just before a string. */
const MESSAGE_KEY = /\b(?:msg|message)"?[:=] ?$/;
const ANY_KEY = /(?:["']: ?|\w=)$/;
/** A string after these words is a client's data. */
const PAYLOAD = /\b(?:entries|command|data)\W{0,2}[:=]/i;
/** A failure report may quote the code that prints a statement. */
const SOURCE_CODE = /[(,<] ?[f$]?$/;
/** Threads that print at the same time can lose a line break. */
const NEXT_LINE = /raftfold: (?:voters|applied) |"request": ?\{"/;

/** The end of a message in JSON, just before the keyword. */
const END_OF_MESSAGE = /["']term["']:.*\}$/i;

// Patterns for the text after the keyword.

/** The node, the index and the command. */
const APPLIED = /^(\S{1,255})\s+(\d{1,15})(?:\s+(.*))?$/s;
const MAX_VOTERS_CHARS = 10_000;
/** A list or a set, as JavaScript, Python, Go, Rust or Clojure prints it. */
const COLLECTION = /^(?:Set\(\d+\) |(?:frozen|hash)?set|dict_keys|list|vector|\[\][\w.]+|#)?[[({](.*)[\])}]$/is;
/** Brackets belong to a name only as in `[::1]:80` or `Node(1)`. */
const NAME = /^(?:[^[\](){}]*\[[\w:.%]+\](?=:))?[^[\](){}]*[^[\](){}:](?:[[({][^[\](){}]+[\])}])?$/;
/** In `applied node 1 7 …` or `applied index 7 …`, the first word is a label, unless a node has that name. */
const LABELLED = /^(?:(?:node|server|peer):?\s+\d+\s+(?:\d+\s|index\b|at\b)|(?:index|entry|at|by|on):?\s)/i;
/** A word of a sentence, or punctuation, in place of a node's name. */
const PROSE = /^(?:and|are|is|now|of|for|in|nodes?|peers|ids|initial|\P{Alphabetic}(?<!\d)\W*)$/iu;

/** Every node applies the same commands, so equal texts share one string to save memory. */
const sharedText = cached(detached);

/** A line that is meant as a statement. */
export interface Statement {
  /** The text before it, which may be the title of a test. */
  readonly prefix: string;
  /** Null if the statement is refused. */
  readonly happened: NativeHappened | null;
  /** The keys of the fields after a list of voters. The statement holds only if a logger added them. */
  readonly fields?: readonly string[];
  /** The list of voters as printed, with those fields. */
  readonly list?: string;
  /** Whether the first word looks like a label. The statement holds only if a node has that name. */
  readonly mayBeLabelled?: boolean;
  /** Whether the line of a refused statement may also hold a message. */
  readonly mayHoldMessage?: boolean;
}

/** Returns null if the line is not meant as a statement. `idOf` gives a node's name its id. */
export function statementOf(line: string, idOf: (name: string) => NodeId): Statement | null {
  return parseStatement(line, idOf, MAX_WRAPPERS);
}

function parseStatement(line: string, idOf: (name: string) => NodeId, maxWrappers: number): Statement | null {
  if (!/raftfold/i.test(line)) return null;
  const match = KEYWORD.exec(line) ?? MISSPELLED.exec(line);
  if (match === null || match.index > MAX_PREFIX_CHARS) return null;
  const prefix = line.slice(0, match.index);
  const refused = { prefix, happened: null, mayHoldMessage: true };

  const string = stringAround(line, match.index);
  if (string !== null) {
    const role = roleOfString(line.slice(0, string.start));
    if (role === "data") return null;
    const canUnwrap = role === "loggedLine" && string.isClosed && maxWrappers > 0;
    return canUnwrap ? parseStatement(unescaped(string.text), idOf, maxWrappers - 1) : refused;
  }

  const [matched, keyword] = match;
  const rest = line.slice(match.index + matched.length).replaceAll("\u00a0", " ").trim();
  const isMisspelled = keyword === undefined;
  if (isMisspelled || END_OF_MESSAGE.test(prefix) || NEXT_LINE.test(rest)) return refused;
  const statement = keyword.toLowerCase() === "voters" ? votersOf(rest, idOf) : appliedOf(rest, idOf);
  return { prefix, ...statement };
}

/** What a string with a keyword is, judging by the text before it. A client's data or quoted code is no statement. */
function roleOfString(before: string): "loggedLine" | "data" | "unknown" {
  if (MESSAGE_KEY.test(before)) return "loggedLine";
  if (PAYLOAD.test(before)) return "data";
  if (ANY_KEY.test(before)) return "loggedLine";
  return SOURCE_CODE.test(before) ? "data" : "unknown";
}

/** The quoted string that contains the offset `at`, if any. */
function stringAround(line: string, at: number): { start: number; text: string; isClosed: boolean } | null {
  for (const match of line.matchAll(STRING)) {
    const [whole, , text, closingQuote] = match;
    if (match.index > at) break;
    if (match.index + whole.length > at) return { start: match.index, text, isClosed: closingQuote !== undefined };
  }
  return null;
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

/** Parses the text after `raftfold: voters`. `isNode` recognizes the names that look like a field, such as `YQ==`. */
export function votersOf(
  rest: string,
  idOf: (name: string) => NodeId,
  isNode: (word: string) => boolean = () => false,
): Omit<Statement, "prefix"> {
  if (rest.length > MAX_VOTERS_CHARS) return { happened: null };
  // In `id=1 id=2`, both words are names.
  const { keys, text } = withoutFields(rest, ({ field, key }) => !rest.startsWith(`${key}=`) && !isNode(field.trim()));
  const unwrapped = (list: string): string => COLLECTION.exec(list)?.[1] ?? list;
  // A set may be printed around a list, as in `set([1, 2])`.
  const names = unwrapped(unwrapped(text)).match(/[^\s,"'\\]+/g);
  if (names === null || !names.every((name) => NAME.test(name))) return { happened: null };
  return {
    happened: { kind: "voters", voters: [...new Set(names.map(idOf))].sort((a, b) => a - b) },
    fields: keys,
    list: rest,
  };
}

/**
 * Whether a word in a list of voters can name a node. A voter may be down for the whole run, so it need not be `known`
 * from the messages. Only prose, or a word among numbers, is rejected.
 */
export function mayBeVoter(name: string, known: readonly string[]): boolean {
  const isNumber = (text: string): boolean => /^\d+$/.test(text);
  return known.includes(name) || (!PROSE.test(name) && (isNumber(name) || !known.every(isNumber)));
}

export function isStatement({ happened }: NativeEvent<{ readonly kind: string }>): boolean {
  return happened.kind === "voters" || happened.kind === "applied";
}
