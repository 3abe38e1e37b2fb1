// The path of a write, from the queue (`write_queue.ts`) to its result.
//
// 1. **Submit** (`flush`). A leader appends the queued proposals as one batch. A follower forwards its batch to the
//    leader (`#forward`), which adds it to its own next batch (`leader_batches.ts`). While one batch is in flight the next one
//    accumulates, so batches grow with the load and a lone write never waits.
// 2. **Learn the position** (`#settle`). The reducer, or the leader's response, names the index and term of the batch.
//    If the leader never responds, the committed log reveals the position (`forwarded_proposals.ts`).
// 3. **Get the result** (`applied`). The leader does not send results. Every node applies every entry, so the node that
//    holds the client's request takes the result from its own state machine (`appended_proposals.ts`).
//
// A proposal that was provably not appended, or was overwritten, waits for another attempt (`#refused`), and
// `core/writes/waiting.ts` decides when it gets one. It is `Rejected` instead if the reason is permanent or a later proposal has
// overtaken it. A proposal that may still take effect fails with `Timeout` or `Unknown`.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import {
  type Bytes,
  type Entry,
  type EntryId,
  isConfChange,
  type NodeId,
  type Proposal,
  proposal,
} from "../../../../core/entry.ts";
import { decideWaits } from "../../../../core/writes/waiting.ts";
import { entryTagger } from "../../session/envelope.ts";
import type { EntryOutcome } from "../replica/apply_batch.ts";
import type { HeldReplies } from "../replica/reply_check.ts";
import type { ResultGate } from "../replica/result_gate.ts";
import { type AppendResult, leaderOf } from "../state/engine.ts";
import type { PeerProbes } from "../peers/peer_probes.ts";
import type { PeerClient } from "../peers/peer_rpc.ts";
import type { Persistence } from "../state/persistence.ts";
import type { ProposeError, WhyRejected } from "../contract/raft_node.ts";
import { AppendedProposals } from "./appended_proposals.ts";
import { type Batch, type Forward, ForwardedProposals } from "./forwarded_proposals.ts";
import type { Requests } from "./requests.ts";
import { DIRECTORY_REMEDY, LOG_IS_FULL, type PendingProposal, type WriteQueue } from "./write_queue.ts";
import { BatchWindow } from "./batch_window.ts";
import { LeaderBatches, type LeaderBatchesParts } from "./leader_batches.ts";

interface WritesParts<Command, Reply> extends LeaderBatchesParts<Command> {
  readonly queue: WriteQueue<Command, Reply>;
  readonly requests: Requests;
  readonly gate: Pick<ResultGate, "limit">;
  readonly persistence: Persistence;
  readonly probes: Pick<PeerProbes, "deliveredUntil">;
  readonly rpc: PeerClient;
}

/** Submits this node's queued proposals and follows each one to its result. */
export class Writes<Command, Reply> {
  readonly #parts: WritesParts<Command, Reply>;
  readonly #appended: AppendedProposals<Reply>;
  readonly #window: BatchWindow;
  readonly #leader: LeaderBatches<Command, Reply>;
  /** Makes an entry's data unique in the log. */
  readonly #tag: (data: Bytes) => Bytes;
  readonly #forwarded = new ForwardedProposals<Reply>();

  /** The term and queue order of the latest proposal that may have been appended. Earlier ones are not retried. */
  #lastAppended = { term: 0, order: 0 };

  #closed = false;

  constructor(parts: WritesParts<Command, Reply>) {
    this.#parts = parts;
    this.#leader = new LeaderBatches(parts, {
      settle: (batch, result) => this.#settle(batch, O.some(result)),
      awaitSpace: (batch) => this.#refused(batch, "DiskFull", "may await space"),
    });
    this.#tag = entryTagger(parts.identity.id, parts.rpc.run);
    this.#window = new BatchWindow(parts.engine, parts.clock);
    this.#appended = new AppendedProposals((replaced) => {
      this.#refused(replaced, "Replaced");
      this.requeueRetries();
    }, parts.gate);
  }

  get heldReplies(): HeldReplies {
    return this.#appended;
  }

  /** Whether anything waits to be submitted. */
  get hasQueued(): boolean {
    return !this.#parts.queue.isEmpty || this.#leader.hasReceived;
  }

  /** Whether a proposal of this node may be in the log, and has not been applied. */
  get hasSubmitted(): boolean {
    return !this.#appended.isEmpty || this.#forwarded.size > 0;
  }

  /** Adds entries that a follower forwarded in `term` to this leader's next batch. */
  receive(forwarded: readonly Proposal[], term: number): Promise<AppendResult> {
    return this.#leader.receive(forwarded, term);
  }

  /** Submits the next batch, if a leader can take it. */
  flush(): void {
    const { engine: { node }, persistence } = this.#parts;
    if (!this.hasQueued) return;
    if (node.role === "leader" && (this.#window.isClosed() || this.#leader.awaitsSwitch())) return;
    let own: Batch<Reply> = [];
    const leader = this.#maySubmitQueue(node.term) ? O.toNullable(leaderOf(node)) : null;
    if (leader !== null && leader !== node.id) {
      // Only one batch is in flight, so that batches cannot be reordered.
      if (!this.#forwarded.hasBatchFor(leader)) void this.#forward(leader, this.#takeForwardable(leader));
    } else if (leader !== null && node.role === "leader" && !persistence.busy && this.#leader.mayAppendCommands()) {
      own = this.#take(leader);
    }
    this.#leader.appendWith(own, node.term);
  }

  /** Call when the reducer has appended any batch, including one that this class did not submit. */
  batchAppended(): void {
    this.#window.appended();
  }

  /** Call with newly committed entries, before they are applied. */
  committed(entries: readonly Entry[]): void {
    if (this.#parts.settings.tracer !== undefined) this.#appended.committed(entries);
    this.#settleFromLog(this.#forwarded.committed(entries));
    if (this.hasQueued && this.#parts.engine.node.role === "leader") this.#parts.engine.wake();
  }

  /** Call when a snapshot is about to replace entries that this node has not seen. */
  skipped({ term }: EntryId): void {
    this.#settleFromLog(this.#forwarded.skipped(term));
  }

  /** Call after each entry is applied. */
  applied(id: EntryId, outcome: EntryOutcome<Reply>): void {
    if (this.#forwarded.size > 0) this.#appended.remember(id, outcome);
    this.#appended.applied(id, outcome);
  }

  /** Call after a snapshot that ends at `last` has been restored. */
  snapshotRestored(last: EntryId): void {
    this.#appended.snapshotRestored(last);
  }

  /** Call when there is news of a leader, to retry the proposals that wait for one. */
  requeueRetries(): void {
    if (this.#parts.queue.waiting.resume("leader")) this.#parts.engine.wake();
  }

  /**
   * Call when a connection to `peer` opens. A batch that was lost with the previous connection would hold up this node's
   * writes for an election timeout, so it is sent again. The leader ignores a duplicate, and the log reveals the outcome.
   */
  reconnected(peer: NodeId): void {
    this.requeueRetries();
    this.#resend(({ failedAt, leader }) => leader === peer && failedAt < Infinity);
  }

  /** Fails overdue proposals. Call at each tick. */
  expire(now: number): void {
    this.requeueRetries();
    const { engine, queue } = this.#parts;
    queue.watchWork();
    queue.waiting.resume("space");
    if (queue.waiting.bytesLackingSpace > 0) engine.wake(); // No event announces that the space has come back.
    // Report `NoLeader` only if the proposals were not simply queued after another batch.
    if (!queue.isEmpty) queue.expire(now, this.#reachesLeader() ? "Aborted" : "NoLeader");
    this.#appended.expire(now);
    if (this.#forwarded.size > 0) this.#expireForwarded(now);
  }

  #reachesLeader(): boolean {
    const { node } = this.#parts.engine;
    const leader = O.toNullable(leaderOf(node));
    return leader !== null && (leader === node.id || this.#forwarded.hasBatchFor(leader));
  }

  #expireForwarded(now: number): void {
    for (const { waiter } of this.#forwarded.batches.flat()) {
      if (waiter.waits && waiter.deadline <= now) waiter.reject({ type: "Timeout" });
    }
    // The leader responds as soon as it appends, so a response that a later probe has overtaken is probably lost.
    this.#resend(({ leader, sentAt }) => sentAt < this.#parts.probes.deliveredUntil(leader));
    this.#settleFromLog(this.#forwarded.abandoned((term, time) => this.#hasOutlived(term, time)));
  }

  /** Rejects queued proposals, and fails submitted ones with an unknown outcome. */
  close(message: string): void {
    this.#closed = true;
    this.#window.stop();
    this.requeueRetries();
    this.#parts.queue.close();
    this.#leader.close();
    for (const { waiter } of this.#forwarded.batches.flat()) waiter.reject({ type: "Unknown", message });
    this.#appended.close(message);
  }

  /** Whether the leader of `term` still leads well after `time`, which rules out a crash at that time. */
  #hasOutlived(term: number, time: number): boolean {
    const { cluster, engine: { node }, settings } = this.#parts;
    // A leader that has restarted is heard too, but it no longer resets the election timer.
    return node.term === term && node.electionElapsed <= 1 && O.isSome(node.lead) &&
      cluster.heardAt(node.lead.value) > time + settings.electionMs;
  }

  /** To keep each client's writes in order, the queue waits for proposals of earlier terms, which may need a retry. */
  #maySubmitQueue(term: number): boolean {
    return !this.#parts.queue.isEmpty && this.#parts.cluster.mayPropose && !this.#appended.hasUnresolvedBefore(term) &&
      !this.#forwarded.hasUnresolvedBefore(term);
  }

  /** Takes the next batch for `leader`. It is empty while waiting proposals hold up the queue. */
  #take(leader: NodeId, maxBytes?: number): Batch<Reply> {
    const { clock, disk, engine: { node }, queue } = this.#parts;
    const waits = queue.waiting.all;
    const outcome = waits.length === 0 ? "submit" : decideWaits(waits, {
      now: clock.now(),
      isLeader: leader === node.id,
      hasNewWrites: queue.hasNew,
      leaderHasRoom: disk.peerHasRoom(leader, waits.map(({ pending }) => pending.proposal)),
    });
    if (outcome === "giveWay") queue.giveWay();
    return outcome === "wait" ? [] : queue.take(node.term, maxBytes);
  }

  /** Takes the next batch to forward. Rejects configuration changes: only the leader that validated one may append it. */
  #takeForwardable(leader: NodeId): Batch<Reply> {
    const { rejected } = this.#parts.requests;
    const taken = this.#take(leader, MAX_FORWARDED_BYTES);
    for (const { proposal, waiter } of taken) if (isConfChange(proposal)) waiter.reject(rejected("SteppedDown"));
    return taken.filter(({ proposal }) => !isConfChange(proposal));
  }

  async #forward(leader: NodeId, batch: readonly PendingProposal<Reply>[]): Promise<void> {
    if (batch.length === 0) return;
    const { clock, engine, rpc } = this.#parts;
    const entries = batch.map((pending) => pending.proposal);
    const tagged = this.#tag(entries[0].data);
    if (tagged !== null) entries[0] = proposal(tagged);
    const id = rpc.newId();
    const request = { type: "Propose", term: engine.node.term, proposals: entries } as const;
    const send = () => rpc.ask(leader, request, {}, id);
    this.#forwarded.add(batch, { leader, tagged, sentAt: clock.now(), resend: send });
    for (const { trace } of batch) trace?.forwarded(leader);
    const result = await send();
    if (O.isNone(result)) return this.#settleFromLog(this.#forwarded.unanswered(batch, clock.now()));
    if (!this.#forwarded.delete(batch)) return; // already settled from the log
    // The leader does not say whether its space will come back. Within its term, no later batch can have overtaken this one.
    this.#settle(batch, result, batch[0].term === engine.node.term ? "may await space" : "needs space now");
    engine.wake();
  }

  #resend(isLost: (forward: Forward) => boolean): void {
    const { clock, engine } = this.#parts;
    this.#settleFromLog(this.#forwarded.resend(engine.node.term, clock.now(), isLost));
  }

  /** Settles batches without a response from their leader. */
  #settleFromLog(batches: readonly Batch<Reply>[]): void {
    if (batches.length === 0) return;
    for (const batch of batches) {
      const result = this.#forwarded.outcomeOf(batch);
      this.#forwarded.delete(batch);
      this.#settle(batch, result);
    }
    this.requeueRetries();
    this.#parts.engine.wake();
  }

  /** Handles the leader's response to a batch, or the lack of one. */
  #settle(batch: Batch<Reply>, result: Option<AppendResult>, space: SpaceRule = "needs space now"): void {
    if (O.isNone(result) || E.isRight(result.value)) this.#mayBeAppended(batch[batch.length - 1]);
    if (O.isNone(result)) {
      const error: ProposeError = { type: "Unknown", message: "The leader did not answer." };
      for (const { waiter } of batch) waiter.reject(error);
    } else if (E.isLeft(result.value)) {
      this.#refused(batch, result.value.left, space);
    } else {
      const { index, term } = result.value.right;
      for (let i = 0; i < batch.length; i++) this.#appended.add(batch[i], index + i, term);
    }
    if (this.#forwarded.size === 0) this.#appended.forgetRecent();
  }

  #mayBeAppended({ order, term }: PendingProposal<Reply>): void {
    const last = this.#lastAppended;
    if (term > last.term) this.#lastAppended = { term, order };
    else if (term === last.term && order > last.order) last.order = order;
  }

  /** Lets a batch that is provably not in the log wait for another attempt, or rejects it. */
  #refused(batch: Batch<Reply>, why: WhyRejected, space: SpaceRule = "needs space now"): void {
    const { clock, queue, requests: { rejected } } = this.#parts;
    const reason = whatToAwait(why, space);
    const overtakenBelow = reason === "leader" ? this.#latestInFlight(batch, why) : 0;
    const message = EXPLANATIONS[why];
    for (const { order, waiter } of batch) {
      if (reason === null || this.#closed || order < overtakenBelow) waiter.reject(rejected(why, message));
    }
    if (reason !== null) queue.waiting.add(batch.filter(({ waiter }) => waiter.waits), reason, clock.now());
  }

  /** The order of the latest proposal that may take effect although `batch` was refused. */
  #latestInFlight(batch: Batch<Reply>, why: WhyRejected): number {
    // Later entries of the same term were overwritten too, so they have not overtaken anything.
    const since = (batch[0]?.term ?? 0) + (why === "Replaced" ? 1 : 0);
    const others = [this.#lastAppended, ...this.#forwarded.batches.map(([first]) => first)];
    return Math.max(0, ...others.filter(({ term }) => term >= since).map(({ order }) => order));
  }
}

/** Whether a batch that finds the leader's disk full is tried again, or rejected. */
type SpaceRule = "may await space" | "needs space now";

/** What a refused batch waits for before its next attempt, or null if it gets none. */
function whatToAwait(why: WhyRejected, space: SpaceRule): "leader" | "space" | null {
  if (why === "DiskFull" && space === "may await space") return "space";
  return RETRYABLE.has(why) ? "leader" : null;
}

/** Keeps a forwarded batch well below the transport's message and queue limits. */
const MAX_FORWARDED_BYTES = 4 * 1024 * 1024;

/** The refusal of a batch carries only its reason, so the node that holds the request explains it. */
const EXPLANATIONS: Partial<Record<WhyRejected, string>> = {
  DirectoryDeleted: DIRECTORY_REMEDY,
  DiskFull: LOG_IS_FULL,
  Overloaded: "The connection to the leader has too much unsent data.",
};

/** Rejections that end with the current election or leadership transfer. */
const RETRYABLE: ReadonlySet<WhyRejected> = new Set([
  "NoLeader",
  "ForwardingDisabled",
  "TransferInProgress",
  "SteppedDown",
  "NotAMember",
  "Replaced",
]);
