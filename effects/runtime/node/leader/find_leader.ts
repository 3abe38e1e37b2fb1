/**
 * Routes administrative requests to the leader, waiting through elections and reconnects.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import type { NodeId } from "../../../../core/entry.ts";
import { wait } from "../../clock/wait.ts";
import type { NodeParts } from "../assemble.ts";
import { deadlineOf } from "../engine.ts";
import type { ProposeError, RequestOptions } from "../raft_node.ts";
import type { LeaderRequest, LeaderResponse } from "../peer_rpc.ts";

/** Waits until a leader is known, which may be this node. Fails with `NoLeader` at the deadline. */
export function findLeader<Command, Reply, Query, Answer>(
  { engine, replies, settings, stopping: { signal } }: NodeParts<Command, Reply, Query, Answer>,
  options: RequestOptions,
): TaskEither<ProposeError, NodeId> {
  const { clock, requestTimeoutMs, tickMs } = settings;
  return async () => {
    const deadline = deadlineOf(clock, options, requestTimeoutMs);
    while (O.isNone(engine.node.lead)) {
      const gaveUp = signal.aborted || options.signal?.aborted || clock.now() >= deadline;
      if (gaveUp) return E.left(replies.rejected("NoLeader"));
      await wait(tickMs, clock, signal);
    }
    return E.right(engine.node.lead.value);
  };
}

/** Sends a request to a remote leader, retrying until the deadline while it is unreachable. */
export function askLeader<Command, Reply, Query, Answer>(
  { identity, leaderClient, replies, settings, stopping: { signal } }: NodeParts<Command, Reply, Query, Answer>,
  leader: NodeId,
  { request, options }: { readonly request: LeaderRequest; readonly options: RequestOptions },
): TaskEither<ProposeError, LeaderResponse> {
  const { clock, requestTimeoutMs, tickMs } = settings;
  return async () => {
    const deadline = deadlineOf(clock, options, requestTimeoutMs);
    // The leader disconnects a node that it removes, so the response may be lost. A retry confirms the removal.
    const isLeaving = request.type === "Members" && request.changes.remove?.includes(identity.id);
    for (;;) {
      const response = await leaderClient.ask(leader, request, options);
      const isFinal = O.isNone(response) ? !isLeaving : E.isRight(response.value) || response.value.left !== "NoLeader";
      if (isFinal || clock.now() + tickMs >= deadline || options.signal?.aborted || signal.aborted) {
        return replies.ofLeader(response);
      }
      await wait(tickMs, clock, signal);
    }
  };
}
