// Turns failures of the node into error replies. The error code says whether a write was executed: `NOTLEADER`,
// `REJECTED`, `OVERLOADED` and `DISKFULL` mean no; `UNKNOWN` and `TIMEOUT` mean perhaps. See docs/reference/redis.md.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import { type Clock, dateOf } from "../../base/clock/clock.ts";
import { clueInWords } from "../../runtime/findings/clue.ts";
import type { ProposalRejected, ProposeError, WhyRejected } from "../../runtime/node/contract/raft_node.ts";
import type { Address } from "../../runtime/storage/storage.ts";
import { error, type ErrorReply, failure, type RespReply } from "../engine/reply.ts";
import { SHARED_LIMIT } from "../machine/journal.ts";

/** Replies to requests that hit a defect. */
export const INTERNAL_READ_ERROR: ErrorReply = failure("ERR an internal error");
export const INTERNAL_WRITE_ERROR: ErrorReply = failure("UNKNOWN perhaps executed: an internal error");

export const NO_AUTH: ErrorReply = error("NOAUTH Authentication required.");

/** Returns a node's client address, if it is known. */
export type ClientAddress = (id: NodeId) => Option<Address>;

/** Rejections that the client can avoid by asking the leader. */
const REDIRECTABLE: ReadonlySet<WhyRejected> = new Set(["ForwardingDisabled", "NoLeader"]);

/** A failed write may have had an effect, unlike a failed read. */
export type RequestKind = "read" | "write";

/** The reply for a request that the node has failed. */
export function proposeError(cause: ProposeError, kind: RequestKind, clientAddress: ClientAddress): ErrorReply {
  const isWrite = kind === "write";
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

/** Appends the node id, log index and time to a cluster failure, for `explain --client-error`. */
export function withDiagnostics(
  reply: ErrorReply,
  { clock, node }: { readonly clock: Pick<Clock, "now" | "date">; readonly node: { readonly id: NodeId } },
): ErrorReply {
  if (reply.isFailure === undefined) return reply;
  return error(`${reply.text} (${clueInWords({ node: node.id, index: reply.index, at: dateOf(clock) })})`);
}

function rejected({ reason, leader, message }: ProposalRejected, clientAddress: ClientAddress): ErrorReply {
  if (reason === "Overloaded") {
    return failure(
      `OVERLOADED not executed: too many requests are pending${message === undefined ? "" : `. ${message}`}`,
    );
  }
  if (reason === "DiskFull") return failure(`DISKFULL not executed: a disk is nearly full. ${message ?? ""}`.trimEnd());
  if (reason === "TooLarge") {
    return failure("REJECTED TooLarge not executed: a write must fit in one log entry (8 MiB by default); split it");
  }
  if (!REDIRECTABLE.has(reason) || O.isNone(leader)) {
    return failure(
      message === undefined ? `REJECTED ${reason}` : `REJECTED ${reason} ${message.replaceAll(/\s+/g, " ")}`,
    );
  }
  const { id, address } = leader.value;
  const known = clientAddress(id);
  const where = O.isSome(known) ? known : address;
  return O.isSome(where) ? error(`NOTLEADER ${id} ${where.value}`) : failure(`REJECTED ${reason}`);
}

export function isNoLeader({ text }: ErrorReply): boolean {
  return text.startsWith("REJECTED NoLeader");
}

/** Whether a call changed nothing because the calls before it had used up the memory of their log entry. */
export function isLeftOver(reply: RespReply): boolean {
  return reply.type === "Error" && LEFT_OVER.test(reply.text);
}

const LEFT_OVER = new RegExp(`^(TRYAGAIN|EXECABORT Transaction discarded:) ${SHARED_LIMIT}`);
