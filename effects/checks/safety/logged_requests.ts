// Checks that each response in a log has a request before it. A response without one shows that the log lacks lines, so
// `survey.ts` then turns off the rules that argue from a missing message.
import * as O from "fp-ts/lib/Option.js";
import type { EntryId, NodeId } from "../../../core/entry.ts";
import type { AppendResponse, PeerMessage } from "../../../core/message.ts";
import { entryOf } from "../../base/collections/entry_of.ts";

/** The requests that one node has delivered to another. */
interface Link {
  maxVoteTerm: number;
  maxIndexSent: number;
  /** The number of leader messages, minus the acknowledgements that reported progress. */
  unanswered: number;
  /** The highest index and the highest term among the acknowledgements. */
  lastAck: EntryId;
}

/** Why a response may lack its request in a log that is complete. */
interface Tolerance {
  /** The log is known to have every delivery, so such a response is its sender's fault. */
  readonly isKnownComplete: boolean;
  /** A merge may have placed the response before its request. */
  readonly hasEarlyResponses: boolean;
}

export class LoggedRequests {
  /** Whether some acknowledgement has reported progress. */
  hasAcks = false;
  /** By receiver, then by sender. */
  readonly #links = new Map<NodeId, Map<NodeId, Link>>();

  /** Whether any message has reached the node. */
  hasReceived(node: NodeId): boolean {
    return this.#links.has(node);
  }

  /** Call for every delivered message, also for a response. */
  add(message: PeerMessage): void {
    const link = entryOf(entryOf(this.#links, message.to, () => new Map()), message.from, newLink);
    switch (message.type) {
      case "RequestVote":
        link.maxVoteTerm = Math.max(link.maxVoteTerm, message.term);
        break;
      case "Append":
        link.unanswered++;
        link.maxIndexSent = Math.max(link.maxIndexSent, message.prev.index);
        for (const { index } of message.entries) link.maxIndexSent = Math.max(link.maxIndexSent, index);
        break;
      case "InstallSnapshot":
        link.unanswered++;
        link.maxIndexSent = Math.max(link.maxIndexSent, message.snapshot.index);
        break;
      case "Heartbeat":
        link.unanswered++;
        break;
      default: // no response is checked against any other message
    }
  }

  /** Whether some request so far can account for the response. An acknowledgement uses one up. */
  accountFor(response: PeerMessage, tolerance: Tolerance): boolean {
    const link = this.#links.get(response.from)?.get(response.to);
    if (link === undefined) return false;
    if (response.type === "AppendResponse") return this.#accountForAck(response, link, tolerance);
    const isVote = response.type === "RequestVoteResponse" && response.granted;
    // A vote without a term needs a request of any term.
    return !isVote || tolerance.isKnownComplete || link.maxVoteTerm >= Math.max(1, response.term);
  }

  #accountForAck({ hint, index, term }: AppendResponse, link: Link, tolerance: Tolerance): boolean {
    // A response that reports no progress may be a duplicate.
    const isOld = term <= link.lastAck.term && index <= link.lastAck.index;
    if (O.isSome(hint) || index === 0 || isOld) return true;
    // If the very first one is too high, lines are missing or the implementation means something else by the index.
    if (!this.hasAcks && index > link.maxIndexSent) return false;
    this.hasAcks = true;
    link.lastAck = { index: Math.max(index, link.lastAck.index), term: Math.max(term, link.lastAck.term) };
    link.unanswered--;
    return link.unanswered >= 0 || tolerance.hasEarlyResponses || tolerance.isKnownComplete;
  }
}

function newLink(): Link {
  return { maxVoteTerm: 0, maxIndexSent: 0, unanswered: 0, lastAck: { index: 0, term: 0 } };
}
