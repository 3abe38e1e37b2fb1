// Reads the entries of an AppendEntries request that another Raft has logged.
//
// Each entry needs a term, an index and a payload. If the terms or indexes are implausible, the entries are replaced by
// placeholders and a gap is reported, so that the rules about entries are skipped instead of raising a false alarm.
import * as O from "fp-ts/lib/Option.js";
import { type Bytes, entryAt, type EntryId, NO_ENTRIES, proposal } from "../../../../core/entry.ts";
import type { Append } from "../../../../core/message.ts";
import { isInstance } from "../../../base/realm.ts";
import { LeftOut } from "../../../wire/left_out.ts";
import { type Fields, type FieldValue, MALFORMED, textField, utf8Of } from "./fields.ts";
import type { LoggedRpc } from "../../events/logged_rpc.ts";
import { canonical, lookUp, NAMES, natural, pick } from "./rpc_fields.ts";
import { entryKindOf } from "./entry_kinds.ts";

/** What Node and Deno print in place of the parts of an object that are nested too deeply or too long. */
const ELIDED = /^\[(?:Array|Object)\]$|^(?:Array|Object|\.\.\.)$/;

/** A payload that the log does not show. It matches any other payload. */
const UNKNOWN_PAYLOAD: Bytes = new LeftOut(0, O.none);

/** What the rest of the append, and of its log, says about its entries. */
interface AppendContext {
  /** The previous entry, as the line has it. */
  readonly written: EntryId;
  readonly leaderTerm: number;
  /** Whether the entries have the types of hashicorp/raft. */
  readonly hasEntryTypes: boolean;
  /** Is added to every term. */
  readonly termOffset: number;
}

type Entries = Pick<Append, "entries" | "prev"> & Pick<LoggedRpc, "entryKinds" | "gap">;

/** hashicorp/raft's `LogConfiguration`, as a number or by name. */
const HASHICORP_CONF_CHANGE = /^5$|Configuration/;

/** Throws {@linkcode MALFORMED} if the list is damaged. */
export function entriesOf(values: readonly FieldValue[], context: AppendContext): Entries {
  const { hasEntryTypes, leaderTerm, termOffset, written } = context;
  if (values.length === 0) return { prev: written, entries: NO_ENTRIES };
  const structs = structsIn(values);
  const terms = structs.map((entry) => natural(entry, NAMES.entryTerm, termOffset));
  const indexes = structs.map((entry) => natural(entry, NAMES.entryIndex));
  // A log that counts from 1 may still say -1 or null for "none".
  const prev = written.index < 0 && indexes[0] === 1 ? { ...written, index: 0 } : written;
  const first = prev.index + 1;

  // Some logs begin with a placeholder of term 0, and send it like any other entry.
  const isAtLogStart = prev.term === 0 && prev.index <= 0;
  const statesTermZero = terms[0] === 0 && pick(structs[0], NAMES.entryTerm) !== undefined;
  if (isAtLogStart && statesTermZero) {
    return entriesOf(values.slice(1), { ...context, written: { index: first, term: 0 } });
  }

  const areUsable = terms.length === values.length && arePlausibleTerms(terms, leaderTerm) &&
    areInPlace(indexes, first);
  if (!areUsable) {
    const placeholders = values.map((_, i) => entryAt(proposal(UNKNOWN_PAYLOAD), first + i, 0));
    return { prev, entries: placeholders, gap: gapOf(structs, indexes, first) };
  }

  const entries = structs.map((entry, i) =>
    entryAt(proposal(payloadOf(entry), typeOf(entry, context)), first + i, terms[i])
  );
  if (hasEntryTypes) return { prev, entries };
  const entryKinds = structs.map(entryKindOf);
  return entryKinds.some((kind) => kind !== null) ? { prev, entries, entryKinds } : { prev, entries };
}

function typeOf(entry: Fields, { hasEntryTypes }: AppendContext): "confChange" | "normal" {
  return hasEntryTypes && HASHICORP_CONF_CHANGE.test(textField(entry, "type") ?? "") ? "confChange" : "normal";
}

/** The entries as structs. Empty if they are all scalars, such as bare commands. */
function structsIn(values: readonly FieldValue[]): readonly Fields[] {
  const structs = values.filter((value) => value instanceof Map).map(withNamedFields);
  // A brace in an unquoted command breaks the list into pieces.
  if (structs.length > 0 && structs.length < values.length) throw MALFORMED;
  // `[Object]` stands for exactly one entry, but the other marks hide how many there are.
  const isElided = values.some((value) => !(value instanceof Map) && ELIDED.test(canonical(value)));
  if (isElided && values.some((value) => value !== "Object")) throw MALFORMED;
  return structs;
}

/** If the request shares memory with the log, a later leader's entries may have replaced the ones that were sent. */
function arePlausibleTerms(terms: readonly number[], leaderTerm: number): boolean {
  return terms.every((term, i) => term > 0 && term <= leaderTerm && term >= (terms[i - 1] ?? 0));
}

/** The handler may have trimmed the entries, or their index may count something else. A missing index is 0. */
function areInPlace(indexes: readonly number[], first: number): boolean {
  return indexes.every((index, i) => index === 0 || index === first + i);
}

/** Why the entries cannot be used. */
function gapOf(structs: readonly Fields[], indexes: readonly number[], first: number): LoggedRpc["gap"] {
  if (structs.some((entry) => /^-\d/.test(lookUp([entry], NAMES.entryTerm) ?? ""))) return "negativeEntryTerm";
  if (areInPlace(indexes, first)) return "noEntryTerms";
  // An index that is always 1 counts something else.
  const distinct = new Set(indexes).size;
  const isRepeated = indexes[0] === first && distinct < indexes.length && (distinct > 1 || first > 1);
  return isRepeated ? "repeatedEntries" : "misplacedEntries";
}

/** Reads the tuple `(term, command)` as an entry. With a second number in it, the term could be either one. */
function withNamedFields(entry: Fields): Fields {
  const items = entry.size === 1 ? entry.get("") ?? [] : [];
  const numbers = items.filter((item) => typeof item === "string" && /^\d+$/.test(item));
  return items.length === 2 && numbers.length === 1 && numbers[0] === items[0]
    ? new Map([["term", [items[0]]], ["command", [items[1]]]])
    : entry;
}

/** Other fields of an entry, such as a time or a flag, may differ between its copies. */
function payloadOf(entry: Fields): Bytes {
  const values = pick(entry, NAMES.payload);
  if (values === undefined) return UNKNOWN_PAYLOAD;
  if (values.length === 1 && isInstance(values[0], Uint8Array)) return values[0];
  const text = values.map(canonical).join(" ");
  // Each process has its own addresses.
  return /\b0x[\da-f]{6}/.test(text) ? UNKNOWN_PAYLOAD : utf8Of(text);
}
