// Guesses whether an entry in another Raft's log changes the membership. Implementations mark such entries in their own
// ways, so this looks for typical words in the entry's field names, type and data. The majority rules then allow for a
// change of the voters.
import { cached } from "../../../base/collections/cached.ts";
import type { Fields, FieldValue } from "./fields.ts";
import { canonical, isNull, lookUp, NAMES } from "./rpc_fields.ts";

/** The words for a membership change in the type or the field names of an entry, and those that count in its data too. */
const CHANGE_NAME = /conf(?!l|irm)|cfg|member|voter|peers|servers|nodes|joint|cluster|learner/i;

const CHANGE_COMMAND =
  /(?:add|remove|promote|demote)[_ -]?(?:node|server|peer|member|voter|learner)|conf(?:ig)?[_-]?change|membership|voters/i;

/** Returns `"change"` if the entry has a word for a membership change, or else its numeric type, or else null. */
export function entryKindOf(entry: Fields): "change" | number | null {
  if (suggestsChange(entry)) return "change";
  const type = lookUp([entry], NAMES.entryType) ?? "";
  return /^\d{1,3}$/.test(type) ? Number(type) : null;
}

const namesChange = cached((name) => CHANGE_NAME.test(name) || CHANGE_COMMAND.test(name));

/** Whether any field that is set, at any depth, has a word for a membership change. */
function suggestsChange(fields: Fields): boolean {
  for (const [name, [value]] of fields) {
    const isUnset = isNull(value) || (typeof value === "string" && /^(?:false|0|)$/i.test(value));
    if (!isUnset && (namesChange(name) || valueSuggestsChange(name, value))) return true;
  }
  return false;
}

function valueSuggestsChange(name: string, value: FieldValue): boolean {
  if (value instanceof Map) return suggestsChange(value);
  const text = canonical(value);
  return CHANGE_COMMAND.test(text) || (NAMES.entryType.has(name) && CHANGE_NAME.test(text));
}
