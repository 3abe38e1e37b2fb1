/**
 * Binary codecs for message fields.
 *
 * @module
 */
import { BOOLEAN, BYTES, type Codec, FLOAT64, option, OPTIONAL_VARINT, VARINT } from "./codec.ts";
import { readConfChange, writeConfChange } from "./conf_change.ts";
import { readConfiguration, writeConfiguration } from "./configuration.ts";
import { readEntries, readEntryId, readProposals, writeEntries, writeEntryId, writeProposals } from "./entry.ts";
import type { Kind, Values } from "./message_table.ts";
import { readSnapshot, writeSnapshot } from "./snapshot.ts";

/** The codec of each field kind. */
export const CODECS: { readonly [K in Kind]: Codec<Values[K]> } = {
  whole: VARINT,
  real: FLOAT64,
  node: VARINT,
  boolean: BOOLEAN,
  bytes: BYTES,
  position: { write: writeEntryId, read: readEntryId },
  entries: { write: (writer, value) => writeEntries(writer, value), read: (reader) => readEntries(reader) },
  proposals: { write: writeProposals, read: readProposals },
  snapshot: { write: writeSnapshot, read: readSnapshot },
  configuration: { write: writeConfiguration, read: readConfiguration },
  confChange: { write: writeConfChange, read: readConfChange },
  "whole?": OPTIONAL_VARINT,
  "position?": option({ write: writeEntryId, read: readEntryId }),
};
