// Generators of encodable values.
import fc from "fast-check";
import * as O from "fp-ts/lib/Option.js";
import {
  type Entry,
  type EntryId,
  type EntryType,
  type HardState,
  type Message,
  type MessageType,
  type Proposal,
  proposal,
  type Tick,
} from "../../core/mod.ts";
import { arbitraries } from "../core/properties/messages.ts";

/** Integers of every varint length, with headroom for the offsets that message generators add. */
export const whole: fc.Arbitrary<number> = fc.oneof(
  fc.nat({ max: 12 }),
  fc.nat({ max: 300 }),
  fc.nat({ max: 2 ** 31 - 1 }),
  fc.maxSafeNat().map((n) => Math.min(n, Number.MAX_SAFE_INTEGER - 100)),
);

/** Byte arrays, often empty and sometimes long enough for a two-byte length prefix. */
export const bytes: fc.Arbitrary<Uint8Array> = fc.oneof(
  fc.uint8Array({ maxLength: 4 }),
  fc.nat({ max: 300 }).map((length) => new Uint8Array(length).fill(length)),
);

export const entryId: fc.Arbitrary<EntryId> = fc.record({ index: whole, term: whole }).map((id) => ({ ...id }));

const type: fc.Arbitrary<EntryType> = fc.constantFrom("normal", "confChange", "confChangeV2", "empty");

/** A proposal with its computed size or an arbitrary one. */
export const anyProposal: fc.Arbitrary<Proposal> = fc.oneof(
  fc.tuple(bytes, type).map(([data, type]) => proposal(data, type)),
  fc.tuple(bytes, type, whole).map(([data, type, size]) => ({ type, data, size })),
);

/** An entry with an arbitrary position and size. */
export const anyEntry: fc.Arbitrary<Entry> = fc.tuple(entryId, anyProposal).map(([{ index, term }, proposal]) => {
  const { type, data, size } = proposal;
  return { index, term, type, data, size };
});

export const hardState: fc.Arbitrary<HardState> = fc.tuple(whole, fc.option(whole), whole).map(
  ([term, vote, commit]) => ({ term, vote: O.fromNullable(vote), commit }),
);

/** A message of each type. */
export const messages: { readonly [K in MessageType]: fc.Arbitrary<Extract<Message, { type: K }>> } = {
  ...arbitraries(whole),
  Tick: fc.double().map((random): Tick => ({ type: "Tick", random })),
};

/** Any message. */
export const anyMessage: fc.Arbitrary<Message> = fc.oneof(...Object.values(messages));
