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
import { type Bytes, isConfChange, isWhole, NO_BYTES, type Proposal, proposal } from "./entry.ts";
import { E, pipe } from "./fp_ts.ts";

const TYPES: readonly ChangeType[] = ["addNode", "removeNode", "updateNode", "addLearnerNode"];
const TRANSITIONS: readonly Transition[] = ["auto", "jointImplicit", "jointExplicit"];

const VARINT = 0;
const FIXED64 = 1;
const LENGTH_DELIMITED = 2;
const FIXED32 = 5;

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
  if (change.transition !== "auto") field(bytes, 1, codeOf("transition", change.transition, TRANSITIONS));
  for (const { type, id } of change.changes) {
    if (!isWhole(id)) throw new RangeError(`The id of a change must be a non-negative integer, got ${id}.`);
    const single: number[] = [];
    if (type !== "addNode") field(single, 1, codeOf("type", type, TYPES));
    if (id !== 0) field(single, 2, id);
    block(bytes, 2, single);
  }
  if (change.context.length > 0) block(bytes, 3, change.context);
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
  let type = 0;
  let id = 0;
  let context = NO_BYTES;
  for (const { number, value, bytes } of fields) {
    if (number === 2) type = value;
    if (number === 3) id = value;
    if (number === 4) context = bytes;
  }
  if (type >= TYPES.length) return E.left("UnknownValue");
  return E.right({ transition: "auto", changes: [{ type: TYPES[type], id }], context });
}

function decodeV2(fields: readonly Field[]): Either<UnreadableConfChange, ConfChange> {
  let transition = 0;
  let context = NO_BYTES;
  const changes: Change[] = [];
  for (const { number, value, bytes } of fields) {
    if (number === 1) transition = value;
    if (number === 3) context = bytes;
    if (number !== 2) continue;
    const single = decodeFields(bytes);
    if (E.isLeft(single)) return single;
    let type = 0;
    let id = 0;
    for (const part of single.right) {
      if (part.number === 1) type = part.value;
      if (part.number === 2) id = part.value;
    }
    if (type >= TYPES.length) return E.left("UnknownValue");
    changes.push({ type: TYPES[type], id });
  }
  if (transition >= TRANSITIONS.length) return E.left("UnknownValue");
  return E.right({ transition: TRANSITIONS[transition], changes, context });
}

interface Field {
  readonly number: number;
  /** The value of a varint field, otherwise 0. */
  readonly value: number;
  /** The content of a length-delimited field, otherwise empty. */
  readonly bytes: Bytes;
}

function decodeFields(data: Bytes): Either<UnreadableConfChange, readonly Field[]> {
  const fields: Field[] = [];
  let at = 0;
  const varint = (): number => {
    let value = 0;
    for (let scale = 1; at < data.length; scale *= 128) {
      const byte = data[at++];
      value += (byte & 127) * scale;
      if (byte < 128) return value;
    }
    return NaN;
  };
  while (at < data.length) {
    const key = varint();
    const number = Math.floor(key / 8);
    if (number === 0) return E.left("UnknownWireType");
    let value = 0;
    let bytes = NO_BYTES;
    switch (key % 8) {
      case VARINT:
        value = varint();
        break;
      case LENGTH_DELIMITED: {
        const length = varint();
        if (!(at + length <= data.length)) return E.left("CutShort");
        bytes = data.subarray(at, at + length);
        at += length;
        break;
      }
      case FIXED64:
        at += 8;
        break;
      case FIXED32:
        at += 4;
        break;
      default:
        return E.left(Number.isNaN(key) ? "CutShort" : "UnknownWireType");
    }
    if (Number.isNaN(value) || at > data.length) return E.left("CutShort");
    fields.push({ number, value, bytes });
  }
  return E.right(fields);
}

function field(bytes: number[], number: number, value: number): void {
  bytes.push(number * 8 + VARINT);
  pushVarint(bytes, value);
}

function block(bytes: number[], number: number, content: ArrayLike<number>): void {
  bytes.push(number * 8 + LENGTH_DELIMITED);
  pushVarint(bytes, content.length);
  for (let i = 0; i < content.length; i++) bytes.push(content[i]);
}

function pushVarint(bytes: number[], value: number): void {
  let rest = value;
  for (; rest >= 128; rest = Math.floor(rest / 128)) bytes.push((rest % 128) + 128);
  bytes.push(rest);
}
