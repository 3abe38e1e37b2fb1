// Assembles the RaftKV node that `raftfold serve` runs: storage, transport, store, Raft node, and the HTTP and Redis
// servers.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { pipe } from "fp-ts/lib/function.js";
import type { MoveAside } from "../../../core/forming/action.ts";
import { hasGrown } from "../../../core/forming/addresses.ts";
import type { Config } from "../../../core/forming/state.ts";
import { type Clock, systemClock } from "../../base/clock/clock.ts";
import { expiryAlarm } from "../../runtime/diagnosis/observation.ts";
import { announcedAddresses, withConfiguredHost } from "../../runtime/http/announced_addresses.ts";
import { type ClientSecurity, loadSecurity } from "../../runtime/http/client_security.ts";
import { createDataDir } from "../../base/input/data_dir.ts";
import { copyOnWriteSystem } from "../../base/disk/volume.ts";
import type { Logger } from "../../base/logging/logger.ts";
import { countingLogger } from "../../base/logging/recurring.ts";
import { NodeHistograms } from "../../runtime/monitor/node_metrics.ts";
import { whileServingReason } from "../../runtime/monitor/while_waiting.ts";
import { discover, findPlace } from "../../runtime/node/forming/discovery.ts";
import { memoryShares } from "../../runtime/node/contract/memory_budget.ts";
import type { ClientAddresses, RaftNode } from "../../runtime/node/contract/raft_node.ts";
import type { Meters, NodeSettings, Recorder } from "../../runtime/node/contract/settings.ts";
import { moveAside, startUntilPlaced, suffixOf } from "../../runtime/node/forming/start_over.ts";
import { startNodeHandle } from "../../runtime/start_node.ts";
import { volumeSpace } from "../../base/disk/volume.ts";
import { attempt, orThrow, type Problem } from "../../base/problem.ts";
import { fileStorage } from "../../runtime/storage/file_storage.ts";
import type { Address, Storage } from "../../runtime/storage/storage.ts";
import type { NodeTracer } from "../../runtime/telemetry/trace.ts";
import type { Tracer } from "../../runtime/telemetry/tracer.ts";
import { mayReadVariable } from "../../base/platform/permissions.ts";
import { isWildcard, parseAddress } from "../../runtime/transport/address.ts";
import { tcpTransport } from "../../runtime/transport/tcp/tcp_transport.ts";
import type { KvCommand, KvReply } from "../machine/command.ts";
import { kvStateMachine } from "../machine/kv_state_machine.ts";
import type { KvAnswer, KvQuery } from "../machine/query.ts";
import { keepSharingBudget } from "../share_budget.ts";
import { memoryStore } from "../store/memory_store.ts";
import { sqliteStore } from "../store/sqlite_store.ts";
import type { KvStore } from "../store/store.ts";
import { kvCommandReader } from "./command_reader.ts";
import { limitGarbage } from "./garbage_limit.ts";
import { setStoreAside } from "./set_store_aside.ts";
import type { FixedPlacement, RaftKvSettings } from "./settings.ts";
import { clientLimitOf, type Closable, type ServerParts, startHttpServer, startRespServer } from "./client_servers.ts";

/** The log may take one eighth of a small volume. */
const VOLUME_TO_LOG_RATIO = 8;

/** Volumes of at least this many bytes use the normal limit. */
const LARGE_VOLUME_BYTES = 2 ** 31;

/** A running RaftKV node. */
export interface RaftKvNode {
  readonly node: RaftNode<KvCommand, KvReply, KvQuery, KvAnswer>;
  /** The bound Redis address, if enabled. */
  readonly resp: Option<Address>;
  /** The bound HTTP address, if enabled. */
  readonly http: Option<Address>;
  /** Whether the node has stopped so that its next start can join a cluster under a new id. */
  readonly mustRejoin?: () => boolean;
  /** Shuts down gracefully: stops serving clients, transfers leadership and flushes the store. */
  close(): Promise<void>;
}

/** What the process provides to a node besides its settings. */
export interface NodeContext {
  readonly logger: Logger;
  readonly recorder?: Recorder;
  /** Aborts a start that is waiting for DNS or discovery. */
  readonly signal?: AbortSignal;
  /** Set if an earlier attempt to start has set the data aside, so that the node joins as a new member. */
  readonly isRejoining?: boolean;
  /** Replaces the real machine in a simulation, which uses the memory store and no client servers. */
  readonly host?: Required<Pick<KvNodeSettings, "clock" | "random" | "storage" | "transport">>;
}

/** Starts a node and its servers. On failure, everything that was opened is closed. */
export function startRaftKvNode(settings: RaftKvSettings, context: NodeContext): TaskEither<Problem, RaftKvNode> {
  const start = async (isRejoining: boolean): Promise<RaftKvNode> => {
    const opened: Closable[] = [];
    const started = await attempt(() => open(settings, { ...context, isRejoining }, opened))();
    if (E.isRight(started)) return started.right;
    for (const part of opened.reverse()) await part.close();
    throw started.left;
  };
  return pipe(
    attempt(() => startUntilPlaced(start, (move) => setDataAside(settings, move, context))),
    TE.tapError(() => async () => E.right(await context.recorder?.close())),
  );
}

/** How RaftKV differs from a plain node. A cluster with fixed ids accepts new nodes only if its `--cluster` has grown. */
function entryOf({ placement }: RaftKvSettings): Partial<Config> {
  return "id" in placement
    ? { startsOver: "AfterGrowth", claim: O.some({ id: placement.id, founders: placement.cluster }) }
    : {
      startsOver: "Always",
      expect: O.fromNullable(placement.expect),
      isEphemeral: placement.ephemeralMember ?? false,
    };
}

/** The store goes first, because the log records why both are moved. */
async function setDataAside(
  settings: RaftKvSettings,
  move: MoveAside,
  { host, logger }: NodeContext,
): Promise<void> {
  const { clock, storage } = host ?? { clock: systemClock, storage: storageOf(settings) };
  if (!host) setStoreAside(settings.data, suffixOf(move, clock));
  await moveAside(storage, move, { clock, logger });
}

function storageOf({ compactBytes, data }: RaftKvSettings): Storage {
  return fileStorage(`${data}/raft`, { segmentBytes: segmentBytesOf(compactBytes) });
}

/** Components that are created before the Raft node. */
export interface NodeParts extends NodeContext {
  readonly store: KvStore;
  readonly meters?: Meters;
  readonly tracer?: NodeTracer;
  /** Returns the client addresses to announce, given the node's peer address. */
  readonly clients?: NodeSettings<KvCommand, KvReply, KvQuery, KvAnswer>["clients"];
}

type KvNodeSettings = NodeSettings<KvCommand, KvReply, KvQuery, KvAnswer>;

/** The `startNode` settings that discovery may determine. */
type PlacedNode = FixedPlacement & Pick<KvNodeSettings, "acceptJoins" | "address" | "seeds" | "storage" | "transport">;

/** Creates the storage and transport, and waits for discovery if the node has no fixed id. */
export async function place(
  settings: RaftKvSettings,
  { host, isRejoining, logger, signal }: NodeContext,
  onWait?: (reason: string) => void,
): Promise<PlacedNode> {
  const { advertise, insecure, listen, placement, tls } = settings;
  const local = {
    address: advertise ?? (isDialable(listen) ? listen : undefined),
    ...host ?? { storage: storageOf(settings), transport: tcpTransport({ listen, advertise, tls, insecure, signal }) },
  };
  if ("id" in placement) {
    const { cluster: members, id } = placement;
    const options = { ...local, address: advertise ?? members.get(id), logger, onWait, signal };
    const { address: _, ...placed } = await findPlace(options, entryOf(settings), isRejoining ?? false);
    return hasGrown(placed.cluster, members) ? { ...local, ...placed, acceptJoins: true } : { ...local, ...placed };
  }
  const discovered = await discover({ ...local, ...placement, logger, onWait, signal }, entryOf(settings));
  // A restart must not replace the recorded DNS name with the listen address.
  const isListed = discovered.address !== undefined && placement.peers.includes(discovered.address);
  return { ...discovered, address: advertise ?? (isListed ? discovered.address : undefined) };
}

/** Converts RaftKV settings to the remaining `startNode` settings. */
export function nodeSettings(
  settings: RaftKvSettings,
  { clients, logger, meters, recorder, store, tracer }: NodeParts,
): Omit<KvNodeSettings, keyof PlacedNode> {
  const { compactBytes, compactEntries, keepEntries } = settings;
  return {
    join: settings.join,
    memoryBytes: settings.memoryBytes,
    peers: settings.peers,
    clients,
    stateMachine: kvStateMachine(store),
    logger,
    meters,
    recorder,
    tracer,
    electionMs: settings.electionMs,
    heartbeatMs: settings.heartbeatMs,
    requestTimeoutMs: settings.timeoutMs,
    maxWaiting: settings.maxWaiting,
    leaderPriority: settings.leaderPriority,
    leaseReads: settings.leaseReads,
    fastFailover: settings.fastFailover,
    compaction: {
      ...compactEntries !== undefined && { entries: compactEntries },
      ...compactBytes !== undefined && { bytes: compactBytes },
      ...keepEntries !== undefined && { keep: keepEntries },
    },
  };
}

/** Filled in when the client servers are bound, which happens after the node has started. */
interface BoundAddresses {
  resp: Option<Address>;
  http: Option<Address>;
}

/** Whether peers can dial `listen`, which excludes port 0 and wildcard hosts. */
function isDialable(listen: Address): boolean {
  return pipe(parseAddress(listen), E.exists(({ hostname, port }) => port > 0 && !isWildcard(hostname)));
}

const UNKNOWN_SPACE = "The free disk space is unknown, so a full disk would stop this node. " +
  "Pass --allow-sys=statfs to Deno, or use a volume that reports its size.";

function warnOfCopyOnWrite(data: string, logger: Logger): void {
  const system = copyOnWriteSystem(data);
  if (system === undefined) return;
  const message = `The data directory is on ${system}, which needs free space even to overwrite a file. If another ` +
    'program fills the volume, this node may stop. See "btrfs and ZFS" in docs/reference/disk-space.md.';
  logger.log("warn", message, { code: "CopyOnWrite", data });
}

/** Opens the components in order, and adds each to `opened`, so that the caller can close them after a failure. */
async function open(settings: RaftKvSettings, context: NodeContext, opened: Closable[]): Promise<RaftKvNode> {
  const { host } = context;
  const { data, memoryBytes } = settings;
  const clock = host?.clock ?? systemClock;
  const logger = countingLogger(context.logger, clock); // the servers pass it to the journal
  const track = <A extends Closable>(part: A): A => {
    opened.push(part);
    return part;
  };

  const garbageLimit = track(limitGarbage(memoryBytes));
  if (!host) orThrow(createDataDir(data, "--data"));
  const security = orThrow(clientSecurity(settings, clock, logger));
  const meters = new NodeHistograms();
  const store = track(await openStore(settings));

  const compactBytes = settings.compactBytes ?? Math.min(memoryShares(memoryBytes).log, logLimitIn(data) ?? Infinity);
  const sized = { ...settings, compactBytes };
  const placed = await whileServingReason(
    { clock, insecure: settings.insecure, listen: settings.http, logger, security },
    (onWait) => place(sized, context, onWait),
  );
  const tracer = await tracerOf(placed);
  const bound: BoundAddresses = { http: O.none, resp: O.none };
  const clients = (peer: Address | undefined): ClientAddresses =>
    announcedAddresses({
      resp: { bound: bound.resp, advertised: settings.advertiseResp },
      http: { bound: bound.http, advertised: settings.advertiseHttp },
    }, peer);
  const options = { ...host, ...placed, ...nodeSettings(sized, { ...context, clients, meters, store, tracer }) };
  const node = track(await startNodeHandle(options, { commands: kvCommandReader(store), entry: entryOf(settings) }));
  if (node.status().disk === undefined) logger.log("warn", UNKNOWN_SPACE, { data });
  warnOfCopyOnWrite(data, logger);
  node.journal.poll(() => expiryAlarm(node.id, "client", security.validity(), node.journal.now));

  const parts: ServerParts = { clock, logger, meters, node, security, settings, tracer };
  const http = track(await startHttpServer(parts));
  bound.http = withConfiguredHost(settings.http, http.address);
  parts.clientLimit = host ? undefined : clientLimitOf(logger, () => http.closeIdle?.());
  if (parts.clientLimit !== undefined) track(parts.clientLimit);
  const resp = track(await startRespServer(parts));
  bound.resp = withConfiguredHost(settings.resp, resp.address);
  const budget = keepSharingBudget(node, memoryBytes, clock);
  const reloading = security.watch(() => http.closeIdle?.());

  return {
    node,
    resp: resp.address,
    http: http.address,
    mustRejoin: () => node.forming.restarts,
    async close(): Promise<void> {
      garbageLimit.close();
      budget.close();
      reloading.close();
      parts.clientLimit?.close();
      await Promise.all([resp.close(), http.close()]);
      await node.close();
      await store.close();
    },
  };
}

/** Tracing follows Deno's `OTEL_DENO=true`. The OpenTelemetry package is loaded only then. */
async function tracerOf({ id }: FixedPlacement): Promise<(Tracer & NodeTracer) | undefined> {
  if (!mayReadVariable("OTEL_DENO") || Deno.env.get("OTEL_DENO") !== "true") return undefined;
  const { openTelemetryTracer } = await import("../../runtime/telemetry/open_telemetry.ts");
  return openTelemetryTracer({ node: id });
}

async function openStore({ data, memoryBytes, store }: RaftKvSettings): Promise<KvStore> {
  if (store === "memory") return memoryStore();
  const opened = await sqliteStore({
    folder: `${data}/kv`,
    memoryBytes: memoryShares(memoryBytes).store,
    quarantine: true,
  });
  return orThrow(opened);
}

/** The compaction threshold in bytes if `folder` is on a small volume, otherwise undefined. */
function logLimitIn(folder: string): number | undefined {
  return logLimitOf(volumeSpace(folder)?.totalBytes ?? 0);
}

/** The compaction threshold for a volume of `size` bytes. */
export function logLimitOf(size: number): number | undefined {
  return size > 0 && size < LARGE_VOLUME_BYTES ? Math.floor(size / VOLUME_TO_LOG_RATIO) : undefined;
}

/** Segments are deleted only as a whole, so a small log needs small segments. */
export function segmentBytesOf(logLimit: number | undefined): number | undefined {
  return logLimit === undefined ? undefined : Math.min(Math.max(Math.floor(logLimit / 8), 2 ** 20), 2 ** 24);
}

/** Loads the tokens and the certificate that the settings name. */
export function clientSecurity(
  { adminTokenFile, clientTls, readTokenFile, token, tokenFile }: RaftKvSettings,
  clock: Clock,
  logger: Logger,
): Either<Problem, ClientSecurity> {
  const [main, readToken, adminToken] = [tokenFile, readTokenFile, adminTokenFile].map((file) =>
    file === undefined ? undefined : { file }
  );
  return loadSecurity({ token: main ?? token, readToken, adminToken, tls: clientTls }, clock, logger);
}
