/**
 * Error replies. Their first word tells a client what it may do:
 *
 * | first word     | the request …                                                                | so                                    |
 * | -------------- | ---------------------------------------------------------------------------- | ------------------------------------- |
 * | `ERR`, `NOAUTH`, `WRONGPASS`, `NOPROTO` | is wrong: it was not executed                       | repair it                             |
 * | `EXECABORT`    | is the end of a transaction with a wrong request: nothing was executed        | repair that                           |
 * | `NOTLEADER`    | was not executed: this node does not forward; `id host:port` follows          | ask that node                         |
 * | `REJECTED`     | was not executed; the reason follows                                          | try again, if the reason may pass     |
 * | `TRYAGAIN`     | was not executed: others keep changing the same keys                          | try again later                       |
 * | `OVERLOADED`   | was not executed: too many wait already                                       | try again later                       |
 * | `UNKNOWN`      | of a write: perhaps executed, and nobody will learn it                        | read, or make the write idempotent    |
 * | `TIMEOUT`      | of a write: perhaps executed, now or later                                    | read, or make the write idempotent    |
 *
 * Reads have no effect, whatever their errors. Where the request is not to blame, the end says where the cause can be looked for:
 * `(node 2, index 812, 2026-12-23T00:46:18.412Z)`.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import { type Clock, dateOf } from "../../runtime/clock/clock.ts";
import { clueInWords } from "../../runtime/findings/clue.ts";
import type { ProposalRejected, ProposeError, WhyRejected } from "../../runtime/node/raft_node.ts";
import type { Address } from "../../runtime/storage/storage.ts";
import { error, type ErrorReply, failure } from "../engine/reply.ts";

/** Replies to requests that hit a defect. */
export const BROKEN_READ: ErrorReply = failure("ERR an internal error");
export const BROKEN_WRITE: ErrorReply = failure("UNKNOWN perhaps executed: an internal error");

/** The client has to give the password first. */
export const NO_AUTH: ErrorReply = error("NOAUTH Authentication required.");

/** Where clients reach a node, if that is known. */
export type ClientAddress = (id: NodeId) => Option<Address>;

/** Reasons that do not apply to another node. */
const NOT_HERE: ReadonlySet<WhyRejected> = new Set(["ForwardingDisabled", "NoLeader"]);

/** The error for a request that the node did not answer. `isWrite` says whether it could have an effect. */
export function proposeError(cause: ProposeError, isWrite: boolean, clientAddress: ClientAddress): ErrorReply {
  switch (cause.type) {
    case "Rejected":
      return rejected(cause, clientAddress);
    case "Unknown":
      return failure(`UNKNOWN ${isWrite ? "perhaps executed" : "not answered"}: ${cause.message}`, cause.index);
    case "Timeout":
      return failure(
        `TIMEOUT ${isWrite ? "perhaps executed, now or later" : "not answered"}: the deadline has passed`,
        cause.index,
      );
  }
}

/** An error as the client gets it, from `node` at the time of `clock`. */
export function withClue(
  reply: ErrorReply,
  { clock, node }: { readonly clock: Pick<Clock, "now" | "date">; readonly node: { readonly id: NodeId } },
): ErrorReply {
  if (reply.isFailure === undefined) return reply;
  return error(`${reply.text} (${clueInWords({ node: node.id, index: reply.index, at: dateOf(clock) })})`);
}

function rejected({ reason, leader, message }: ProposalRejected, clientAddress: ClientAddress): ErrorReply {
  if (reason === "Overloaded") return failure("OVERLOADED not executed: too many requests are pending");
  if (!NOT_HERE.has(reason) || O.isNone(leader)) {
    return failure(
      message === undefined ? `REJECTED ${reason}` : `REJECTED ${reason} ${message.replaceAll(/\s+/g, " ")}`,
    );
  }
  const { id, address } = leader.value;
  const known = clientAddress(id);
  const where = O.isSome(known) ? known : address;
  return O.isSome(where) ? error(`NOTLEADER ${id} ${where.value}`) : failure(`REJECTED ${reason}`);
}
