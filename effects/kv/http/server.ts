// RaftKV's HTTP server.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Clock } from "../../base/clock/clock.ts";
import {
  BOOLEAN,
  CLOCK,
  FUNCTION,
  implementing,
  limitsOf,
  LOGGER,
  required,
  secret,
  STRING,
  STRINGS,
} from "../../base/options/types.ts";
import { type HttpServer, serveHttp } from "../../runtime/http/server.ts";
import type { ServerCertificate } from "../../runtime/http/server_certificate.ts";
import { watchedBy } from "../../runtime/diagnosis/journal.ts";
import type { Logger } from "../../base/logging/logger.ts";
import { defaultLogger } from "../../base/logging/writers.ts";
import { SERVER_TLS } from "../../runtime/http/server_certificate.ts";
import { nodeHandler } from "../../runtime/monitor/node_server.ts";
import type { Problem } from "../../base/problem.ts";
import type { Address } from "../../runtime/storage/storage.ts";
import type { Metric } from "../../runtime/telemetry/metric.ts";
import type { Tracer } from "../../runtime/telemetry/tracer.ts";
import { checkExposure } from "../exposure.ts";
import type { KvNode } from "./call.ts";
import { DEFAULT_LIMITS, type HttpLimits } from "./limits.ts";
import { ENDPOINTS, findEndpoint } from "./routes.ts";
import { decodeOrThrow, type OptionTable } from "../../base/options/decode.ts";

export type { HttpServer };

/** Options of {@linkcode httpServer}. */
export interface HttpServerOptions {
  /** The `host:port` to listen on. Port 0 picks a free port. */
  readonly listen: Address;
  /** The node to serve. */
  readonly node: KvNode;
  /** The clock for timeouts, usually `systemClock`. */
  readonly clock: Clock;
  /**
   * Returns the bearer token that clients must send. Called on every request, so it can be rotated. Default: no token.
   */
  readonly token?: () => Option<string>;
  /** Serves other machines without a `token`, and sends them backups without `tls`. Default: false. */
  readonly insecure?: boolean;
  /** Returns a token that only allows reading. Default: none. */
  readonly readToken?: () => Option<string>;
  /** Returns the token that membership changes, backups and other administration require. Default: `token` allows them. */
  readonly adminToken?: () => Option<string>;
  /**
   * Origins whose web pages may send requests (CORS), such as `https://shop.example`, or `*` for all. Default: none.
   */
  readonly origins?: readonly string[];
  /**
   * `Host` names to serve without a token, or `*` for all. The check prevents DNS rebinding. Default: loopback names
   * only if `listen` is a loopback address, otherwise every name.
   */
  readonly hosts?: readonly string[];
  /** A directory on the data volume, whose free space the cluster status shows. Default: not shown. */
  readonly dataDir?: string;
  /** Receives log events. Default: errors go to standard error. */
  readonly logger?: Logger;
  /** Traces requests. Default: no tracing. */
  readonly tracer?: Tracer;
  /** Overrides for {@linkcode DEFAULT_LIMITS}. */
  readonly limits?: Partial<HttpLimits>;
  /** Returns additional metrics for `/metrics`. */
  readonly metrics?: () => readonly Metric[];
  /** The certificate, to serve HTTPS. A function is called again by `closeIdle`, which rotates it. Default: no TLS. */
  readonly tls?: ServerCertificate | (() => ServerCertificate);
}

const OPTION_TABLE: OptionTable<HttpServerOptions> = {
  listen: required(STRING),
  node: required(implementing("a running node of kvStateMachine", "propose")),
  clock: required(CLOCK),
  token: secret(FUNCTION),
  insecure: BOOLEAN,
  readToken: secret(FUNCTION),
  adminToken: secret(FUNCTION),
  hosts: STRINGS,
  origins: STRINGS,
  dataDir: STRING,
  logger: LOGGER,
  tracer: implementing("a Tracer", "request", "within"),
  limits: limitsOf(DEFAULT_LIMITS),
  metrics: FUNCTION,
  tls: SERVER_TLS,
};

/** Starts RaftKV's HTTP API for a node. Returns a `Left` if the address cannot be bound, or needs a token. */
export function httpServer(given: HttpServerOptions): Either<Problem, HttpServer> {
  const options = decodeOrThrow(given, OPTION_TABLE);
  const allowed = checkExposure(options, "token", options.token);
  return E.isLeft(allowed) ? allowed : limitedHttpServer(options, {});
}

/** How `serve` keeps its HTTP server within the process's file descriptors and memory. */
interface Resources {
  /** New watches are refused while this returns false. */
  readonly hasRoom?: () => boolean;
  /** Further connections wait. */
  readonly maxConnections?: number;
  /** Further large bodies wait. */
  readonly maxActiveBodyBytes?: number;
}

export function limitedHttpServer(
  options: HttpServerOptions,
  { maxConnections, ...resources }: Resources,
): Either<Problem, HttpServer> {
  const limits: HttpLimits = { ...DEFAULT_LIMITS, ...options.limits };
  const { handle, service } = nodeHandler({ ...options, limits, ...resources }, { endpoints: ENDPOINTS, findEndpoint });
  const { clock, listen, logger = defaultLogger, tls } = options;
  return serveHttp(handle, {
    clock,
    listen,
    logger: watchedBy(options.node, logger),
    maxConnections,
    service,
    tls,
  });
}
