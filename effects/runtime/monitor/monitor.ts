// Implements the `monitor` option: RaftKV's monitoring routes for any node.
//
// Only a node with that option loads this module, so that other programs do not pay for an HTTP server.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { type Clock, systemClock } from "../clock/clock.ts";
import { expiryAlarm } from "../diagnosis/observation.ts";
import { allowedHosts, announcedAddresses, withConfiguredHost } from "../http/announced_addresses.ts";
import { type ClientSecurity, loadSecurity } from "../http/client_security.ts";
import { withPreconditions } from "../http/conditions.ts";
import { REQUEST_LIMITS } from "../http/limits.ts";
import type { Logger } from "../logging/logger.ts";
import { errorLogger } from "../logging/writers.ts";
import { type OptionNames, plainOptions } from "../own_fields.ts";
import { StartFailure } from "../node/contract/failures.ts";
import type { NodeSettings } from "../node/contract/settings.ts";
import type { Address } from "../storage/storage.ts";
import { isLoopback, parseAddress, parseReachable } from "../transport/address.ts";
import { expiryGauge, NodeHistograms } from "./node_metrics.ts";
import { nodeServer, type Routes } from "./node_server.ts";
import type { MonitorOptions } from "../node/contract/monitor_options.ts";
import { endpoint, MONITORING_ENDPOINTS } from "./routes.ts";
import type { MonitoredNode, NodeService } from "./service.ts";
import { getMembers } from "./status.ts";
import { whileServingReason } from "./while_waiting.ts";

export type MonitorSettings = Pick<
  NodeSettings<never, never, never, never>,
  "clients" | "clock" | "logger" | "meters" | "monitor"
>;

/** The node has stopped by then, so only a download can still be in flight. */
const GRACE_MS = 1_000;

const OPTION_NAMES: OptionNames<MonitorOptions> = {
  listen: true,
  advertise: true,
  token: true,
  readToken: true,
  insecure: true,
  hosts: true,
  origins: true,
  tls: true,
};

const ENDPOINTS = [...MONITORING_ENDPOINTS, endpoint("/members", { GET: withPreconditions(getMembers) })];

const ROUTES: Routes<NodeService> = {
  endpoints: ENDPOINTS,
  findEndpoint(path) {
    const endpoint = ENDPOINTS.find(({ route }) => route === path);
    return endpoint && { endpoint, parts: [] };
  },
};

/** The monitoring server of one node. It opens no port until one of its methods is called. */
export class Monitor {
  /** Replaces the node's own settings, to announce the server's address and to measure latencies. */
  readonly settings: Pick<MonitorSettings, "clients" | "meters">;
  readonly #options: MonitorOptions;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #security: ClientSecurity;
  readonly #histograms = new NodeHistograms();
  #bound: Option<Address> = O.none;

  /** Throws a `StartFailure` if `monitor` is invalid, or if its tokens or its certificate cannot be loaded. */
  constructor({ clients, clock = systemClock, logger = errorLogger, meters, monitor }: MonitorSettings) {
    const options: MonitorOptions = this.#options = typeof monitor === "string"
      ? { listen: monitor }
      : plainOptions(monitor ?? { listen: "" }, OPTION_NAMES);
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
    const all = [this.#histograms, meters];
    this.settings = {
      // The name `http` is taken: `connect` sends its requests there.
      clients: (peer) => ({
        ...clients?.(peer),
        ...announcedAddresses({ monitor: { bound: this.#bound, advertised: options.advertise } }, peer),
      }),
      meters: {
        sync: (ms) => all.forEach((one) => one?.sync(ms)),
        apply: (ms) => all.forEach((one) => one?.apply(ms)),
      },
    };
  }

  /** Runs `discover`, and meanwhile answers every request with what it waits for. */
  whileWaiting<A>(discover: (onWait: (reason: string) => void) => Promise<A>): Promise<A> {
    const { listen } = this.#options;
    return whileServingReason({ clock: this.#clock, listen, logger: this.#logger, security: this.#security }, discover);
  }

  /** Starts the server. Resolves with a function that closes it, or with the error on the left. */
  async serve(node: MonitoredNode): Promise<Either<StartFailure, () => Promise<void>>> {
    const { advertise, hosts, listen, origins } = this.#options;
    const { readToken, tls, token, validity, watch } = this.#security;
    const server = nodeServer(
      {
        ...{ listen, node, origins, readToken, tls, token },
        clock: this.#clock,
        hosts: allowedHosts(listen, advertise, hosts),
        limits: REQUEST_LIMITS,
        logger: this.#logger,
        metrics: () => [...this.#histograms.metrics(), expiryGauge("client", validity()?.to)],
      },
      ROUTES,
    );
    if (E.isLeft(server)) return cannotServe(server.left);
    const address = await server.right.listening;
    if (E.isLeft(address)) return cannotServe(address.left);
    this.#bound = withConfiguredHost(listen, O.some(address.right));
    node.journal.poll(() => expiryAlarm(node.id, "client", validity(), node.journal.now));
    const reloading = watch(() => server.right.closeIdle());
    return E.right(() => {
      reloading.close();
      return server.right.close({ graceMs: GRACE_MS });
    });
  }
}

function cannotServe({ message }: { readonly message: string }): Either<StartFailure, never> {
  return E.left(new StartFailure({ type: "Transport", message: `Cannot start the monitor: ${message}` }));
}

/** Describes what is invalid, also for callers without type checking. It quotes no value that could be a token. */
function findMistake({ advertise, insecure, listen, readToken, token }: MonitorOptions): string | null {
  const at = parseAddress(typeof listen === "string" ? listen : "");
  if (E.isLeft(at)) {
    return '`monitor` must be a "host:port" such as "127.0.0.1:9001", or an object with one as `listen`.';
  }
  if (advertise !== undefined && E.isLeft(parseReachable(String(advertise)))) {
    return '`advertise` must be a "host:port" that others can reach.';
  }
  for (const [name, source] of Object.entries({ token, readToken })) {
    const { env, file } = Object(source);
    if (source === undefined || [source, env, file].some((value) => typeof value === "string")) continue;
    return `\`${name}\` must be a string, { file: path } or { env: name }.`;
  }
  if (token !== undefined) return null;
  if (readToken !== undefined) return "`readToken` requires `token`, or anyone could still take a backup.";
  if (insecure === true || isLoopback(at.right.hostname)) return null;
  return `anyone who can reach ${listen} could download the data. Pass monitor: { listen, token }, use a loopback ` +
    "address, or set `insecure` in `monitor`.";
}
