// Finds the repeated messages that our shells may have kept from the network, because an earlier copy was still on its way.
//
// No log or recording has that decision, so such a message is not known to be lost if it never arrives.
import type { NodeId } from "../../../core/entry.ts";
import { isProbe } from "../../../core/host/catch_up.ts";
import type { Message } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Shell } from "../../json/shell_marks.ts";

/** Follows the messages that one node sends. */
export class Repetitions {
  /** The term and the previous index of the last append with entries to each peer. */
  readonly #latest = new Map<NodeId, readonly [term: number, prev: number]>();

  /** Call for each message in order. `after` is the state that has sent it. */
  mayWithhold(shell: Shell | undefined, after: Node, message: Message): boolean {
    // During a transfer in parts, `startHost` withholds even the first probe or snapshot.
    if (shell === "startHost") {
      return message.type === "InstallSnapshot" || (message.type === "Append" && isProbe(after, message));
    }
    if (shell === undefined || message.type !== "Append" || message.entries.length === 0) return false;
    const [term, prev] = this.#latest.get(message.to) ?? [];
    this.#latest.set(message.to, [message.term, message.prev.index]);
    return term === message.term && prev === message.prev.index;
  }
}
