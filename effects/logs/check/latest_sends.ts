// Remembers what the replayed reducer has sent most recently, so that a report can show it next to a logged message
// that differs: "With the reducer: at line 12, node 1 sends …".
import type { NodeId } from "../../../core/entry.ts";
import type { PeerMessage } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import { addressed, roleInWords } from "../../describe/describe.ts";
import { forEachSent, isFromPeer } from "../../../core/message_origin.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import type { LogStep } from "../fold/log_fold.ts";

/** A message of the reducer, and the line whose input made the reducer send it. */
interface Send {
  readonly message: PeerMessage;
  readonly line: number;
}

/** The latest message of each type from each node to each other. */
export class LatestSends {
  /** By receiver. A string key for the link and type would cost more than the reducer's step. */
  readonly #latest = new Map<NodeId, Send[]>();

  add({ line, outbox }: LogStep): void {
    forEachSent(outbox, (message) => {
      if (!isFromPeer(message)) return;
      const sends = entryOf(this.#latest, message.to, () => []);
      const at = sends.findIndex((send) => isSameKind(send.message, message));
      if (at < 0) sends.push({ message, line });
      else sends[at] = { message, line };
    });
  }

  /** The reducer's latest message with the same type, sender and receiver. */
  counterpart(logged: PeerMessage): Send | undefined {
    return this.#latest.get(logged.to)?.find(({ message }) => isSameKind(message, logged));
  }

  /** Describes what the reducer did in place of sending `logged`. */
  describe(
    logged: PeerMessage,
    { commit, id, role, term }: Node,
    describeLine = (line: number) => `line ${line}`,
  ): string {
    const sent = this.counterpart(logged);
    return sent !== undefined && sent.message.term >= logged.term
      ? `at ${describeLine(sent.line)}, node ${id} sends ${addressed(sent.message)}`
      : `node ${id} is a ${roleInWords(role)} in term ${term} with commit index ${commit}, and sends no such message`;
  }
}

function isSameKind(a: PeerMessage, b: PeerMessage): boolean {
  return a.from === b.from && a.type === b.type;
}
