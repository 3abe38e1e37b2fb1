// Gives a node without an id its place, so that all nodes can share one configuration. `discovery_server.ts` is the side
// of the running nodes.
//
// The founders bootstrap only when every one of them answers without data and all propose the same cluster. One
// surviving founder, even an unreachable one, therefore prevents a second cluster. Any other empty node gets an unused
// id from the leader, because under an old id it could repeat a vote that it has forgotten.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import { type Clock, dateOf, systemClock, wait } from "../../clock/clock.ts";
import { groupBy } from "../../group_by.ts";
import { adaptOpenTransport, adaptStorage } from "../contract/later_members.ts";
import { errorLogger } from "../../logging/writers.ts";
import { type Logger, silentLogger } from "../../logging/logger.ts";
import { type Random, randomName, systemRandom } from "../../random/random.ts";
import type { Address, Identity, Incarnation, OpenStorage, Storage } from "../../storage/storage.ts";
import { DISCOVERING } from "../../transport/refusal.ts";
import { UNASSIGNED_ID } from "../../transport/tcp/handshake.ts";
import type { OpenTransport, Transport, TransportHandler } from "../../transport/transport.ts";
import { FEATURE_VERSIONS, parseJson, SUPPORTED_VERSION } from "../state/cluster_record.ts";
import {
  encodeAnswer,
  isListedCluster,
  isStatic,
  PROBE_REQUEST,
  probeAll,
  type ProbeAnswer,
  type ProbeRequest,
  sharedNameOf,
  type Sighting,
} from "./discovery_probe.ts";
import { StartFailure } from "../contract/failures.ts";
import { clusterOf, knownPeer, loadMetadata, saveMetadata } from "../state/metadata.ts";
import { hasGrown } from "./rejoin.ts";

/** Options for {@linkcode discoverCluster}. */
export interface DiscoveryOptions {
  /**
   * Peer addresses (`host:port`), the same on every node: one per node, or a single DNS name that resolves to all of
   * them. Names need not resolve yet.
   */
  readonly peers: readonly Address[];
  /**
   * The initial cluster size. Of a list, the first `expect` peers bootstrap the cluster; the default is all. A single
   * DNS name must resolve to at least `expect` nodes, which should be most of those that start together; the default
   * is 3.
   */
  readonly expect?: number;
  /**
   * The address at which peers reach this node. Required if `peers` does not lead to the node, and for replacing a
   * member that has a DNS name without the operator's help.
   */
  readonly address?: Address;
  /** The `appVersion` that the node will start with. If the cluster requires a higher one, the node does not join. */
  readonly appVersion?: number;
  /** This node's storage. The assigned id is written to it. */
  readonly storage: Storage;
  /** This node's transport. With TLS, every node needs the shared peer certificate. */
  readonly transport: Transport;
  /** Stops waiting. The promise then rejects with the signal's reason. */
  readonly signal?: AbortSignal;
  /** Receives progress reports. By default, only a wait of more than 30 seconds is reported, on stderr. */
  readonly logger?: Logger;
  /** Called with the reason for waiting after each round of probes, about four times a second. */
  readonly onWait?: (reason: string) => void;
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
  /** The `peers` that were passed in, which the running node keeps watching. */
  readonly seeds?: readonly Address[];
  /** The storage that was passed in. */
  readonly storage: Storage;
  /** The transport that was passed in. */
  readonly transport: Transport;
}

const PROBE_INTERVAL_MS = 250;
const REPORT_INTERVAL_MS = 30_000;

/** How long an unreachable peer may delay the first start of a node with a configured id. */
const MAX_CLAIM_MS = 1_000;

/** How long an appended node waits for a leader to add it. Each side may first use a stale DNS answer for its TTL. */
const MAX_ADDED_WAIT_MS = 120_000;

/** Two groups of three cannot miss each other among five nodes, whatever the name servers tell each node. */
const DEFAULT_SHARED_EXPECT = 3;

/**
 * Waits until this node has an id in the cluster formed by `peers`. The first nodes bootstrap the cluster exactly once,
 * later ones join as learners and are promoted, and a node with an empty data directory replaces the member that had
 * its `address`. A node that already has an id returns immediately. Rejects with a `StartFailure` on invalid options
 * or an outdated `appVersion`.
 *
 * @example The same code on every node
 * ```ts ignore
 * const discovered = await discoverCluster({
 *   peers: ["app:7001"], // a headless Service
 *   address: `${Deno.hostname()}.app:7001`,
 *   storage: fileStorage("data"),
 *   transport: tcpTransport({ listen: "0.0.0.0:7001", tls }),
 * });
 * const node = await startNode({ ...discovered, stateMachine });
 * ```
 *
 * @category Running a node
 */
export function discoverCluster(options: DiscoveryOptions): Promise<DiscoveredSettings> {
  return place(options, null);
}

/**
 * Discovery for a listed member with a configured id. An empty node keeps that id, without waiting for its peers, unless
 * one of them reports that another data directory has used it, or that the list has grown. Then the node joins under a
 * new id, or rejects with a `StartFailure` if no leader adds it in time. A node that has an id returns it.
 */
export async function claimId(
  claim: Pick<Identity, "id" | "members">,
  options: Omit<DiscoveryOptions, "peers" | "expect">,
): Promise<Pick<DiscoveredSettings, "id" | "cluster" | "storage">> {
  const found = await place({ ...options, peers: [...claim.members.values()] }, claim);
  // If the list has only grown, the initial members stay as they were, and the added nodes join them.
  const cluster = hasGrown(found.cluster, claim.members) ? found.cluster : claim.members;
  // Another initial member's id means a wrong data directory, which `startNode` reports.
  return { id: cluster.has(found.id) ? claim.id : found.id, cluster, storage: found.storage };
}

/** Whether `storage` belongs to a cluster that began with only some of the `listed` members. */
export function isStoredClusterSmaller(storage: Storage, listed: ReadonlyMap<NodeId, Address>): boolean {
  const stored = adaptStorage(storage).peekIdentity?.() ?? O.none;
  return O.isSome(stored) && hasGrown(stored.value.members, listed);
}

type Claim = Parameters<typeof claimId>[0];

async function place(options: DiscoveryOptions, claim: Claim | null): Promise<DiscoveredSettings> {
  const invalid = invalidOption(options);
  if (invalid !== null) throw new StartFailure({ type: "Settings", message: `Cannot start discovery: ${invalid}` });
  const { address, peers: seeds, storage, transport } = options;
  const settingsOf = ({ id, members: cluster }: Claim): DiscoveredSettings => ({
    id,
    cluster,
    address,
    acceptJoins: true,
    seeds,
    storage,
    transport,
  });
  // Leave opening to `startNode` if possible, because only it can repair a corrupt log.
  const known = O.toNullable(adaptStorage(storage).peekIdentity?.() ?? O.none);
  if (known !== null) return settingsOf(known);
  const opened = await storage.open();
  if (E.isLeft(opened)) throw new StartFailure({ type: "Storage", error: opened.left, message: opened.left.message });
  const open = opened.right;
  try {
    if (O.isSome(open.found.identity)) {
      return { ...settingsOf(open.found.identity.value), storage: reusing(open, storage) };
    }
    const [identity, own] = await assignIdentity(open, options, claim);
    await open.close();
    return { ...settingsOf(identity), address: own };
  } catch (error) {
    await open.close().catch(() => {});
    throw error;
  }
}

/** Hands `open` to the first caller. Reopening would read the log twice and hide a crash or repair from the node. */
function reusing(open: OpenStorage, storage: Storage): Storage {
  const unused = [open];
  return {
    ...storage,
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
  if (expect !== undefined && !(Number.isInteger(expect) && expect >= 1)) {
    return `the expected size must be a positive integer, got ${expect}.`;
  }
  if (expect !== undefined && expect > peers.length && (peers.length > 1 || isStatic(peers[0]))) {
    return `the expected size must be at most the number of listed peers (${peers.length}), got ${expect}.`;
  }
  const isComplete = typeof storage?.open === "function" && typeof transport?.open === "function";
  return isComplete ? null : "`storage` and `transport` are required.";
}

/** Probes in rounds until the node has a place, and stores it. Resolves with the identity and the node's address. */
async function assignIdentity(
  storage: OpenStorage,
  options: DiscoveryOptions,
  claim: Claim | null,
): Promise<[Claim, Address?]> {
  const { clock = systemClock, logger = errorLogger, random = systemRandom, signal } = options;
  // Peers reserve an id for the incarnation that they have seen, so it must survive a restart.
  const stored = loadMetadata(storage.found);
  const incarnation = stored.incarnation ?? randomName(random);
  saveMetadata(storage, { ...stored, incarnation });
  await storage.sync();

  const search = new Search(options, { incarnation, sawCluster: stored.sawCluster });
  const opened = await options.transport.open({
    ...{ id: UNASSIGNED_ID, cluster: clusterOf(search.answer.founders), incarnation, address: O.none, clock, random },
    logger: silentLogger,
    probed: (payload) => search.probed(payload),
  }, REFUSE_ALL);
  const mayKeepId = claim !== null && !stored.sawCluster;
  // A per-node certificate is valid only for its id, so the node cannot ask. `startNode` reports any other cause.
  if (E.isLeft(opened) && mayKeepId) return [claim, options.address];
  if (E.isLeft(opened)) throw new StartFailure({ type: "Transport", message: opened.left.message });
  const transport = adaptOpenTransport(opened.right);
  try {
    if (mayKeepId && !await isTaken(claim, incarnation, transport, clock)) {
      return [claim, options.address];
    }
    const began = clock.now();
    let isAdded = false;
    const needed = transport.probe === undefined
      ? "probe"
      : transport.resolve === undefined && (options.expect ?? 0) > options.peers.length
      ? "resolve"
      : null;
    if (needed !== null) {
      const message = `Cannot start discovery: the transport has no \`${needed}\` method.`;
      throw new StartFailure({ type: "Transport", message });
    }
    for (let reported = { reason: "", at: clock.now() };; await wait(PROBE_INTERVAL_MS, clock, signal)) {
      signal?.throwIfAborted();
      const { sawCluster } = search.answer;
      const sightings = await untilAborted(search.probe(transport), signal);
      const step = search.decide(sightings, transport);
      if (typeof step !== "string") {
        const { founders: members, id, incarnations } = step;
        const peers = new Map(
          [...incarnations].map(([id, one]) => [id, { ...knownPeer(one, 0), version: FEATURE_VERSIONS.record }]),
        );
        saveMetadata(storage, {
          ...stored,
          incarnation,
          foundedAt: dateOf(clock),
          sawCluster: !members.has(id),
          peers,
        });
        const identity = { cluster: clusterOf(members), id, incarnation, members };
        await storage.identify(identity);
        logger.log("info", members.has(id) ? "Bootstrapping a new cluster." : "Joining an existing cluster.", {
          id,
          founders: [...members].map(([id, address]) => `${id}=${address}`).join(","),
          answers: describeSightings(sightings),
        });
        return [identity, search.answer.address ?? undefined];
      }
      if (search.answer.sawCluster && !sawCluster) {
        saveMetadata(storage, { ...stored, incarnation, sawCluster: true });
        await storage.sync();
      }
      if (claim !== null) {
        isAdded ||= sightings.some(({ answer }) => answer?.leader && hasGrown(answer.founders, claim.members));
        if (clock.now() - began >= (isAdded ? MAX_ADDED_WAIT_MS : REPORT_INTERVAL_MS)) {
          throw cannotJoin(claim, step, isAdded);
        }
      }
      options.onWait?.(step);
      const isOverdue = clock.now() - reported.at >= REPORT_INTERVAL_MS;
      if (step !== reported.reason || isOverdue) {
        reported = { reason: step, at: clock.now() };
        const errors = sightings.flatMap(({ address, error }) => error === undefined ? [] : `${address}: ${error}`);
        logger.log(isOverdue ? "error" : "info", `Waiting for discovery: ${step}.`, { errors: errors.join("; ") });
      }
    }
  } finally {
    await transport.close();
  }
}

function cannotJoin({ id }: Claim, why: string, isAdded: boolean): StartFailure {
  const message = isAdded
    ? `Node ${id} was appended to the list of a running cluster, but cannot join it: ${why}. Check that the members ` +
      "reach this address and accept joining nodes."
    : `Node ${id} has lost its data, and cannot rejoin: ${why}. Start a majority of the other nodes. If their data is ` +
      "lost too, restore a backup, or empty all data directories to start afresh.";
  return new StartFailure({ type: "Identity", message });
}

/** A mistaken "no" is safe: the peers then refuse the node, and it gives way if the list has grown. */
async function isTaken(
  { id, members }: Claim,
  incarnation: Incarnation,
  transport: OpenTransport,
  clock: Clock,
): Promise<boolean> {
  const done = new AbortController();
  let isTaken = false;
  const probes = [...members].filter(([peer]) => peer !== id).map(async ([, name]) => {
    for (const { answer } of await probeAll(transport, name, { incarnation, address: null, claimedId: id })) {
      if (!answer?.hasId || [...answer.founders].some(([id, address]) => members.get(id) !== address)) continue;
      // With fewer founders, the list has grown since that cluster began, so this node must join it.
      isTaken ||= answer.founders.size < members.size || (answer.isIdTaken ?? answer.incarnations.has(id));
    }
  });
  void Promise.all(probes).then(() => done.abort());
  await wait(MAX_CLAIM_MS, clock, done.signal);
  return isTaken;
}

/** A slow lookup must not delay a shutdown. */
function untilAborted<A>(work: Promise<A>, signal?: AbortSignal): Promise<A> {
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(signal?.reason);
    signal?.addEventListener("abort", abort);
    work.then(resolve, reject).finally(() => signal?.removeEventListener("abort", abort));
  });
}

function describeSightings(sightings: readonly Sighting[]): string {
  return sightings.flatMap(({ address, answer }) =>
    answer === undefined ? [] : `${address}: ${answer.hasId ? "member" : "empty"} ${answer.incarnation}`
  ).join("; ");
}

const REFUSE_ALL: TransportHandler = {
  admit: () => E.left(DISCOVERING),
  offerSnapshot: () => E.left(DISCOVERING),
  request: () => Promise.reject(new Error(DISCOVERING)),
  receive: () => {},
  snapshotReceived: () => {},
  unreachable: () => {},
};

// ---- Decisions ----

/** A node's place in a cluster. */
interface Placement extends Pick<ProbeAnswer, "founders" | "incarnations"> {
  readonly id: NodeId;
}

/** A sighting with an answer. */
type Answered = Sighting & { readonly answer: ProbeAnswer };

/** What a node without an id has learned so far. */
class Search {
  /** What this node tells its probers. `founders` and `incarnations` are the cluster that it proposes. */
  answer: ProbeAnswer;
  readonly #options: DiscoveryOptions;
  /** The join request, once the cluster is identified. Until then no leader may add this node. */
  #request: ProbeRequest;
  /** The addresses of that cluster's nodes, which alone receive the request. */
  #members: readonly Address[] = [];
  #leaders: readonly Address[] = [];
  /** The nodes that the listed addresses led to in the last round. */
  #found: readonly Incarnation[] = [];
  /**
   * The nodes that this one has proposed as founders under a shared name. Any of them may have acted on the proposal,
   * so it must answer once more, even if the name has stopped resolving to it.
   */
  readonly #proposed = new Map<Incarnation, Address>();

  constructor(options: DiscoveryOptions, self: Pick<ProbeAnswer, "incarnation" | "sawCluster">) {
    const { appVersion, peers, expect = peers.length } = this.#options = options;
    this.#request = { incarnation: self.incarnation, address: null, appVersion, version: SUPPORTED_VERSION };
    this.answer = {
      ...self,
      ...{ hasId: false, assignedId: null, leader: null, address: null, names: peers },
      founders: numbered(peers.slice(0, expect)),
      incarnations: new Map(),
    };
  }

  probed(payload: string): string {
    const prober = parseJson(PROBE_REQUEST, payload)?.incarnation ?? "";
    return encodeAnswer({ ...this.answer, hasFoundProber: this.#found.includes(prober) });
  }

  async probe(transport: OpenTransport): Promise<readonly Sighting[]> {
    const { address, peers } = this.#options;
    const own = address !== undefined && sharedNameOf(peers, transport) !== undefined ? [address] : [];
    const names = new Set([...peers, ...own, ...this.#leaders, ...this.#proposed.values()]);
    const inquiry = { incarnation: this.answer.incarnation, address: null };
    const probes = [...names].map((name) =>
      probeAll(transport, name, this.#members.includes(name) ? this.#request : inquiry)
    );
    return (await Promise.all(probes)).flat();
  }

  /** Returns the node's place, or the reason to keep waiting. Throws a `StartFailure` if waiting cannot help. */
  decide(sightings: readonly Sighting[], transport: OpenTransport): Placement | string {
    const { address: configured = transport.address, appVersion = Infinity, peers } = this.#options;
    const shared = sharedNameOf(peers, transport);
    const answered = sightings.filter((one): one is Answered => one.answer !== undefined);
    const address = this.#ownAddress(answered, shared);
    this.answer = { ...this.answer, address };
    this.#found = answered.filter(({ name }) => peers.includes(name)).map(({ answer }) => answer.incarnation);
    for (const { answer: { assignedId: id, founders, hasId, incarnation, incarnations } } of answered) {
      if (id !== null) return { id, founders, incarnations: founders.has(id) ? incarnations : new Map() };
      if (hasId || !this.#found.includes(incarnation)) this.#proposed.delete(incarnation);
    }

    const clusters = clustersIn(answered).filter((cluster) => cluster.some(({ name }) => peers.includes(name)));
    const [ours, rival] = clusters.filter((cluster) => isListedCluster(cluster, peers, this.#options.address));
    this.#leaders = ours?.flatMap(({ answer }) => answer.leader ?? []) ?? [];
    this.#members = ours === undefined || rival !== undefined
      ? []
      : [...ours.map(({ name }) => name), ...this.#leaders];
    if (ours === undefined) {
      const foreign = clusters.flat().map(({ address }) => address);
      const step = this.#bootstrap(
        sightings.map((one) => one.answer?.hasId ? { ...one, answer: undefined } : one),
        shared,
      );
      return typeof step !== "string" || foreign.length === 0
        ? step
        : `${foreign[0]} belongs to a cluster that does not go by the listed addresses. Either DNS is stale, or the ` +
          `list must name that cluster's members (${[...clusters[0][0].answer.founders.values()].join(", ")})`;
    }
    // Other namespaces may use the same shared name, so it counts only if it leads the cluster back to this node.
    if (shared === undefined || ours.some(({ answer }) => answer.hasFoundProber !== false)) {
      this.answer = { ...this.answer, sawCluster: true };
    }
    const cluster = clusterOf(ours[0].answer.founders);
    this.#request = { ...this.#request, address, cluster, isConfigured: address === configured };
    if (rival !== undefined) {
      return `${ours[0].address} and ${rival[0].address} belong to different clusters; stop the one that is wrong`;
    }
    // As a member, the node would be refused by its peers and still hold back every later rollout.
    const required = Math.max(...ours.map(({ answer }) => answer.minAppVersion ?? 0));
    if (appVersion < required) {
      const versions = `application version ${required}, but \`appVersion\` is ${appVersion}`;
      const message = `Cannot start: the cluster at ${ours[0].address} requires ${versions}. Upgrade the node.`;
      throw new StartFailure({ type: "Identity", message });
    }
    if (address === null) {
      return "a cluster exists, but this node's own address is not certain: exactly one listed address must reach " +
        "it, or it must advertise an address that does";
    }
    if (this.#leaders.length === 0) {
      return `a cluster exists, but has no leader to add this node. Run \`raftfold status\` on a member (${
        ours[0].name
      }) for the next step`;
    }
    return ours.find(({ answer }) => answer.objection !== undefined)?.answer.objection ??
      `a cluster exists but has not added this node yet; its leader must use discovery and reach ${address}`;
  }

  /** A configured name outranks the listed names that lead here, since those may be stale. */
  #ownAddress(answered: readonly Answered[], shared: Address | undefined): Address | null {
    const { address, expect, peers } = this.#options;
    const self = answered.filter(({ answer }) => answer.incarnation === this.answer.incarnation);
    if (shared === undefined) {
      if (address !== undefined && (!isStatic(address) || peers.includes(address))) return address;
      const listed = peers.filter((peer) => self.some(({ name }) => name === peer));
      return listed.length > 1 ? null : listed.at(0) ?? address ?? null;
    }
    const underName = self.find(({ name }) => name === shared);
    if (address !== undefined && address !== shared) {
      if (!isStatic(address) || underName === undefined || self.some(({ name }) => name === address)) return address;
    }
    const isAlone = expect === 1 && answered.every((one) => one.name !== shared || self.includes(one));
    return underName === undefined ? null : isAlone ? shared : underName.address;
  }

  #bootstrap(sightings: readonly Sighting[], shared: Address | undefined): Placement | string {
    const before = this.answer;
    this.answer = { ...before, incarnations: new Map() };
    const nodes = shared === undefined ? this.#listedFounders(sightings) : this.#sharedFounders(sightings, shared);
    if (typeof nodes === "string") return nodes;
    for (const [address, { sawCluster }] of nodes) {
      if (sawCluster) {
        return `${address} has met an existing cluster; start that cluster, or stop all nodes and empty their data directories`;
      }
    }
    const founders = numbered([...nodes.keys()]);
    const incarnations = new Map([...founders].map(([id, address]) => [id, nodes.get(address)?.incarnation ?? ""]));
    if (new Set(incarnations.values()).size < founders.size) return "two listed addresses reach the same node";
    const id = [...incarnations].find(([, incarnation]) => incarnation === before.incarnation)?.[0];
    if (id === undefined) return "the initial members are bootstrapping";
    this.answer = { ...before, founders, incarnations };

    // This node's own proposal must have stood for the whole round. Otherwise two nodes could each see the other's
    // previous proposal, and start different clusters.
    const isAgreed = (other: ProbeAnswer): boolean =>
      clusterOf(other.founders) === clusterOf(founders) &&
      (other.names === undefined || clusterOf(other.incarnations) === clusterOf(incarnations));
    if (![before, ...nodes.values()].every(isAgreed)) return "the initial members do not all reach the same nodes yet";
    return { id, founders, incarnations };
  }

  /** The first `expect` listed addresses, each of which must lead to exactly one empty node. */
  #listedFounders(sightings: readonly Sighting[]): ReadonlyMap<Address, ProbeAnswer> | string {
    const { founders } = this.answer;
    const nodes = new Map<Address, ProbeAnswer>();
    for (const name of founders.values()) {
      const [answer, ...others] = sightings.flatMap((one) => one.name === name ? one.answer ?? [] : []);
      if (answer === undefined) return `all ${founders.size} initial members must answer, and ${name} has not`;
      if (others.some(({ incarnation }) => incarnation !== answer.incarnation)) {
        return `${name} leads to several nodes; list one address per node, or a single name for all of them`;
      }
      if (answer.address && isOtherNode(answer.address, name, this.#options.peers)) {
        return `${name} leads to the node that advertises ${answer.address}; DNS is stale, or that address is wrong`;
      }
      if (clusterOf(answer.founders) !== clusterOf(founders)) {
        return `${name} has a different peer list or expected size`;
      }
      nodes.set(name, answer);
    }
    return nodes;
  }

  /** Every node that the shared name leads to, by its own address. A silent one could be a member with data. */
  #sharedFounders(sightings: readonly Sighting[], shared: Address): ReadonlyMap<Address, ProbeAnswer> | string {
    const { expect = DEFAULT_SHARED_EXPECT } = this.#options;
    const found = sightings.filter(({ name }) => name === shared);
    // A node that listens on one IP version only is silent at its address of the other.
    const versions = new Set(found.flatMap(({ address, answer }) => answer ? isIpv6(address) : []));
    const silent = found.find(({ address, answer }) =>
      !answer && (versions.size === 0 || versions.has(isIpv6(address)))
    );
    if (silent !== undefined) return `every address of ${shared} must answer, and ${silent.address} has not`;
    const answers = new Map(
      found.flatMap(({ address, answer }) => answer ? [[answer.incarnation, { address, answer }]] : []),
    );
    for (const [incarnation, address] of this.#proposed) {
      if (answers.has(incarnation)) continue;
      return `${address} may have started the cluster and no longer answers; if it is gone for good, restart this node`;
    }
    if (answers.size < expect) {
      return `${shared} leads to ${answers.size} of the ${expect} expected nodes` +
        (this.#options.expect === undefined ? "; for a smaller cluster, set the expected size (--expect)" : "");
    }
    const nodes = new Map<Address, ProbeAnswer>();
    for (const { address, answer } of answers.values()) {
      if (answer.names?.[0] !== shared) return `${address} has a different peer list, or runs an older release`;
      if (!answer.address || !answer.hasFoundProber) return `${address} has not found this node at ${shared} yet`;
      if (nodes.has(answer.address)) return `two nodes advertise ${answer.address}`;
      nodes.set(answer.address, answer);
    }
    for (const [incarnation, { address }] of answers) this.#proposed.set(incarnation, address);
    return nodes;
  }
}

/** Whether `advertised` cannot be an alias of the DNS name `listed`: it is listed too, or has another ordinal. */
function isOtherNode(advertised: Address, listed: Address, peers: readonly Address[]): boolean {
  if (advertised === listed || isStatic(listed)) return false;
  const [a, b] = [advertised, listed].map((address) => address.replace(/:\d+$/, ""));
  return peers.includes(advertised) || (a !== b && a.replace(/\d+/g, "") === b.replace(/\d+/g, ""));
}

/** Groups the nodes that have an id by cluster. One that does not know its cluster's id yet fits any of that name. */
function clustersIn(answered: readonly Answered[]): readonly (readonly Answered[])[] {
  const byName = groupBy(answered.filter(({ answer }) => answer.hasId), ({ answer }) => clusterOf(answer.founders));
  return [...byName.values()].flatMap((same) => {
    const anyId = same.find(({ answer }) => answer.standing)?.answer.standing?.clusterId;
    return [...groupBy(same, ({ answer }) => answer.standing?.clusterId ?? anyId).values()];
  });
}

/** Numbers the founders from 1 in natural order, so that nodes agree even if their lists are ordered differently. */
function numbered(addresses: readonly Address[]): ReadonlyMap<NodeId, Address> {
  const key = (address: Address): string => address.replace(/\d+/g, (digits) => digits.padStart(8, "0"));
  return new Map(addresses.toSorted((a, b) => key(a) < key(b) ? -1 : 1).map((address, i) => [i + 1, address]));
}

function isIpv6(address: Address): boolean {
  return address.startsWith("[");
}
