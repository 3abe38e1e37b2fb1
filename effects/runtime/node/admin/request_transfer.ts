// Carries out `transferLeadership` on any node: the leader starts the transfer itself, and a follower forwards the
// request. An unanswered request is retried, unless leadership has already moved as requested.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { ProposeError, RequestOptions } from "../contract/raft_node.ts";
import type { Leadership } from "../leadership/leadership.ts";
import type { TransferRequest } from "../peers/peer_requests.ts";
import { findLeader, isLeaderLost, isRejected, LeaderCall, type LeaderCallParts } from "./leader_call.ts";

/** A retry may take this long to reach the leader. */
const RETRY_TICKS = 3;

export interface TransferParts extends LeaderCallParts {
  readonly leadership: Leadership;
}

/** Resolves with the new leader. */
export async function requestTransfer(
  parts: TransferParts,
  request: Required<Omit<TransferRequest, "type">>,
  options: RequestOptions,
): Promise<Either<ProposeError, NodeId>> {
  const { clock, identity, leadership, settings: { electionMs, tickMs } } = parts;
  const first = await findLeader(parts, options);
  if (E.isLeft(first)) return first;
  const call = new LeaderCall(parts, first.right === identity.id ? options : leadership.optionsForForwarding(options));
  // A transfer ends after an election timeout. A retry that arrived later would start another, and pause writes again.
  const lastRetryAt = clock.now() + electionMs - RETRY_TICKS * tickMs;

  let leader = first.right;
  while (true) {
    const outcome = leader === identity.id
      ? await leadership.transfer(request, call.remaining)
      : await call.ask(leader, { type: "Transfer", ...request });
    if (E.isRight(outcome)) return outcome;

    const error = outcome.left;
    // The transfer that is in the way may be the one that an unanswered attempt has started.
    const mayBeOwnTransfer = call.wasUnanswered && isRejected(error, "AlreadyTransferring") &&
      clock.now() < lastRetryAt;
    const mayRetry = leader !== identity.id && (isLeaderLost(error) || mayBeOwnTransfer);
    if (!mayRetry || !await call.pause()) return call.fail(error);

    const next = await findLeader(parts, call.remaining);
    if (E.isLeft(next)) return call.fail(next.left);
    leader = next.right;
    // Only the answer may have been lost, and leadership must not move twice.
    const isWanted = O.isNone(request.to) || leader === request.to.value;
    if (leader !== first.right && isWanted) return next;
  }
}
