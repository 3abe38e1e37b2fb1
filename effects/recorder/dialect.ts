// The JSON dialect of message logs: fields have defaults, bytes are text, and an entry may be just its command.
import { E, O, pipe } from "../../core/fp_ts.ts";
import * as t from "io-ts";
import type { ConfChange } from "../../core/conf_change.ts";
import { proposeConfChange } from "../../core/conf_change_bytes.ts";
import { type Bytes, type Entry, type EntryId, ORIGIN, type Proposal } from "../../core/entry.ts";
import { hash, payloadLength } from "../json/left_out.ts";
import { confChangeCodec, type MessageCodecs, messageCodecs } from "../json/message.ts";
import { isObject, optional, required, struct } from "../json/struct.ts";
import { type JsonCodec, option } from "../json/values.ts";
import { LeftOut } from "../wire/left_out.ts";
import { bytes } from "../json/text_bytes.ts";
import { sizedEntry, sizedProposal, TEXT_DIALECT, withEntrySize } from "../json/text_dialect.ts";

/** A payload that was recorded only by length and hash. */
const omittedPayload = struct<Pick<LeftOut, "length" | "of">>("data", {
  length: required(payloadLength),
  of: optional(option(hash), O.none),
});

/** An entry's data: bytes, or the length and hash of an unrecorded payload. */
export const payload: JsonCodec<Bytes> = new t.Type<Bytes, unknown>(
  "data",
  bytes.is,
  (value, context) =>
    isObject(value) && "length" in value
      ? E.map(({ length, of }: Pick<LeftOut, "length" | "of">): Bytes => new LeftOut(length, of))(
        omittedPayload.validate(value, context),
      )
      : bytes.validate(value, context),
  (value) => value instanceof LeftOut ? omittedPayload.encode(value) : bytes.encode(value),
);

export const LOG_CODECS: MessageCodecs = messageCodecs({
  ...TEXT_DIALECT,
  struct,
  payload,
  entry: shortEntry,
  proposal: shortProposal,
});

/** A proposal may be a string, an object with `data`, or an object with a configuration `change`. */
function shortProposal(full: JsonCodec<Proposal>): JsonCodec<Proposal> {
  const sized = sizedProposal(full);
  const confChange = confChangeCodec({ bytes, struct });
  const withChange = struct<{ readonly change: ConfChange }>(full.name, { change: required(confChange) });
  return new t.Type<Proposal, unknown>(
    full.name,
    full.is,
    (value, context) =>
      isObject(value) && "change" in value
        ? pipe(withChange.validate(value, context), E.map(({ change }) => proposeConfChange(change)))
        : sized.validate(expandString(value), context),
    sized.encode,
  );
}

/** An entry may be a string. An omitted index or term is 0 until {@linkcode withPositions} fills it in. */
function shortEntry(full: JsonCodec<Entry>): JsonCodec<Entry> {
  return new t.Type<Entry, unknown>(
    full.name,
    full.is,
    (value, context) =>
      pipe(
        full.validate(expandString(value), context),
        E.map((entry) => entry.index > 0 && entry.term > 0 ? withEntrySize(entry) : entry),
      ),
    sizedEntry(full).encode,
  );
}

/** Fills in omitted fields: indexes continue from `prev`, and terms default to `term`. */
export function withPositions(
  entries: readonly Entry[],
  prev: EntryId = ORIGIN,
  term: number = prev.term,
): readonly Entry[] {
  return entries.map((entry, i) =>
    withEntrySize({ ...entry, index: entry.index || prev.index + 1 + i, term: entry.term || term })
  );
}

function expandString(value: unknown): unknown {
  return typeof value === "string" ? { data: value } : value;
}
