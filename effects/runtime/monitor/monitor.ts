// Implements the `monitor` option: RaftKV's monitoring routes for any node, and the actions of an operator.
//
// Only a node with that option loads this module, so that other programs do not pay for an HTTP server.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { type Clock, systemClock } from "../../base/clock/clock.ts";
import { expiryAlarm } from "../diagnosis/observation.ts";
import { allowedHosts, announcedAddresses, withConfiguredHost } from "../http/announced_addresses.ts";
import { type ClientSecurity, loadSecurity } from "../http/client_security.ts";
import { withPreconditions } from "../http/conditions.ts";
import { type Endpoint, type HttpHandler, isReading } from "../http/front_end.ts";
import { problem } from "../http/http_problem.ts";
import { REQUEST_LIMITS } from "../http/limits.ts";
import type { Logger } from "../../base/logging/logger.ts";
import { countingLogger } from "../../base/logging/recurring.ts";
import { defaultLogger } from "../../base/logging/writers.ts";
import { StartFailure } from "../node/contract/failures.ts";
import type { RaftNode } from "../node/contract/raft_node.ts";
import type { NodeSettings } from "../node/contract/settings.ts";
import type { Address } from "../storage/storage.ts";
import { isLoopback, parseAddress, parseReachable } from "../transport/address.ts";
import { type OperatedNode, postErase, postMembers, postRelease, postRepair } from "./actions.ts";
import { expiryGauge, NodeHistograms } from "./node_metrics.ts";
import { nodeHandler, type Routes } from "./node_server.ts";
import type { MonitorOptions } from "../node/contract/monitor_options.ts";
import { endpoint, type EndpointOptions, MONITORING_ENDPOINTS } from "./routes.ts";
import type { MonitoredNode, NodeService } from "./service.ts";
import { getMembers } from "./status.ts";
import { ProcessPort } from "./while_waiting.ts";

export type MonitorSettings = Pick<
  NodeSettings<never, never, never, never>,
  "clients" | "clock" | "logger" | "meters" | "monitor"
>;

type ServedNode =
  & MonitoredNode
  & OperatedNode
  & Pick<RaftNode<never, unknown, never, unknown>, "erase" | "release" | "repairFrom">;
type Service = NodeService<ServedNode>;

/** A request that changes the cluster has the rule of a backup: it is local, or has the full token over TLS. */
const ACTION: EndpointOptions = { rights: (method) => isReading(method) ? "read" : "admin", isConfidential: true };

const NOT_ENABLED = problem(
  403,
  "Forbidden",
  "This monitor may not change the cluster. To allow that, start the node with monitor: { listen, admin: true }.",
);

function routesOf({ admin = false }: MonitorOptions): Routes<Service> {
  const action = (handler: HttpHandler<Service>): HttpHandler<Service> =>
    admin ? withPreconditions(handler) : () => TE.left(NOT_ENABLED);
  const endpoints: readonly Endpoint<Service>[] = [
    ...MONITORING_ENDPOINTS,
    endpoint("/members", { GET: withPreconditions(getMembers), POST: action(postMembers) }, ACTION),
    endpoint("/release", { POST: action(postRelease) }, ACTION),
    endpoint("/erase", { POST: action(postErase) }, ACTION),
    endpoint("/repair", { POST: action(postRepair) }, ACTION),
  ];
  return {
    endpoints,
    findEndpoint(path) {
      const endpoint = endpoints.find(({ route }) => route === path);
      return endpoint && { endpoint, parts: [] };
    },
  };
}

/** The monitoring server of a process, which can outlive a node. */
export class Monitor {
  /** Replaces the node's own settings, to announce the server's address and to measure latencies. */
  readonly settings: Pick<MonitorSettings, "clients" | "meters">;
  /** It is closed until the process waits or `serve` is called. */
  readonly port: ProcessPort;
  readonly #options: MonitorOptions;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #security: ClientSecurity;
  readonly #histograms = new NodeHistograms();
  #bound: Option<Address> = O.none;

  /** Throws a `StartFailure` if `monitor` is invalid, or if its tokens or its certificate cannot be loaded. */
  constructor(given: MonitorSettings) {
    const { clock = systemClock, meters, monitor } = given;
    const logger = countingLogger(given.logger ?? defaultLogger, clock);
    const options: MonitorOptions = typeof monitor === "string" ? { listen: monitor } : monitor ?? { listen: "" };
    this.#options = options;

    const mistake = findMistake(options);
    const { readToken, tls, token } = options;
    const security = mistake === null
      ? loadSecurity({ token, readToken, tls }, clock, logger)
      : E.left({ message: mistake });
    if (E.isLeft(security)) {
      throw new StartFailure({ type: "Settings", message: `Cannot start the monitor: ${security.left.message}` });
    }

    this.#clock = clock;
    this.#logger = logger;
    this.#security = security.right;
    this.port = new ProcessPort({
      clock,
      insecure: options.insecure,
      listen: options.listen,
      logger,
      security: security.right,
    });

    const allMeters = [this.#histograms, meters];
    this.settings = {
      // The name `http` is taken: `connect` sends its requests there.
      clients: (peer) => ({
        ...given.clients?.(peer),
        ...announcedAddresses({ monitor: { bound: this.#bound, advertised: options.advertise } }, peer),
      }),
      meters: {
        sync: (ms) => allMeters.forEach((meter) => meter?.sync(ms)),
        apply: (ms) => allMeters.forEach((meter) => meter?.apply(ms)),
      },
    };
  }

  /** Serves `node` instead of any earlier one. Resolves with the error if the port cannot be bound. */
  async serve(node: ServedNode): Promise<StartFailure | undefined> {
    const { advertise, hosts, insecure, listen, origins } = this.#options;
    const { readToken, tls, token, validity } = this.#security;
    const { handle } = nodeHandler({
      insecure,
      listen,
      node,
      origins,
      readToken,
      tls,
      token,
      blockingElectionMs: node.journal.timing?.electionMs,
      clock: this.#clock,
      hosts: allowedHosts(listen, advertise, hosts),
      limits: REQUEST_LIMITS,
      logger: this.#logger,
      metrics: () => [...this.#histograms.metrics(), expiryGauge("client", validity()?.to)],
    }, routesOf(this.#options));
    const server = await this.port.serve(handle);
    if (E.isLeft(server)) {
      return new StartFailure({ type: "Transport", message: `Cannot start the monitor: ${server.left.message}` });
    }
    this.#bound = withConfiguredHost(listen, O.some(server.right.address));
    node.journal.poll(() => expiryAlarm(node.id, "client", validity(), node.journal.now));
    return undefined;
  }
}

/** Describes what is invalid, also for callers without type checking. It quotes no value that could be a token. */
function findMistake({ advertise, insecure, listen, readToken, token }: MonitorOptions): string | null {
  const at = parseAddress(listen);
  if (E.isLeft(at)) {
    return '`monitor` must be a "host:port" such as "127.0.0.1:9001", or an object with one as `listen`.';
  }
  if (advertise !== undefined && E.isLeft(parseReachable(advertise))) {
    return '`advertise` must be a "host:port" that others can reach.';
  }
  if (token !== undefined) return null;
  if (readToken !== undefined) return "`readToken` requires `token`, or anyone could still take a backup.";
  if (insecure === true || isLoopback(at.right.hostname)) return null;
  return `anyone who can reach ${listen} could download the data. Pass monitor: { listen, token }, use a loopback ` +
    "address, or set `insecure` in `monitor`.";
}
