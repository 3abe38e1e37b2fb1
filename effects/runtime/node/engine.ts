/**
 * The interface through which a node's components read the reducer's state and send it messages.
 *
 * @module
 */
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { positionOf } from "../../../core/configuration.ts";
import type { EntryId, NodeId } from "../../../core/entry.ts";
import type { Message } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Clock } from "../clock/clock.ts";
import type { RequestOptions, StopReason, WhyRejected } from "./raft_node.ts";

/** Feeds messages to the reducer. Implemented by `EventLoop`. */
export interface Engine {
  /** The state after the last message. */
  readonly node: Node;
  /** Queues a message for the next turn of the event loop. */
  deliver(message: Message): void;
  /** Steps a message synchronously, for callers that need the new state. Must not be called from an effect. */
  step(message: Message): void;
  /** Schedules a turn without a message, so that queued client requests are submitted. */
  wake(): void;
  /** Runs a turn synchronously. `begin` is called first and may deliver messages. */
  runNow(begin?: () => void): void;
  stop(reason: StopReason): void;
}

/** The position of a batch's first entry, or why the batch was not appended. */
export type AppendResult = Either<WhyRejected, EntryId>;

/**
 * The leader that `node` follows. A removed node has none: it remembers its last leader, but would never learn a
 * request's outcome.
 */
export function leaderOf({ configuration, id, lead, role }: Node): Option<NodeId> {
  return role === "leader" || positionOf(configuration, id) >= 0 ? lead : O.none;
}

/**
 * The deadline of a request that starts now. An invalid `timeoutMs` selects the default, so that every request ends.
 */
export function deadlineOf(clock: Pick<Clock, "now">, { timeoutMs }: RequestOptions, defaultMs: number): number {
  return clock.now() + (typeof timeoutMs !== "number" || Number.isNaN(timeoutMs) ? defaultMs : timeoutMs);
}
