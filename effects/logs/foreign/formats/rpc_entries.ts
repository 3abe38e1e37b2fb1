// Reads the entries of a logged AppendEntries request.
import * as O from "fp-ts/lib/Option.js";
import { type Bytes, entryAt, type EntryId, NO_ENTRIES, proposal } from "../../../../core/entry.ts";
import type { Append } from "../../../../core/message.ts";
import { isInstance } from "../../../base/realm.ts";
import { LeftOut } from "../../../wire/left_out.ts";
import { cached } from "../../../base/collections/cached.ts";
import { type Fields, type FieldValue, MALFORMED, textField, utf8Of } from "./fields.ts";
import type { LoggedRpc } from "../../events/logged_rpc.ts";
import { canonical, isNull, lookUp, NAMES, natural, pick } from "./rpc_fields.ts";

/** What Node and Deno print in place of the parts of an object that are nested too deeply or too long. */
const ELIDED = /^\[(?:Array|Object)\]$|^(?:Array|Object|\.\.\.)$/;

/** The words for a membership change in the type or the field names of an entry, and those that count in its data too. */
const CHANGE_NAME = /conf(?!l|irm)|cfg|member|voter|peers|servers|nodes|joint|cluster|learner/i;
const CHANGE_COMMAND =
  /(?:add|remove|promote|demote)[_ -]?(?:node|server|peer|member|voter|learner)|conf(?:ig)?[_-]?change|membership|voters/i;
/** A payload that the log does not show. It matches any other payload. */
const UNKNOWN_PAYLOAD: Bytes = new LeftOut(0, O.none);

export function entriesOf(
  values: readonly FieldValue[],
  written: EntryId,
  leaderTerm: number,
  hasEntryTypes: boolean,
  termOffset: number,
): Pick<Append, "entries" | "prev"> & Pick<LoggedRpc, "entryKinds" | "gap"> {
  if (values.length === 0) return { prev: written, entries: NO_ENTRIES };
  const structs = values.filter((value) => value instanceof Map).map(withNamedFields);
  const isElided = values.some((value) => !(value instanceof Map) && ELIDED.test(canonical(value)));
  // A brace in an unquoted command breaks the list into pieces.
  if (structs.length > 0 && structs.length < values.length) throw MALFORMED;
  if (isElided && values.some((value) => value !== "Object")) throw MALFORMED;
  const terms = structs.map((entry) => natural(entry, NAMES.entryTerm, termOffset));
  const indexes = structs.map((entry) => natural(entry, NAMES.entryIndex));
  // A log that counts from 1 may still say -1 or null for "none".
  const prev = written.index < 0 && indexes[0] === 1 ? { ...written, index: 0 } : written;
  // Some logs begin with a placeholder of term 0, and send it like any other entry.
  if (prev.term === 0 && terms[0] === 0 && pick(structs[0], NAMES.entryTerm) !== undefined && prev.index <= 0) {
    return entriesOf(values.slice(1), { index: prev.index + 1, term: 0 }, leaderTerm, hasEntryTypes, termOffset);
  }
  const first = prev.index + 1;
  // If the request shares memory with the log, a later leader's entries may have replaced the ones that were sent.
  const isIntact = terms.length === values.length &&
    terms.every((term, i) => term > 0 && term <= leaderTerm && term >= (terms[i - 1] ?? 0));
  // The handler may have trimmed the entries, or their index may count something else.
  const isInPlace = indexes.every((index, i) => index === 0 || index === first + i);
  if (!isIntact || !isInPlace) {
    const entries = values.map((_, i) => entryAt(proposal(UNKNOWN_PAYLOAD), first + i, 0));
    // An index that never changes counts something else.
    const { size } = new Set(indexes);
    const isRepeated = indexes[0] === first && size < indexes.length && (size > 1 || first > 1);
    const misplaced = isRepeated ? "repeatedEntries" : "misplacedEntries";
    const hasPlaceholder = structs.some((entry) => /^-\d/.test(lookUp([entry], NAMES.entryTerm) ?? ""));
    return { prev, entries, gap: hasPlaceholder ? "negativeEntryTerm" : isInPlace ? "noEntryTerms" : misplaced };
  }
  const entries = structs.map((entry, i) => {
    const isConfChange = hasEntryTypes && /^5$|Configuration/.test(textField(entry, "type") ?? "");
    return entryAt(proposal(payloadOf(entry), isConfChange ? "confChange" : "normal"), first + i, terms[i]);
  });
  const entryKinds = hasEntryTypes ? [] : structs.map(entryKindOf);
  return { prev, entries, ...entryKinds.some((kind) => kind !== null) && { entryKinds } };
}

function entryKindOf(entry: Fields): "change" | number | null {
  if (suggestsChange(entry)) return "change";
  const type = lookUp([entry], NAMES.entryType) ?? "";
  return /^\d{1,3}$/.test(type) ? Number(type) : null;
}

const namesChange = cached((name) => CHANGE_NAME.test(name) || CHANGE_COMMAND.test(name));

function suggestsChange(fields: Fields): boolean {
  for (const [name, [value]] of fields) {
    if (isNull(value) || (typeof value === "string" && /^(?:false|0|)$/i.test(value))) continue;
    if (namesChange(name)) return true;
    if (value instanceof Map) {
      if (suggestsChange(value)) return true;
    } else if (
      CHANGE_COMMAND.test(canonical(value)) || (NAMES.entryType.has(name) && CHANGE_NAME.test(canonical(value)))
    ) return true;
  }
  return false;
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
