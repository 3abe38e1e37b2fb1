// The JSON codecs of a host's network and disk. They write what `Message` and `Effect` of /log write, but they fill in
// nothing: a default would turn a truncated rejection into an acknowledgement, or a damaged write into an empty one.
import * as t from "io-ts";
import { type EntryId, isWhole, type NodeId } from "../../core/entry.ts";
import { E } from "../../core/fp_ts.ts";
import type { PeerMessage } from "../../core/message.ts";
import type * as core from "../../core/outbox.ts";
import { TEXT_DIALECT } from "../json/text_dialect.ts";
import { persistFields } from "../json/persist.ts";
import { withFieldPaths } from "../json/errors.ts";
import { type CodecsOf, describeHostMessage, type Sendable, sendableCodecs } from "../json/sendable.ts";
import { completeStruct, required } from "../json/struct.ts";
import { mapCodec } from "../json/values.ts";
import { isForwarded } from "../wire/message_table.ts";

const CODECS: CodecsOf<Sendable> = sendableCodecs(TEXT_DIALECT);

/**
 * The codec of the messages that node `id` may receive from the network. Send `JSON.stringify(codec.encode(message))`,
 * and read it with `codec.decode(JSON.parse(text))`.
 *
 * Decoding fails for a host message, a missing field, another addressee or an invalid term. It drops unknown fields. It
 * cannot tell whether `from` is true, so authenticate the sender. Encoding accepts any addressee.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import * as E from "fp-ts/lib/Either.js";
 * import { peerMessageFor } from "@raftfold/raftfold/host";
 *
 * const json = { type: "RequestVoteResponse", from: 2, to: 1, term: 1, granted: true };
 * assertEquals(E.isRight(peerMessageFor(1).decode(json)), true);
 * assertEquals(E.isRight(peerMessageFor(3).decode(json)), false);
 * ```
 */
export function peerMessageFor(id: NodeId): t.Type<PeerMessage, unknown> {
  return withFieldPaths(mapCodec<Sendable, PeerMessage>(
    `a peer message for node ${id}`,
    CODECS.message,
    (value): value is PeerMessage => CODECS.message.is(value) && E.isRight(checkMessage(value, id)),
    (message) => checkMessage(message, id),
    (message) => message,
  ));
}

function checkMessage(message: Sendable, id: NodeId): E.Either<string, PeerMessage> {
  if (message.type === "Persisted") return E.left(describeHostMessage(message.type));
  const { from, term, to, type } = message;
  // `step` ignores `to`, so a vote for one candidate would count for every candidate that receives it.
  if (to !== id) return E.left(`"to" must be ${JSON.stringify(id)}, got ${to}`);
  if (from === 0) return E.left('"from" must be a positive integer, got 0');
  // `step` skips the term check for term 0, which only forwarded requests have.
  const isValidTerm = (term > 0 || isForwarded(message)) && isWhole(term + 1);
  if (!isValidTerm) return E.left(`the term of ${type} must be from 1 to 2^53 - 2, got ${term}`);
  // `step` would store such a log, and `foldPersists` would then refuse to restart the node.
  const isOrdered = positionsIn(message).every((one, i, all) => one.term <= (all[i + 1] ?? message).term);
  return isOrdered ? E.right(message) : E.left(`the terms of the log in ${type} must not fall, or exceed ${term}`);
}

function positionsIn(message: PeerMessage): readonly EntryId[] {
  if (message.type === "Append") return [message.prev, ...message.entries];
  return message.type === "InstallSnapshot" ? [message.snapshot] : [];
}

/** The effect that writes to the disk. */
export type Persist = core.Persist;

/**
 * The codec of a `Persist`, for storing it whole: append `JSON.stringify(Persist.encode(effect))` to a file as one line.
 * Decoding fails if a field is missing.
 */
export const Persist: t.Type<Persist, unknown> = withFieldPaths(completeStruct<Persist>("a Persist", {
  type: required(t.literal("Persist")),
  ...persistFields(completeStruct, CODECS),
}));
