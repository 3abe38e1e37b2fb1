// A whole Raft cluster as an immutable value.
import { NO_MEMBERS } from "../../../core/configuration.ts";
import { type NodeId, type Proposal, proposal } from "../../../core/entry.ts";
import type { Message, PeerMessage } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import { decodeOrThrow, type OptionTable } from "../../base/options/decode.ts";
import { FUNCTION, type OptionType } from "../../base/options/types.ts";
import { type Host, isForPeer } from "../../host/pure_host.ts";
import { isInstance } from "../../base/realm.ts";
import { Violation } from "../invariants/check.ts";
import { isBlocked, type Link } from "../../recorder/mod.ts";
import { type ClusterEvent, eventsSince, HistoryChecker, toMessageLog } from "./history.ts";
import { emptyState, initialDisk, type Packet, requireInteger, type State, type TestClusterOptions } from "./state.ts";
import * as transitions from "./transitions.ts";
import { recognizeAcrossCopies } from "../../base/problem.ts";

/** Selects messages in flight, by a predicate or by fields that must all match. `id` is the packet's ID. */
export type MessageFilter =
  | { readonly type?: PeerMessage["type"]; readonly from?: NodeId; readonly to?: NodeId; readonly id?: number }
  | ((message: PeerMessage) => boolean);

const NUMBER: OptionType = { name: "a number", is: (value) => typeof value === "number" };
const OBJECT: OptionType = { name: "an object", is: (value) => typeof value === "object" && value !== null };

/** The ranges of the numbers, and the fields of `raft`, are checked where they are used. */
const CLUSTER_OPTIONS: OptionTable<TestClusterOptions> = {
  seed: NUMBER,
  raft: OBJECT,
  latency: { name: "a number of ticks, or [min, max]", is: (value) => NUMBER.is(value) || Array.isArray(value) },
  spares: NUMBER,
  disks: OBJECT,
  step: FUNCTION,
  checks: FUNCTION,
};

/** Creates a cluster of `size` voters, with IDs from 1. All start as followers. */
export function createCluster(size: number = 3, options: TestClusterOptions = {}): TestCluster {
  return TestCluster.create(size, options);
}

/**
 * Raft nodes and the network between them. Every operation returns a new cluster and leaves this one unchanged, so any
 * earlier value can be inspected or forked. An operation that breaks an invariant throws a {@linkcode ClusterViolation}.
 *
 * Messages stay in flight until `tick`, `deliver` or `settle` moves them.
 */
export class TestCluster {
  readonly #state: State;
  readonly #checker: HistoryChecker;

  private constructor(state: State, checker: HistoryChecker) {
    this.#state = state;
    this.#checker = checker;
  }

  /** The same as {@linkcode createCluster}. */
  static create(size: number, given: TestClusterOptions = {}): TestCluster {
    const options = decodeOrThrow(given, CLUSTER_OPTIONS);
    const { spares = 0, disks = {} } = options;
    requireInteger("cluster size", size, 1);
    requireInteger("spares", spares, 0);
    const ids = Array.from({ length: size + spares }, (_, i) => i + 1);
    const machine = { index: 0, term: 0, configuration: { ...NO_MEMBERS, voters: ids.slice(0, size) } };
    const empty = emptyState(options);
    const started = ids.reduce((state, id) => transitions.start(state, id, initialDisk(disks[id]), machine), empty);
    const cluster = new TestCluster(empty, new HistoryChecker(empty.config.checks)).#next(started);
    for (const id of Object.keys(disks)) cluster.#host(Number(id));
    return cluster;
  }

  /** Advances time by `count` ticks. After each tick, delivers the messages that are due. */
  tick(count: number = 1): TestCluster {
    requireInteger("tick count", count, 0);
    let cluster = this.#next(this.#state);
    for (let i = 0; i < count; i++) cluster = cluster.#next(transitions.tick(cluster.#state));
    return cluster;
  }

  /** Ticks until `condition` holds. Throws if it does not hold within `maxTicks`. */
  tickUntil(condition: (cluster: TestCluster) => boolean, maxTicks: number = 1000): TestCluster {
    requireInteger("maxTicks", maxTicks, 0);
    for (let cluster = this.tick(0);; cluster = cluster.tick()) {
      if (condition(cluster)) return cluster;
      if (cluster.now - this.now === maxTicks) throw new Error(`condition not met after ${maxTicks} ticks\n${cluster}`);
    }
  }

  /** Makes a node start an election, as if its election timer had expired. */
  campaign(id: NodeId): TestCluster {
    return this.step(id, { type: "Campaign" });
  }

  /** Campaigns and settles. Throws if the node is not the leader afterwards. */
  elect(id: NodeId): TestCluster {
    const cluster = this.campaign(id).settle();
    if (cluster.leaders()[0] !== id) throw new Error(`node ${id} did not win the election\n${cluster}`);
    return cluster;
  }

  /** Proposes a command or a configuration change at a node, by default the leader. */
  propose(command: string | Uint8Array | Proposal, id: NodeId = this.leader()): TestCluster {
    const data = typeof command === "string" ? new TextEncoder().encode(command) : command;
    const entry = isInstance(data, Uint8Array) ? proposal(Uint8Array.from(data)) : data;
    if (!isInstance(entry?.data, Uint8Array)) {
      throw new TypeError(`command must be a string, a Uint8Array or a Proposal, got ${typeof command}`);
    }
    const ticket = this.#state.proposalCount + 1;
    return this.#next({ ...this.#state, proposalCount: ticket }).step(id, {
      type: "Propose",
      ticket,
      entries: [entry],
    });
  }

  /** Passes any reducer message directly to a node, such as `TransferLeader` or `ReadIndex`. */
  step(id: NodeId, message: Message): TestCluster {
    this.#runningHost(id);
    if (isForPeer(message, id)) throw new RangeError(`message.to must be ${id}, got ${message.to}`);
    return this.#next(transitions.receive(this.#state, id, message));
  }

  /** Delivers the matching messages now, by default all. Replies stay in flight. */
  deliver(filter?: MessageFilter): TestCluster {
    return this.#next(this.inFlight(filter).reduce(transitions.deliver, this.#state));
  }

  /** Delivers the matching messages, by default all, and their replies until none is left. No time passes. */
  settle(filter?: MessageFilter): TestCluster {
    return this.#next(transitions.settle(this.#state, (packet) => matches(packet, filter)));
  }

  /** Discards the matching messages in flight, by default all. */
  drop(filter?: MessageFilter): TestCluster {
    return this.#next(
      this.inFlight(filter).reduce((state, packet) => transitions.lose(state, packet, "dropped"), this.#state),
    );
  }

  /** Sends a second copy of the matching messages in flight, by default all. */
  duplicate(filter?: MessageFilter): TestCluster {
    return this.#next(this.inFlight(filter).map(({ message }) => message).reduce(transitions.enqueue, this.#state));
  }

  /** Blocks all links between these nodes and the rest. A message is lost if its link is blocked when it arrives. */
  partition(...ids: readonly NodeId[]): TestCluster {
    const others = this.ids.filter((id) => !ids.includes(id));
    return this.#block(ids.flatMap((id) => others.flatMap((other) => this.#links(id, other))));
  }

  /** Blocks the link between two nodes. With `oneWay`, messages from `to` still reach `from`. */
  disconnect(from: NodeId, to: NodeId, options: { readonly oneWay?: boolean } = {}): TestCluster {
    return this.#block(this.#links(from, to).slice(0, options.oneWay ? 1 : 2));
  }

  /** Restores the link between two nodes, in both directions. */
  connect(a: NodeId, b: NodeId): TestCluster {
    return this.#next(transitions.unblock(this.#state, this.#links(a, b)));
  }

  /** Restores all links. */
  heal(): TestCluster {
    return this.#next(transitions.unblock(this.#state, this.#state.blocked));
  }

  /** Stops a node. Its disk and state machine survive. */
  crash(id: NodeId): TestCluster {
    return this.#next(transitions.crash(this.#state, this.#runningHost(id).id));
  }

  /** Starts a node from its disk. A running node crashes first. */
  restart(id: NodeId): TestCluster {
    const { disk, machine } = this.#host(id);
    return this.isUp(id) ? this.crash(id).restart(id) : this.#next(transitions.start(this.#state, id, disk, machine));
  }

  /** Snapshots a node's state machine and compacts its log. */
  compact(id: NodeId): TestCluster {
    return this.#next(transitions.compact(this.#state, this.#runningHost(id)));
  }

  /** The number of ticks so far. */
  get now(): number {
    return this.#state.now;
  }

  /** The IDs of all nodes, including crashed nodes and spares. */
  get ids(): NodeId[] {
    return this.#state.hosts.map(({ id }) => id);
  }

  /** A node's reducer state. For a crashed node, its state at the crash. */
  node(id: NodeId): Node {
    return this.#host(id).node;
  }

  /** The running leader with the highest term. Throws if there is none. */
  leader(): NodeId {
    const [id] = this.leaders();
    if (id === undefined) throw new Error(`the cluster has no leader; call elect(id) or tick(count) first\n${this}`);
    return id;
  }

  /** All running nodes in the leader role, highest term first. Includes stale leaders. */
  leaders(): NodeId[] {
    return this.ids.filter((id) => this.isUp(id) && this.node(id).role === "leader")
      .sort((a, b) => this.node(b).term - this.node(a).term);
  }

  /** The commands that a node has applied, in order, decoded as UTF-8. */
  applied(id: NodeId): string[] {
    return transitions.appliedCommands(this.#host(id));
  }

  /** The term of each entry in a node's log after its snapshot, as the figures of the Raft paper show logs. */
  logTerms(id: NodeId): number[] {
    const { log } = this.node(id);
    return log.slice(log.first, log.lastIndex).map(({ term }) => term);
  }

  /** Whether a node is running. */
  isUp(id: NodeId): boolean {
    return transitions.isUp(this.#state, this.#host(id).id);
  }

  /** Whether the link from one node to another is open. */
  isConnected(from: NodeId, to: NodeId): boolean {
    return !isBlocked(this.#state.blocked, ...this.#links(from, to)[0]);
  }

  /** The matching messages in flight, by default all, in the order they were sent. */
  inFlight(filter?: MessageFilter): Packet[] {
    return this.#state.inFlight.filter((packet) => matches(packet, filter));
  }

  /** Every event of the run, or only those after `since`, an earlier value of this run. */
  events(since?: TestCluster): ClusterEvent[] {
    return eventsSince(this.#state.history, since === undefined ? null : since.#state.history);
  }

  /** The run as a message log, which `replay`, `explain` and `view` read. It includes crashes, partitions and losses. */
  messageLog(): string {
    return toMessageLog(this.#state.history);
  }

  /** One line per node, with its role, term, commit index and last index. */
  toString(): string {
    return this.#state.hosts.map(({ node: { id, role, term, commit, log } }) =>
      `node ${id}: ${this.isUp(id) ? role : "down"}, term ${term}, commit ${commit}, last index ${log.lastIndex}`
    ).join("\n");
  }

  #next(state: State): TestCluster {
    const next = new TestCluster(state, this.#checker);
    try {
      this.#checker.check(state.history, this.#state.history);
    } catch (error) {
      throw error instanceof Violation ? new ClusterViolation(error, next) : error;
    }
    return next;
  }

  #block(links: readonly Link[]): TestCluster {
    return this.#next(transitions.block(this.#state, links));
  }

  #links(a: NodeId, b: NodeId): Link[] {
    return [[this.#host(a).id, this.#host(b).id], [b, a]];
  }

  #host(id: NodeId): Host {
    const { hosts } = this.#state;
    if (Number.isInteger(id) && id >= 1 && id <= hosts.length) return hosts[id - 1];
    throw new RangeError(`node ID must be an integer from 1 to ${hosts.length}, got ${JSON.stringify(id)}`);
  }

  #runningHost(id: NodeId): Host {
    if (!this.isUp(id)) throw new Error(`node ${id} is down; call restart(${id}) first`);
    return this.#host(id);
  }
}

/** An operation on a test cluster broke an invariant. */
export class ClusterViolation extends Violation {
  /** The cluster after that operation. Its `messageLog()` contains the failing run. */
  readonly cluster: TestCluster;

  /** Attaches `cluster` to a violation. */
  constructor(violation: Violation, cluster: TestCluster) {
    super(violation.check, violation.sentence);
    this.cluster = cluster;
  }
}
recognizeAcrossCopies(ClusterViolation, "ClusterViolation");

function matches(packet: Packet, filter: MessageFilter = {}): boolean {
  const { message } = packet;
  if (typeof filter === "function") return filter(message);
  const { type = message.type, from = message.from, to = message.to, id = packet.id } = filter;
  return type === message.type && from === message.from && to === message.to && id === packet.id;
}
