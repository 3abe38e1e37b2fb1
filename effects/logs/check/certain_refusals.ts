// Decides whether a vote that the reducer refuses is certainly wrong, in a log that may omit inputs. `reducer_check.ts`
// asks this once some message has differed from the reducer.
//
// The refusal is certain if nothing has put the voter's replayed state in doubt. It is also certain if the candidate's
// log is older than the voter's stated log, which is the one that the message log itself gives.
import type { EntryId, NodeId } from "../../../core/entry.ts";
import type { PeerMessage, RequestVote } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import { isNewer } from "../../checks/mod.ts";
import type { LogStep } from "../fold/log_fold.ts";

export class CertainRefusals {
  /** The nodes whose replayed state may be wrong since their latest stated state. */
  readonly #doubtful = new Set<NodeId>();
  /** The last entry in each node's latest stated state. */
  readonly #statedEnds = new Map<NodeId, EntryId>();
  /** By `voter candidate`, the term of the latest vote request whose log is older than the voter's stated log. */
  readonly #staleTerms = new Map<string, number>();

  /** Call for each state that the log gives. */
  stated({ id, log }: Node): void {
    this.#doubtful.delete(id);
    this.#statedEnds.set(id, log.last);
  }

  /** Call when a node has sent a message that its reducer did not produce. */
  doubt(id: NodeId): void {
    this.#doubtful.add(id);
  }

  stepped({ after, before, message }: LogStep): void {
    if (message.type === "RequestVote") this.#addVoteRequest(before, message);
    // An omitted input may have kept the real node from timing out, or from writing the entries of its term.
    const isElected = after.role === "leader" && before.role !== "leader";
    const hasTimedOut = message.type === "Tick" && after.term > before.term;
    if (isElected || hasTimedOut) this.doubt(after.id);
  }

  /** Whether the real voter had to refuse too, given a logged vote that its reducer has refused. */
  isCertain({ from, term, to }: PeerMessage): boolean {
    return !this.#doubtful.has(from) || this.#staleTerms.get(`${from} ${to}`) === term;
  }

  #addVoteRequest({ id, log }: Node, { from, last, term }: RequestVote): void {
    const stated = this.#statedEnds.get(id);
    if (stated === undefined || !log.matches(stated.index, stated.term)) return;
    if (isNewer(stated, last)) this.#staleTerms.set(`${id} ${from}`, term);
  }
}
