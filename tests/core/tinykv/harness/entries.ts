// Entries in the short notation of the tables: `2:1 some data` is the entry at index 2 of term 1 with these data.
import { entryAt, NO_BYTES } from "../../../../core/entry.ts";
import { type Entry, type EntryId, proposal } from "../../../../core/mod.ts";
import { bytes } from "../../../support/bytes.ts";

const NOTATION = /^(\d+):(\d+)(?: (.+))?$/;

/** Parses entries from their short notation. */
export function entries(...notations: readonly string[]): readonly Entry[] {
  return notations.map((notation) => {
    const match = NOTATION.exec(notation);
    if (match === null) throw new Error(`Cannot read the entry "${notation}": it is not "index:term data".`);
    const [, index, term, data] = match;
    return entryAt(proposal(data === undefined ? NO_BYTES : bytes(data)), Number(index), Number(term));
  });
}

/** The position `index` with `term`. */
export function at(index: number, term: number): EntryId {
  return { index, term };
}

/** The data of `entry` as text. */
export function textOf(entry: Entry): string {
  return new TextDecoder().decode(entry.data);
}
