/**
 * Discovery: nodes find each other by name, and either bootstrap a cluster together or join the one that exists.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import * as t from "io-ts";
import type { NodeId } from "../../../core/entry.ts";
import { type Clock, systemClock, wait } from "../clock/clock.ts";
import { errorLogger } from "../logging/error_logger.ts";
import { type Logger, silentLogger } from "../logging/logger.ts";
import { type Random, randomName, systemRandom } from "../random/random.ts";
import type { Address, Identity, Incarnation, OpenStorage, Storage } from "../storage/storage.ts";
import { UNASSIGNED_ID } from "../transport/tcp/handshake.ts";
import type { OpenTransport, Transport, TransportHandler } from "../transport/transport.ts";
import type { ClusterGuard } from "./admission.ts";
import { byNode, type ClusterRecord, NATURAL, parseJson, RECORD_VERSION } from "./cluster_record.ts";
import type { NodeContext } from "./engine.ts";
import { StartFailure } from "./failures.ts";
import type { Membership } from "./membership.ts";
import { clusterOf, knownPeer, loadMetadata, saveMetadata } from "./metadata.ts";
import type { PeerNetwork } from "./peer_network.ts";

// ---- Decisions ----
// Pure discovery policy: how a node without an id finds its place, and how a leader makes room for it.
//
// The first `expect` listed addresses are the founders. They bootstrap only when every one of them answers without data,
// so one surviving founder, even an unreachable one, prevents a second cluster. Any other empty node gets an unused id
// from the leader, because under an old id it could repeat a vote that it has forgotten.

/** A probe from a node without an id. If it has an address, it is also a request to join. */
export interface ProbeRequest {
  readonly incarnation: Incarnation;
  readonly address: Address | null;
}

/** The answer to a probe. */
export interface ProbeAnswer {
  /** The incarnation of the answering node. A node recognizes its own address by it. */
  readonly incarnation: Incarnation;
  /** The initial members of the cluster that the answering node belongs to or intends to bootstrap. */
  readonly founders: ReadonlyMap<NodeId, Address>;
  /** Whether the answering node already has an id. */
  readonly hasId: boolean;
  /** Whether the answering node has ever met a node with an id. If so, it never takes part in a bootstrap. */
  readonly sawCluster: boolean;
  /** The id under which the answering node knows the prober's incarnation. */
  readonly assignedId: NodeId | null;
  /** The founders' incarnations. A founder inherits them with its id, so that any founder can assign the other ids. */
  readonly incarnations: ReadonlyMap<NodeId, Incarnation>;
  /** The leader's address, which need not be listed. */
  readonly leader: Address | null;
}

const NULLABLE_STRING = t.union([t.string, t.null]);
const INCARNATION = t.refinement(t.string, (value) => /^[0-9a-f]{16}$/.test(value));

/** The JSON form of a probe. */
export const PROBE_REQUEST: t.Type<ProbeRequest, unknown> = t.type({
  incarnation: INCARNATION,
  address: NULLABLE_STRING,
});

/** The JSON form of an answer. */
export const PROBE_ANSWER: t.Type<ProbeAnswer, unknown> = t.type({
  incarnation: INCARNATION,
  founders: byNode(t.string),
  hasId: t.boolean,
  sawCluster: t.boolean,
  assignedId: t.union([NATURAL, t.null]),
  incarnations: byNode(t.string),
  leader: NULLABLE_STRING,
});

/** A node's place in a cluster. */
export interface Placement {
  readonly type: "Start";
  readonly id: NodeId;
  readonly founders: ReadonlyMap<NodeId, Address>;
  /** The incarnations that took part in the bootstrap. Only these may use the founders' ids. */
  readonly incarnations: ReadonlyMap<NodeId, Incarnation>;
}

/** The next step of a node without an id. */
export type DiscoveryStep = Placement | { readonly type: "Wait"; readonly reason: string };

/** Numbers the founders from 1 in natural order, so that nodes agree even if their lists are ordered differently. */
export function foundersOf(peers: readonly Address[], expect: number): ReadonlyMap<NodeId, Address> {
  const key = (address: Address): string => address.replace(/\d+/g, (digits) => digits.padStart(8, "0"));
  const sorted = peers.slice(0, expect).sort((a, b) => key(a) < key(b) ? -1 : 1);
  return new Map(sorted.map((address, i) => [i + 1, address]));
}

/** Decides on the answers to one round of probes. */
export function planDiscovery(
  self: ProbeRequest,
  founders: ReadonlyMap<NodeId, Address>,
  answers: ReadonlyMap<Address, ProbeAnswer>,
): DiscoveryStep {
  const wait = (reason: string): DiscoveryStep => ({ type: "Wait", reason });
  for (const { assignedId: id, founders, incarnations } of answers.values()) {
    if (id !== null) return { type: "Start", id, founders, incarnations: founders.has(id) ? incarnations : new Map() };
  }
  if ([...answers.values()].some(({ hasId }) => hasId)) {
    return wait(
      self.address === null
        ? "no listed address reaches this node yet; a node that is not listed must advertise its address"
        : `a cluster exists but has not added this node yet; its leader must use discovery and reach ${self.address}`,
    );
  }
  const incarnations = new Map<NodeId, Incarnation>();
  for (const [id, address] of founders) {
    const answer = answers.get(address);
    if (answer === undefined) return wait(`all ${founders.size} initial members must answer, and ${address} has not`);
    if (answer.sawCluster) {
      return wait(
        `${address} has met an existing cluster; start that cluster, or stop all nodes and empty their data directories`,
      );
    }
    if (clusterOf(answer.founders) !== clusterOf(founders)) {
      return wait(`${address} has a different peer list or expected size`);
    }
    incarnations.set(id, answer.incarnation);
  }
  if (new Set(incarnations.values()).size < founders.size) return wait("two listed addresses reach the same node");
  const own = [...incarnations].find(([, incarnation]) => incarnation === self.incarnation);
  return own ? { type: "Start", id: own[0], founders, incarnations } : wait("the initial members are bootstrapping");
}

/** The leader's next step for a join request. */
export interface JoinStep {
  readonly type: "Remove" | "Add";
  readonly id: NodeId;
}

/**
 * Plans the join of a node that answers at `addresses`, or returns null if there is nothing to do now. A silent member
 * at one of them has lost its volume. It is removed first, because adding first would raise the quorum while that
 * member cannot contribute to it.
 */
export function planJoin(
  record: ClusterRecord,
  founders: Iterable<NodeId>,
  { addresses, incarnation }: { readonly incarnation: Incarnation; readonly addresses: readonly Address[] },
  isLive: (id: NodeId) => boolean,
): JoinStep | null {
  if ([...record.incarnations.values()].includes(incarnation)) return null;
  for (const [id, memberAddress] of record.addresses) {
    if (addresses.includes(memberAddress)) return isLive(id) ? null : { type: "Remove", id };
  }
  return { type: "Add", id: Math.max(...founders, ...record.addresses.keys(), ...record.removed) + 1 };
}

// ---- Before the start ----
// Gives a node its id and cluster from a list of addresses, so that all nodes can share one configuration. The policy is
// in `discovery_plan.ts`.

/** Options for {@linkcode discoverCluster}. */
export interface DiscoveryOptions {
  /** Peer addresses (`host:port`), one per node and the same on every node. Names need not resolve yet. */
  readonly peers: readonly Address[];
  /** The initial cluster size: the first `expect` peers bootstrap the cluster. Defaults to the number of peers. */
  readonly expect?: number;
  /** The address at which peers reach this node. Required only if the node is not in `peers`. */
  readonly address?: Address;
  /** This node's storage. The assigned id is written to it. */
  readonly storage: Storage;
  /** This node's transport. With TLS, every node needs the shared peer certificate. */
  readonly transport: Transport;
  /** Stops waiting. The promise then rejects with the signal's reason. */
  readonly signal?: AbortSignal;
  /** Receives progress reports. By default, only a wait of more than 30 seconds is reported, on stderr. */
  readonly logger?: Logger;
  /** The source of time. Defaults to the system clock. */
  readonly clock?: Clock;
  /** The source of randomness. Defaults to the system's. */
  readonly random?: Random;
}

/** The settings that {@linkcode discoverCluster} provides for `startNode`. */
export interface DiscoveredSettings {
  /** This node's id. */
  readonly id: NodeId;
  /** The initial members of the cluster. */
  readonly cluster: ReadonlyMap<NodeId, Address>;
  /** The address at which peers reach this node, if known. */
  readonly address?: Address;
  /** Makes this node add discovered nodes while it leads. */
  readonly acceptJoins: true;
  /** The storage that was passed in. */
  readonly storage: Storage;
  /** The transport that was passed in. */
  readonly transport: Transport;
}

const PROBE_INTERVAL_MS = 250;
const REPORT_INTERVAL_MS = 30_000;

/**
 * Waits until this node has an id in the cluster formed by `peers`. The first nodes bootstrap the cluster exactly once,
 * later ones join as learners and are promoted, and a node with an empty data directory replaces the member that had
 * its address. A node that already has an id returns immediately. Rejects with a `StartFailure` on invalid options.
 *
 * @example The same code on every node
 * ```ts ignore
 * const discovered = await discoverCluster({
 *   peers: ["app-0.app:7001", "app-1.app:7001", "app-2.app:7001"],
 *   storage: fileStorage("data"),
 *   transport: tcpTransport({ listen: "0.0.0.0:7001", tls }),
 * });
 * const node = await startNode({ ...discovered, stateMachine });
 * ```
 */
export async function discoverCluster(options: DiscoveryOptions): Promise<DiscoveredSettings> {
  const invalid = invalidOption(options);
  if (invalid !== null) throw new StartFailure({ type: "Settings", message: `Cannot start discovery: ${invalid}` });
  const { storage, transport } = options;
  // Leave opening to `startNode` if possible, because only it can repair a corrupt log.
  const known = O.toNullable(storage.peekIdentity?.() ?? O.none);
  if (known !== null) {
    return { id: known.id, cluster: known.members, address: options.address, acceptJoins: true, storage, transport };
  }
  const opened = await storage.open();
  if (E.isLeft(opened)) throw new StartFailure({ type: "Storage", error: opened.left, message: opened.left.message });
  const open = opened.right;
  try {
    if (O.isSome(open.found.identity)) {
      const { id, members: cluster } = open.found.identity.value;
      return { id, cluster, address: options.address, acceptJoins: true, storage: reusing(open, storage), transport };
    }
    const [{ id, members: cluster }, address] = await assignIdentity(open, options);
    await open.close();
    return { id, cluster, address, acceptJoins: true, storage, transport };
  } catch (error) {
    await open.close().catch(() => {});
    throw error;
  }
}

/** Hands `open` to the first caller. Reopening would read the log twice and hide a crash or repair from the node. */
function reusing(open: OpenStorage, storage: Storage): Storage {
  const unused = [open];
  return {
    open(repair) {
      const first = unused.pop();
      return first === undefined ? storage.open(repair) : Promise.resolve(E.right(first));
    },
  };
}

function invalidOption({ expect, peers, storage, transport }: DiscoveryOptions): string | null {
  if (!Array.isArray(peers) || peers.length === 0 || peers.some((peer) => typeof peer !== "string" || peer === "")) {
    return `\`peers\` must be a non-empty array of addresses, got ${JSON.stringify(peers)}.`;
  }
  const duplicate = peers.find((peer, i) => peers.indexOf(peer) < i);
  if (duplicate !== undefined) return `the peer ${duplicate} is listed twice.`;
  if (expect !== undefined && !(Number.isInteger(expect) && expect >= 1 && expect <= peers.length)) {
    return `the expected size must be an integer from 1 to the number of listed peers (${peers.length}), got ${expect}.`;
  }
  const isComplete = typeof storage?.open === "function" && typeof transport?.open === "function";
  return isComplete ? null : "`storage` and `transport` are required.";
}

async function assignIdentity(storage: OpenStorage, options: DiscoveryOptions): Promise<[Identity, Address?]> {
  const { clock = systemClock, peers, expect = peers.length, random = systemRandom } = options;
  // Peers reserve an id for the incarnation that they have seen, so it must survive a restart.
  const stored = loadMetadata(storage.found);
  const incarnation = stored.incarnation ?? randomName(random);
  saveMetadata(storage, { ...stored, incarnation });
  await storage.sync();

  const founders = foundersOf(peers, expect);
  const answer = {
    incarnation,
    founders,
    hasId: false,
    sawCluster: stored.sawCluster,
    assignedId: null,
    incarnations: new Map(),
    leader: null,
  };
  const noteCluster = async (): Promise<void> => {
    if (answer.sawCluster) return;
    answer.sawCluster = true;
    saveMetadata(storage, { ...stored, incarnation, sawCluster: true });
    await storage.sync();
  };
  const opened = await options.transport.open({
    ...{ id: UNASSIGNED_ID, cluster: clusterOf(founders), incarnation, address: O.none, clock, random },
    logger: silentLogger,
    probed: () => JSON.stringify(PROBE_ANSWER.encode(answer)),
  }, REFUSE_ALL);
  if (E.isLeft(opened)) throw new StartFailure({ type: "Transport", message: opened.left.message });
  try {
    const [{ founders: members, id, incarnations }, address] = await findPlacement(
      opened.right,
      answer,
      options,
      noteCluster,
    );
    const known = new Map(
      [...incarnations].map(([id, incarnation]) => [id, { ...knownPeer(incarnation, 0), version: RECORD_VERSION }]),
    );
    saveMetadata(storage, { ...stored, incarnation, sawCluster: !members.has(id), peers: known });
    const identity = { cluster: clusterOf(members), id, incarnation, members };
    await storage.identify(identity);
    return [identity, address];
  } finally {
    await opened.right.close();
  }
}

/** Probes in rounds. Resolves with the node's placement and its own address. */
async function findPlacement(
  transport: OpenTransport,
  { founders, incarnation }: ProbeAnswer,
  { address, clock = systemClock, logger = errorLogger, peers, signal }: DiscoveryOptions,
  noteCluster: () => Promise<void>,
): Promise<[Placement, Address?]> {
  const probe = transport.probe?.bind(transport);
  if (probe === undefined) {
    throw new StartFailure({
      type: "Transport",
      message: "Cannot start discovery: the transport has no `probe` method.",
    });
  }
  let leaders: readonly Address[] = [];
  let reported = { reason: "", at: clock.now() };
  // The first round only looks for this node among the listed addresses, which take precedence over `address`.
  let own: Address | undefined;
  for (;; await wait(PROBE_INTERVAL_MS, clock, signal)) {
    signal?.throwIfAborted();
    const payload = JSON.stringify({ incarnation, address: own ?? null });
    const answers = new Map<Address, ProbeAnswer>();
    const errors: string[] = [];
    await Promise.all([...new Set([...peers, ...leaders])].map(async (peer) => {
      const result = await probe(peer, payload);
      const answer = E.isRight(result) ? parseJson(PROBE_ANSWER, result.right) : undefined;
      if (answer !== undefined) answers.set(peer, answer);
      else errors.push(`${peer}: ${E.isLeft(result) ? result.left : "malformed answer"}`);
    }));
    own = peers.find((peer) => answers.get(peer)?.incarnation === incarnation) ?? own ?? address;
    leaders = [...answers.values()].flatMap(({ leader }) => leader ?? []);
    const step = planDiscovery({ incarnation, address: own ?? null }, founders, answers);
    if (step.type === "Start") return [step, own];
    if ([...answers.values()].some(({ hasId }) => hasId)) await noteCluster();
    const isOverdue = clock.now() - reported.at >= REPORT_INTERVAL_MS;
    if (step.reason !== reported.reason || isOverdue) {
      reported = { reason: step.reason, at: clock.now() };
      logger.log(isOverdue ? "error" : "info", `Waiting for discovery: ${step.reason}.`, { errors: errors.join("; ") });
    }
  }
}

const NO_ID = "This node is still in discovery and has no id yet.";

const REFUSE_ALL: TransportHandler = {
  admit: () => E.left(NO_ID),
  offerSnapshot: () => E.left(NO_ID),
  request: () => Promise.reject(new Error(NO_ID)),
  receive: () => {},
  snapshotReceived: () => {},
  unreachable: () => {},
};

// ---- Answering probes ----
// Answers discovery probes in a running node. On the leader, it also adds the nodes that ask to join.

interface JoinsParts extends NodeContext {
  readonly cluster: ClusterGuard;
  readonly membership: Pick<Membership<unknown>, "addDiscovered" | "change">;
  readonly network: PeerNetwork;
}

/** Handles one join step at a time. Joining nodes keep probing, so failed steps need no retry here. */
export class Joins {
  readonly #parts: JoinsParts;
  #isBusy = false;

  constructor(parts: JoinsParts) {
    this.#parts = parts;
  }

  /** Returns the encoded answer to a probe. */
  probed(payload: string): string {
    const { cluster, engine: { node }, identity, settings, system } = this.#parts;
    const request = parseJson(PROBE_REQUEST, payload);
    const known = [...cluster.local.metadata.peers].find(([, peer]) => peer.incarnation === request?.incarnation);
    if (request && !known && settings.acceptJoins && node.role === "leader" && !this.#isBusy) {
      this.#isBusy = true;
      void this.#join(request).finally(() => this.#isBusy = false);
    }
    const founders = [...cluster.local.metadata.peers].filter(([id]) => identity.members.has(id));
    return JSON.stringify(PROBE_ANSWER.encode({
      incarnation: identity.incarnation,
      founders: identity.members,
      hasId: true,
      sawCluster: true,
      assignedId: known?.[0] ?? null,
      incarnations: new Map(founders.map(([id, { incarnation }]) => [id, incarnation])),
      leader: O.isSome(node.lead) ? system.addresses.get(node.lead.value) ?? null : null,
    }));
  }

  async #join(request: ProbeRequest): Promise<void> {
    const { cluster, engine, identity, membership, network, settings: { clock, electionMs, logger }, system } =
      this.#parts;
    const { address, incarnation } = request;
    if (address === null || system.cluster.version < RECORD_VERSION) return;
    // Probing back rejects a wrongly advertised address, and finds the member to replace under any of its names.
    const addresses: Address[] = [];
    await Promise.all([...new Set([address, ...system.addresses.values()])].map(async (candidate) => {
      const answer = await network.transport?.probe?.(candidate, "") ?? E.left("unsupported");
      if (E.isRight(answer) && parseJson(PROBE_ANSWER, answer.right)?.incarnation === incarnation) {
        addresses.push(candidate);
      }
    }));
    if (!addresses.includes(address)) return;
    // An unapplied change may already have taken the next id.
    const { node } = engine;
    if (node.role !== "leader" || node.own.pendingConfIndex > node.applied) return;
    const isLive = (id: NodeId): boolean => id === node.id || clock.now() - cluster.heardAt(id) < electionMs;
    const step = planJoin(system.cluster, identity.members.keys(), { addresses, incarnation }, isLive);
    if (step?.type === "Remove" && E.isRight(await membership.change({ remove: [step.id] }, {}))) {
      logger.log("warn", "Removed a member that returned with an empty data directory.", { id: step.id, address });
    } else if (step?.type === "Add" && E.isRight(await membership.addDiscovered(step.id, address, incarnation))) {
      logger.log("info", "Added a discovered node as a learner.", { id: step.id, address });
    }
  }
}
