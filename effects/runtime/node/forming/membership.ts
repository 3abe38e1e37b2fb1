// Executes membership changes on the leader (§6, thesis §4.2.1). New voters start as learners, and
// `core/forming` decides when they are promoted. Several changes at once use joint consensus.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { type Change, changeConfiguration } from "../../../../core/conf_change.ts";
import { proposeConfChange } from "../../../../core/conf_change_bytes.ts";
import { type ConfigurationIds, isJoint, isVoter, NO_MEMBERS, positionOf } from "../../../../core/configuration.ts";
import type { NodeId } from "../../../../core/entry.ts";
import type { Reconfigure } from "../../../../core/forming/action.ts";
import type { JoinRequest } from "../../../../core/forming/observation.ts";
import {
  hasCaughtUp,
  type History,
  keepsLiveQuorum,
  mayPromote,
  NO_HISTORY,
  tickHistory,
} from "../../../../core/forming/voters.ts";
import { PROBE_INTERVAL_MS } from "../../../../core/leadership/links.ts";
import type { Leader } from "../../../../core/node.ts";
import { findInvalidOption, type OptionTable } from "../../../../core/arguments/option_check.ts";
import { wait } from "../../../base/clock/clock.ts";
import { BOOLEAN, implementing } from "../../../base/options/types.ts";
import type { Address } from "../../storage/storage.ts";
import { parseAddress, parseReachable } from "../../transport/address.ts";
import type { ClusterGuard } from "../peers/admission.ts";
import { memberChange, type RecordUpdate, supports } from "../state/cluster_record.ts";
import { deadlineOf, type NodeContext } from "../state/engine.ts";
import type { PeerNetwork } from "../peers/peer_network.ts";
import type { PeerProbes } from "../peers/peer_probes.ts";
import type { PeerClient } from "../peers/peer_rpc.ts";
import type { MemberChanges, MemberStatus, ProposeError, RequestOptions } from "../contract/raft_node.ts";
import type { SnapshotOffers } from "../replica/snapshot_offers.ts";
import type { Requests } from "../requests/requests.ts";
import { isNodeId } from "../contract/settings.ts";
import type { WriteQueue } from "../requests/write_queue.ts";

interface MembershipParts<Reply> extends NodeContext {
  readonly cluster: ClusterGuard;
  readonly offers: Pick<SnapshotOffers, "isStranded">;
  readonly probes: PeerProbes;
  readonly queue: Pick<WriteQueue<never, Reply>, "add">;
  readonly requests: Requests;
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
      const isRejected = E.isLeft(outcome) && outcome.left.type === "Rejected" &&
        outcome.left.reason !== "InvalidChange";
      const mayComplete = [...changes.add?.keys() ?? [], ...changes.promote ?? []]
        .some((id) => promised.has(id) || isVoter(node.configuration, id));
      return isRejected && mayComplete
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
    const keepsQuorum = this.#quorumCheck(changes);
    const isSafe = (): boolean => {
      const { configuration } = engine.node;
      return `${configuration.voters}` === `${voters}` && promote.every((id) => configuration.learners.includes(id)) &&
        keepsQuorum();
    };
    const update = { addresses: learners, ...demote.length > 0 && { promised: new Set(demote) } };
    return this.#replicate(this.#final(changes), update, this.#timeLeft(), isSafe);
  }

  async #change(changes: MemberChanges, options: RequestOptions): Promise<Either<ProposeError, ConfigurationIds>> {
    const left = this.#timeLeft(options);
    // A follower's retry may overlap with its earlier attempt, and only one of them must propose the change.
    const wasInEffect = isInEffect(changes, this.#parts);
    const isDone = (): boolean => !wasInEffect && isInEffect(changes, this.#parts);
    const caughtUp = await this.catchUp(changes, left);
    if (E.isLeft(caughtUp)) return caughtUp;
    const update = { addresses: new Map([...changes.add ?? [], ...changes.learners ?? []]) };
    const { probes, requests, system } = this.#parts;
    for (;;) {
      const keepsQuorum = this.#quorumCheck(changes);
      let isHeldBack = false;
      const isSafe = (): boolean => {
        const isKept = keepsQuorum();
        const awaited = isKept ? [] : this.awaitedVoters(changes);
        for (const id of awaited) probes.refresh(id);
        isHeldBack = awaited.length > 0 || (isHeldBack && !isKept);
        return isKept;
      };
      const outcome = await this.#replicate(this.#final(changes), update, left, isSafe, isDone);
      if (E.isRight(outcome) || !isHeldBack || this.#parts.engine.node.role !== "leader") return outcome;
      // The change has not been proposed, so it has no effect, unless a promised promotion completes it later.
      const isPromised = [...changes.add?.keys() ?? [], ...changes.promote ?? []].some((id) =>
        system.cluster.promised.has(id)
      );
      if (!isPromised) return E.left(requests.rejected("InvalidChange"));
      if (this.#isOver(left())) return E.left({ type: "Timeout" });
    }
  }

  /** The running voters that must load a snapshot before the change has a quorum. None if waiting for them cannot help. */
  awaitedVoters(changes: MemberChanges): readonly NodeId[] {
    const { clock, cluster, engine: { node: { configuration, id: self } }, offers } = this.#parts;
    if (changes.force === true) return [];
    const { voters } = configurationAfter(configuration, changes);
    // Followers hear each other only through their probes.
    const running = voters.filter((id) => id === self || clock.now() - cluster.heardAt(id) < 3 * PROBE_INTERVAL_MS);
    const stranded = running.filter((id) => offers.isStranded(id));
    const hasQuorumWithout = (absent: readonly NodeId[]): boolean =>
      keepsLiveQuorum(configuration.voters, voters, (id) => running.includes(id) && !absent.includes(id));
    return hasQuorumWithout([]) && !hasQuorumWithout(stranded) ? stranded : [];
  }

  /** Adds the new voters as learners, and waits until they may be promoted. */
  async catchUp(changes: MemberChanges, left: () => RequestOptions): Promise<Either<ProposeError, void>> {
    const { add = new Map<NodeId, Address>(), learners = new Map(), promote = [], remove = [] } = changes;
    const isPromise = learners.size + remove.length === 0;
    for (const [id, address] of [...add, ...promote.map((id) => [id, undefined] as const)]) {
      const prepared = await this.#prepare(id, address, isPromise, left);
      if (E.isLeft(prepared)) return prepared;
    }
    return await this.#caughtUp([...add.keys(), ...promote], changes, left);
  }

  /** Only messages that arrive from now on prove a member live: it may have failed a moment ago. */
  #quorumCheck(changes: MemberChanges): () => boolean {
    const { clock, cluster, engine, offers } = this.#parts;
    const since = clock.now();
    const isLive = (id: NodeId): boolean =>
      id === engine.node.id || (cluster.heardAt(id) > since && !offers.isStranded(id));
    return () => {
      const { configuration } = engine.node;
      return changes.force === true ||
        keepsLiveQuorum(configuration.voters, configurationAfter(configuration, changes).voters, isLive);
    };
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
      isLearner &&
      (!isPromise || system.cluster.promised.has(id) ||
        (node.role === "leader" && hasCaughtUp(node, this.#history, id)))
    ) {
      return E.right(undefined);
    }
    const change: Change = { type: isLearner ? "updateNode" : "addLearnerNode", id };
    const promised = new Set(isPromise ? [id] : []);
    // An overlapping attempt may add the node first, or even promote it, and this entry would then demote it.
    const isDone = (): boolean => {
      const { configuration } = this.#parts.engine.node;
      const isAdded = system.addresses.get(id) === at && system.cluster.promised.has(id) === isPromise;
      return isVoter(configuration, id) || (configuration.learners.includes(id) && isAdded);
    };
    return await this.#replicate([change], { addresses: new Map([[id, at]]), promised }, left, undefined, isDone);
  }

  /** Replicates a member's new address. Membership is unchanged. */
  async move(id: NodeId, address: Address): Promise<Either<ProposeError, ConfigurationIds>> {
    const { engine, requests: { rejected }, system: { cluster: { promised } } } = this.#parts;
    if (positionOf(engine.node.configuration, id) < 0) return E.left(rejected("InvalidChange"));
    const update = { addresses: new Map([[id, address]]), promised };
    return await this.#replicate([{ type: "updateNode", id }], update, this.#timeLeft());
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
    isDone: () => boolean = () => false,
  ): Promise<Either<ProposeError, ConfigurationIds>> {
    const { clock, engine, queue, requests: { rejected }, settings: { tickMs }, signal } = this.#parts;
    if (changes.length === 0) return E.right(engine.node.configuration);
    const change = memberChange(changes, update);
    for (let ticks = 0;;) {
      if (!await this.#settled(left)) return E.left({ type: "Timeout" });
      if (isDone()) return E.right(engine.node.configuration);
      if (engine.node.role !== "leader") return E.left(rejected("SteppedDown"));
      if (E.isLeft(changeConfiguration(engine.node.configuration, change))) return E.left(rejected("InvalidChange"));
      if (this.#isProposing || !isSafe()) {
        if (!this.#isProposing && ticks++ >= engine.node.options.electionTick) return E.left(rejected("InvalidChange"));
        if (this.#isOver(left())) return E.left({ type: "Timeout" });
        await wait(tickMs, clock, signal);
        continue;
      }
      this.#isProposing = true;
      const outcome = await queue.add(proposeConfChange(change), left(), E.right).finally(() =>
        this.#isProposing = false
      );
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
    const { clock, engine, settings: { tickMs }, signal } = this.#parts;
    for (;;) {
      const { node } = engine;
      const pending = node.role === "leader" && node.own.pendingConfIndex > node.applied;
      if (!pending && !isJoint(node.configuration)) return true;
      if (this.#isOver(left())) return false;
      await wait(tickMs, clock, signal);
    }
  }

  async #caughtUp(
    ids: readonly NodeId[],
    changes: MemberChanges,
    left: () => RequestOptions,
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
        if (this.#isOver(left())) return E.left({ type: "Timeout" });
        await wait(tickMs, clock, signal);
      }
    }
    return E.right(undefined);
  }

  /** Returns a function that gives each step of a change the remainder of one shared timeout. */
  #timeLeft(options: RequestOptions = {}): () => RequestOptions {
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

// ---- Validation ----
// Checks the arguments of a membership change, and explains a rejection.

/** Adds a message to an `InvalidChange` rejection. A remote leader sends only the reason code. */
export function explainRejection(
  error: ProposeError,
  current: ConfigurationIds,
  changes: MemberChanges,
  awaited: readonly NodeId[],
): ProposeError {
  if (error.type !== "Rejected" || error.reason !== "InvalidChange") return error;
  const { voters } = configurationAfter(current, changes);
  const unknown = changes.promote?.find((id) => !current.voters.includes(id) && !current.learners.includes(id));
  if (unknown !== undefined) return { ...error, message: `Cannot promote node ${unknown}: it is not a member.` };
  if (voters.length === 0) return { ...error, message: "A cluster must keep at least one voter." };
  if (changes.force) return error;
  if (awaited.length > 0) {
    const lagging = awaited.map((id) => `node ${id}`).join(" or ");
    const message = `The change would lose the quorum: the resulting voters (${voters.join(", ")}) depend on ` +
      `${lagging}, which is behind, and may have no room for the snapshot that it needs. Wait until it has loaded ` +
      "that snapshot, or enlarge its volume, and repeat the change.";
    return { ...error, message };
  }
  const message = `The change would lose the quorum: the leader cannot reach a majority of the resulting voters ` +
    `(${voters.join(", ")}). Start or remove the unreachable members first, or force the change. ` +
    "A voter that has no room for the snapshot that it needs counts as unreachable. " +
    "So does one with little room, until it has loaded that snapshot.";
  return { ...error, message };
}

/** The configuration that results from `changes`. */
export function configurationAfter(
  { learners, voters }: ConfigurationIds,
  { add = new Map(), learners: learning = new Map(), promote = [], remove = [] }: MemberChanges,
): ConfigurationIds {
  const voting = new Set([...voters, ...add.keys(), ...promote]);
  const reading = new Set([...learners, ...learning.keys()]);
  return {
    ...NO_MEMBERS,
    voters: [...voting].filter((id) => !remove.includes(id) && !learning.has(id)),
    learners: [...reading].filter((id) => !remove.includes(id) && !add.has(id) && !promote.includes(id)),
  };
}

/**
 * Returns an error message, or null if `changes` is valid. A new address must have the same form as this node's address
 * `known`, and must not belong to a connected member.
 */
const NEW_MEMBERS = implementing("a Map from node ids to addresses", "keys", "has");
const NODE_IDS = { name: "an array of node ids", is: Array.isArray };

const MEMBER_CHANGES: OptionTable<MemberChanges> = {
  add: NEW_MEMBERS,
  learners: NEW_MEMBERS,
  promote: NODE_IDS,
  remove: NODE_IDS,
  force: BOOLEAN,
};

export function validateChanges(
  changes: MemberChanges,
  known: Address,
  members: readonly MemberStatus[],
): string | null {
  const invalid = findInvalidOption(changes, MEMBER_CHANGES);
  if (invalid !== null) return invalid.message;
  const { add = new Map(), learners = new Map(), promote = [], remove = [] } = changes;
  for (const id of [...add.keys(), ...learners.keys(), ...promote, ...remove]) {
    if (!isNodeId(id)) return `A node id must be a positive integer, got ${typeof id === "string" ? `"${id}"` : id}.`;
  }
  for (const [id, address] of [...add, ...learners]) {
    if (remove.includes(id)) return `Node ${id} cannot be added and removed in the same change.`;
    if (typeof address !== "string" || address === "") return `Node ${id} needs a peer address.`;
    const parsed = parseReachable(address);
    if (E.isLeft(parsed) && E.isRight(parseAddress(known))) return `Node ${id} cannot be reached: ${parsed.left}.`;
    const owner = members.find((member) => member.connected && O.toUndefined(member.address) === address);
    if (owner !== undefined && owner.id !== id && !remove.includes(owner.id)) {
      return `Node ${id} cannot be reached at ${address}: node ${owner.id} answers there.`;
    }
  }
  return null;
}

// ---- Moved members ----
// Writes the new addresses of moved members to the cluster record.

interface AddressChangesParts extends NodeContext {
  readonly membership: Pick<Membership<never>, "move">;
  readonly network: PeerNetwork;
  readonly rpc: PeerClient;
}

/** Reports moved members to the leader, one at a time. */
export class AddressChanges {
  readonly #parts: AddressChangesParts;
  #isReplicating = false;
  /** When this node first saw an address that is not replicated yet. */
  #since: number | null = null;

  constructor(parts: AddressChangesParts) {
    this.#parts = parts;
  }

  /**
   * Call on every tick. Followers report moves too, because a moved member cannot reach a leader that has also moved.
   */
  async replicate(): Promise<void> {
    const { clock, engine: { node }, membership, network, rpc, settings } = this.#parts;
    network.retry();
    if (this.#isReplicating) return;
    const [moved] = network.moved();
    if (moved === undefined || O.isNone(node.lead)) {
      this.#since = null;
      return;
    }
    this.#since ??= clock.now();
    // A follower waits before it reports a move, since the leader has probably seen it too.
    if (node.role !== "leader" && clock.now() - this.#since < 2 * settings.electionMs) return;
    this.#isReplicating = true;
    this.#since = null;
    const [id, address] = moved;
    const leader = node.lead.value;
    await (leader === node.id ? membership.move(id, address) : rpc.ask(leader, { type: "Moved", id, address }));
    this.#isReplicating = false;
  }
}
