// Encodes configuration changes as protocol buffers, compatible with etcd.
//
// ```text
// ConfChange   { 1: id, 2: type, 3: node id, 4: context }          always one change, transition "auto"
// ConfChangeV2 { 1: transition, 2: repeated { 1: type, 2: node id }, 3: context }
// ```
//
// An empty ConfChangeV2 encodes to zero bytes, so a size limit never rejects it.
import type { Either } from "fp-ts/lib/Either.js";
import type { Change, ChangeType, ConfChange, Transition } from "./conf_change.ts";
import { isConfChange, isWhole, NO_BYTES, type Proposal, proposal } from "./entry.ts";
import { E, pipe } from "./fp_ts.ts";
import { bytesIn, decodeFields, type Field, varintIn, writeBytesField, writeVarintField } from "./protobuf.ts";

const TYPES: readonly ChangeType[] = ["addNode", "removeNode", "updateNode", "addLearnerNode"];
const TRANSITIONS: readonly Transition[] = ["auto", "jointImplicit", "jointExplicit"];

/** Why a configuration change could not be decoded. */
export type UnreadableConfChange = "CutShort" | "UnknownWireType" | "UnknownValue" | "NotAConfChange";

/**
 * Encodes `change` as a proposal. Throws a `RangeError` for an id, a type or a transition that has no encoding.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import * as E from "fp-ts/lib/Either.js";
 * import { decodeConfChange, proposeConfChange } from "@raftfold/raftfold/core";
 *
 * const change = { transition: "auto", changes: [{ type: "addNode", id: 4 }], context: new Uint8Array() } as const;
 * assertEquals(decodeConfChange(proposeConfChange(change)), E.right(change));
 * ```
 *
 * @category Reducer membership
 */
export function proposeConfChange(change: ConfChange): Proposal {
  const bytes: number[] = [];
  if (change.transition !== "auto") writeVarintField(bytes, 1, codeOf("transition", change.transition, TRANSITIONS));
  for (const { type, id } of change.changes) {
    if (!isWhole(id)) throw new RangeError(`The id of a change must be a non-negative integer, got ${id}.`);
    const single: number[] = [];
    if (type !== "addNode") writeVarintField(single, 1, codeOf("type", type, TYPES));
    if (id !== 0) writeVarintField(single, 2, id);
    writeBytesField(bytes, 2, single);
  }
  if (change.context.length > 0) writeBytesField(bytes, 3, change.context);
  return proposal(bytes.length === 0 ? NO_BYTES : Uint8Array.from(bytes), "confChangeV2");
}

function codeOf(field: string, name: string, names: readonly string[]): number {
  if (names.includes(name)) return names.indexOf(name);
  throw new RangeError(`The ${field} of a change must be one of ${names.join(", ")}, got ${name}.`);
}

/**
 * Decodes an entry of type `confChange` or `confChangeV2`.
 *
 * @category Reducer membership
 */
export function decodeConfChange(entry: Proposal): Either<UnreadableConfChange, ConfChange> {
  if (!isConfChange(entry)) return E.left("NotAConfChange");
  return pipe(decodeFields(entry.data), E.flatMap(entry.type === "confChange" ? decodeSingle : decodeV2));
}

function decodeSingle(fields: readonly Field[]): Either<UnreadableConfChange, ConfChange> {
  const type = varintIn(fields, 2);
  if (type >= TYPES.length) return E.left("UnknownValue");
  const changes = [{ type: TYPES[type], id: varintIn(fields, 3) }];
  return E.right({ transition: "auto", changes, context: bytesIn(fields, 4) });
}

function decodeV2(fields: readonly Field[]): Either<UnreadableConfChange, ConfChange> {
  const changes: Change[] = [];
  for (const { bytes } of fields.filter(({ number }) => number === 2)) {
    const change = pipe(decodeFields(bytes), E.flatMap(decodeChange));
    if (E.isLeft(change)) return change;
    changes.push(change.right);
  }
  const transition = varintIn(fields, 1);
  if (transition >= TRANSITIONS.length) return E.left("UnknownValue");
  return E.right({ transition: TRANSITIONS[transition], changes, context: bytesIn(fields, 3) });
}

function decodeChange(fields: readonly Field[]): Either<UnreadableConfChange, Change> {
  const type = varintIn(fields, 1);
  return type >= TYPES.length ? E.left("UnknownValue") : E.right({ type: TYPES[type], id: varintIn(fields, 2) });
}
