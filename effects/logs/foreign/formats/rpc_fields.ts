// The names that Raft implementations give to the fields of the paper's Figure 2, and how their values are read.
//
// `NAMES` has a set of spellings for each meaning. For example, `NAMES.prevIndex` covers `prevLogIndex`, `prev_idx` and
// `prefixLen`. Names are compared after `normalizeName`, so in lowercase and without separators. `pick(fields,
// NAMES.prevIndex)` returns the field of a struct that has this meaning.
import { pushTo } from "../../../base/collections/push_to.ts";
import { type Fields, type FieldValue, MALFORMED } from "./fields.ts";

/** The normalized names that a field with one meaning may have. If a struct has several of them, the first counts. */
export interface Names extends ReadonlySet<string> {
  readonly meaning: number;
}

/** For each name, its meanings and its rank among their names. */
const MEANINGS = new Map<string, { readonly meaning: number; readonly rank: number }[]>();
let meaningCount = 0;

/**
 * Defines a meaning. A pattern is a sequence of parts that spaces separate, and `|` separates the alternatives for one
 * part, which may be empty. So `"prev|pre log| term"` stands for `prevlogterm`, `prevterm`, `prelogterm` and `preterm`.
 */
function names(...patterns: readonly string[]): Names {
  const ranks = new Map(patterns.flatMap(expand).map((name, rank) => [name, rank]));
  const meaning = meaningCount++;
  ranks.forEach((rank, name) => pushTo(MEANINGS, name, { meaning, rank }));
  return Object.assign(new Set(ranks.keys()), { meaning });
}

function expand(pattern: string): readonly string[] {
  let spellings = [""];
  for (const part of pattern.split(" ")) {
    spellings = spellings.flatMap((start) => part.split("|").map((alternative) => start + alternative));
  }
  return spellings;
}

/** The length of a log is the index of its last entry, counted from 1. */
const INDEX = "index|idx|length|len";

const UTF_8 = new TextDecoder();

/** These names decide what a struct is, so a new one would change how existing logs are read. Add it to `LATER_NAMES`. */
export const NAMES = {
  term: names("|current|curr|cur|leader|candidate|c|voter|follower|sender term |id|number|num"),
  prev: names("prev|previous log|entry|logentry| |id|identifier"),
  prevIndex: names(`prev|pre|previous|prefix log|entry|logentry| ${INDEX}`, "prevlog entry|id"),
  prevTerm: names("prev|pre|previous|prefix log|entry|logentry| term"),
  entries: names("entries|logentries|suffix|newentries|logs|log|entry"),
  commit: names(`leader|leaders| commit|committed|commited |${INDEX}`, "lastcommit |index|ted|tedindex"),
  last: names("last log|entry|logentry |id|identifier"),
  lastIndex: names(
    `|candidate|c|leader last|latest log|entry|logentry| ${INDEX}`,
    "|c|candidate log length|len|size|index",
    "lastlogid",
  ),
  lastTerm: names("|candidate|c|leader last|latest log|entry|logentry| term", "|c logterm"),
  snapshotIndex: names("lastincludedlog|lastincluded|lastinclude|lastsnapshot|snapshot|snapshotlast index|idx"),
  snapshotTerm: names("lastincludedlog|lastincluded|lastinclude|lastsnapshot|snapshot|snapshotlast term"),
  granted: names("|is vote| granted|grant", "grantvote"),
  success: names("|is success|succeeded|successful"),
  reject: names("|is reject|rejected"),
  /** Verdicts that count only if their value is a boolean, because other structs have such fields too. */
  consent: names("ok|accepted|accept|result|status|vote|voted|agree|agreed|approved|ack"),
  match: names(`match|matched|ack|acked ${INDEX}|`),
  /** These may or may not be the end of the append that a response acknowledges. */
  position: names(`last|lastlog|log|next|current| ${INDEX}`),
  sender: names("leader|candidate id||name|addr|address", "cid"),
  responder: names("voter|follower|responder|node|server|peer id|"),
  from: names("from|src|source|sender |id|node|nodeid"),
  to: names("to|dest|dst|destination|receiver|recipient|target |id|node|nodeid"),
  /** The node that writes the line, and the other end. */
  self: names("node|server|me|self|nodeid|serverid"),
  peer: names("peer |id"),
  request: names("request|args|req"),
  /** The part of a message that is specific to its kind, where the term is outside of it. */
  body: names("request|args|req|rpc|body"),
  /** The only field of a newtype, such as `TermId { id: 1 }`. */
  wrapped: names("id|value|inner"),
  response: names("response|reply|resp|res|result"),
  id: names("msg|request|rpc|req|correlation|message id"),
  replyTo: names("inreplyto|replyto", "request|rpc|req|correlation id"),
  type: names("rpc|type|method|methodname|kind|msgtype|messagetype|rpctype"),
  direction: names("event|direction|dir|action"),
  payload: names("command|cmd|op|data|value|payload|operation|item|msg|message"),
  entryTerm: names("term|logterm|termid|termnumber|termreceived|entryterm|commandterm|cmdterm"),
  entryType: names("|entry|log|command|cmd type|kind|typ"),
  entryIndex: names("logindex|index|idx"),
  group: names("group|gid"),
  preVote: names("prevote|isprevote"),
} as const;

/** Names that count only in a struct that cannot be read without them. `later_names.ts` applies them. */
export const LATER_NAMES = {
  term: names("reply|response|resp|my term |id|number|num"),
  consent: names("isok|isvote|isvoted|isaccepted|votefor"),
  snapshot: names("snapshot|snap|snapshotlast|installsnap"),
  metadata: names("metadata|meta"),
} as const;

/** The values of the field with this meaning, or undefined if the struct has none. */
export function pick(fields: Fields, { meaning }: Names): readonly FieldValue[] | undefined {
  // Reading one RPC takes about a hundred lookups, so the struct is indexed once.
  return (fields.byMeaning ??= byMeaning(fields))[meaning];
}

function byMeaning(fields: Fields): NonNullable<Fields["byMeaning"]> {
  const found = new Array<readonly FieldValue[] | undefined>(meaningCount);
  const ranks = new Array<number>(meaningCount);
  fields.forEach((values, name) => {
    for (const { meaning, rank } of MEANINGS.get(name) ?? []) {
      if (found[meaning] !== undefined && ranks[meaning] < rank) continue;
      found[meaning] = values;
      ranks[meaning] = rank;
    }
  });
  return found;
}

function unwrapped(value: FieldValue): FieldValue {
  return (value instanceof Map && value.size === 1 ? pick(value, NAMES.wrapped)?.[0] : undefined) ?? value;
}

/** The first scalar under one of `names`, searching from the outermost struct. */
export function lookUp(structs: readonly Fields[], names: Names): string | undefined {
  for (const fields of structs) {
    const first = pick(fields, names)?.[0];
    const value = first === undefined ? undefined : unwrapped(first);
    if (value !== undefined && !(value instanceof Map)) return canonical(value);
  }
  return undefined;
}

/** Text that is the same for equal values, whatever the order of their fields and the form of the empty ones. */
export function canonical(value: FieldValue): string {
  if (typeof value === "string") return value;
  if (!(value instanceof Map)) return UTF_8.decode(value);
  const fields = [...value].map(([name, values]) => `${name}:${values.map(canonical).join(" ")}`);
  return `{${fields.filter((field) => !field.endsWith(":")).sort().join(" ")}}`;
}

export function isNull(value: FieldValue | undefined): boolean {
  return value === undefined || (typeof value === "string" && /^(?:None|null|nil|undefined)$/.test(value));
}

/** A missing field is 0. A null is -1, the other common way to say "none". Throws {@linkcode MALFORMED}. */
export function signed(fields: Fields, names: Names): number {
  const values = pick(fields, names);
  if (values === undefined) return 0;
  const text = values.length === 0 ? "" : canonical(unwrapped(values[0]));
  if (/^-?\d{1,15}n?$/.test(text)) return parseInt(text);
  if (isNull(values[0])) return -1;
  throw MALFORMED;
}

/** Like {@linkcode signed}, but at least 0. `offset` is added unless the field is missing. */
export function natural(fields: Fields, names: Names, offset = 0): number {
  return pick(fields, names) === undefined ? 0 : Math.max(0, signed(fields, names) + offset);
}
