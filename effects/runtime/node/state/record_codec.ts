// Encodes the cluster record, and the updates that travel in the context of a configuration change.
//
// From cluster version 3, the context is an empty list and a JSON string: the lineage (id, origin, epoch), versions,
// addresses, incarnations, pending promotions and removed ids. Before that, it is a list of numbers and strings:
//
// ```text
// id          the node's peer address
// 2^40 + id   empty: promote this learner once it has caught up
// 2^41 + id   the identity of the node's data directory
// ```
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import type { Change, ConfChange } from "../../../../core/conf_change.ts";
import type { Bytes } from "../../../../core/entry.ts";
import type { Lineage } from "../../../../core/forming/handshake.ts";
import { isInstance } from "../../../base/realm.ts";
import { writeAddresses } from "../../../wire/configuration.ts";
import { decode, type Reader } from "../../../wire/reader.ts";
import { Writer } from "../../../wire/writer.ts";
import type { RecordUpdate } from "./cluster_record.ts";
import { readLegacyUpdate } from "./legacy_records.ts";

/** A non-negative safe integer. */
export const NATURAL: t.Type<number> = t.refinement(t.number, (n) => Number.isSafeInteger(n) && n >= 0);

/** The JSON form of a lineage. */
export const LINEAGE: t.Type<Lineage> = t.type({ id: t.union([t.string, t.null]), origin: t.string, epoch: NATURAL });

/** A map keyed by node id, as a JSON array of pairs. */
export function byNode<A>(value: t.Type<A, unknown>): t.Type<ReadonlyMap<number, A>, unknown> {
  const pairs = t.array(t.tuple([NATURAL, value]));
  return new t.Type<ReadonlyMap<number, A>, unknown>(
    "map",
    (input): input is ReadonlyMap<number, A> => isInstance(input, Map),
    (input, context) => E.map((entries: [number, A][]) => new Map(entries))(pairs.validate(input, context)),
    (map) => pairs.encode([...map]),
  );
}

const NODE_SET = new t.Type<ReadonlySet<number>, unknown>(
  "set",
  (input): input is ReadonlySet<number> => isInstance(input, Set),
  (input, context) => E.map((ids: number[]) => new Set(ids))(t.array(NATURAL).validate(input, context)),
  (set) => [...set],
);

const UPDATE: t.Type<RecordUpdate, unknown> = t.partial({
  lineage: LINEAGE,
  version: NATURAL,
  appVersion: NATURAL,
  machineVersion: NATURAL,
  machineSwitch: t.intersection([
    t.type({ from: NATURAL, to: NATURAL, time: NATURAL }),
    t.partial({ edition: NATURAL, scriptsHash: t.string }),
  ]),
  addresses: byNode(t.string),
  incarnations: byNode(t.string),
  promised: NODE_SET,
  removed: NODE_SET,
  ephemeral: byNode(NATURAL),
  removedUpTo: NATURAL,
  hasExactInitial: t.boolean,
  fenceBase: NATURAL,
  sessionLimits: t.type({ entries: NATURAL, sessions: NATURAL, max: NATURAL }),
});

/** Parses and validates JSON; undefined if it is malformed. Unknown fields are allowed, for later versions. */
export function parseJson<A>(type: t.Type<A, unknown>, json: string): A | undefined {
  const parsed = E.flatMap(E.tryCatch((): unknown => JSON.parse(json), String), type.decode);
  return E.isRight(parsed) ? parsed.right : undefined;
}

export function writeUpdate(writer: Writer, update: RecordUpdate): void {
  writeAddresses(writer, new Map());
  writer.string(JSON.stringify(UPDATE.encode(update)));
}

/** Reads an update in either form. */
export function readUpdate(reader: Reader): RecordUpdate {
  const legacy = readLegacyUpdate(reader);
  if (reader.rest === 0) return legacy;
  const update = parseJson(UPDATE, reader.string());
  if (update === undefined) throw reader.failure("malformed cluster record");
  return update;
}

/** Builds a configuration change that carries `update`. */
export function memberChange(changes: readonly Change[], update: RecordUpdate): ConfChange {
  const writer = new Writer();
  writeUpdate(writer, update);
  return { transition: "auto", changes, context: writer.copy() };
}

/** The record update in the context of a configuration change. Empty if the context holds something else. */
export function recordUpdateIn(context: Bytes): RecordUpdate {
  const update = decode(context, readUpdate);
  return E.isRight(update) ? update.right : {};
}
