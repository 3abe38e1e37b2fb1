// The cluster that transcripts drive. Unlike the public test cluster, it has slow disks and can misbehave as a host.
import * as E from "fp-ts/lib/Either.js";
import {
  type ConfigurationIds,
  type Message,
  NO_MEMBERS,
  type NodeId,
  type Options,
  type PeerMessage,
  type Ticket,
} from "../../../../core/mod.ts";
import type { ClusterView, HostView } from "../../../../effects/testing/invariants/mod.ts";
import { reasonText } from "../text/effect.ts";
import { peerMessageText } from "../text/message.ts";
import type { Trace } from "../text/trace.ts";
import { type Display, Driver, QUIETLY, SHOWN } from "./driver.ts";
import { Network } from "./network.ts";
import { Server } from "./server.ts";

/** The nodes, and the network between them. */
export class Cluster implements ClusterView {
  readonly network = new Network();
  /** The initial configuration, at index 0. */
  first: ConfigurationIds = NO_MEMBERS;
  readonly #servers = new Map<NodeId, Server>();
  readonly #driver: Driver;
  #tickets = 0;

  /** A cluster without nodes that prints to `trace`. */
  constructor(readonly trace: Trace) {
    this.#driver = new Driver(this.network, this, trace);
  }

  /** The nodes in the order of their ids. */
  get servers(): readonly Server[] {
    return [...this.#servers.values()].sort((a, b) => a.id - b.id);
  }

  /** The servers, for the invariant checks. */
  get hosts(): readonly HostView[] {
    return this.servers;
  }

  /** Node `id`, which must exist. */
  server(id: NodeId): Server {
    const server = this.#servers.get(id);
    if (server === undefined) throw new Error(`Cannot use node ${id}: it does not exist.`);
    return server;
  }

  /** Starts a new node. */
  add(id: NodeId, options: Options, configuration: ConfigurationIds): void {
    if (this.#servers.has(id)) throw new Error(`Cannot start node ${id}: it exists.`);
    this.#servers.set(id, new Server(id, options, configuration));
  }

  /** Allocates a request ticket. */
  ticket(): Ticket {
    return ++this.#tickets;
  }

  /** Steps a node and prints the effects. */
  receive(id: NodeId, message: Message): void {
    this.#receive(id, message, SHOWN);
  }

  /** Ticks a node. The tick is printed, with `note`, only if it has effects. */
  tick(id: NodeId, random: number, note: string): void {
    this.#receive(id, { type: "Tick", random }, { ...QUIETLY, note });
  }

  /** Delivers messages taken from the network. Messages to crashed nodes are lost. */
  deliver(messages: readonly PeerMessage[]): void {
    for (const message of messages) {
      if (this.#servers.get(message.to)?.running) this.receive(message.to, message);
      else this.trace.print(`${message.to} is down: ${peerMessageText(message)} from ${message.from} is lost`);
    }
  }

  /** Makes the oldest `count` writes of node `id` durable. */
  flush(id: NodeId, count: number): void {
    this.#driver.flush(this.server(id), count);
  }

  /** Applies a node's pending entries. With `veto`, configuration changes become no-ops. */
  apply(id: NodeId, veto: boolean): void {
    this.#driver.apply(this.server(id), veto);
  }

  crash(id: NodeId): void {
    const lost = this.server(id).crash();
    const writes = lost === 1 ? "a write" : `${lost} writes`;
    this.trace.print(lost === 0 ? `${id} crashes` : `${id} crashes and loses ${writes}`);
  }

  /** Starts node `id` from its disk. */
  restart(id: NodeId): void {
    const server = this.server(id);
    if (server.running) throw new Error(`Cannot start node ${id}: it is already running.`);
    const started = server.restart();
    if (E.isLeft(started)) this.trace.answer(`${id} cannot start: ${reasonText(started.left)}`);
    else this.#driver.begin(server, started.right);
  }

  #receive(id: NodeId, message: Message, display: Display): void {
    const server = this.server(id);
    if (!server.running) throw new Error(`Cannot use node ${id}: it is down.`);
    this.#driver.receive(server, message, display);
  }
}
