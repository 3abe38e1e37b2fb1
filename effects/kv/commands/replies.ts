// Converts the state machine's replies to typed commands, such as `Set` and `Delete`, into Redis replies. A command's
// `Translation` names one of these functions.
import * as O from "fp-ts/lib/Option.js";
import { FAILURES } from "../engine/errors.ts";
import { bulk, failure, integer, NIL, OK, oneIf, type RespReply } from "../engine/reply.ts";
import type { KvReply } from "../machine/command.ts";

/** The number or value in the reply; 1 or 0 for a conditional write. */
export function asResult(reply: KvReply): RespReply {
  switch (reply.type) {
    case "Count":
      return integer(reply.count);
    case "Integer":
      return integer(reply.value);
    case "Value":
      return bulk(reply.value);
    case "Written":
      return oneIf(reply.written);
    case "Failed":
      return FAILURES[reply.reason];
    default:
      return failure(`UNKNOWN perhaps executed: unexpected reply of type ${reply.type}`);
  }
}

/** OK, or nil if a condition did not hold. */
export function asStatus(reply: KvReply): RespReply {
  if (reply.type === "Failed") return asResult(reply);
  return reply.type === "Written" && !reply.written ? NIL : OK;
}

/** The value that a write has replaced, or nil. */
export function asOldValue(reply: KvReply): RespReply {
  return reply.type === "Written" ? bulk(O.toUndefined(reply.old)) : asResult(reply);
}
