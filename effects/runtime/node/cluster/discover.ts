/**
 * Gives a node its id and cluster from a list of addresses, so that all nodes can share one configuration. The policy is
 * in `discovery_plan.ts`.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import { type Clock, systemClock } from "../../clock/clock.ts";
import { wait } from "../../clock/wait.ts";
import { errorLogger } from "../../logging/error_logger.ts";
import { type Logger, silentLogger } from "../../logging/logger.ts";
import { type Random, randomName, systemRandom } from "../../random/random.ts";
import type { Address, Identity, OpenStorage, Storage } from "../../storage/storage.ts";
import { UNASSIGNED_ID } from "../../transport/tcp/handshake.ts";
import type { OpenTransport, Transport, TransportHandler } from "../../transport/transport.ts";
import { clusterOf } from "../identity.ts";
import { StartFailure } from "../start_node.ts";
import { foundersOf, type Placement, planDiscovery, PROBE_ANSWER, type ProbeAnswer } from "./discovery_plan.ts";
import { knownPeer, loadMetadata, saveMetadata } from "./metadata.ts";
import { parseJson } from "./record_codec.ts";
import { RECORD_VERSION } from "./version.ts";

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
