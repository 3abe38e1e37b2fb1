// Carries out `changeMembers` on any node. It finds the leader, moves leadership first if the change would remove or
// demote that leader, submits the change, and has it confirmed (`confirmation.ts`).
//
// If an attempt goes unanswered, the leader may have executed it. So before a retry, this node catches up with the log
// and looks whether the change has taken effect, because a change must not be applied twice.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { type ConfigurationIds, isJoint } from "../../../../core/configuration.ts";
import type { NodeId } from "../../../../core/entry.ts";
import { wait } from "../../../base/clock/clock.ts";
import type { MemberChanges, ProposeError, RequestOptions } from "../contract/raft_node.ts";
import type { Confirmation } from "../forming/confirmation.ts";
import { configurationAfter } from "../forming/member_changes.ts";
import { isInEffect } from "../forming/membership.ts";
import type { Reads } from "../requests/reads.ts";
import { isFormerMember } from "../state/cluster_record.ts";
import { deadlineOf } from "../state/engine.ts";
import { type BeforeChangeParts, demotes, planTransfer } from "./before_change.ts";
import { findLeader, isRejected, LeaderCall } from "./leader_call.ts";
import { requestTransfer } from "./request_transfer.ts";

interface ChangeRequestsParts extends BeforeChangeParts {
  readonly confirmation: Confirmation;
  readonly reads: Reads;
}

interface PendingChange {
  readonly changes: MemberChanges;
  /** Whether this node has seen the change take effect. Another change may have undone it since. */
  wasApplied: boolean;
  /** Whether this node has skipped entries, among which the change may have been applied and undone. */
  hasSkipped: boolean;
}

/** A forwarded change is repeated only if this many times the last attempt remain, so that its answer arrives in time. */
const ATTEMPT_MARGIN = 1.25;

const UNCONFIRMED: ProposeError = Object.freeze({
  type: "Unknown",
  message: "The change is committed, but a majority of the remaining voters has not confirmed it. " +
    "Keep all nodes running, and repeat the change.",
});

export class ChangeRequests {
  readonly #parts: ChangeRequestsParts;
  readonly #pending = new Set<PendingChange>();

  constructor(parts: ChangeRequestsParts) {
    this.#parts = parts;
  }

  /** Makes a change for this node's own caller, and waits until it would outlast the leader. */
  async change(changes: MemberChanges, options: RequestOptions): Promise<Either<ProposeError, ConfigurationIds>> {
    const { clock, confirmation, engine, identity, reads, settings } = this.#parts;
    const deadline = deadlineOf(clock, options, settings.requestTimeoutMs);
    const executed = await this.#execute(changes, options);
    if (E.isLeft(executed)) return executed;

    const leader = executed.right;
    let configuration: ConfigurationIds = engine.node.configuration;
    if (leader !== identity.id && removes(changes, identity.id)) {
      configuration = configurationAfter(configuration, changes); // a removed node receives no more entries
    } else if (leader !== identity.id) {
      const applied = await reads.ready(options);
      // The read may fail for want of a leader. The change is complete, so it must not be reported as rejected.
      if (E.isLeft(applied) && !isInEffect(changes, this.#parts)) {
        return E.left(applied.left.type === "Rejected" ? { type: "Timeout" } : applied.left);
      }
      configuration = engine.node.configuration;
    }

    const removesBoth = removes(changes, leader) && removes(changes, identity.id);
    if (removesBoth && !await this.#isRemovalKnown(configuration.voters, deadline, options)) {
      return E.left({ type: "Timeout" });
    }

    // After any other change, all former voters are still members and keep running, so it is safe without a confirmation.
    const isRemoval = (changes.remove ?? []).length > 0;
    const confirmBy = isRemoval ? deadlineOf(clock, options, settings.requestTimeoutMs) : deadline;
    const isConfirmed = await confirmation.confirm({ leader, voters: configuration.voters }, confirmBy, options.signal);
    return isConfirmed || !isRemoval ? E.right(configuration) : E.left(UNCONFIRMED);
  }

  /** Makes a change that a peer has forwarded. The peer may have left it to this leader to find a successor. */
  serve(changes: MemberChanges): Promise<Either<ProposeError, unknown>> {
    const { engine: { node }, membership } = this.#parts;
    const isDemoted = node.role === "leader" && demotes(this.#parts, changes, node.id);
    return isDemoted ? this.#execute(changes, {}) : membership.change(changes, {});
  }

  /** Call after each configuration change. */
  reconfigured(): void {
    for (const pending of this.#pending) pending.wasApplied ||= isInEffect(pending.changes, this.#parts);
  }

  /** Call after restoring a snapshot. */
  restored(): void {
    for (const pending of this.#pending) pending.hasSkipped = true;
  }

  /** Resolves with the leader that has completed the change. */
  async #execute(changes: MemberChanges, options: RequestOptions): Promise<Either<ProposeError, NodeId>> {
    const leader = await findLeader(this.#parts, options);
    if (E.isLeft(leader)) return leader;
    const pending = { changes, wasApplied: false, hasSkipped: false };
    this.#pending.add(pending);
    return await this.#attempts(pending, leader.right, options).finally(() => this.#pending.delete(pending));
  }

  /** Submits the change until it succeeds, or until a retry is no longer safe. `first` is the leader to start with. */
  async #attempts(
    pending: PendingChange,
    first: NodeId,
    options: RequestOptions,
  ): Promise<Either<ProposeError, NodeId>> {
    const { engine, identity } = this.#parts;
    const { changes } = pending;
    let call = new LeaderCall(this.#parts, options);
    // A failed transfer pauses writes, so each term gets only one.
    let preparedTerm = 0;
    let leader = first;
    for (let isRetry = false;; isRetry = true) {
      if (preparedTerm !== engine.node.term) {
        preparedTerm = engine.node.term;
        const avoid = await this.#prepare(changes, leader, call);
        if (E.isLeft(avoid)) return call.fail(avoid.left);
        if (O.isSome(avoid.right)) {
          const request = { to: O.none, reason: "Removal", removed: avoid.right.value };
          const successor = await requestTransfer(this.#parts, request, isRetry ? call.remaining : options);
          if (E.isRight(successor)) leader = successor.right;
          // The transfer and the change each have the whole timeout, so the change succeeds even if the transfer times out.
          if (!isRetry) call = new LeaderCall(this.#parts, options);
        } else {
          leader = O.toUndefined(engine.node.lead) ?? leader;
        }
      }

      const outcome = await this.#submitWhileLoading(changes, leader, call);
      if (E.isRight(outcome)) return E.right(leader);

      const error = outcome.left;
      const isLost = leader !== identity.id && (error.type === "Unknown" || isRejected(error, "NoLeader"));
      // A successor may return leadership, for example to a higher priority.
      const hasMoved = (leader !== first || call.wasUnanswered) &&
        isRejected(error, "SteppedDown", "TransferInProgress");
      const mayRetry = (isLost || hasMoved) && await call.pause() && await this.#mayRepeat(pending, leader, call);
      if (call.wasUnanswered && this.#isComplete(pending, leader)) {
        return await this.#isUndone(changes, call) ? call.fail(error) : E.right(leader);
      }
      if (!mayRetry) return call.fail(error);
      // A removed node no longer follows the leader, but can still ask it.
      leader = O.toUndefined(engine.node.lead) ?? leader;
    }
  }

  /** Like `planTransfer`. A follower can see new voters catch up only after the leader has added them as learners. */
  async #prepare(changes: MemberChanges, leader: NodeId, call: LeaderCall): ReturnType<typeof planTransfer> {
    const { configuration: { members }, id: self } = this.#parts.engine.node;
    const learners = new Map([...changes.add ?? []].filter(([id]) => !members.includes(id)));
    if (leader !== self && learners.size > 0 && demotes(this.#parts, changes, leader)) {
      const added = await this.#execute({ learners }, call.remaining);
      if (E.isLeft(added)) return added;
    }
    return await planTransfer(this.#parts, changes, leader, call);
  }

  /**
   * Repeats a change that is rejected because a voter has yet to load its snapshot. A leader does not know the deadline of
   * a forwarded change, so it must not wait that long itself: the change could take effect after its caller has given up.
   */
  async #submitWhileLoading(
    changes: MemberChanges,
    leader: NodeId,
    call: LeaderCall,
  ): Promise<Either<ProposeError, unknown>> {
    const { clock, identity, membership } = this.#parts;
    const isVoterLoading = (): boolean => membership.awaitedVoters(changes).length > 0;
    for (;;) {
      const beganAt = clock.now();
      const wasVoterLoading = isVoterLoading();
      const outcome = await this.#submit(changes, leader, call);
      if (E.isRight(outcome) || !isRejected(outcome.left, "InvalidChange")) return outcome;
      const attemptMs = leader === identity.id ? 0 : ATTEMPT_MARGIN * (clock.now() - beganAt);
      const mayRepeat = (wasVoterLoading || isVoterLoading()) && await call.pause() &&
        call.remaining.timeoutMs > attemptMs;
      if (!mayRepeat) return outcome;
    }
  }

  #submit(changes: MemberChanges, leader: NodeId, call: LeaderCall): Promise<Either<ProposeError, unknown>> {
    const { identity, membership } = this.#parts;
    if (leader === identity.id) return membership.change(changes, call.remaining);
    return call.ask(leader, { type: "Members", changes });
  }

  /** Waits until this node has applied whatever an unanswered attempt has proposed. Returns whether a retry is safe. */
  async #mayRepeat(pending: PendingChange, leader: NodeId, call: LeaderCall): Promise<boolean> {
    const { clock, confirmation, engine, identity, reads, system } = this.#parts;
    // The leader disconnects a node that it removes, so only a retry can confirm that removal.
    if (!call.wasUnanswered || removes(pending.changes, identity.id)) return true;
    while (!pending.wasApplied) {
      // A read alone would miss an entry that is not committed yet.
      const { signal, timeoutMs } = call.remaining;
      await confirmation.confirm({ leader, voters: engine.node.configuration.voters }, clock.now() + timeoutMs, signal);
      if (E.isRight(await reads.ready(call.remaining)) && !isJoint(engine.node.configuration)) break;
      if (!await call.pause()) return false;
    }
    this.reconfigured();
    // An operator cancels a change by removing its new learner.
    const isCanceled = [...pending.changes.add?.keys() ?? []].some((id) => isFormerMember(system.cluster, id));
    return !pending.hasSkipped && !isCanceled && call.remaining.timeoutMs > 0;
  }

  /** A lagging node may have seen an earlier change of the same kind, so one that was undone is no proof of success. */
  async #isUndone(changes: MemberChanges, call: LeaderCall): Promise<boolean> {
    if (removes(changes, this.#parts.identity.id)) return false; // a removed node cannot read
    await this.#parts.reads.ready(call.remaining);
    return !isInEffect(changes, this.#parts);
  }

  /** A removed leader cannot confirm a change, and a node that is removed with it may see only the joint configuration. */
  #isComplete({ changes, wasApplied }: PendingChange, leader: NodeId): boolean {
    const { configuration, id } = this.#parts.engine.node;
    if (wasApplied) return true;
    if (!removes(changes, leader) || !removes(changes, id)) return false;
    return configuration.voters.toSorted().join() ===
      configurationAfter(configuration, changes).voters.toSorted().join();
  }

  /**
   * Waits until one of the remaining `voters` reports that this node is removed. If the leader was removed too, they need
   * its vote until one of them has learned of the change, so the caller must not stop it earlier.
   */
  async #isRemovalKnown(voters: readonly NodeId[], deadline: number, options: RequestOptions): Promise<boolean> {
    const { clock, cluster, settings, signal } = this.#parts;
    while (!voters.some((id) => cluster.local.removalReporters.has(id))) {
      if (clock.now() >= deadline || signal.aborted || options.signal?.aborted) return false;
      await wait(settings.tickMs, clock, signal);
    }
    return true;
  }
}

function removes({ remove = [] }: MemberChanges, id: NodeId): boolean {
  return remove.includes(id);
}
