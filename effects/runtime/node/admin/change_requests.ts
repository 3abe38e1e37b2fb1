// Carries out `changeMembers` on any node. It finds the leader, submits the change (`change_submission.ts`), and then waits until
// the caller may safely stop a removed node, which needs a confirmation (`confirmation.ts`).
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import type { ConfigurationIds } from "../../../../core/configuration.ts";
import type { NodeId } from "../../../../core/entry.ts";
import { wait } from "../../../base/clock/clock.ts";
import type { MemberChanges, ProposeError, RequestOptions } from "../contract/raft_node.ts";
import { configurationAfter, isInEffect, removes } from "../forming/member_changes.ts";
import { deadlineOf } from "../state/engine.ts";
import { demotes } from "./before_change.ts";
import { findLeader } from "./leader_call.ts";
import { type ChangeRequestsParts, ChangeSubmission } from "./change_submission.ts";

const UNCONFIRMED: ProposeError = Object.freeze({
  type: "Unknown",
  message: "The change is committed, but a majority of the remaining voters has not confirmed it. " +
    "Keep all nodes running, and repeat the change.",
});

export class ChangeRequests {
  readonly #parts: ChangeRequestsParts;
  readonly #pending = new Set<ChangeSubmission>();

  constructor(parts: ChangeRequestsParts) {
    this.#parts = parts;
  }

  /** Makes a change for this node's own caller, and waits until it would outlast the leader. */
  async change(changes: MemberChanges, options: RequestOptions): Promise<Either<ProposeError, ConfigurationIds>> {
    const { clock, confirmation, engine, identity, settings } = this.#parts;
    const deadline = deadlineOf(clock, options, settings.requestTimeoutMs);
    const executed = await this.#execute(changes, options);
    if (E.isLeft(executed)) return executed;

    const leader = executed.right;
    const applied = leader === identity.id ? E.right(engine.node.configuration) : await this.#catchUp(changes, options);
    if (E.isLeft(applied)) return applied;
    const configuration = applied.right;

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
    for (const pending of this.#pending) pending.reconfigured();
  }

  /** Call after restoring a snapshot. */
  restored(): void {
    for (const pending of this.#pending) pending.restored();
  }

  /** Resolves with the configuration after a change that another node has completed. */
  async #catchUp(changes: MemberChanges, options: RequestOptions): Promise<Either<ProposeError, ConfigurationIds>> {
    const { engine, identity, reads } = this.#parts;
    // A removed node receives no more entries.
    if (removes(changes, identity.id)) return E.right(configurationAfter(engine.node.configuration, changes));
    const applied = await reads.ready(options);
    if (E.isRight(applied) || isInEffect(changes, this.#parts)) return E.right(engine.node.configuration);
    // The read may fail for want of a leader. The change is complete, so it must not be reported as rejected.
    return E.left(applied.left.type === "Rejected" ? { type: "Timeout" } : applied.left);
  }

  /** Resolves with the leader that has completed the change. */
  async #execute(changes: MemberChanges, options: RequestOptions): Promise<Either<ProposeError, NodeId>> {
    const leader = await findLeader(this.#parts, options);
    if (E.isLeft(leader)) return leader;
    const parts = { ...this.#parts, execute: this.#execute.bind(this) };
    const pending = new ChangeSubmission(parts, changes, leader.right, options);
    this.#pending.add(pending);
    return await pending.run().finally(() => this.#pending.delete(pending));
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
