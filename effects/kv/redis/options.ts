// The public interface of the Redis server.
import type { Either } from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { Clock } from "../../base/clock/clock.ts";
import type { Logger } from "../../base/logging/logger.ts";
import type { Problem } from "../../base/problem.ts";
import type { Address } from "../../runtime/storage/storage.ts";
import type { ServerCertificate } from "../../runtime/http/server_certificate.ts";
import type { InfoSections, RespCounters } from "./context.ts";
import type { RespLimits } from "./limits.ts";
import type { RespNode } from "./node_access.ts";

/** Options of `respServer`. */
export interface RespServerOptions {
  /** The `host:port` to listen on. Port 0 picks a free port. */
  readonly listen: Address;
  /** The node that executes the commands. */
  readonly node: RespNode;
  /**
   * Returns the password, if any. It is called often. After a change, open connections must authenticate again.
   * Default: none.
   */
  readonly password?: () => Option<string>;
  /** Allows an address other than loopback without a `password`. Default: false. */
  readonly insecure?: boolean;
  /** Returns a password that only allows reading. Default: none. */
  readonly readPassword?: () => Option<string>;
  /** Returns the password that `RAFT` changes and other administration require. Default: `password` allows them. */
  readonly adminPassword?: () => Option<string>;
  /** The certificate, to serve TLS. A function is called for each connection, so it can rotate. Default: no TLS. */
  readonly tls?: ServerCertificate | (() => ServerCertificate);
  /** Whether connections start in `READONLY` mode, in which reads may be stale. Default: false. */
  readonly readOnlyDefault?: boolean;
  /**
   * Returns a node's client address. If it is unknown, `ROLE` and `INFO` omit the node and `NOTLEADER` gives its peer
   * address. Default: the address that the member advertises (`clients.resp` in the status).
   */
  readonly clientAddress?: (id: NodeId) => Option<Address>;
  /** Returns additional `INFO` sections. Default: none. */
  readonly info?: () => InfoSections;
  /**
   * The node's memory budget in bytes. The cluster limits each request to what its smallest budget allows. Default: the
   * container's memory limit, if there is one.
   */
  readonly memoryBytes?: number;
  /** Overrides individual default limits. */
  readonly limits?: Partial<RespLimits>;
  /** Returns whether the process can take another client, in addition to `limits`. Default: always true. */
  readonly hasRoom?: () => boolean;
  /** Receives log events. Default: errors go to standard error. */
  readonly logger?: Logger;
  /** The source of time and timers. Default: the system clock. */
  readonly clock?: Clock;
}

/** A running Redis server. */
export interface RespServer {
  /** The bound address. In Node and Bun, and with TLS, a port that the system picks is known only after `listening` resolves. */
  readonly address: Address;
  /**
   * Resolves to the bound address, or to the error that closed the server. In Deno without TLS, `respServer` itself
   * returns bind errors.
   */
  readonly listening: Promise<Either<Problem, Address>>;
  /** The number of connected clients. */
  readonly connections: number;
  /** Returns the counters since the server started. */
  counters(): Readonly<RespCounters>;
  /** Stops listening, answers the requests in flight and closes every connection. */
  close(): Promise<void>;
}
