/**
 * Counts valid client requests that failed, and reports them to the journal once per tick.
 *
 * @module
 */
import type { Journal } from "../../diagnosis/journal.ts";
import type { ProposeError, WhyRejected } from "../raft_node.ts";

/** Rejections caused by the cluster's state and not by the request. */
const CLUSTER_FAILURES: ReadonlySet<WhyRejected> = new Set([
  "NoLeader",
  "ForwardingDisabled",
  "NotAMember",
  "TransferInProgress",
  "UncommittedSizeExceeded",
  "SteppedDown",
  "Overloaded",
  "TooManyKeys",
  "Aborted",
  "Replaced",
]);

/** The requests that have failed since the last tick. */
export class FailedRequestCounter {
  readonly #journal: Pick<Journal, "recordOngoing">;
  #refused: Record<string, number> = {};
  #undecided = 0;
  #index: number | null = null;
  #hasAny = false;

  constructor(journal: Pick<Journal, "recordOngoing">) {
    this.#journal = journal;
  }

  /** Counts a failed write. */
  write(error: ProposeError): void {
    if (error.type === "Rejected") return this.read(error);
    this.#hasAny = true;
    this.#undecided++;
    this.#index = error.index ?? this.#index;
  }

  /** Counts a failed read. Reads have no effect, so none counts as undecided. */
  read(error: ProposeError): void {
    const why = error.type === "Rejected" ? error.reason : error.type;
    if (error.type === "Rejected" && !CLUSTER_FAILURES.has(error.reason)) return;
    this.#hasAny = true;
    this.#refused[why] = (this.#refused[why] ?? 0) + 1;
  }

  tick(): void {
    if (!this.#hasAny) return;
    const [refused, undecided, index] = [this.#refused, this.#undecided, this.#index];
    this.#refused = {};
    this.#undecided = 0;
    this.#index = null;
    this.#hasAny = false;
    this.#journal.recordOngoing({ type: "FailedRequests", refused, undecided, index });
  }
}
