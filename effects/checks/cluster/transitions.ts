// Pure transitions of a test cluster's state. Each node runs on the in-memory host, whose disk and state machine finish
// their work before the next message.
import * as E from "fp-ts/lib/Either.js";
import { isFit } from "../../../core/campaign.ts";
import type { Bytes, NodeId } from "../../../core/entry.ts";
import type { Message, PeerMessage, PeerStatus } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import { claimedPriority } from "../../../core/priority.ts";
import {
  bootHost,
  drainHost,
  type DurableState,
  type Host,
  type HostStep,
  isForPeer,
  type Machine,
  makeSnapshot,
  runEffects,
} from "../../host/pure_host.ts";
import { seededRandom } from "../../base/random/random.ts";
import type { ClusterEvent } from "./history.ts";
import { isBlocked, type Link } from "../../recorder/mod.ts";
import type { Packet, State } from "./state.ts";

/** Turns nodes that reply to each other forever into an error instead of a hanging test. */
const MAX_DELIVERIES = 100_000;

/** Starts or restarts a node from its disk. */
export function start(state: State, id: NodeId, disk: DurableState, machine: Machine): State {
  const started = bootHost({ id, options: state.config.raft }, disk, machine);
  if (E.isLeft(started)) throw new Error(`cannot start node ${id}: ${JSON.stringify(started.left)}`);
  const [host, outbox] = started.right;
  const running = { ...state, crashed: state.crashed.filter((other) => other !== id) };
  return drain(record(running, { type: "started", node: host.node, outbox }), runEffects(host, outbox));
}

/** Stops a node. Messages that it has already sent stay in flight. */
export function crash(state: State, id: NodeId): State {
  return record({ ...state, crashed: [...state.crashed, id] }, { type: "crashed", id });
}

/** Blocks `links`, in addition to those that are blocked. */
export function block(state: State, links: readonly Link[]): State {
  const added = links.filter(([from, to], i) => !isBlocked([...state.blocked, ...links.slice(0, i)], from, to));
  return withBlocked(state, [...state.blocked, ...added]);
}

export function unblock(state: State, links: readonly Link[]): State {
  return withBlocked(state, state.blocked.filter(([from, to]) => !isBlocked(links, from, to)));
}

function withBlocked(state: State, blocked: readonly Link[]): State {
  if (blocked.length === state.blocked.length) return state;
  return record({ ...state, blocked }, { type: "linksChanged", blocked });
}

/** Whether the node exists and has not crashed. */
export function isUp(state: State, id: NodeId): boolean {
  return state.hosts[id - 1] !== undefined && !state.crashed.includes(id);
}

/** Steps one node and puts the messages that it sends in flight. */
export function receive(state: State, id: NodeId, message: Message): State {
  return drain(state, [state.hosts[id - 1], [message], []]);
}

/** Advances time by one tick: ticks every running node, then delivers the packets that are due. */
export function tick(state: State): State {
  const now = state.now + 1;
  let next = reportFacts({ ...state, now });
  for (const { id } of state.hosts.filter(({ id }) => isUp(state, id))) {
    next = receive(next, id, { type: "Tick", random: randomAt(next, id, now) });
  }
  return settle(next, ({ dueAt }) => dueAt <= now);
}

/** Reports the time and the peers' condition to every running node, as `startNode` does, if the options need them. */
function reportFacts(state: State): State {
  const { autoTransfer = false, electionTick, promiseMs = 0 } = state.config.raft;
  if (promiseMs === 0 && !autoTransfer) return state;
  const elapsed: Message = { type: "TimeElapsed", ms: promiseMs / (electionTick - 1), suspendedMs: 0 };
  let next = state;
  for (const { id, node } of state.hosts.filter(({ id }) => isUp(state, id))) {
    for (const fact of [elapsed, ...peerReports(next, node)]) next = receive(next, id, fact);
  }
  return next;
}

/** What has changed about the node's peers since its last reports. */
function peerReports(state: State, { configuration, election, id, options: { promiseMs = 0 } }: Node): PeerStatus[] {
  return state.hosts.filter((host) => host.id !== id && configuration.members.includes(host.id)).flatMap(({ node }) => {
    const priority = claimedPriority(node);
    const { stalled } = node.election.status;
    const healthy = isUp(state, node.id) && !isBlocked(state.blocked, node.id, id) && isFit(node) && !stalled;
    const known = election.peers.find(({ peer }) => peer === node.id);
    if (known?.healthy === healthy && known.priority === priority) return [];
    return [{ type: "PeerStatus", peer: node.id, healthy, priority, promiseMs }];
  });
}

/** Delivers matching packets in order, including those sent as a result, until none is left. */
export function settle(initial: State, matches: (packet: Packet) => boolean): State {
  let state = initial;
  for (let count = 0; count < MAX_DELIVERIES + initial.inFlight.length; count++) {
    const packet = state.inFlight.find(matches);
    if (packet === undefined) return state;
    state = deliver(state, packet);
  }
  throw new Error(`the nodes are still exchanging messages after ${MAX_DELIVERIES} deliveries without a tick`);
}

/** Delivers a packet, or loses it if its link is blocked or its receiver is down. */
export function deliver(state: State, packet: Packet): State {
  const { message } = packet;
  if (isBlocked(state.blocked, message.from, message.to)) return lose(state, packet, "partitioned");
  if (!isUp(state, message.to)) return lose(state, packet, "down");
  return reportSnapshot(receive(remove(state, packet), message.to, message), message, true);
}

/** Discards a packet. */
export function lose(state: State, packet: Packet, reason: "dropped" | "partitioned" | "down"): State {
  const { message } = packet;
  return reportSnapshot(record(remove(state, packet), { type: "lost", message, reason }), message, false);
}

/** Puts a message in flight. */
export function enqueue(state: State, message: PeerMessage): State {
  const id = state.packetCount + 1;
  const [min, max] = state.config.latency;
  const latency = min + Math.floor(randomAt(state, 0, id) * (max - min + 1));
  const packet = { id, message, sentAt: state.now, dueAt: state.now + latency };
  return { ...state, packetCount: id, inFlight: [...state.inFlight, packet] };
}

/** Snapshots a node's state machine and compacts its log. */
export function compact(state: State, host: Host): State {
  return drain(state, makeSnapshot(host, { data: snapshotData(host) }));
}

function snapshotData(host: Host): Bytes {
  return new TextEncoder().encode(JSON.stringify(appliedCommands(host)));
}

/** The commands that a host has applied: those in its snapshot, then those in its log. */
export function appliedCommands({ disk: { snapshot, log }, machine }: Host): string[] {
  const decoder = new TextDecoder("utf-8", { ignoreBOM: true });
  const compacted: string[] = snapshot === null ? [] : JSON.parse(decoder.decode(snapshot.data));
  const commands = log.slice((snapshot?.index ?? 0) + 1, machine.index)
    .filter(({ type, data }) => type === "normal" && data.length > 0);
  return [...compacted, ...commands.map(({ data }) => decoder.decode(data))];
}

/** Runs a host until it has no work left. Records its steps, and puts the messages that it sends in flight. */
function drain(initial: State, work: HostStep): State {
  let state = initial;
  const [host, sent] = drainHost(work, (before, message) => {
    const [after, outbox] = state.config.step(before, message);
    state = record(state, { type: "stepped", before, message, after, outbox });
    return [after, outbox];
  }, snapshotData);
  const hosts = [...state.hosts.slice(0, host.id - 1), host, ...state.hosts.slice(host.id)];
  state = { ...state, hosts };
  for (const message of sent.filter((message) => isForPeer(message, host.id))) {
    state = enqueue(record(state, { type: "sent", message }), message);
  }
  return state;
}

// A leader pauses replication to a peer until the transport reports the outcome of the snapshot.
function reportSnapshot(state: State, { type, from, to }: PeerMessage, arrived: boolean): State {
  if (type !== "InstallSnapshot" || !isUp(state, from)) return state;
  return receive(state, from, { type: "SnapshotStatus", peer: to, arrived });
}

function remove(state: State, packet: Packet): State {
  return { ...state, inFlight: state.inFlight.filter((other) => other !== packet) };
}

function record(state: State, event: ClusterEvent): State {
  return { ...state, history: { event, previous: state.history } };
}

/**
 * A number in [0, 1). Stream 0 has the latencies, and stream `id` the ticks of that node. This is a hash instead of a shared
 * generator, so that an extra message does not change every later election timeout.
 */
function randomAt({ config }: State, stream: number, position: number): number {
  return [config.seed, stream, position].reduce((hash, part) => seededRandom(hash * 2 ** 32 + part).next(), 0);
}
