// Validates the JSON that a program passes to `receive`, and determines which part of the host gets it.
import type * as t from "io-ts";
import type { NodeId } from "../../../core/entry.ts";
import { E } from "../../../core/fp_ts.ts";
import type { BatchMessage } from "../../../core/host/forwarding/protocol.ts";
import type { PartMessage } from "../../../core/host/parts/protocol.ts";
import { isValidPart } from "../../../core/host/parts/receiver.ts";
import type { PeerMessage } from "../../../core/message.ts";
import { deepestError, pathOf } from "../../json/errors.ts";
import { isObject } from "../../json/struct.ts";
import { formatValue } from "../../../core/arguments/format_value.ts";
import { type Identity, identityIn } from "./identities.ts";
import { isShellMessage, OFFER, SHELL_MESSAGE, type ShellMessage, type StateMessage } from "./shell_messages.ts";

const PASS_JSON = "Pass receive the parsed JSON that a peer's send was given, with all its fields.";
export const ALTERED_PART = `A Part has been altered. ${PASS_JSON}`;

export type Received =
  /** A peer's message for the reducer. With `isOffer`, its sender is a leader that accepts forwarded requests. */
  | {
    readonly type: "Message";
    readonly message: PeerMessage;
    readonly isOffer: boolean;
    readonly identity: Identity;
    /** See guard/reports.ts. */
    readonly marks: unknown;
    /** See machine/marks/reply_exchange.ts. */
    readonly replies: unknown;
  }
  /** A request for the state that an operator has chosen, or the response to one. */
  | { readonly type: "State"; readonly message: StateMessage; readonly identity: Identity }
  /** A forwarded batch of requests, or the response to one. */
  | { readonly type: "Batch"; readonly message: BatchMessage; readonly identity: Identity }
  /** A part of a large message, or the response to one. The identity is in the whole message. */
  | { readonly type: "Part"; readonly message: PartMessage };

/** Fails with advice for the program. A message for another node gives null, because that is normal on a broadcast channel. */
export function decodeReceived(
  json: unknown,
  id: NodeId,
  peerCodec: t.Type<PeerMessage, unknown>,
): E.Either<string, Received | null> {
  try {
    if (isObject(json) && typeof json.to === "number" && json.to !== id) return E.right(null);
    const codec = isObject(json) && isShellMessage(json) ? SHELL_MESSAGE : peerCodec;
    const decoded: t.Validation<PeerMessage | ShellMessage> = codec.decode(json);
    if (E.isLeft(decoded)) return E.left(`${describeInvalid(json, decoded.left)} ${PASS_JSON}`);
    const message = decoded.right;
    if (message.from === id) return E.left("Its sender has this node's id.");
    if (message.type === "Part" && !isValidPart(message)) return E.left(ALTERED_PART);
    return E.right(classify(message, Object(json)));
  } catch {
    return E.left(PASS_JSON); // A getter or a proxy has thrown.
  }
}

/** `json` has the fields that the shell adds to a message. */
function classify(message: PeerMessage | ShellMessage, json: Readonly<Record<string, unknown>>): Received {
  const identity = identityIn(json);
  if (!isShellMessage(message)) {
    return { type: "Message", message, isOffer: OFFER.is(json), identity, marks: json.marks, replies: json.replies };
  }
  switch (message.type) {
    case "StateRequest":
    case "StateResponse":
      return { type: "State", message, identity };
    case "Part":
    case "PartResponse":
      return { type: "Part", message };
    default:
      return { type: "Batch", message, identity };
  }
}

/** Names the type and the field. The decoder's own message would quote the value, which may be part of a command. */
function describeInvalid(json: unknown, errors: t.Errors): string {
  if (!isObject(json)) return `It must be an object, got a value of type ${json === null ? "null" : typeof json}.`;
  const error = deepestError(errors);
  const path = pathOf(error);
  const why = path === "" ? error.message : `"${path}" is ${error.value === undefined ? "missing" : "invalid"}`;
  return `Its type is ${formatValue(json.type)}: ${why}.`;
}
