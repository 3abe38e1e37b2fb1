// Starts the HTTP and Redis servers of the node that `raftfold serve` runs. It derives their limits from the node's
// memory budget and from the process's limit of open files.
import type { Either } from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
import { pipe } from "fp-ts/lib/function.js";
import { type Clock, systemClock } from "../../base/clock/clock.ts";
import { allowedHosts } from "../../runtime/http/announced_addresses.ts";
import type { ClientSecurity } from "../../runtime/http/client_security.ts";
import type { Logger } from "../../base/logging/logger.ts";
import { expiryGauge, type NodeHistograms } from "../../runtime/monitor/node_metrics.ts";
import { maxHttpConnections, memoryShares } from "../../runtime/node/contract/memory_budget.ts";
import type { RaftNode } from "../../runtime/node/contract/raft_node.ts";
import { orThrow, type Problem } from "../../base/problem.ts";
import type { Address } from "../../runtime/storage/storage.ts";
import type { Metric } from "../../runtime/telemetry/metric.ts";
import type { Tracer } from "../../runtime/telemetry/tracer.ts";
import { DEFAULT_LIMITS, type HttpLimits } from "../http/limits.ts";
import { limitedHttpServer } from "../http/server.ts";
import type { KvCommand, KvReply } from "../machine/command.ts";
import type { KvAnswer, KvQuery } from "../machine/query.ts";
import { DEFAULT_RESP_LIMITS, type RespLimits } from "../redis/limits.ts";
import { respServer } from "../redis/mod.ts";
import { ClientLimit, openFiles } from "./client_limit.ts";
import type { RaftKvSettings } from "./settings.ts";

/** A component that must be closed again if the start fails. */
export interface Closable {
  close(): unknown;
}

/** What the client servers are started with. */
export interface ServerParts {
  readonly settings: RaftKvSettings;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly meters: NodeHistograms;
  readonly node: RaftNode<KvCommand, KvReply, KvQuery, KvAnswer>;
  readonly security: ClientSecurity;
  readonly tracer: Tracer | undefined;
  /** Set once the HTTP server is running, whose idle connections it closes. */
  clientLimit?: ClientLimit;
}

export function startHttpServer(parts: ServerParts): Promise<ClientServer> {
  const { clock, logger, meters, node, settings, tracer } = parts;
  const { adminToken, readToken, tls, token, validity } = parts.security;
  const { memoryBytes } = settings;
  const options = {
    clock,
    hosts: allowedHosts(settings.http, settings.advertiseHttp, settings.allowHost),
    dataDir: settings.data,
    insecure: settings.insecure,
    limits: clientLimits(memoryBytes).http,
    logger,
    metrics: (): readonly Metric[] => [...meters.metrics(), expiryGauge("client", validity()?.to)],
    node,
    origins: settings.cors,
    token,
    readToken,
    adminToken,
    tls,
    tracer,
  };
  const resources = {
    hasRoom: (): boolean => parts.clientLimit?.hasRoom("watches") ?? true,
    maxConnections: maxHttpConnections(memoryBytes),
    maxActiveBodyBytes: memoryBytes === Infinity ? Infinity : memoryShares(memoryBytes).queued / 8,
  };
  return serverAt(settings.http, (listen) => limitedHttpServer({ ...options, listen }, resources));
}

export function startRespServer({ clientLimit, logger, node, security, settings }: ServerParts): Promise<ClientServer> {
  const { memoryBytes } = settings;
  const options = {
    password: security.token,
    readPassword: security.readToken,
    adminPassword: security.adminToken,
    insecure: true, // the command has checked its addresses
    limits: {
      ...clientLimits(memoryBytes).resp,
      maxConnections: Math.min(clientLimit?.max ?? Infinity, DEFAULT_RESP_LIMITS.maxConnections),
    },
    logger,
    memoryBytes,
    node,
    tls: security.tls,
    hasRoom: () => clientLimit?.hasRoom() ?? true,
  };
  return serverAt(settings.resp, (listen) => respServer({ ...options, listen }));
}

/** The client servers' shares of a memory budget. */
function clientLimits(memoryBytes: number): { http: Partial<HttpLimits>; resp: Partial<RespLimits> } {
  const { queued, unreadReplies } = memoryShares(memoryBytes);
  return {
    http: {
      maxBufferedSize: Math.min(queued, DEFAULT_LIMITS.maxBufferedSize),
      maxUnreadSize: Math.min(unreadReplies, DEFAULT_LIMITS.maxUnreadSize),
      // A watch never frees its connection, so a quarter of them is kept for requests and health probes.
      maxWatchers: Math.min(Math.floor(maxHttpConnections(memoryBytes) * 3 / 4), DEFAULT_LIMITS.maxWatchers),
    },
    resp: {
      maxPendingBytes: Math.min(queued / 4, DEFAULT_RESP_LIMITS.maxPendingBytes),
      maxUnreadBytes: Math.min(unreadReplies, DEFAULT_RESP_LIMITS.maxUnreadBytes),
    },
  };
}

/** Limits clients on platforms that report the file descriptor limit. */
export function clientLimitOf(logger: Logger, closeIdle: () => void): ClientLimit | undefined {
  return pipe(
    openFiles(),
    O.map((files) => new ClientLimit(files, { clock: systemClock, logger, closeIdle })),
    O.toUndefined,
  );
}

/** A client server, or a placeholder without an address if it is disabled. */
interface ClientServer extends Closable {
  readonly address: Option<Address>;
  readonly closeIdle?: () => void;
}

const NO_SERVER: ClientServer = { address: O.none, close: () => {} };

interface StartingServer extends Closable {
  readonly listening: Promise<Either<Problem, Address>>;
  closeIdle?(): void;
}

/** Starts a server unless `listen` is undefined, and waits until its port is bound. */
async function serverAt(
  listen: Address | undefined,
  serve: (listen: Address) => Either<Problem, StartingServer>,
): Promise<ClientServer> {
  if (listen === undefined) return NO_SERVER;
  const server = orThrow(serve(listen));
  const address = await server.listening;
  return { address: O.some(orThrow(address)), close: () => server.close(), closeIdle: () => server.closeIdle?.() };
}
