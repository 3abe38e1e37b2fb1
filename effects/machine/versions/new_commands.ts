// Decides whether a command needs a newer version of the machine than the one in force. It does if the old codec refuses it,
// or if it has a field that only the newest codec knows: validators let unknown fields pass, which the old rules would
// then ignore in silence.
import type { Bytes } from "../../../core/entry.ts";
import { orNull } from "../../base/or_null.ts";
import { type Codec, hasSchema, typeOfCodec } from "../codec.ts";
import { decodeValue } from "../values/decode.ts";
import { findAddition } from "../values/schema.ts";
import { ALL_FIELDS, fieldsKeptIn, fieldsOfType, type KnownFields, membersOf } from "./known_fields.ts";

/** The bytes of the commands that remote clients have sent. */
const SENT = new WeakMap<object, Bytes>();

/**
 * The codec for the commands of remote clients. A schema drops the fields that it does not know, and adds defaults, so only the
 * bytes show which fields the client has given.
 */
export function rememberingSent<Command>(codec: Codec<Command>): Codec<Command> {
  if (!hasSchema(codec)) return codec;
  return {
    ...codec,
    decode(data) {
      const command = codec.decode(data);
      if (command._tag === "Right" && typeof command.right === "object" && command.right !== null) {
        SENT.set(command.right, new Uint8Array(data));
      }
      return command;
    },
  };
}

function asGiven(command: unknown): unknown {
  const data = SENT.get(command as object);
  return data === undefined ? command : decodeValue(data);
}

/** False for a command that the newest codec refuses too, because that is invalid. */
export function isNewCommand(command: unknown, old: Codec<unknown>, newest: Codec<unknown>): boolean {
  const data = orNull(() => newest.encode(command));
  const byNewest = data && decoded(newest, data);
  if (data === null || byNewest === null) return false;
  const byOld = decoded(old, data);
  if (byOld === null) return true;
  if (old === newest) return false;
  // An io-ts type validates the encoded form of a command, which may have another shape.
  const encoded = orNull(() => decodeValue(data));
  // The old schema would fill in a default of its own, on every node.
  if (hasSchema(old) && changesStored(old, data)) return true;
  const fieldsOf = (codec: Codec<unknown>, kept: unknown): KnownFields => {
    const type = typeOfCodec(codec);
    return type === null ? fieldsKeptIn(kept) : fieldsOfType(type, encoded);
  };
  const given = typeOfCodec(newest) === null ? asGiven(command) : encoded;
  return hasNewField(given, fieldsOf(old, byOld.value), fieldsOf(newest, byNewest.value), new Set());
}

/** Whether `decode` does more than drop fields. Its result is compared as it would be stored, since JSON has no `Date`. */
function changesStored(codec: Codec<unknown>, data: Bytes): boolean {
  const addition = orNull(() => ({
    path: findAddition(decodeValue(data), decodeValue(codec.encode(decodeValue(data)))),
  }));
  return addition?.path !== null;
}

/** Whether the command has a field that `codec` does not know, and whose name `isAwaited`. False for an invalid command. */
export function hasUnknownField(
  command: unknown,
  codec: Codec<unknown>,
  isAwaited: (name: string) => boolean,
): boolean {
  const data = orNull(() => codec.encode(command));
  const kept = data && decoded(codec, data);
  if (data === null || kept === null) return false;
  const type = typeOfCodec(codec);
  const known = type === null ? fieldsKeptIn(kept.value) : fieldsOfType(type, orNull(() => decodeValue(data)));
  // The command itself is searched, because `encode` may strip what it does not know.
  return hasFieldBeyond(asGiven(command), known, isAwaited, new Set());
}

function hasFieldBeyond(
  given: unknown,
  known: KnownFields,
  isAwaited: (name: string) => boolean,
  visited: Set<unknown>,
): boolean {
  if (known === ALL_FIELDS || visited.has(given)) return false;
  visited.add(given);
  return [...membersOf(given)].some(([key, member]) => {
    if (member === undefined) return false;
    const below = known(key);
    return below === null ? isAwaited(key) : hasFieldBeyond(member, below, isAwaited, visited);
  });
}

/** Returns null if the codec refuses the bytes, or throws. */
function decoded(codec: Codec<unknown>, data: Bytes): { readonly value: unknown } | null {
  const result = orNull(() => codec.decode(data));
  return result?._tag === "Right" ? { value: result.right } : null;
}

/** `ancestors` has the objects around `given`, so that a cycle ends the search. */
function hasNewField(given: unknown, old: KnownFields, newest: KnownFields, ancestors: Set<unknown>): boolean {
  if (old === ALL_FIELDS || ancestors.has(given)) return false;
  ancestors.add(given);
  for (const [key, member] of membersOf(given)) {
    const inNewest = member === undefined ? null : newest(key);
    if (inNewest === null) continue;
    const inOld = old(key);
    if (inOld === null || hasNewField(member, inOld, inNewest, ancestors)) return true;
  }
  ancestors.delete(given);
  return false;
}
