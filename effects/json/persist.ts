// The JSON fields of a `Persist` effect. A host's storage and the public `Effect` codec both have them, but in
// different dialects (see `sendable.ts`), so the codecs of the parts are parameters.
import * as t from "io-ts";
import type { HardState, Persist } from "../../core/outbox.ts";
import type { CodecsOf, Sendable } from "./sendable.ts";
import { type FieldsOf, required, type struct } from "./struct.ts";
import { nonNegativeInteger, option } from "./values.ts";

/** `object` builds the codec of the hard state, and `codecs` has those of entries, snapshots and messages. */
export function persistFields(object: typeof struct, codecs: CodecsOf<Sendable>): FieldsOf<Omit<Persist, "type">> {
  const hardState = object<HardState>("a hard state", {
    term: required(nonNegativeInteger),
    vote: required(option(nonNegativeInteger)),
    commit: required(nonNegativeInteger),
  });
  return {
    hardState: required(option(hardState)),
    entries: required(codecs.entries),
    snapshot: required(option(codecs.snapshot)),
    sync: required(t.boolean),
    then: required(t.readonlyArray(codecs.message)),
  };
}
