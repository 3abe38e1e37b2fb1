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
import { type Change, changeConfiguration } from "../../../../core/conf_change.ts";
import { proposeConfChange } from "../../../../core/conf_change_bytes.ts";
import { type ConfigurationIds, isJoint, isVoter, positionOf } from "../../../../core/configuration.ts";
import type { NodeId } from "../../../../core/entry.ts";
import type { Reconfigure } from "../../../../core/forming/action.ts";
import type { JoinRequest } from "../../../../core/forming/observation.ts";
import { hasCaughtUp, type History, mayPromote, NO_HISTORY, tickHistory } from "../../../../core/forming/voters.ts";
import type { Leader } from "../../../../core/node.ts";
import { wait } from "../../../base/clock/clock.ts";
import type { Address } from "../../storage/storage.ts";
import type { RecordUpdate } from "../state/cluster_record.ts";
import { memberChange } from "../state/record_codec.ts";
import { supports } from "../state/cluster_versions.ts";
import { deadlineOf, type NodeContext } from "../state/engine.ts";
import type { MemberChanges, ProposeError, RequestOptions } from "../contract/raft_node.ts";
import type { Requests } from "../requests/requests.ts";
import type { WriteQueue } from "../requests/write_queue.ts";
import { awaitedVoters, LiveQuorum, type LiveQuorumParts } from "./live_quorum.ts";
import { configurationAfter } from "./member_changes.ts";

interface MembershipParts<Reply> extends LiveQuorumParts {
  readonly queue: Pick<WriteQueue<never, Reply>, "add">;
  readonly requests: Requests;
}

/** Returns the caller's options, with the rest of the timeout that all steps of a change share. */
type RemainingOptions = () => RequestOptions;

interface ReplicateChecks {
  /** Whether the change may be proposed now. Default: always. */
  readonly isSafe?: () => boolean;
  /** Whether an overlapping attempt has already made the change. Default: never. */
  readonly isDone?: () => boolean;
}

/** The leader's side of membership changes. */
export class Membership<Reply> {
  readonly #parts: MembershipParts<Reply>;
  /** The number of changes in progress. */
  #running = 0;
  /** Whether a change is queued or in the log. The reducer does not know of queued ones. */
  #isProposing = false;
  #history: History = NO_HISTORY;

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
    return this.#replicate(this.#remainingChanges(changes), update, this.#startTimeout(), { isSafe });
  }

  async #change(changes: MemberChanges, options: RequestOptions): Promise<Either<ProposeError, ConfigurationIds>> {
    const remaining = this.#startTimeout(options);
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
      const checks = { isSafe: (): boolean => quorum.poll(), isDone };
      const outcome = await this.#replicate(this.#remainingChanges(changes), update, remaining, checks);
      if (E.isRight(outcome) || !quorum.awaitsSnapshots || this.#parts.engine.node.role !== "leader") return outcome;
      // The change has not been proposed, so it has no effect, unless a promised promotion completes it later.
      const mayBePromoted = newVotersIn(changes).some((id) => system.cluster.promised.has(id));
      if (!mayBePromoted) return E.left(requests.rejected("InvalidChange"));
      if (this.#isOver(remaining())) return E.left({ type: "Timeout" });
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
    return await this.#replicate([change], { addresses: new Map([[id, at]]), promised }, remaining, { isDone });
  }

  /** Replicates a member's new address. Membership is unchanged. */
  async move(id: NodeId, address: Address): Promise<Either<ProposeError, ConfigurationIds>> {
    const { engine, requests: { rejected }, system: { cluster: { promised } } } = this.#parts;
    if (positionOf(engine.node.configuration, id) < 0) return E.left(rejected("InvalidChange"));
    const update = { addresses: new Map([[id, address]]), promised };
    return await this.#replicate([{ type: "updateNode", id }], update, this.#startTimeout());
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
    return this.#replicate([{ type: "addLearnerNode", id }], update, this.#startTimeout());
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

  /**
   * Proposes one change, and waits until it is applied and any joint configuration has been left. The change is rejected
   * unless `isSafe` holds within an election timeout. It is checked last, so that concurrent changes are accounted for.
   */
  async #replicate(
    changes: readonly Change[],
    update: RecordUpdate,
    remaining: RemainingOptions,
    { isSafe = () => true, isDone = () => false }: ReplicateChecks = {},
  ): Promise<Either<ProposeError, ConfigurationIds>> {
    const { clock, engine, queue, requests: { rejected }, settings: { tickMs }, signal } = this.#parts;
    if (changes.length === 0) return E.right(engine.node.configuration);
    const change = memberChange(changes, update);
    let unsafeTicks = 0;
    for (;;) {
      if (!await this.#untilSettled(remaining)) return E.left({ type: "Timeout" });
      if (isDone()) return E.right(engine.node.configuration);
      if (engine.node.role !== "leader") return E.left(rejected("SteppedDown"));
      if (E.isLeft(changeConfiguration(engine.node.configuration, change))) return E.left(rejected("InvalidChange"));
      const isUnsafe = !this.#isProposing && !isSafe();
      if (isUnsafe && unsafeTicks >= engine.node.options.electionTick) return E.left(rejected("InvalidChange"));
      if (isUnsafe) unsafeTicks++;
      if (isUnsafe || this.#isProposing) {
        if (this.#isOver(remaining())) return E.left({ type: "Timeout" });
        await wait(tickMs, clock, signal);
        continue;
      }

      // Nothing may be awaited between the checks above and this line, or two changes could pass them together.
      this.#isProposing = true;
      const outcome = await queue.add(proposeConfChange(change), remaining(), E.right).finally(() => {
        this.#isProposing = false;
      });
      if (E.isLeft(outcome)) return outcome;
      if (outcome.right.type === "Reconfigured") {
        if (!outcome.right.changed) return E.left(rejected("InvalidChange"));
        if (!await this.#untilSettled(remaining)) return E.left({ type: "Timeout" });
        return E.right(engine.node.configuration);
      }
      // Another change was pending, so the reducer replaced this one with an empty entry. Retry.
    }
  }

  /** Waits until no configuration change is pending. Returns false at the deadline. */
  async #untilSettled(remaining: RemainingOptions): Promise<boolean> {
    const { clock, engine, settings: { tickMs }, signal } = this.#parts;
    for (;;) {
      const { node } = engine;
      const pending = node.role === "leader" && node.own.pendingConfIndex > node.applied;
      if (!pending && !isJoint(node.configuration)) return true;
      if (this.#isOver(remaining())) return false;
      await wait(tickMs, clock, signal);
    }
  }

  /** Waits until each of the learners `ids` may be promoted. */
  async #untilCaughtUp(
    ids: readonly NodeId[],
    changes: MemberChanges,
    remaining: RemainingOptions,
  ): Promise<Either<ProposeError, void>> {
    const { clock, engine, requests: { rejected }, settings: { tickMs }, signal } = this.#parts;
    for (const id of ids) {
      for (;;) {
        const { node } = engine;
        if (node.role !== "leader") return E.left(rejected("SteppedDown"));
        const position = positionOf(node.configuration, id);
        if (position < 0) return E.left(rejected("InvalidChange"));
        if (isVoter(node.configuration, id)) break;
        if (this.#mayPromote(node, id, changes)) break;
        if (this.#isOver(remaining())) return E.left({ type: "Timeout" });
        await wait(tickMs, clock, signal);
      }
    }
    return E.right(undefined);
  }

  /** Starts the timeout of a change. */
  #startTimeout(options: RequestOptions = {}): RemainingOptions {
    const { clock, settings } = this.#parts;
    const deadline = deadlineOf(clock, options, settings.requestTimeoutMs);
    return () => ({ ...options, timeoutMs: Math.max(0, deadline - clock.now()) });
  }

  /** Whether the change has timed out or been aborted. */
  #isOver({ timeoutMs = 0, signal }: RequestOptions): boolean {
    return timeoutMs <= 0 || signal?.aborted === true || this.#parts.signal.aborted;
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

function newVotersIn({ add, promote = [] }: MemberChanges): readonly NodeId[] {
  return [...add?.keys() ?? [], ...promote];
}

/** Whether the members and their addresses on this node are as `changes` would leave them. */
export function isInEffect(
  { add = new Map(), learners = new Map(), promote = [], remove = [] }: MemberChanges,
  { engine: { node: { configuration } }, system: { cluster } }: NodeContext,
): boolean {
  return !isJoint(configuration) &&
    [...add.keys(), ...promote].every((id) => isVoter(configuration, id)) &&
    [...learners.keys()].every((id) => configuration.learners.includes(id) && !cluster.promised.has(id)) &&
    [...add, ...learners].every(([id, address]) => cluster.addresses.get(id) === address) &&
    remove.every((id) => positionOf(configuration, id) < 0);
}
