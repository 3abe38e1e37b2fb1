// Derives messages from the message table that differ from each other in one field. A new message, field or flag is
// varied as soon as the table lists it, and a new kind of field fails to compile until it has values here.
import * as O from "fp-ts/lib/Option.js";
import { entryAt } from "../../core/entry.ts";
import { type Entry, type EntryId, type Message, proposal } from "../../core/mod.ts";
import type { Proposal } from "../../core/entry.ts";
import type { MessageType } from "../../core/message.ts";
import {
  type Extra,
  extraOf,
  fieldsOf,
  flagsOf,
  HEADER_FIELDS,
  IGNORE_REASONS,
  isPeerType,
  type Kind,
  MESSAGE_TYPES,
  type Values,
} from "../../effects/wire/message_table.ts";
import { BYTES, CHANGE, CONFIGURATION, MESSAGES, SNAPSHOT } from "./samples.ts";

/** Messages that are equal except for one field, or one part of a field. */
export interface Variation {
  readonly type: MessageType;
  /** For example `Append.commit` or `Append.entries.data`. */
  readonly name: string;
  readonly messages: readonly Message[];
}

/** The value that a field has while another one varies, and its other values by the part in which they differ. */
interface Samples<A> {
  readonly usual: A;
  readonly others: Readonly<Record<string, readonly A[]>>;
}

/** The name of the part, for values that vary as a whole. */
const WHOLE = "";

function oneOf<A>(usual: A, ...others: readonly A[]): Samples<A> {
  return { usual, others: { [WHOLE]: others } };
}

/** Varies each part of an object to the value that it has in `other`. */
function byPart<A extends object>(usual: A, other: Required<A>): Samples<A> {
  const others = Object.entries(other).map(([part, value]) => [part, [{ ...usual, [part]: value }]]);
  return { usual, others: Object.fromEntries(others) };
}

/** Wraps each value, and adds `absent`, such as an empty list. */
function wrapped<A, B>({ others, usual }: Samples<A>, wrap: (value: A) => B, absent: B): Samples<B> {
  const parts = Object.entries(others).map(([part, values]) => [part, values.map(wrap)]);
  return { usual: wrap(usual), others: { ...Object.fromEntries(parts), presence: [absent] } };
}

/** The usual data of a command. No other field has these bytes. */
export const COMMAND: Uint8Array = new TextEncoder().encode("a secret command");

const POSITION = byPart<EntryId>({ index: 10, term: 3 }, { index: 11, term: 4 });
const PROPOSAL = byPart<Proposal>(proposal(COMMAND), { type: "confChange", data: COMMAND.toReversed(), size: 99 });
const ENTRY = byPart<Entry>(entryAt(PROPOSAL.usual, 11, 5), {
  index: 12,
  term: 6,
  type: "confChange",
  data: COMMAND.toReversed(),
  size: 99,
});
const OTHER_CONFIGURATION = { voters: [7], votersOutgoing: [8], learners: [], learnersNext: [], autoLeave: false };

const SAMPLES: { readonly [K in Kind]: Samples<Values[K]> } = {
  whole: oneOf(70, 71, 2 ** 40),
  real: oneOf(0.25, 0.5),
  node: oneOf(2, 300),
  boolean: oneOf(false, true),
  bytes: oneOf(BYTES, BYTES.toReversed(), new Uint8Array(0)),
  position: POSITION,
  entries: wrapped<Entry, readonly Entry[]>(ENTRY, (entry) => [entry], []),
  proposals: wrapped<Proposal, readonly Proposal[]>(PROPOSAL, (one) => [one], []),
  snapshot: byPart(SNAPSHOT, { index: 1001, term: 68, configuration: OTHER_CONFIGURATION, data: BYTES.toReversed() }),
  configuration: byPart(CONFIGURATION, OTHER_CONFIGURATION),
  confChange: byPart(CHANGE, { transition: "auto", changes: [], context: BYTES.toReversed() }),
  peerMessage: oneOf<Values["peerMessage"]>(MESSAGES.TimeoutNow, { ...MESSAGES.Heartbeat, waivesLease: true }),
  whyIgnored: oneOf(IGNORE_REASONS.names[0], ...IGNORE_REASONS.names.slice(1)),
  // Packed events have columns only for messages without these numbers, so the usual value is none.
  "whole?": oneOf<O.Option<number>>(O.none, O.some(0), O.some(1)),
  "position?": wrapped(POSITION, O.some, O.none),
};

const FLAG: Samples<unknown> = oneOf(undefined, false, true);

const EXTRAS: Readonly<Record<Extra, Samples<unknown>>> = {
  moveReason: oneOf(undefined, "", "SlowDisk"),
  among: oneOf<unknown>(undefined, [], [2], [2, 3]),
};

function variationsOf(type: MessageType): readonly Variation[] {
  const kinds: Readonly<Record<string, Kind>> = { ...isPeerType(type) && HEADER_FIELDS, ...fieldsOf(type) };
  const extra = extraOf(type);
  const fields: readonly (readonly [string, Samples<unknown>])[] = [
    ...Object.entries(kinds).map(([name, kind]) => [name, SAMPLES[kind]] as const),
    ...flagsOf(type).flat().map((name) => [name, FLAG] as const),
    ...extra === undefined ? [] : [[extra, EXTRAS[extra]] as const],
  ];
  const messageWith = (field: string, value: unknown): Message => {
    const values = fields.map(([name, { usual }]) => [name, name === field ? value : usual]);
    return { type, ...Object.fromEntries(values.filter(([, one]) => one !== undefined)) };
  };
  return fields.flatMap(([field, { others, usual }]) =>
    Object.entries(others).map(([part, values]) => ({
      type,
      name: part === WHOLE ? `${type}.${field}` : `${type}.${field}.${part}`,
      messages: [usual, ...values].map((value) => messageWith(field, value)),
    }))
  );
}

/** A variation of every field of every message. */
export const VARIATIONS: readonly Variation[] = MESSAGE_TYPES.names.flatMap(variationsOf);
