// Works out the ticks that a node needs to reach a timeout. A shrunken scenario has no idle ticks, so they are added again
// wherever an action depends on time having passed.
import * as O from "fp-ts/lib/Option.js";
import { isPromised } from "../../../../core/lease.ts";
import type { Message, Tick } from "../../../../core/message.ts";
import type { Node } from "../../../../core/node.ts";
import { whyNoVote } from "../../../../core/vote.ts";
import type { Reducer } from "../../../recording/mod.ts";
import type { TakenStep } from "../forked_node.ts";

/** The longest that a node waits before it campaigns, in election timeouts. */
const MAX_TIMEOUTS = 7;

/** The inputs that let time pass on `node` until a step satisfies `isDone`. Empty if no step would. */
export function ticksUntil(
  node: Node,
  reducer: Reducer,
  tick: Tick,
  isDone: (step: TakenStep) => boolean,
): readonly Message[] {
  const { electionTick, promiseMs = 0 } = node.options;
  const messages: Message[] = [];
  let before = node;
  while (messages.length <= MAX_TIMEOUTS * electionTick) {
    // A promise to a leaseholder expires only with elapsed time, and not with ticks.
    const isBound = isPromised(before) && before.role !== "leader" && messages.length > 0;
    const message: Message = isBound ? { type: "TimeElapsed", ms: promiseMs, suspendedMs: 0 } : tick;
    const [after, outbox] = reducer(before, message);
    messages.push(message);
    if (isDone({ before, message, after, outbox })) return messages;
    before = after;
  }
  return [];
}

/** Whether the node would ignore a vote request, because it has heard from a leader too recently. */
export function ignoresVoteRequest(node: Node, message: Message): boolean {
  if (message.type !== "RequestVote" && message.type !== "RequestPreVote") return false;
  const why = O.toUndefined(whyNoVote(node, message))?.type;
  return why === "LeaderActive" || why === "Promised";
}
