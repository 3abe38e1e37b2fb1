// Fills in what a person may leave out of a handwritten message, after `shorthand.ts` has expanded its names: the
// receiver, and the index of an acknowledgement. It also reads the count with which one `Tick` line stands for several
// ticks.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import type { NodeId } from "../../../core/entry.ts";
import { isPeerType, MESSAGE_TYPES } from "../../wire/message_table.ts";
import type { JsonObject } from "./json_objects.ts";
import { expandShorthand } from "./shorthand.ts";
import { isObject, previewJson } from "../../json/struct.ts";

/** The largest `count` of a `Tick`, which bounds the work that one line can cause. */
export const MAX_TICKS = 10_000;

const PEER_TYPES: ReadonlySet<unknown> = new Set<string>(MESSAGE_TYPES.names.filter(isPeerType));

const LOCAL_TYPES: ReadonlySet<unknown> = new Set<string>(MESSAGE_TYPES.names.filter((type) => !isPeerType(type)));

/** The fields that the message codec reads, and the number of times that the message is delivered. */
interface CompletedMessage {
  readonly fields: unknown;
  readonly count: number;
}

/**
 * Completes a message to `receiver`, or says why its count is invalid. `appendedTo` gives the last index of the latest
 * append that the receiver has sent to a node.
 */
export function completeMessage(
  json: unknown,
  receiver: NodeId,
  appendedTo: (node: NodeId) => number | undefined,
): Either<string, CompletedMessage> {
  const expanded = expandShorthand(json);
  if (!isObject(expanded)) return E.right({ fields: expanded, count: 1 });
  const fields = withReceiver(expanded, receiver);
  if (fields.type === "Tick") return completeTick(fields);
  // The paper's response has no index: it acknowledges the request that it answers.
  const { from } = fields;
  const isPaperAck = isObject(json) && json.success === true && isId(from);
  return E.right({ fields: isPaperAck ? { index: appendedTo(from), ...fields } : fields, count: 1 });
}

/** Only messages between peers have the field `to`. On any other message, it stands for the line's `node`. */
function withReceiver(fields: JsonObject["value"], receiver: NodeId): JsonObject["value"] {
  const { to, ...others } = fields;
  if (to === receiver && LOCAL_TYPES.has(fields.type)) return others;
  return to === undefined && PEER_TYPES.has(fields.type) ? { ...fields, to: receiver } : fields;
}

function completeTick(
  { ticks = 1, times = ticks, count = times, ...fields }: JsonObject["value"],
): Either<string, CompletedMessage> {
  if (isId(count) && count <= MAX_TICKS) return E.right({ fields, count });
  return E.left(`the count of a Tick must be an integer from 1 to ${MAX_TICKS}, got ${previewJson(count)}`);
}

export function isId(value: unknown): value is NodeId {
  return typeof value === "number" && Number.isSafeInteger(value) && value > 0;
}
