/**
 * The hook through which a node's run is recorded for replay.
 *
 * @module
 */
import type { Message } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Outbox } from "../../../core/outbox.ts";

/** Receives every reducer step. It must not throw or block: if it falls behind, it drops steps and marks the gap. */
export interface Recorder {
  /** Records the initial state and outbox. */
  begin(node: Node, outbox: Outbox): void;
  /** Records a message with the resulting state and outbox. */
  folded(message: Message, after: Node, outbox: Outbox): void;
  /** Flushes and closes the recording. `why` is the failure that stopped the node, absent after a graceful shutdown. */
  close(why?: string): Promise<void>;
}
