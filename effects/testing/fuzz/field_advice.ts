// Advises a user whose messages the fuzzer cannot read, because their fields have unusual names.
//
// The checker knows many names for each field of the paper's Figure 2. If a message lacks one, this file guesses which of its
// other fields holds the value, by type and name. It then writes the line of code, in the user's language, that adds the
// known name. For example: "If epoch is term, add the tag `json:"term"` to the field epoch."
import * as E from "fp-ts/lib/Either.js";
import { LATER_NAMES, NAMES, type Names, normalizeName } from "../../logs/mod.ts";
import { isObject } from "../../json/struct.ts";
import { describeRenames, type Language, type Rename } from "./describe_renames.ts";

type Struct = Readonly<Record<string, unknown>>;

interface Field {
  readonly name: string;
  readonly known: readonly Names[];
  readonly type: "number" | "boolean" | "list";
  /** What the name of a number with this meaning usually has in it. */
  readonly word?: RegExp;
}

const TERM: Field = { name: "term", known: [NAMES.term, LATER_NAMES.term], type: "number", word: /term|epoch/i };
const ENTRY_TERM: Field = { ...TERM, known: [NAMES.entryTerm] };

function position(index: string, indexNames: Names, term: string, termNames: Names): readonly Field[] {
  return [
    { name: index, known: [indexNames], type: "number", word: /^(?!.*commit).*(?:index|idx|len|pos)/i },
    { ...TERM, name: term, known: [termNames] },
  ];
}

const FIELDS = {
  response: [TERM, {
    name: "success",
    known: [NAMES.success, NAMES.granted, NAMES.consent, LATER_NAMES.consent],
    type: "boolean",
  }],
  vote: [TERM, ...position("lastLogIndex", NAMES.lastIndex, "lastLogTerm", NAMES.lastTerm)],
  snapshot: [TERM, ...position("lastIncludedIndex", NAMES.snapshotIndex, "lastIncludedTerm", NAMES.snapshotTerm)],
  append: [
    TERM,
    ...position("prevLogIndex", NAMES.prevIndex, "prevLogTerm", NAMES.prevTerm),
    { name: "entries", known: [NAMES.entries], type: "list" },
    { name: "leaderCommit", known: [NAMES.commit], type: "number", word: /commit/i },
  ],
} as const satisfies Record<string, readonly Field[]>;

/** The fields that route a message. They hold no value of Figure 2. */
const ROUTING = [NAMES.type, NAMES.id, NAMES.from, NAMES.to, NAMES.sender, NAMES.responder, new Set(["wire"])];

/** Advice for the message on a line of the log, or null if none of its fields fits a missing one. */
export function adviceOn(line: string, language: Language): string | null {
  const { body, inReplyTo } = structOf(E.toUnion(E.tryCatch((): unknown => JSON.parse(line), () => null)));
  const message = structOf(body);
  const type = String(Object.entries(message).find(([key]) => NAMES.type.has(normalizeName(key)))?.[1] ?? "");
  const renames = renamesIn(message, FIELDS[kindOf(message, type, inReplyTo)]);
  if (renames.length > 0) return describeRenames(renames, language, "message", type);
  const entry = structOf(Object.values(message).find(Array.isArray)?.at(0));
  const inEntry = renamesIn(entry, [ENTRY_TERM]);
  return inEntry.length === 0 ? null : describeRenames(inEntry, language, "entry", type);
}

function structOf(value: unknown): Struct {
  return isObject(value) ? value : {};
}

function kindOf(message: Struct, type: string, inReplyTo: unknown): keyof typeof FIELDS {
  const hasList = Object.values(message).some(Array.isArray);
  // A request may leave in the step of another message, too.
  if ((inReplyTo !== undefined && !hasList) || /reply|resp|result/i.test(type)) return "response";
  const words = `${type} ${Object.keys(message).join(" ")}`;
  if (hasList || /append|entries|prev/i.test(words)) return "append";
  if (/snap|includ/i.test(words)) return "snapshot";
  return /vote|candidate/i.test(words) ? "vote" : "append";
}

/** For each of `fields` that `struct` lacks, the field of its own that fits best. No own field is used twice. */
function renamesIn(struct: Struct, fields: readonly Field[]): readonly Rename[] {
  const isIn = (key: string, lists: readonly ReadonlySet<string>[]): boolean =>
    lists.some((names) => names.has(normalizeName(key)));
  const known = [...ROUTING, ...fields.flatMap(({ known }) => known)];
  const unused = new Set(Object.keys(struct).filter((key) => !isIn(key, known)));
  return fields.flatMap(({ known, name, type, word }) => {
    if (Object.keys(struct).some((key) => isIn(key, known) && fits(struct[key], type))) return [];
    const fitting = [...unused].filter((key) => fits(struct[key], type));
    const own = fitting.find((key) => word?.test(key) ?? true) ??
      (type === "boolean" ? statusCodeIn(struct) : undefined);
    if (own === undefined) return [];
    unused.delete(own);
    return [{ name, own, isCode: !fits(struct[own], type) }];
  });
}

/** A field such as `Err`, which may say with a code what the paper says with a boolean. */
function statusCodeIn(struct: Struct): string | undefined {
  return Object.keys(struct).find((key) => /err|stat|code|res|info|outcome/i.test(key) && !/term|index/i.test(key));
}

function fits(value: unknown, type: Field["type"]): boolean {
  if (type === "list") return value === null || Array.isArray(value);
  return type === "number" ? typeof value === "number" : typeof value === "boolean";
}
