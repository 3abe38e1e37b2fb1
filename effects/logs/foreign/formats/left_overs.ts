// Removes the RPCs that the nodes of a finished test log during the next one.
import type { Events } from "../../events/log_event.ts";
import type { RpcRequest } from "../../events/logged_rpc.ts";
import { rpcOf } from "./rpc_lists.ts";

/** The nodes of a finished test may still log during the next one. */
export class LeftOvers {
  readonly #isGo: boolean;
  /** The `term sender` pairs of the previous test. */
  #earlier = new Set<string>();
  /** Its first request. The next test is likely to begin in the same way. */
  #opening: RpcRequest | null = null;

  constructor(isGo: boolean) {
    this.#isGo = isGo;
  }

  remove(events: Events): Events {
    const earlier = this.#earlier;
    const senders = new Set<string>();
    const opening = this.#opening;
    const initial = opening !== null && "last" in opening ? opening.last : null;
    let maxTerm = (opening?.term ?? 1) - 1;
    let hasElection = false;
    const kept = events.filter((event) => {
      const { isSequential, request = null, response, stage } = rpcOf(event) ?? {};
      if (request === null) return true;
      const key = `${request.term} ${request.from}`;
      const isVote = "last" in request;
      // A failed call takes seconds to return, so it can come from any earlier test.
      if (stage === "failed" && !isSequential && earlier.size > 0) return false;
      const isAtStart = request.type !== "Append" || request.prev.index <= 1 || response?.verdict !== true;
      // A first leader may need no election.
      if (initial === null && request.term === opening?.term && isAtStart) earlier.delete(key);
      // A new cluster may need several terms for its first election.
      const mayBeNew = !this.#isGo && "last" in request && request.last.term <= (initial?.term ?? 0);
      const isAhead = request.term > maxTerm + 1 && (stage === "returned" || !hasElection) && !mayBeNew;
      if (earlier.has(key) && (isAhead || (!isVote && !hasElection && this.#isGo))) return false;
      if (senders.size === 0) this.#opening = request;
      senders.add(key);
      maxTerm = Math.max(maxTerm, request.term);
      hasElection ||= isVote;
      return true;
    });
    if (senders.size > 0) this.#earlier = senders;
    return kept;
  }
}
