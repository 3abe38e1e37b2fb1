// The JSON fields of a `Persist`, which a host stores and a message log shows.
import * as t from "io-ts";
import type { HardState, Persist } from "../../core/outbox.ts";
import type { CodecsOf, Sendable } from "./sendable.ts";
import { type FieldsOf, required, type struct } from "./struct.ts";
import { nonNegativeInteger, option } from "./values.ts";

/** The fields of a `Persist`, in the dialect that `object` and `codecs` belong to. */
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
