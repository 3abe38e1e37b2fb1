/** Counters on simulated time whose clients call the handlers of the nodes directly. */
import * as t from "io-ts";
import { type Client, type ClientOptions, connect } from "../../../effects/runtime/client/connect.ts";
import {
  type ClientHandler,
  clientHandler,
  type ClientHandlerOptions,
} from "../../../effects/runtime/client/client_handler.ts";
import { silentLogger } from "../../../effects/base/logging/logger.ts";
import { jsonCodec } from "../../../effects/machine/json_codec.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { Cluster, type Wishes } from "../node/cluster.ts";

export const codec = {
  command: jsonCodec(t.number),
  reply: jsonCodec(t.number),
  query: jsonCodec(t.null),
  answer: jsonCodec(t.number),
};

/** A client of the counters. */
export type CounterClient = Client<number, number, null, number>;

/** A cluster and its clients. Clients reach node 1 at `http://node-1:80`. */
export class ServedCluster {
  readonly cluster: Cluster;
  /** The host and path of each request, in order. */
  readonly asked: string[] = [];
  /** Forwards a request to a node. Tests replace it to inject faults. */
  between: (request: Request, node: ClientHandler) => Promise<Response> = (request, node) => node(request);
  readonly #handlers = new Map<number, ClientHandler>();
  readonly #options: Partial<ClientHandlerOptions<number, number, null, number>>;

  private constructor(cluster: Cluster, options: Partial<ClientHandlerOptions<number, number, null, number>>) {
    this.cluster = cluster;
    this.#options = options;
  }

  /** Starts the nodes and waits until they have exchanged their HTTP addresses. */
  static async started(
    size: number,
    options: Partial<ClientHandlerOptions<number, number, null, number>> = {},
    seed = 1,
  ): Promise<ServedCluster> {
    const served = new ServedCluster(new Cluster(size, seed), { insecure: true, ...options });
    for (const id of served.cluster.members.keys()) await served.start(id);
    await served.cluster.leader();
    await served.cluster.clock.advance(1_000);
    return served;
  }

  async start(id: number, wishes: Wishes = {}): Promise<void> {
    const node = await this.cluster.start(id, { clients: () => ({ http: `node-${id}:80` }), ...wishes });
    const { clock } = this.cluster;
    this.#handlers.set(id, clientHandler(node, { codec, clock, logger: silentLogger, ...this.#options }));
  }

  /** A client that knows all nodes. */
  client(options: Partial<ClientOptions<number, number, null, number>> = {}): CounterClient {
    const { clock, members } = this.cluster;
    const nodes = [...members.values()].map((name) => `http://${name}`);
    return connect({
      nodes,
      codec,
      clock,
      random: seededRandom(1),
      fetch: (url, init) => this.#fetch(new Request(url, init)),
      ...options,
    });
  }

  #fetch(request: Request): Promise<Response> {
    const { hostname, pathname } = new URL(request.url);
    this.asked.push(`${hostname}${pathname}`);
    const id = Number(hostname.slice("node-".length));
    const handler = this.cluster.nodes.has(id) ? this.#handlers.get(id) : undefined;
    if (handler === undefined) return Promise.reject(new TypeError("client error (Connect)"));
    return this.between(request, handler);
  }
}
