// Submits one membership change to the leader, and retries it for as long as that is safe. If the change would remove or demote
// the leader, leadership moves first.
//
// If an attempt goes unanswered, the leader may have executed it. So before a retry, this node catches up with the log
// and looks whether the change has taken effect, because a change must not be applied twice.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { isJoint } from "../../../../core/configuration.ts";
import type { NodeId } from "../../../../core/entry.ts";
import type { MemberChanges, ProposeError, RequestOptions } from "../contract/raft_node.ts";
import type { Confirmation } from "../forming/confirmation.ts";
import { configurationAfter, isInEffect, removes } from "../forming/member_changes.ts";
import type { Reads } from "../requests/reads.ts";
import { isFormerMember } from "../state/cluster_record.ts";
import { type BeforeChangeParts, demotes, planTransfer } from "./before_change.ts";
import { isLeaderLost, isRejected, LeaderCall } from "./leader_call.ts";
import { requestTransfer } from "./request_transfer.ts";

export interface ChangeRequestsParts extends BeforeChangeParts {
  readonly confirmation: Confirmation;
  readonly reads: Reads;
}

interface SubmissionParts extends ChangeRequestsParts {
  /** Makes another change, which this one needs first. */
  readonly execute: (changes: MemberChanges, options: RequestOptions) => Promise<Either<ProposeError, NodeId>>;
}

/** A forwarded change is repeated only if this many times the last attempt remain, so that its answer arrives in time. */
const ATTEMPT_MARGIN = 1.25;

export class ChangeSubmission {
  readonly #parts: SubmissionParts;
  readonly #changes: MemberChanges;
  readonly #options: RequestOptions;
  readonly #firstLeader: NodeId;
  /** The node that gets the next attempt. */
  #leader: NodeId;
  #call: LeaderCall;
  /** The last term in which a transfer was considered. A failed transfer pauses writes, so each term gets only one. */
  #transferTerm = 0;
  #isRetry = false;
  /** Whether this node has seen the change take effect. Another change may have undone it since. */
  #wasApplied = false;
  /** Whether this node has skipped entries, among which the change may have been applied and undone. */
  #hasSkipped = false;

  constructor(parts: SubmissionParts, changes: MemberChanges, leader: NodeId, options: RequestOptions) {
    this.#parts = parts;
    this.#changes = changes;
    this.#options = options;
    this.#firstLeader = leader;
    this.#leader = leader;
    this.#call = new LeaderCall(parts, options);
  }

  /** Call after each configuration change. */
  reconfigured(): void {
    this.#wasApplied ||= isInEffect(this.#changes, this.#parts);
  }

  /** Call after restoring a snapshot. */
  restored(): void {
    this.#hasSkipped = true;
  }

  /** Resolves with the leader that has completed the change. */
  async run(): Promise<Either<ProposeError, NodeId>> {
    while (true) {
      const transferred = await this.#transferIfNeeded();
      if (E.isLeft(transferred)) return this.#call.fail(transferred.left);

      const outcome = await this.#submitWhileLoading();
      if (E.isRight(outcome)) return E.right(this.#leader);

      const error = outcome.left;
      const mayRetry = this.#isTransient(error) && await this.#call.pause() && await this.#mayRepeat();
      if (this.#call.wasUnanswered && this.#isComplete()) {
        return await this.#isUndone() ? this.#call.fail(error) : E.right(this.#leader);
      }
      if (!mayRetry) return this.#call.fail(error);
      this.#followLeader();
      this.#isRetry = true;
    }
  }

  /** A removed node no longer follows the leader, but can still ask the last one. */
  #followLeader(): void {
    this.#leader = O.toUndefined(this.#parts.engine.node.lead) ?? this.#leader;
  }

  /** Whether another attempt may succeed. */
  #isTransient(error: ProposeError): boolean {
    if (this.#leader !== this.#parts.identity.id && isLeaderLost(error)) return true;
    // A successor may return leadership, for example to a higher priority.
    const mayHaveMoved = this.#leader !== this.#firstLeader || this.#call.wasUnanswered;
    return mayHaveMoved && isRejected(error, "SteppedDown", "TransferInProgress");
  }

  /** Moves leadership away from a node that the change removes or demotes. A failed transfer does not fail the change. */
  async #transferIfNeeded(): Promise<Either<ProposeError, unknown>> {
    const { term } = this.#parts.engine.node;
    if (this.#transferTerm === term) return E.right(null);
    this.#transferTerm = term;
    const plan = await this.#planTransfer();
    if (E.isLeft(plan)) return plan;
    if (O.isNone(plan.right)) {
      this.#followLeader();
      return plan;
    }

    const request = { to: O.none, reason: "Removal", removed: plan.right.value };
    const successor = await requestTransfer(this.#parts, request, this.#isRetry ? this.#call.remaining : this.#options);
    if (E.isRight(successor)) this.#leader = successor.right;
    // The transfer and the change each have the whole timeout, so the change succeeds even if the transfer times out.
    if (!this.#isRetry) this.#call = new LeaderCall(this.#parts, this.#options);
    return plan;
  }

  /** Like `planTransfer`. A follower can see new voters catch up only after the leader has added them as learners. */
  async #planTransfer(): ReturnType<typeof planTransfer> {
    const { configuration: { members }, id: self } = this.#parts.engine.node;
    const learners = new Map([...this.#changes.add ?? []].filter(([id]) => !members.includes(id)));
    if (this.#leader !== self && learners.size > 0 && demotes(this.#parts, this.#changes, this.#leader)) {
      const added = await this.#parts.execute({ learners }, this.#call.remaining);
      if (E.isLeft(added)) return added;
    }
    return await planTransfer(this.#parts, this.#changes, this.#leader, this.#call);
  }

  /**
   * Repeats a change that is rejected because a voter has yet to load its snapshot. A leader does not know the deadline of
   * a forwarded change, so it must not wait that long itself: the change could take effect after its caller has given up.
   */
  async #submitWhileLoading(): Promise<Either<ProposeError, unknown>> {
    const { clock, identity, membership } = this.#parts;
    const isVoterLoading = (): boolean => membership.awaitedVoters(this.#changes).length > 0;
    for (;;) {
      const beganAt = clock.now();
      const wasVoterLoading = isVoterLoading();
      const outcome = await this.#submit();
      if (E.isRight(outcome) || !isRejected(outcome.left, "InvalidChange")) return outcome;
      const attemptMs = this.#leader === identity.id ? 0 : ATTEMPT_MARGIN * (clock.now() - beganAt);
      const mayRepeat = (wasVoterLoading || isVoterLoading()) && await this.#call.pause() &&
        this.#call.remaining.timeoutMs > attemptMs;
      if (!mayRepeat) return outcome;
    }
  }

  #submit(): Promise<Either<ProposeError, unknown>> {
    const { identity, membership } = this.#parts;
    if (this.#leader === identity.id) return membership.change(this.#changes, this.#call.remaining);
    return this.#call.ask(this.#leader, { type: "Members", changes: this.#changes });
  }

  /** Waits until this node has applied whatever an unanswered attempt has proposed. Returns whether a retry is safe. */
  async #mayRepeat(): Promise<boolean> {
    const { clock, confirmation, engine, identity, reads, system } = this.#parts;
    // The leader disconnects a node that it removes, so only a retry can confirm that removal.
    if (!this.#call.wasUnanswered || removes(this.#changes, identity.id)) return true;
    while (!this.#wasApplied) {
      // A read alone would miss an entry that is not committed yet.
      const { signal, timeoutMs } = this.#call.remaining;
      await confirmation.confirm(
        { leader: this.#leader, voters: engine.node.configuration.voters },
        clock.now() + timeoutMs,
        signal,
      );
      if (E.isRight(await reads.ready(this.#call.remaining)) && !isJoint(engine.node.configuration)) break;
      if (!await this.#call.pause()) return false;
    }
    this.reconfigured();
    // An operator cancels a change by removing its new learner.
    const isCanceled = [...this.#changes.add?.keys() ?? []].some((id) => isFormerMember(system.cluster, id));
    return !this.#hasSkipped && !isCanceled && this.#call.remaining.timeoutMs > 0;
  }

  /** A lagging node may have seen an earlier change of the same kind, so one that was undone is no proof of success. */
  async #isUndone(): Promise<boolean> {
    if (removes(this.#changes, this.#parts.identity.id)) return false; // a removed node cannot read
    await this.#parts.reads.ready(this.#call.remaining);
    return !isInEffect(this.#changes, this.#parts);
  }

  /** A removed leader cannot confirm a change, and a node that is removed with it may see only the joint configuration. */
  #isComplete(): boolean {
    const { configuration, id } = this.#parts.engine.node;
    if (this.#wasApplied) return true;
    if (!removes(this.#changes, this.#leader) || !removes(this.#changes, id)) return false;
    return configuration.voters.toSorted().join() ===
      configurationAfter(configuration, this.#changes).voters.toSorted().join();
  }
}
