// Converts a response in the form of the Raft paper into the reducer's message, for `translate_rpcs.ts`.
//
// Such a response has only a term and a verdict, which is its `success` or `voteGranted`. The type of the message and
// the acknowledged index come from the request.
import * as O from "fp-ts/lib/Option.js";
import type { Header, PeerMessage } from "../../../../core/message.ts";
import { requestOfOldTerm } from "../../../checks/mod.ts";
import type { Happened, Reply } from "../../events/log_event.ts";
import type { RpcRequest, RpcResponse } from "../../events/logged_rpc.ts";
import { endOf } from "./request_index.ts";

/** The hint of a rejected append. A foreign log does not say where the follower's log ends. */
const REJECTED = O.some({ index: 0, term: 0 });

/** The response to `request`. A positive one counts for the request's term, whichever term it carries. */
export function answerTo(request: RpcRequest, response: RpcResponse, isChunk = false, acked = 0): PeerMessage {
  const granted = isPositive(request, response);
  const header = { from: request.to, to: request.from, term: granted ? request.term : response.term };
  switch (request.type) {
    case "RequestVote":
      return { type: "RequestVoteResponse", ...header, granted };
    case "RequestPreVote":
      return { type: "RequestPreVoteResponse", ...header, granted };
    case "Heartbeat":
      return { type: "HeartbeatResponse", ...header, read: O.none };
    default: {
      // The chunk of a snapshot acknowledges nothing yet.
      const reached = isChunk ? 0 : Math.max(acked, endOf(request));
      const index = request.type === "Append" && !granted ? request.prev.index : reached;
      const { from, term, to } = header;
      return { type: "AppendResponse", from, to, term, index, hint: granted ? O.none : REJECTED };
    }
  }
}

/**
 * A response whose request is unknown. `acked` is the index of a positive append response. Null for a vote without a
 * verdict.
 */
export function answerOfKind(
  kind: NonNullable<RpcResponse["answers"]>,
  header: Header,
  verdict: boolean | null,
  acked: number,
): PeerMessage | null {
  if (kind !== "append") {
    const type = kind === "vote" ? "RequestVoteResponse" : "RequestPreVoteResponse";
    return verdict === null ? null : { type, ...header, granted: verdict };
  }
  return verdict === false
    ? { type: "AppendResponse", ...header, index: 0, hint: REJECTED }
    : { type: "AppendResponse", ...header, index: acked, hint: O.none };
}

/** A response without a verdict, like that to a snapshot, is positive unless it has a higher term. */
function isPositive(request: RpcRequest, { term, verdict }: RpcResponse): boolean {
  return verdict ?? term <= request.term;
}

export function replyOf(
  request: RpcRequest,
  response: RpcResponse,
  { isOnSameLine }: { isOnSameLine: boolean },
): Reply {
  const match = response.index?.isMatch ? response.index.value : null;
  return { term: response.term, isPositive: isPositive(request, response), match, isOnSameLine };
}

/** A positive response with a higher term than its request proves that the receiver obeyed an outdated request. */
export function checkTerms(
  request: RpcRequest,
  { term, verdict }: RpcResponse,
  line: number,
): readonly Happened[] {
  const isObeyed = verdict && term > request.term && (request.type === "Append" || request.type === "RequestVote");
  return isObeyed ? [{ kind: "violation", violation: requestOfOldTerm(request, term, line) }] : [];
}
