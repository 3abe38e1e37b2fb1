// Executes membership changes on the leader (§6, thesis §4.2.1), in three steps:
//
// 1. New voters are added as learners.
// 2. They catch up. `core/forming` decides when they have.
// 3. One entry promotes them and makes the other changes, provided that the resulting voters have a live quorum.
//    Several changes at once use joint consensus.
//
// A learner is "promised" if the cluster record says that it is to become a voter. Any later leader then promotes it.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import type { Change } from "../../../../core/conf_change.ts";
import { type ConfigurationIds, isVoter, positionOf } from "../../../../core/configuration.ts";
import type { NodeId } from "../../../../core/entry.ts";
import type { Reconfigure } from "../../../../core/forming/action.ts";
import type { JoinRequest } from "../../../../core/forming/observation.ts";
import { hasCaughtUp, type History, mayPromote, NO_HISTORY, tickHistory } from "../../../../core/forming/voters.ts";
import type { Leader } from "../../../../core/node.ts";
import { wait } from "../../../base/clock/clock.ts";
import type { Address } from "../../storage/storage.ts";
import { supports } from "../state/cluster_versions.ts";
import type { MemberChanges, ProposeError, RequestOptions } from "../contract/raft_node.ts";
import { awaitedVoters, LiveQuorum, type LiveQuorumParts } from "./live_quorum.ts";
import { configurationAfter, isInEffect, newVotersIn } from "./member_changes.ts";
import { ChangeProposer, type ChangeProposerParts, type RemainingOptions } from "./change_proposer.ts";

type MembershipParts<Reply> = LiveQuorumParts & ChangeProposerParts<Reply>;

/** The leader's side of membership changes. */
export class Membership<Reply> {
  readonly #parts: MembershipParts<Reply>;
  readonly #proposer: ChangeProposer<Reply>;
  /** The number of changes in progress. */
  #running = 0;
  #history: History = NO_HISTORY;

  constructor(parts: MembershipParts<Reply>) {
    this.#parts = parts;
    this.#proposer = new ChangeProposer(parts);
  }

  /**
   * Executes `changes` and resolves with the final configuration. If they only add voters, the pending promotions are
   * replicated, so they complete even after a timeout or a leader change.
   */
  async change(changes: MemberChanges, options: RequestOptions): Promise<Either<ProposeError, ConfigurationIds>> {
    this.#running++;
    try {
      const outcome = await this.#change(changes, options);
      const { engine: { node }, system: { cluster: { promised } } } = this.#parts;
      const isInterrupted = E.isLeft(outcome) && outcome.left.type === "Rejected" &&
        outcome.left.reason !== "InvalidChange";
      const mayComplete = newVotersIn(changes).some((id) => promised.has(id) || isVoter(node.configuration, id));
      return isInterrupted && mayComplete
        ? E.left({ type: "Unknown", message: "The change was interrupted. The next leader may complete it." })
        : outcome;
    } finally {
      this.#running--;
    }
  }

  /** Call on every tick. */
  tick(at: number): void {
    this.#history = tickHistory(this.#history, this.#parts.engine.node, at);
  }

  /** Whether a promised learner has caught up. An operator's change in progress promotes its learners itself. */
  isPromotable(id: NodeId): boolean {
    const { engine: { node }, system: { cluster: { promised } } } = this.#parts;
    return promised.has(id) && this.#running === 0 && node.role === "leader" &&
      this.#mayPromote(node, id, { promote: [id] });
  }

  /** Moves to the wanted voters. The change is dropped if the voters change first, because it was computed from them. */
  reconfigure({ demote, promote, remove }: Reconfigure): Promise<Either<ProposeError, ConfigurationIds>> {
    const { engine, system } = this.#parts;
    const { voters } = engine.node.configuration;
    const learners = new Map([...system.addresses].filter(([id]) => demote.includes(id)));
    const changes = { learners, promote, remove: [...remove.keys()] };
    const quorum = new LiveQuorum(this.#parts, changes);
    const isSafe = (): boolean => {
      const { configuration } = engine.node;
      const hasSameVoters = configuration.voters.join() === voters.join();
      return hasSameVoters && promote.every((id) => configuration.learners.includes(id)) && quorum.exists();
    };
    const update = { addresses: learners, ...demote.length > 0 && { promised: new Set(demote) } };
    return this.#proposer.replicate(this.#remainingChanges(changes), update, this.#proposer.startTimeout(), { isSafe });
  }

  async #change(changes: MemberChanges, options: RequestOptions): Promise<Either<ProposeError, ConfigurationIds>> {
    const remaining = this.#proposer.startTimeout(options);
    // A follower's retry may overlap with its earlier attempt, and only one of them must propose the change.
    const wasInEffect = isInEffect(changes, this.#parts);
    const isDone = (): boolean => !wasInEffect && isInEffect(changes, this.#parts);
    const caughtUp = await this.catchUp(changes, remaining);
    if (E.isLeft(caughtUp)) return caughtUp;

    const update = { addresses: new Map([...changes.add ?? [], ...changes.learners ?? []]) };
    const { requests, system } = this.#parts;
    // Each attempt waits one election timeout for a quorum. Only voters that are loading a snapshot justify another one.
    for (;;) {
      const quorum = new LiveQuorum(this.#parts, changes);
      const checks = { isSafe: (): boolean => quorum.poll(), isDone, isForced: changes.force };
      const outcome = await this.#proposer.replicate(this.#remainingChanges(changes), update, remaining, checks);
      if (E.isRight(outcome) || !quorum.awaitsSnapshots || this.#parts.engine.node.role !== "leader") return outcome;
      // The change has not been proposed, so it has no effect, unless a promised promotion completes it later.
      const mayBePromoted = newVotersIn(changes).some((id) => system.cluster.promised.has(id));
      if (!mayBePromoted) return E.left(requests.rejected("InvalidChange"));
      if (this.#proposer.isOver(remaining())) return E.left({ type: "Timeout" });
    }
  }

  /** The running voters that must load a snapshot before the change has a quorum. None if waiting for them cannot help. */
  awaitedVoters(changes: MemberChanges): readonly NodeId[] {
    return awaitedVoters(this.#parts, changes);
  }

  /** Adds the new voters as learners, and waits until they may be promoted. */
  async catchUp(changes: MemberChanges, remaining: RemainingOptions): Promise<Either<ProposeError, void>> {
    const { add = new Map<NodeId, Address>(), learners = new Map(), promote = [], remove = [] } = changes;
    // A later leader would only promote, so it may complete a change only if that has no other part.
    const recordsPromotion = learners.size + remove.length === 0;
    for (const [id, address] of [...add, ...promote.map((id) => [id, undefined] as const)]) {
      const prepared = await this.#prepare(id, address, recordsPromotion, remaining);
      if (E.isLeft(prepared)) return prepared;
    }
    return await this.#untilCaughtUp([...add.keys(), ...promote], changes, remaining);
  }

  /** Adds a future voter as a learner. With `recordsPromotion`, it becomes a promised one. */
  async #prepare(
    id: NodeId,
    address: Address | undefined,
    recordsPromotion: boolean,
    remaining: RemainingOptions,
  ): Promise<Either<ProposeError, unknown>> {
    const { engine: { node }, system } = this.#parts;
    const isLearner = node.configuration.learners.includes(id);
    const at = address ?? system.cluster.addresses.get(id);
    if (isVoter(node.configuration, id) || at === undefined) return E.right(undefined);
    const hasCaughtUpHere = (): boolean => node.role === "leader" && hasCaughtUp(node, this.#history, id);
    const needsNoEntry = isLearner && (!recordsPromotion || system.cluster.promised.has(id) || hasCaughtUpHere());
    if (needsNoEntry) return E.right(undefined);

    const change: Change = { type: isLearner ? "updateNode" : "addLearnerNode", id };
    const promised = new Set(recordsPromotion ? [id] : []);
    // An overlapping attempt may add the node first, or even promote it, and this entry would then demote it.
    const isDone = (): boolean => {
      const { configuration } = this.#parts.engine.node;
      const isAdded = system.addresses.get(id) === at && system.cluster.promised.has(id) === recordsPromotion;
      return isVoter(configuration, id) || (configuration.learners.includes(id) && isAdded);
    };
    return await this.#proposer.replicate([change], { addresses: new Map([[id, at]]), promised }, remaining, {
      isDone,
    });
  }

  /** Replicates a member's new address. Membership is unchanged. */
  async move(id: NodeId, address: Address): Promise<Either<ProposeError, ConfigurationIds>> {
    const { engine, requests: { rejected }, system: { cluster: { promised } } } = this.#parts;
    if (positionOf(engine.node.configuration, id) < 0) return E.left(rejected("InvalidChange"));
    const update = { addresses: new Map([[id, address]]), promised };
    return await this.#proposer.replicate([{ type: "updateNode", id }], update, this.#proposer.startTimeout());
  }

  /** Adds a discovered node as a learner that is promoted once it has caught up. */
  addDiscovered(
    id: NodeId,
    { address, ephemeralExpect = 0, incarnation }: JoinRequest,
  ): Promise<Either<ProposeError, unknown>> {
    const isEphemeral = ephemeralExpect > 0 && supports(this.#parts.system.cluster.version, "ephemeralMembers");
    const update = {
      ...isEphemeral && { ephemeral: new Map([[id, ephemeralExpect]]) },
      addresses: new Map([[id, address]]),
      incarnations: new Map([[id, incarnation]]),
      promised: new Set([id]),
    };
    return this.#proposer.replicate([{ type: "addLearnerNode", id }], update, this.#proposer.startTimeout());
  }

  /** The changes that remain once all new voters are caught-up learners. */
  #remainingChanges(
    { add = new Map(), learners = new Map(), promote = [], remove = [] }: MemberChanges,
  ): readonly Change[] {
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

  /** Waits until each of the learners `ids` may be promoted. */
  async #untilCaughtUp(
    ids: readonly NodeId[],
    changes: MemberChanges,
    remaining: RemainingOptions,
  ): Promise<Either<ProposeError, void>> {
    const { clock, engine, requests: { rejected }, settings: { tickMs }, signal } = this.#parts;
    const waiting = [...ids];
    while (waiting.length > 0) {
      const { node } = engine;
      const [id] = waiting;
      if (node.role !== "leader") return E.left(rejected("SteppedDown"));
      if (positionOf(node.configuration, id) < 0) return E.left(rejected("InvalidChange"));
      if (isVoter(node.configuration, id) || this.#mayPromote(node, id, changes)) waiting.shift();
      else if (this.#proposer.isOver(remaining())) return E.left({ type: "Timeout" });
      else await wait(tickMs, clock, signal);
    }
    return E.right(undefined);
  }

  #mayPromote(leader: Leader, id: NodeId, changes: MemberChanges): boolean {
    const { voters } = configurationAfter(leader.configuration, changes);
    const promotion = {
      id,
      applied: this.#parts.probes.reportOf(id)?.applied,
      voters,
      isForced: changes.force === true,
    };
    return mayPromote(leader, this.#history, promotion);
  }
}
