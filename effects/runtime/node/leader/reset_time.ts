/**
 * Implements `RaftNode.resetTime`.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import type { NodeId } from "../../../../core/entry.ts";
import { wait } from "../../clock/wait.ts";
import { deadlineOf } from "../engine.ts";
import type { ProposeError, RequestOptions } from "../raft_node.ts";
import type { NodeParts } from "../wiring/parts.ts";
import { askLeader, findLeader } from "./find_leader.ts";

/** Asks the leader to reset log time, and resolves with the new time once this node has applied the reset. */
export function resetTime<Command, Reply, Query, Answer>(
  parts: NodeParts<Command, Reply, Query, Answer>,
  options: RequestOptions,
): TaskEither<ProposeError, number> {
  const { identity, reads, replies, settings: { clock, requestTimeoutMs, tickMs }, stamping, stopping, system } = parts;
  const deadline = deadlineOf(clock, options, requestTimeoutMs);
  const remaining = (): RequestOptions => ({ ...options, timeoutMs: deadline - clock.now() });
  const submit = (leader: NodeId): TaskEither<ProposeError, unknown> =>
    leader === identity.id
      ? pipe(() => stamping.reset(), TE.mapLeft(replies.rejected))
      : askLeader(parts, leader, { request: { type: "ResetTime" }, options: remaining() });
  const applied = (resetsBefore: number): TaskEither<ProposeError, number> => async () => {
    while (system.time.resets === resetsBefore) {
      if (clock.now() >= deadline || stopping.signal.aborted || options.signal?.aborted) {
        return E.left({ type: "Timeout" });
      }
      await wait(tickMs, clock, stopping.signal);
    }
    return E.right(system.time.now);
  };
  return pipe(
    () => reads.ready(options),
    TE.filterOrElseW(
      () => stamping.canReset,
      () => replies.rejected("InvalidRequest", "Upgrade every member before resetting log time."),
    ),
    TE.map(() => system.time.resets),
    TE.tap(() => pipe(findLeader(parts, remaining()), TE.flatMap(submit))),
    TE.flatMap(applied),
  );
}
