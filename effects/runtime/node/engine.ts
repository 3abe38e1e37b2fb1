/**
 * The interface through which a node's components read the reducer's state and send it messages.
 *
 * @module
 */
import type { Message } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { StopReason } from "./raft_node.ts";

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
