// A simulated container network. Pods without a fixed address get a new one on every start, released addresses are reused,
// and each pod has its own DNS resolver, whose answers may be stale. Faults apply to pods, whatever their node ids are.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import { type Clock, wait } from "../../../base/clock/clock.ts";
import type { Random } from "../../../base/random/random.ts";
import type { Address } from "../../../runtime/storage/storage.ts";
import { isHostName } from "../../../runtime/transport/address.ts";
import type { NetworkInternals } from "../../../runtime/transport/memory/memory_link.ts";
import { OpenMemoryTransport } from "../../../runtime/transport/memory/memory_transport.ts";
import { Conditions, type LinkConditions } from "../../../runtime/transport/memory/network_conditions.ts";
import type { LocalNode, Transport, TransportHandler } from "../../../runtime/transport/transport.ts";
import { ConnectionReports } from "../simulated_host/connection_reports.ts";

/** The maximum age of a resolver's answers. It is the default TTL of Kubernetes' DNS. */
export const MAX_DNS_LAG_MS = 30_000;

export interface NetworkOptions {
  readonly links: Partial<LinkConditions>;
  /** The maximum age of a resolver's answers. Default: 0. */
  readonly maxDnsLagMs?: number;
  /** How long one resolver in ten takes to answer. Default: as long as the others. */
  readonly slowLookupMs?: number;
  /** Whether nodes learn of closed connections, as they do over TCP. */
  readonly hasReports: boolean;
}

/** One run of a pod. Other namespaces can reach it, and resolve its names unless they use the same ones. */
export interface Endpoint {
  readonly namespace: string;
  readonly names: readonly Address[];
  readonly address: Address;
  /** The age of its resolver's answers. */
  readonly lagMs: number;
  /** The period in which the pod had this address. `to` is `Infinity` while it runs. */
  readonly from: number;
  to: number;
}

/** A fault of all links of a pod. A deaf pod receives nothing, and nothing that a mute pod sends arrives. */
export type LinkFault = "deaf" | "mute" | "slow";

/** The probability that a new pod gets the address that was released last. */
const ADDRESS_REUSE_PROBABILITY = 0.7;
/** The probabilities that a pod's resolver is always up to date, and that it is slow to answer. */
const FRESH_RESOLVER_PROBABILITY = 0.3;
const SLOW_RESOLVER_PROBABILITY = 0.1;
const LOOKUP_MS = 1;
const SLOW_LINKS = new Conditions({ minDelayMs: 100, maxDelayMs: 400 });

interface Listener {
  readonly endpoint: Endpoint;
  readonly transport: OpenMemoryTransport;
  readonly session: string;
  /** Where each of its outbound connections led when it was established. */
  readonly dialed: Map<NodeId, Endpoint>;
}

export class PodNetwork {
  readonly conditions: Conditions;
  readonly reports: ConnectionReports;
  /** The names of the pods that are partitioned from all others. */
  isolated: readonly Address[] = [];
  /** The faulty links, by the name of their pod. */
  readonly linkFaults: Map<Address, LinkFault> = new Map();
  /** The endpoints that keep their connections but get no new ones, as behind a proxy that shuts down. */
  readonly draining: Set<Endpoint> = new Set();
  /** Until this time, no name resolves. */
  outageUntil = 0;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #endpoints: Endpoint[] = [];
  readonly #released: Address[] = [];
  readonly #listening = new Map<Address, Listener>();
  readonly #options: NetworkOptions;
  #sessions = 0;

  constructor(clock: Clock, random: Random, options: NetworkOptions) {
    this.#options = options;
    this.conditions = new Conditions(options.links);
    this.#clock = clock;
    this.#random = random;
    this.reports = new ConnectionReports(clock, random);
  }

  /** Assigns an address, usually the one that was released last, and publishes it under `names`. */
  attach(namespace: string, names: readonly Address[], fixed?: Address): Endpoint {
    const random = this.#random;
    const count = this.#endpoints.length + 1;
    const reused = fixed ?? (random.next() < ADDRESS_REUSE_PROBABILITY ? this.#released.pop() : undefined);
    const address = reused ?? `198.18.${count >> 8}.${count & 255}:7001`;
    const lagMs = random.next() < FRESH_RESOLVER_PROBABILITY ? 0 : random.next() * (this.#options.maxDnsLagMs ?? 0);
    const endpoint = { namespace, names, address, lagMs, from: this.#clock.now(), to: Infinity };
    this.#endpoints.push(endpoint);
    return endpoint;
  }

  detach(endpoint: Endpoint): void {
    endpoint.to = this.#clock.now();
    if (!endpoint.names.includes(endpoint.address)) this.#released.push(endpoint.address);
  }

  /** Makes the next pods take the addresses of others instead of their own. */
  reverseReleased(): void {
    this.#released.reverse();
  }

  /** Whether `from` would now reach `to` by dialing `name`. */
  reaches(from: Endpoint, name: Address, to: Endpoint): boolean {
    return this.#canConnect(from, to) && this.#lookup(from, name).includes(to.address);
  }

  transport(self: Endpoint): Transport {
    const lookupMs = this.#random.next() < SLOW_RESOLVER_PROBABILITY
      ? this.#options.slowLookupMs ?? LOOKUP_MS
      : LOOKUP_MS;
    const resolve = async (name: Address): Promise<E.Either<string, readonly Address[]>> => {
      await wait(isHostName(name) ? lookupMs : LOOKUP_MS, this.#clock);
      const found = this.#lookup(self, name);
      return found.length === 0 ? E.left("no such host") : E.right(found);
    };
    const transport: Transport = {
      open: (local, handler) =>
        Promise.resolve(E.right(Object.assign(this.#listen(self, local, handler), { resolve }))),
    };
    return this.#options.hasReports ? this.reports.wrap(transport) : transport;
  }

  /**
   * Opens a memory transport on this pod's view of the network. That transport knows peers by node id, so the view
   * translates ids to the endpoints that they were dialed at.
   */
  #listen(self: Endpoint, local: LocalNode, handler: TransportHandler): OpenMemoryTransport {
    const dialed = new Map<NodeId, Endpoint>();
    const endpointOf = (id: NodeId): Endpoint => id === local.id ? self : dialed.get(id) ?? self;
    const isCut = (from: NodeId, to: NodeId): boolean => this.#isCut(endpointOf(from), endpointOf(to));
    const isSlow = (id: NodeId): boolean => this.#faultOf(endpointOf(id)) === "slow";
    const of = (from: NodeId, to: NodeId): LinkConditions =>
      (isSlow(from) || isSlow(to) ? SLOW_LINKS : this.conditions).of(from, to);
    const view: NetworkInternals = {
      clock: this.#clock,
      random: this.#random,
      conditions: Object.assign(new Conditions({}), { of, isCut }),
      faults: { lost: 0, doubled: 0, overtaken: 0 },
      passes: (from, to) => !isCut(from, to),
      at: (name) => {
        const listeners = this.#lookup(self, name).flatMap((address) => this.#listening.get(address) ?? []);
        return O.fromNullable(listeners.find(({ endpoint }) => this.#canConnect(self, endpoint))?.transport);
      },
      leave: (address) => void this.#listening.delete(address),
    };
    const session = (++this.#sessions).toString(16).padStart(16, "0");
    const transport = new OpenMemoryTransport(view, { address: self.address, session, local, handler });
    // Tell the dialer which endpoint it has reached.
    const called = transport.called.bind(transport);
    transport.called = (dialer, link) => {
      for (const other of this.#listening.values()) {
        if (other.session === dialer.session) other.dialed.set(local.id, self);
      }
      called(dialer, link);
    };
    this.#listening.set(self.address, { endpoint: self, transport, session, dialed });
    return transport;
  }

  #canConnect(a: Endpoint, b: Endpoint): boolean {
    return !this.#isCut(a, b) && !this.#isCut(b, a) && !this.draining.has(a) && !this.draining.has(b);
  }

  #isCut(from: Endpoint, to: Endpoint): boolean {
    if (from === to) return false;
    return this.isolated.includes(from.names[0]) !== this.isolated.includes(to.names[0]) ||
      this.#faultOf(from) === "mute" || this.#faultOf(to) === "deaf";
  }

  #faultOf({ names }: Endpoint): LinkFault | undefined {
    return this.linkFaults.get(names[0]);
  }

  /** The addresses that a name had `lagMs` ago. A pod finds its own at once, and first, as with /etc/hosts. */
  #lookup(self: Endpoint, name: Address): readonly Address[] {
    if (!isHostName(name)) return [name];
    if (this.#clock.now() < this.outageUntil) return [];
    const at = this.#clock.now() - self.lagMs;
    // A name that ends like one of the pod's own resolves within its namespace, and any other name outside it.
    const isLocal = self.names.some((ownName) => lastLabelOf(ownName) === lastLabelOf(name));
    const others = this.#endpoints.filter(({ from, names, namespace, to }) =>
      (namespace === self.namespace) === isLocal && names.includes(name) && from <= at && at < to
    );
    const found = self.names.includes(name) ? [self, ...others] : others;
    return [...new Set(found.map(({ address }) => address))];
  }
}

function lastLabelOf(name: Address): string | undefined {
  return name.split(".").at(-1);
}
