// Recognizes the repeated messages that our shells (`startNode` and `startHost`) may withhold, so that they are not reported
// as lost. The reducer repeats a probe or a snapshot until it is answered, and a shell drops the repetition while the first
// copy is still in flight. A host that founds a cluster also holds back the votes that it receives
// (`core/host/founding.ts`). Recordings show only the reducer's messages, and not these decisions.
import type { NodeId } from "../../../core/entry.ts";
import { isProbe } from "../../../core/host/catch_up.ts";
import type { Message } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Shell } from "../../json/shell_tags.ts";

/** Follows the messages that one node sends. */
export class Repetitions {
  /** The term and the previous index of the last append with entries to each peer. */
  readonly #latest = new Map<NodeId, { readonly term: number; readonly prev: number }>();

  /** Whether `shell` may have withheld `message`. Call it for each message in order, with the state after its step. */
  mayWithhold(shell: Shell | undefined, after: Node, message: Message): boolean {
    if (shell === "startHost") return mayHostWithhold(after, message);
    if (shell === undefined || message.type !== "Append" || message.entries.length === 0) return false;
    const { prev, term } = this.#latest.get(message.to) ?? {};
    this.#latest.set(message.to, { term: message.term, prev: message.prev.index });
    return term === message.term && prev === message.prev.index;
  }
}

function mayHostWithhold(after: Node, message: Message): boolean {
  switch (message.type) {
    // During a transfer in parts, `startHost` withholds even the first probe or snapshot.
    case "InstallSnapshot":
      return true;
    case "Append":
      return isProbe(after, message);
    // Only a node with an empty log votes for a founder.
    case "RequestPreVoteResponse":
    case "RequestVoteResponse":
      return message.granted && after.log.lastIndex === 0;
    default:
      return false;
  }
}
