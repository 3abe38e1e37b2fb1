// The JSON dialect that hosts and message logs write: bytes are text where possible, and sizes are left out where they
// follow from the other fields. A message log also reads short forms, which this dialect refuses.
import type { Option } from "fp-ts/lib/Option.js";
import * as t from "io-ts";
import { type Entry, entryAt, type Proposal, proposal as proposalOf } from "../../core/entry.ts";
import { E } from "../../core/fp_ts.ts";
import { type JsonDialect, UNKNOWN_SIZE } from "./sendable.ts";
import { completeStruct, isObject } from "./struct.ts";
import { type JsonCodec, mapCodec, option } from "./values.ts";
import { bytes } from "./text_bytes.ts";

export const TEXT_DIALECT: JsonDialect = {
  struct: completeStruct,
  option: nullOrOption,
  bytes,
  payload: bytes,
  entry: textEntry,
  proposal: sizedProposal,
};

/** Also accepts an fp-ts `Option` as `JSON.stringify` writes it. */
function nullOrOption<A>(codec: JsonCodec<A>): JsonCodec<Option<A>> {
  const { encode, is, name, validate } = option(codec);
  const plain = (value: unknown): unknown => {
    if (!isObject(value) || !("_tag" in value)) return value;
    return value._tag === "None" ? null : value.value;
  };
  return new t.Type<Option<A>, unknown>(name, is, (value, context) => validate(plain(value), context), encode);
}

export function sizedProposal(full: JsonCodec<Proposal>): JsonCodec<Proposal> {
  return sized(full, withProposalSize);
}

export function sizedEntry(full: JsonCodec<Entry>): JsonCodec<Entry> {
  return sized(full, withEntrySize);
}

/** Omits a value's `size` where `withSize` can compute it from the other fields. */
function sized<A extends Proposal>(full: JsonCodec<A>, withSize: (value: A) => A): JsonCodec<A> {
  return mapCodec<A, A>(full.name, full, full.is, (value) => E.right(withSize(value)), (value) => {
    const unsized = { ...value, size: UNKNOWN_SIZE };
    return withSize(unsized).size === value.size ? unsized : value;
  });
}

/** A host encodes each entry for its storage and for every peer, so the usual entry skips the generic codec. */
function textEntry(full: JsonCodec<Entry>): JsonCodec<Entry> {
  const { encode, is, name, validate } = sizedEntry(full);
  return new t.Type<Entry, unknown>(name, is, validate, (entry) => {
    const { data, index, size, term, type } = entry;
    if (size !== entryAt(proposalOf(data, type), index, term).size) return encode(entry);
    return { index, term, type, data: bytes.encode(data) } satisfies Record<Exclude<keyof Entry, "size">, unknown>;
  });
}

function withProposalSize(proposal: Proposal): Proposal {
  return proposal.size === UNKNOWN_SIZE ? proposalOf(proposal.data, proposal.type) : proposal;
}

/** Computes the size of an entry that was read without one. */
export function withEntrySize(entry: Entry): Entry {
  return entry.size === UNKNOWN_SIZE ? entryAt(proposalOf(entry.data, entry.type), entry.index, entry.term) : entry;
}
