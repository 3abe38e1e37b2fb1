// Parses the queries of the viewer's search box, which use the terms of `explain`: `key a`, `term 3`, `index 17`, `node 2`,
// `ticket 40`, `step 2:310`, a message type, or a combination of them.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { MESSAGE_TYPES } from "../../wire/message_table.ts";
import { STEP_FLAGS } from "../timeline/timeline.ts";

/** Conditions on a step. Null matches anything. */
export interface Query {
  readonly node: number | null;
  /** The node's term after the step. */
  readonly term: number | null;
  /** An index that the step appends, acknowledges or commits. */
  readonly index: number | null;
  /** The ticket of a request that the step receives or rejects. */
  readonly ticket: number | null;
  readonly message: number | null;
  /** A bit mask of `STEP_FLAGS`, at least one of which must be set. */
  readonly flags: number;
  /** The step's number in the timeline or, with `node`, in that node's run. */
  readonly step: number | null;
  /** A key that the step proposes to write. */
  readonly key: string | null;
}

const EMPTY_QUERY: Query = {
  node: null,
  term: null,
  index: null,
  ticket: null,
  message: null,
  flags: 0,
  step: null,
  key: null,
};

/** Keywords that take a number. */
const NUMERIC_KEYWORDS: readonly string[] = ["node", "term", "index", "ticket", "step"];

const FLAG_KEYWORDS: ReadonlyMap<string, number> = new Map(Object.entries({
  election: STEP_FLAGS.role,
  role: STEP_FLAGS.role,
  leader: STEP_FLAGS.role,
  commit: STEP_FLAGS.commit,
  snapshot: STEP_FLAGS.snapshot,
  configuration: STEP_FLAGS.configuration,
  rejected: STEP_FLAGS.rejected,
  fault: STEP_FLAGS.fault,
  lost: STEP_FLAGS.lost,
  late: STEP_FLAGS.late,
}));

/** Parses a query or returns an error message. A single unrecognized word is treated as a key. */
export function parseQuery(text: string): Either<string, Query> {
  const key = /^\s*(?:--)?key[\s:=]+(.+)$/i.exec(text)?.[1];
  if (key !== undefined) return E.right({ ...EMPTY_QUERY, key: key.trim() });
  const nodeStep = /^\s*(?:--)?step[\s:=]+(\d+):(\d+)\s*$/i.exec(text);
  if (nodeStep !== null) return E.right({ ...EMPTY_QUERY, node: Number(nodeStep[1]), step: Number(nodeStep[2]) });
  const words = text.trim().split(/[\s:=#,]+/).filter((word) => word !== "").map((word) => word.replace(/^--/, ""));
  if (words.length === 0) return E.left(`Type what to search for. ${describeTerms()}`);
  const isKey = words.length === 1 && !isKeyword(words[0].toLowerCase());
  return isKey ? E.right({ ...EMPTY_QUERY, key: text.trim() }) : parseConditions(words);
}

function isKeyword(word: string): boolean {
  return NUMERIC_KEYWORDS.includes(word) || FLAG_KEYWORDS.has(word) || messageTagOf(word) !== null;
}

function parseConditions(words: readonly string[]): Either<string, Query> {
  let query = EMPTY_QUERY;
  const rest = words.values();
  for (const typed of rest) {
    const word = typed.toLowerCase();
    if (!isKeyword(word)) return E.left(`Unknown search term "${typed}". ${describeTerms()}`);
    if (!NUMERIC_KEYWORDS.includes(word)) {
      query = withFlagOrMessage(query, word);
      continue;
    }
    const number = Number(rest.next().value);
    if (!Number.isSafeInteger(number) || number < 0) {
      return E.left(`"${word}" must be followed by a non-negative integer.`);
    }
    query = { ...query, [word]: number };
  }
  return E.right(query);
}

function withFlagOrMessage(query: Query, word: string): Query {
  const flag = FLAG_KEYWORDS.get(word);
  return flag === undefined ? { ...query, message: messageTagOf(word) } : { ...query, flags: query.flags | flag };
}

function describeTerms(): string {
  const flags = [...FLAG_KEYWORDS.keys()].join(", ");
  return `Use key, ${NUMERIC_KEYWORDS.join(", ")}, a time, a message type, or ${flags}.`;
}

/** The one-byte code of the message type with this name in lower case, or null. */
function messageTagOf(word: string): number | null {
  for (let tag = 0; tag < 256; tag++) if (MESSAGE_TYPES.name(tag)?.toLowerCase() === word) return tag;
  return null;
}
