// The JSON dialect of message logs: fields have defaults, bytes are text, and an entry may be just its command.
import * as E from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import type { Option } from "fp-ts/lib/Option.js";
import * as t from "io-ts";
import type { ConfChange } from "../../../../core/conf_change.ts";
import { proposeConfChange } from "../../../../core/conf_change_bytes.ts";
import {
  type Entry,
  entryAt,
  type EntryId,
  ORIGIN,
  type Proposal,
  proposal as proposalOf,
} from "../../../../core/entry.ts";
import { type JsonDialect, type MessageCodecs, messageCodecs, UNKNOWN_SIZE } from "../../recording/json_message.ts";
import { isObject, required, struct } from "../../recording/json_struct.ts";
import { type JsonCodec, option } from "../../recording/json_values.ts";
import { bytes, payload } from "./text_bytes.ts";

export const LOG_DIALECT: JsonDialect = {
  struct,
  option: nullOrOption,
  bytes,
  payload,
  entry: shortEntry,
  proposal: shortProposal,
};

export const LOG_CODECS: MessageCodecs = messageCodecs(LOG_DIALECT);

/** Also accepts an fp-ts `Option` as `JSON.stringify` writes it. */
function nullOrOption<A>(codec: JsonCodec<A>): JsonCodec<Option<A>> {
  const { encode, is, name, validate } = option(codec);
  const plain = (value: unknown): unknown =>
    !isObject(value) || !("_tag" in value) ? value : value._tag === "None" ? null : value.value;
  return new t.Type<Option<A>, unknown>(name, is, (value, context) => validate(plain(value), context), encode);
}

/** Omits a proposal's `size` where it follows from the other fields. */
export function sizedProposal(full: JsonCodec<Proposal>): JsonCodec<Proposal> {
  return new t.Type<Proposal, unknown>(
    full.name,
    full.is,
    (value, context) => pipe(full.validate(value, context), E.map(withProposalSize)),
    (value) => withoutSize(full.encode(value), value.size === proposalOf(value.data, value.type).size),
  );
}

/** The same for an entry. */
export function sizedEntry(full: JsonCodec<Entry>): JsonCodec<Entry> {
  return new t.Type<Entry, unknown>(
    full.name,
    full.is,
    (value, context) => pipe(full.validate(value, context), E.map(withEntrySize)),
    (value) => withoutSize(full.encode(value), value.size === withEntrySize({ ...value, size: UNKNOWN_SIZE }).size),
  );
}

/** A proposal may be a string, an object with `data`, or an object with a configuration `change`. */
function shortProposal(full: JsonCodec<Proposal>, confChange: JsonCodec<ConfChange>): JsonCodec<Proposal> {
  const sized = sizedProposal(full);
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

function withProposalSize(proposal: Proposal): Proposal {
  return proposal.size === UNKNOWN_SIZE ? proposalOf(proposal.data, proposal.type) : proposal;
}

function withEntrySize(entry: Entry): Entry {
  return entry.size === UNKNOWN_SIZE ? entryAt(proposalOf(entry.data, entry.type), entry.index, entry.term) : entry;
}

function expandString(value: unknown): unknown {
  return typeof value === "string" ? { data: value } : value;
}

function withoutSize(json: unknown, follows: boolean): unknown {
  if (!follows || !isObject(json)) return json;
  const { size: _, ...others } = json;
  return others;
}
