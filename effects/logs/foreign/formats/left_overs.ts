// Removes leftovers: RPCs that the nodes of a finished test log during the next one.
//
// Test suites such as MIT's 6.5840 reuse the same node ids in every test, and do not wait for the old nodes to stop. A
// late heartbeat of term 7 would make the new cluster seem to have a leader that was never elected. A request counts as
// a leftover if its sender used that term in the previous test, and the new cluster cannot have reached it yet.
import type { Events } from "../../events/log_event.ts";
import type { LoggedRpc, RpcRequest } from "../../events/logged_rpc.ts";
import { rpcOf } from "./rpc_lists.ts";

/** How far the cluster of one test has come, judged by the requests that were kept. */
interface TestProgress {
  /** The `term sender` pairs of the requests. */
  readonly senders: Set<string>;
  firstRequest: RpcRequest | null;
  maxTerm: number;
  hasElection: boolean;
}

export class LeftOvers {
  readonly #isGo: boolean;
  /** The `term sender` pairs of the previous test. */
  #previousSenders = new Set<string>();
  /** The first request of the previous test. The next test is likely to begin in the same way. */
  #opening: RpcRequest | null = null;

  /** `isGo` means that `go test` wrote the log, whose tests leave goroutines running. */
  constructor(isGo: boolean) {
    this.#isGo = isGo;
  }

  /** Call for each test, in order. Returns its events without the leftovers of the previous one. */
  remove(events: Events): Events {
    const maxTerm = (this.#opening?.term ?? 1) - 1;
    const test: TestProgress = { senders: new Set(), firstRequest: null, maxTerm, hasElection: false };
    const kept = events.filter((event) => {
      const rpc = rpcOf(event);
      return rpc === undefined || rpc.request === null || this.#admit(rpc, rpc.request, test);
    });
    if (test.firstRequest !== null) {
      this.#previousSenders = test.senders;
      this.#opening = test.firstRequest;
    }
    return kept;
  }

  /** Returns whether the request belongs to the current test, and if so adds it to that test's progress. */
  #admit(rpc: LoggedRpc, request: RpcRequest, test: TestProgress): boolean {
    // A failed call takes seconds to return, so it can come from any earlier test.
    if (rpc.stage === "failed" && !rpc.isSequential && this.#previousSenders.size > 0) return false;
    const sender = `${request.term} ${request.from}`;
    if (this.#isFromUnelectedFirstLeader(rpc, request)) this.#previousSenders.delete(sender);
    if (this.#previousSenders.has(sender) && this.#isTooEarly(rpc, request, test)) return false;

    test.senders.add(sender);
    test.firstRequest ??= request;
    test.maxTerm = Math.max(test.maxTerm, request.term);
    test.hasElection ||= "last" in request;
    return true;
  }

  /** If the previous test began without an election, this one may too: in the same term, and with a short log. */
  #isFromUnelectedFirstLeader({ response }: LoggedRpc, request: RpcRequest): boolean {
    const opening = this.#opening;
    if (opening === null || "last" in opening || request.term !== opening.term) return false;
    const showsLongLog = request.type === "Append" && request.prev.index > 1 && response?.verdict === true;
    return !showsLongLog;
  }

  /** Whether the new cluster cannot have sent this request yet. */
  #isTooEarly({ stage }: LoggedRpc, request: RpcRequest, { hasElection, maxTerm }: TestProgress): boolean {
    const isVote = "last" in request;
    if (this.#isGo && !isVote && !hasElection) return true;
    // A new cluster may need several terms for its first election, during which its logs stay as they began.
    if (!this.#isGo && isVote && request.last.term <= this.#initialLogTerm()) return false;
    const skipsTerm = request.term > maxTerm + 1;
    return skipsTerm && (stage === "returned" || !hasElection);
  }

  #initialLogTerm(): number {
    return this.#opening !== null && "last" in this.#opening ? this.#opening.last.term : 0;
  }
}
