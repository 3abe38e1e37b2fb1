/**
 * Executes membership changes on the leader (§6, thesis §4.2.1). New voters start as learners and are promoted once
 * they have caught up. Several changes at once use joint consensus.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { type Change, changeConfiguration } from "../../../../core/conf_change.ts";
import { proposeConfChange } from "../../../../core/conf_change_bytes.ts";
import { type ConfigurationIds, isJoint, isVoter, positionOf } from "../../../../core/configuration.ts";
import type { NodeId, Proposal } from "../../../../core/entry.ts";
import type { Leader } from "../../../../core/node.ts";
import type { Clock } from "../../clock/clock.ts";
import type { Address, Incarnation } from "../../storage/storage.ts";
import { wait } from "../../clock/wait.ts";
import type { Engine } from "../engine.ts";
import { deadlineOf } from "../clients/waiter.ts";
import { keepsLiveQuorum, memberChange } from "./member_change.ts";
import type { SystemState } from "../machine/system_state.ts";
import type { EntryOutcome } from "../machine/entry_outcome.ts";
import type { MemberChanges, ProposalRejected, ProposeError, RequestOptions, WhyRejected } from "../raft_node.ts";
import type { RecordUpdate } from "../cluster/record.ts";

/** Dependencies of {@linkcode Membership}. */
export interface MembershipParts<Reply> {
  readonly engine: Engine;
  readonly system: Pick<SystemState, "cluster">;
  /** When the last message from a peer arrived, on the monotonic clock. */
  readonly heardAt: (id: NodeId) => number;
  readonly clock: Clock;
  readonly propose: (entry: Proposal, options: RequestOptions) => Promise<Either<ProposeError, EntryOutcome<Reply>>>;
  /** Builds a rejection that names the current leader. */
  readonly rejected: (reason: WhyRejected) => ProposalRejected;
  /** Aborts when the node stops. */
  readonly stopping: AbortSignal;
  /** The polling interval while a change waits. */
  readonly tickMs: number;
  /** The default timeout of a change. */
  readonly timeoutMs: number;
}

/** The maximum lag, in entries, at which a learner is promoted. */
const MAX_PROMOTION_LAG = 64;

/** The leader's side of membership changes. */
export class Membership<Reply> {
  readonly #parts: MembershipParts<Reply>;
  /** The number of changes in progress. */
  #running = 0;
  /** Whether a change is queued or in the log. The reducer does not know of queued ones. */
  #isProposing = false;

  constructor(parts: MembershipParts<Reply>) {
    this.#parts = parts;
  }

  /**
   * Executes `changes` and resolves with the final configuration. If they only add voters, the pending promotions are
   * replicated, so they complete even after a timeout or a leader change.
   */
  async change(changes: MemberChanges, options: RequestOptions): Promise<Either<ProposeError, ConfigurationIds>> {
    this.#running++;
    try {
      return await this.#change(changes, options);
    } finally {
      this.#running--;
    }
  }

  /** Call on every tick. Promotes the promised learners that have caught up. */
  async promoteLearners(): Promise<void> {
    const { engine: { node }, system: { cluster: { promised } } } = this.#parts;
    if (promised.size === 0 || this.#running > 0 || node.role !== "leader") return;
    const promote = [...promised].filter((id) => hasCaughtUp(node, id));
    if (promote.length > 0) await this.change({ promote }, {});
  }

  async #change(changes: MemberChanges, options: RequestOptions): Promise<Either<ProposeError, ConfigurationIds>> {
    const left = this.#timeLeft(options);
    const { add = new Map<NodeId, Address>(), learners = new Map(), promote = [], remove = [] } = changes;
    const isPromise = learners.size + remove.length === 0;
    for (const [id, address] of [...add, ...promote.map((id) => [id, undefined] as const)]) {
      const prepared = await this.#prepare(id, address, isPromise, left);
      if (E.isLeft(prepared)) return prepared;
    }
    const caughtUp = await this.#caughtUp([...add.keys(), ...promote], left);
    if (E.isLeft(caughtUp)) return caughtUp;
    // Only messages that arrive from now on prove a member live: it may have failed a moment ago.
    const { clock, engine, heardAt } = this.#parts;
    const since = clock.now();
    const isLive = (id: NodeId): boolean => id === engine.node.id || heardAt(id) > since;
    const isSafe = (): boolean => changes.force === true || keepsLiveQuorum(engine.node.configuration, changes, isLive);
    return await this.#replicate(this.#final(changes), { addresses: new Map([...add, ...learners]) }, left, isSafe);
  }

  /** Adds a future voter as a learner. With `isPromise`, later leaders also know to promote it. */
  async #prepare(
    id: NodeId,
    address: Address | undefined,
    isPromise: boolean,
    left: () => RequestOptions,
  ): Promise<Either<ProposeError, unknown>> {
    const { engine: { node }, system } = this.#parts;
    const isLearner = node.configuration.learners.includes(id);
    const at = address ?? system.cluster.addresses.get(id);
    if (isVoter(node.configuration, id) || at === undefined) return E.right(undefined);
    if (
      isLearner && (!isPromise || system.cluster.promised.has(id) || (node.role === "leader" && hasCaughtUp(node, id)))
    ) {
      return E.right(undefined);
    }
    const change: Change = { type: isLearner ? "updateNode" : "addLearnerNode", id };
    const promised = new Set(isPromise ? [id] : []);
    return await this.#replicate([change], { addresses: new Map([[id, at]]), promised }, left);
  }

  /** Replicates a member's new address. Membership is unchanged. */
  async move(id: NodeId, address: Address): Promise<Either<ProposeError, ConfigurationIds>> {
    const { engine, rejected, system: { cluster: { promised } } } = this.#parts;
    if (positionOf(engine.node.configuration, id) < 0) return E.left(rejected("InvalidChange"));
    const update = { addresses: new Map([[id, address]]), promised };
    return await this.#replicate([{ type: "updateNode", id }], update, this.#timeLeft());
  }

  /** Adds a discovered node as a learner that is promoted once it has caught up. */
  addDiscovered(id: NodeId, address: Address, incarnation: Incarnation): Promise<Either<ProposeError, unknown>> {
    const update = {
      addresses: new Map([[id, address]]),
      incarnations: new Map([[id, incarnation]]),
      promised: new Set([id]),
    };
    return this.#replicate([{ type: "addLearnerNode", id }], update, this.#timeLeft());
  }

  /** The changes that remain once all new voters are caught-up learners. */
  #final({ add = new Map(), learners = new Map(), promote = [], remove = [] }: MemberChanges): readonly Change[] {
    const { configuration } = this.#parts.engine.node;
    const changes: Change[] = [];
    for (const id of [...add.keys(), ...promote]) {
      changes.push({ type: isVoter(configuration, id) ? "updateNode" : "addNode", id });
    }
    for (const id of learners.keys()) {
      changes.push({ type: configuration.learners.includes(id) ? "updateNode" : "addLearnerNode", id });
    }
    for (const id of remove) if (positionOf(configuration, id) >= 0) changes.push({ type: "removeNode", id });
    return changes;
  }

  /**
   * Proposes one change, and waits until it is applied and any joint configuration has been left. The change is rejected
   * unless `isSafe` holds within an election timeout. It is checked last, so that concurrent changes are accounted for.
   */
  async #replicate(
    changes: readonly Change[],
    update: RecordUpdate,
    left: () => RequestOptions,
    isSafe: () => boolean = () => true,
  ): Promise<Either<ProposeError, ConfigurationIds>> {
    const { clock, engine, propose, rejected, stopping, tickMs } = this.#parts;
    if (changes.length === 0) return E.right(engine.node.configuration);
    const change = memberChange(changes, update, this.#parts.system.cluster.version);
    for (let ticks = 0;;) {
      if (!await this.#settled(left)) return E.left({ type: "Timeout" });
      if (engine.node.role !== "leader") return E.left(rejected("SteppedDown"));
      if (E.isLeft(changeConfiguration(engine.node.configuration, change))) return E.left(rejected("InvalidChange"));
      if (this.#isProposing || !isSafe()) {
        if (!this.#isProposing && ticks++ >= engine.node.options.electionTick) return E.left(rejected("InvalidChange"));
        if (this.#isOver(left())) return E.left({ type: "Timeout" });
        await wait(tickMs, clock, stopping);
        continue;
      }
      this.#isProposing = true;
      const outcome = await propose(proposeConfChange(change), left()).finally(() => this.#isProposing = false);
      if (E.isLeft(outcome)) return outcome;
      if (outcome.right.type === "Reconfigured") {
        if (!outcome.right.changed) return E.left(rejected("InvalidChange"));
        if (!await this.#settled(left)) return E.left({ type: "Timeout" });
        return E.right(engine.node.configuration);
      }
      // Another change was pending, so the reducer replaced this one with an empty entry. Retry.
    }
  }

  /** Waits until no configuration change is pending. Returns false at the deadline. */
  async #settled(left: () => RequestOptions): Promise<boolean> {
    const { clock, engine, stopping, tickMs } = this.#parts;
    for (;;) {
      const { node } = engine;
      const pending = node.role === "leader" && node.own.pendingConfIndex > node.applied;
      if (!pending && !isJoint(node.configuration)) return true;
      if (this.#isOver(left())) return false;
      await wait(tickMs, clock, stopping);
    }
  }

  async #caughtUp(
    ids: readonly NodeId[],
    left: () => RequestOptions,
  ): Promise<Either<ProposeError, void>> {
    const { clock, engine, rejected, stopping, tickMs } = this.#parts;
    for (const id of ids) {
      for (;;) {
        const { node } = engine;
        if (node.role !== "leader") return E.left(rejected("SteppedDown"));
        const position = positionOf(node.configuration, id);
        if (position < 0) return E.left(rejected("InvalidChange"));
        if (isVoter(node.configuration, id)) break;
        if (hasCaughtUp(node, id)) break;
        if (this.#isOver(left())) return E.left({ type: "Timeout" });
        await wait(tickMs, clock, stopping);
      }
    }
    return E.right(undefined);
  }

  /** Returns a function that gives each step of a change the remainder of one shared timeout. */
  #timeLeft(options: RequestOptions = {}): () => RequestOptions {
    const { clock, timeoutMs } = this.#parts;
    const deadline = deadlineOf(clock, options, timeoutMs);
    return () => ({ ...options, timeoutMs: Math.max(0, deadline - clock.now()) });
  }

  /** Whether the change has timed out or been aborted. */
  #isOver({ timeoutMs = 0, signal }: RequestOptions): boolean {
    return timeoutMs <= 0 || signal?.aborted === true || this.#parts.stopping.aborted;
  }
}

/** A learner must have acknowledged something: with a short log, an absent one would also be within the lag limit. */
function hasCaughtUp({ commit, configuration, own }: Leader, id: NodeId): boolean {
  const position = positionOf(configuration, id);
  if (position < 0) return false;
  const { match } = own.progress[position];
  return match > 0 && match + MAX_PROMOTION_LAG >= commit;
}
