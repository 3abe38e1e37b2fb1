/**
 * Encodes the cluster record and its updates.
 *
 * ```text
 * update   legacy list (legacy.ts)       before RECORD_VERSION
 *          empty legacy list · JSON      from RECORD_VERSION on
 * ```
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import type { Reader } from "../../wire/reader.ts";
import type { Writer } from "../../wire/writer.ts";
import { readLegacyUpdate, writeLegacyUpdate } from "./legacy.ts";
import type { Lineage, RecordUpdate } from "./record.ts";
import { RECORD_VERSION } from "./version.ts";

/** A non-negative safe integer. */
export const NATURAL: t.Type<number> = t.refinement(t.number, (n) => Number.isSafeInteger(n) && n >= 0);

/** The JSON form of a lineage. */
export const LINEAGE: t.Type<Lineage> = t.type({ id: t.union([t.string, t.null]), origin: t.string, epoch: NATURAL });

/** A map keyed by node id, as a JSON array of pairs. */
export function byNode<A>(value: t.Type<A, unknown>): t.Type<ReadonlyMap<number, A>, unknown> {
  const pairs = t.array(t.tuple([NATURAL, value]));
  return new t.Type<ReadonlyMap<number, A>, unknown>(
    "map",
    (input): input is ReadonlyMap<number, A> => input instanceof Map,
    (input, context) => E.map((entries: [number, A][]) => new Map(entries))(pairs.validate(input, context)),
    (map) => pairs.encode([...map]),
  );
}

const NODE_SET = new t.Type<ReadonlySet<number>, unknown>(
  "set",
  (input): input is ReadonlySet<number> => input instanceof Set,
  (input, context) => E.map((ids: number[]) => new Set(ids))(t.array(NATURAL).validate(input, context)),
  (set) => [...set],
);

const UPDATE: t.Type<RecordUpdate, unknown> = t.partial({
  lineage: LINEAGE,
  version: NATURAL,
  appVersion: NATURAL,
  addresses: byNode(t.string),
  incarnations: byNode(t.string),
  promised: NODE_SET,
  removed: NODE_SET,
});

/** Parses and validates JSON; undefined if it is malformed. Unknown fields are allowed, for later versions. */
export function parseJson<A>(type: t.Type<A, unknown>, json: string): A | undefined {
  const parsed = E.flatMap(E.tryCatch((): unknown => JSON.parse(json), String), type.decode);
  return E.isRight(parsed) ? parsed.right : undefined;
}

/** Writes `update` in the form that every member of a cluster at `version` can read. */
export function writeUpdate(writer: Writer, update: RecordUpdate, version: number): void {
  if (version < RECORD_VERSION) return writeLegacyUpdate(writer, update);
  writeLegacyUpdate(writer, {});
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
