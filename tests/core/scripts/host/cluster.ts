// Prints what a reducer cluster does, for transcripts.
//
// By default, writes and applies complete immediately, while messages wait for a delivery command. A node's messages to
// itself are printed only if they have effects.
import { NO_MEMBERS } from "../../../../core/configuration.ts";
import type { ConfigurationIds, Effect, Message, NodeId, Options, PeerMessage, Ticket } from "../../../../core/mod.ts";
import { electionSafety, stateMachineSafety } from "../../../../effects/testing/invariants/mod.ts";
import { effectLines } from "../text/effect.ts";
import { contextText, messageText, peerMessageText } from "../text/message.ts";
import type { Line, Trace } from "../text/trace.ts";
import { abandon, answer, serveReads } from "./clients.ts";
import { explain } from "./explain.ts";
import { reasonText } from "../text/effect.ts";
import { ReducerCluster } from "../../cluster/cluster.ts";
import { wholeLogsMatch } from "../../properties/checks/mod.ts";
import { Server } from "./server.ts";

export class Cluster extends ReducerCluster<Server> {
  /** The initial configuration, at index 0. */
  first: ConfigurationIds = NO_MEMBERS;
  /** The blocked links, as `from to`. */
  readonly blocked = new Set<string>();
  #tickets = 0;
  /** The message that a command passed to a node. It is printed even without effects, unless it has a note. */
  #input: { readonly message: Message; readonly note?: string } | null = null;

  /** A cluster without nodes that prints to `trace`. */
  constructor(readonly trace: Trace) {
    super();
    this.network.isCut = ({ from, to }) => this.blocked.has(`${from} ${to}`);
    this.observers.push(electionSafety(), stateMachineSafety(), wholeLogsMatch(), {
      started: (server, _, outbox) => {
        const lines = outbox.flatMap((effect) => this.#perform(server, effect));
        if (server.incarnation > 1) trace.step(server.id, "start", lines);
      },
      stepped: ({ after, before, host, message, outbox }) => {
        const lines: readonly Line[] = [
          ...explain(before, message, after, outbox).map((text) => ({ text, essential: false })),
          ...outbox.flatMap((effect) => this.#perform(host, effect)),
        ];
        const input = this.#input?.message === message ? this.#input : null;
        const isAlwaysShown = input === null ? message.type === "ApplyConfChange" : input.note === undefined;
        if (isAlwaysShown || lines.length > 0) {
          trace.step(host.id, `${messageText(host.id, message)}${input?.note ?? ""}`, lines);
        }
      },
      applied: (server) => {
        const entry = server.applying;
        server.applying = null;
        if (entry === null) return;
        server.state.apply(entry, server.machine);
        answer(server, entry, trace);
      },
    });
  }

  /** Starts a new node. */
  add(id: NodeId, options: Options, configuration: ConfigurationIds): void {
    if (this.hosts.some((host) => host.id === id)) throw new Error(`Cannot start node ${id}: it exists.`);
    this.hosts.push(new Server(id, options, configuration, this.trace, this.network));
    this.hosts.sort((a, b) => a.id - b.id);
    this.restart(id);
  }

  /** Allocates a request ticket. */
  ticket(): Ticket {
    return ++this.#tickets;
  }

  /** Steps a node and prints the effects. With a `note`, the step is printed only if it has effects. */
  override receive(id: NodeId, message: Message, note?: string): void {
    if (this.host(id).node === null) throw new Error(`Cannot use node ${id}: it is down.`);
    this.#input = { message, note };
    super.receive(id, message);
  }

  /** Messages to crashed nodes are lost. */
  override deliver(messages: readonly PeerMessage[]): void {
    for (const message of messages) {
      if (this.hosts.some(({ id, node }) => id === message.to && node !== null)) this.receive(message.to, message);
      else this.trace.print(`${message.to} is down: ${peerMessageText(message)} from ${message.from} is lost`);
    }
  }

  override finish(server: Server): void {
    super.finish(server);
    serveReads(server, this.trace);
  }

  override crash(server: Server): void {
    const { id, queue: { length: lost } } = server;
    super.crash(server);
    const writes = lost === 1 ? "a write" : `${lost} writes`;
    this.trace.print(lost === 0 ? `${id} crashes` : `${id} crashes and loses ${writes}`);
  }

  /** Starts node `id` from its disk. */
  restart(id: NodeId): void {
    const server = this.host(id);
    if (server.node !== null) throw new Error(`Cannot start node ${id}: it is already running.`);
    const error = this.start(server);
    if (error !== null) this.trace.answer(`${id} cannot start: ${reasonText(error)}`);
    else this.finish(server);
  }

  /** Tracks the requests of clients, and returns the lines of an effect. */
  #perform(server: Server, effect: Effect): readonly Line[] {
    switch (effect.type) {
      case "Send":
        return [{ text: server.describeSend(effect.message), essential: false }];
      case "Appended": {
        const { ticket, first, count } = effect;
        server.proposed = [...server.proposed, { ticket, index: first + count - 1, term: server.node?.term ?? 0 }];
        break;
      }
      case "ReadReady":
        server.reads = [...server.reads, effect];
        break;
      case "ForwardedReadReady": {
        const ticket = server.asked.get(contextText(effect.context));
        if (ticket !== undefined) server.reads = [...server.reads, { ticket, index: effect.index }];
        break;
      }
      case "Rejected":
        abandon(server, effect);
        break;
      case "Fault":
        server.crash(); // fail-stop
        break;
      case "Persist":
      case "Apply":
      case "RestoreSnapshot":
      case "SnapshotWanted":
      case "RoleChanged":
      case "Refused":
        break;
    }
    const essential = effect.type === "RoleChanged" || effect.type === "Refused" || effect.type === "Fault";
    return effectLines(effect, server.slowDisk).map((text) => ({ text, essential }));
  }
}
