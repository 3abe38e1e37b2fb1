/**
 * Changes the membership step by step (§6, thesis §4.2.1): new voters come in as learners, are promoted when they have
 * caught up, and more than one change at a time goes through a joint configuration.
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

/** What it is made of. */
export interface MembershipParts<Reply> {
  readonly engine: Engine;
  readonly system: Pick<SystemState, "cluster">;
  /** When the last message from a peer arrived, on the monotonic clock. */
  readonly heardAt: (id: NodeId) => number;
  readonly clock: Clock;
  readonly propose: (entry: Proposal, options: RequestOptions) => Promise<Either<ProposeError, EntryOutcome<Reply>>>;
  /** A rejection, with the leader as far as it is known. */
  readonly rejected: (reason: WhyRejected) => ProposalRejected;
  /** Aborts when the node stops: nobody waits any more. */
  readonly stopping: AbortSignal;
  /** Milliseconds of a tick: how often it is looked whether a learner has caught up. */
  readonly tickMs: number;
  /** Milliseconds until a request is answered at the latest. */
  readonly timeoutMs: number;
}

/** How far a learner may be behind when it is promoted, in entries. */
const CAUGHT_UP = 64;

/** The changes that this leader carries out. */
export class Membership<Reply> {
  readonly #parts: MembershipParts<Reply>;
  /** How many changes are under way. */
  #running = 0;
  /** Whether a change is queued or in the log. The reducer does not know of queued ones. */
  #isProposing = false;

  /** Nothing is under way. */
  constructor(parts: MembershipParts<Reply>) {
    this.#parts = parts;
  }

  /**
   * Carries out `changes`; resolves with the configuration when all of it is done. Where only new voters were asked for, they are
   * promised their vote: if time runs out or the leader changes before they have caught up, they are promoted later.
   */
  async change(changes: MemberChanges, options: RequestOptions): Promise<Either<ProposeError, ConfigurationIds>> {
    this.#running++;
    try {
      return await this.#change(changes, options);
    } finally {
      this.#running--;
    }
  }

  /** Promotes who was promised a vote and has caught up by now. To be asked with every tick. */
  async keepPromises(): Promise<void> {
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

  /** Makes a learner of a node that is to vote; with a promise, every later leader knows that too. */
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

  /** Has replicated where a member listens now. Nobody comes in by that. */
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

  /** What is left to do when all new members are learners that have caught up. */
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
      // Another change was under way, and an empty entry took the place of this one.
    }
  }

  /** Whether no change is under way, before the deadline. */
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

  /** The options of each step of a change that begins now: together they have the time of one request. */
  #timeLeft(options: RequestOptions = {}): () => RequestOptions {
    const { clock, timeoutMs } = this.#parts;
    const deadline = deadlineOf(clock, options, timeoutMs);
    return () => ({ ...options, timeoutMs: Math.max(0, deadline - clock.now()) });
  }

  /** Whether nobody waits for the change any more. */
  #isOver({ timeoutMs = 0, signal }: RequestOptions): boolean {
    return timeoutMs <= 0 || signal?.aborted === true || this.#parts.stopping.aborted;
  }
}

/** One that has never answered may not be there at all. */
function hasCaughtUp({ commit, configuration, own }: Leader, id: NodeId): boolean {
  const position = positionOf(configuration, id);
  if (position < 0) return false;
  const { match } = own.progress[position];
  return match > 0 && match + CAUGHT_UP >= commit;
}
