// Serves a state machine's clients as a `Request` to `Response` function, for `Deno.serve`, `Bun.serve` or hono.
import { type Clock, systemClock } from "../../base/clock/clock.ts";
import type { AccessRules } from "../http/access_policy.ts";
import { ACCEPTS_ANY_VALUE } from "../../machine/codec.ts";
import { rememberingSent } from "../../machine/versions/new_commands.ts";
import { Admission } from "../http/admission.ts";
import { EventStreams } from "../http/event_stream.ts";
import { frontEnd } from "../http/front_end.ts";
import { LargeReplies } from "../http/large_replies.ts";
import { REQUEST_LIMITS, type RequestLimits } from "../http/limits.ts";
import { loadToken } from "../http/token.ts";
import type { TokenSource } from "../node/contract/monitor_options.ts";
import { defaultLogger } from "../../base/logging/writers.ts";
import { watchedBy } from "../diagnosis/journal.ts";
import type { Logger } from "../../base/logging/logger.ts";
import { orThrow } from "../../base/problem.ts";
import { TOKEN_SOURCE } from "../node/contract/monitor_options.ts";
import type { ClientCodec } from "./client_codec.ts";
import { CLIENT_CODEC } from "./client_codec.ts";
import { clientEndpoints } from "./endpoints.ts";
import type { ServedNode } from "./call_node.ts";
import { ACCEPTS_HEADER, LEADER_HEADER, MEMBERS_FIELD, MEMBERS_HEADER, routingHints } from "./routing_hints.ts";
import { decodeOrThrow, type OptionTable } from "../../base/options/decode.ts";
import { BOOLEAN, CLOCK, limitsOf, LOGGER, required, STRINGS } from "../../base/options/types.ts";

/** Options of {@linkcode clientHandler}. */
export interface ClientHandlerOptions<Command, Reply, Query = never, Answer = never> extends AccessOptions {
  /** Serializes commands, replies, queries and answers. Clients must use the same codec. */
  readonly codec: ClientCodec<Command, Reply, Query, Answer>;
  /**
   * Lets `connect` send concurrent commands or queries in one request, which is much faster. Middleware then sees a binary
   * body, so it can check the token and the path, but not single commands. Default: false.
   */
  readonly batches?: boolean;
  /** Overrides for the default request limits. */
  readonly limits?: Partial<Omit<RequestLimits, "maxUrlLength" | "maxTimeoutMs">>;
  /** Receives log events. Default: errors go to standard error. */
  readonly logger?: Logger;
  /** The clock for timeouts. Default: `systemClock`. */
  readonly clock?: Clock;
}

/**
 * Handles a request and never rejects. `connection` is the second argument of `Deno.serve` or `Bun.serve`, or hono's
 * `c.env`. Without a token, it must show that the client is on this machine, or the request is refused.
 */
export type ClientHandler = (request: Request, connection?: unknown) => Promise<Response>;

/**
 * Creates the HTTP handler for the clients of `node`. It can be mounted under any path prefix. Throws if a configured
 * token is missing or empty.
 *
 * @example
 * ```ts
 * import * as t from "io-ts";
 * import { clientHandler, jsonCodec, type RaftNode } from "@raftfold/raftfold";
 *
 * export function serveCounter(node: RaftNode<number, number, null, number>): Deno.HttpServer {
 *   const codec = { command: jsonCodec(t.number), reply: jsonCodec(t.number) };
 *   return Deno.serve({ hostname: "127.0.0.1", port: 8001 }, clientHandler(node, { codec }));
 * }
 * ```
 *
 * @category Serving clients
 */
export function clientHandler<Command, Reply, Query, Answer>(
  node: ServedNode<Command, Reply, Query, Answer>,
  options: ClientHandlerOptions<Command, Reply, Query, Answer>,
): ClientHandler {
  options = decodeOrThrow(options, OPTION_TABLE);

  const { batches = false, clock = systemClock } = options;
  const { answer, command, query, reply } = options.codec;
  const codec = { answer, command: rememberingSent(command), query, reply };
  const logger = watchedBy(node, options.logger ?? defaultLogger);
  if (ACCEPTS_ANY_VALUE in codec.command) logger.log("warn", UNCHECKED_COMMANDS);
  const limits: RequestLimits = { ...REQUEST_LIMITS, ...options.limits };
  const access = accessRules(options, clock, logger);
  const admission = new Admission(limits, clock);
  void node.stopped.then(() => admission.close());
  const hints = routingHints(node, clock);
  const streams = new EventStreams(node, clock, {
    maxStreams: limits.maxWatchers,
    tokens: access,
    keepAliveLine: () => MEMBERS_FIELD + hints().members,
  });
  const replies = new LargeReplies(limits, clock);
  const service = { node, codec, batches, clock, limits, admission, replies, streams };

  const endpoints = clientEndpoints<Command, Reply, Query, Answer>();
  const handle = frontEnd({
    service,
    access,
    clock,
    logger,
    pathHint: `The last segment must be one of ${endpoints.map(({ route }) => route.slice(1)).join(", ")}.`,
    findEndpoint(path) {
      const endpoint = endpoints.find(({ route }) => path.endsWith(route));
      return endpoint && { endpoint, parts: [] };
    },
  });
  return async (request, connection) => {
    const response = await handle(request, connection);
    // Routing hints reveal the members' addresses, so only authorized clients get them.
    if (response.status === 401 || response.status === 403 || request.method === "OPTIONS") return response;
    const { leader, members } = hints();
    response.headers.set(ACCEPTS_HEADER, batches ? "sessions, times, batches" : "sessions, times");
    if (leader !== "") response.headers.set(LEADER_HEADER, leader);
    if (members !== "") response.headers.set(MEMBERS_HEADER, members);
    return response;
  };
}

const UNCHECKED_COMMANDS =
  "The machine has no commandCodec, so any JSON from a client reaches `apply`. If that throws, " +
  "every node stops. Give the machine `commandCodec: valueCodec(type)`.";

const OPTION_TABLE: OptionTable<ClientHandlerOptions<never, never>> = {
  codec: required(CLIENT_CODEC),
  token: TOKEN_SOURCE,
  insecure: BOOLEAN,
  hosts: STRINGS,
  origins: STRINGS,
  batches: BOOLEAN,
  limits: limitsOf(REQUEST_LIMITS),
  logger: LOGGER,
  clock: CLOCK,
};

export type { TokenSource };

/** Controls which clients a node serves. */
export interface AccessOptions {
  /** The bearer token that clients must send. Default: none, and only clients on this machine are served. */
  readonly token?: TokenSource;
  /** Serves clients on other machines without a token. Default: false. */
  readonly insecure?: boolean;
  /**
   * `Host` names to serve without a token, or `*` for all. The check prevents DNS rebinding. Default: loopback names
   * only, or every name with `insecure`.
   */
  readonly hosts?: readonly string[];
  /** Other origins whose web pages may send requests, such as `https://shop.example`, or `*` for all. Default: none. */
  readonly origins?: readonly string[];
}

/** Applies the defaults and loads the token. Throws if a configured token is missing or empty. */
function accessRules(options: AccessOptions, clock: Clock, logger: Logger): AccessRules {
  const { hosts = [], insecure = false, origins = [], token } = options;
  // The program owns the server, so its address and its certificate are unknown here.
  const server = { isLoopbackOnly: false, hasTls: false };
  return { ...server, hosts, insecure, origins, token: orThrow(loadToken(token, clock, logger)) };
}
