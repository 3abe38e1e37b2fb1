// A cluster of local node processes, with proxies that can partition or delay every link.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
import { pipe } from "fp-ts/lib/function.js";
import type { NodeId } from "../../../core/entry.ts";
import { type Clock, systemClock } from "../../../effects/base/clock/clock.ts";
import type { Address } from "../../../effects/runtime/storage/storage.ts";
import { type IdentifySender, ProxiedNetwork } from "./proxy.ts";
import { NodeProcess, type ReadyLine } from "./node_process.ts";
import { selfCommand } from "../../../effects/testing/processes/self_command.ts";
import { type Reservation, reserveAddresses } from "./ports.ts";
import { RespClient } from "../../../effects/testing/processes/resp_client.ts";
import { respConnection } from "./resp_connection.ts";
import { type Connection, startAll, type TrialCluster } from "../trials/cluster.ts";
import { Links } from "../../../effects/testing/trials/links.ts";
import { poll } from "../trials/poll.ts";

export interface ProcessClusterOptions {
  readonly nodes: number;
  /** An existing directory for data and logs. */
  readonly folder: string;
  readonly electionMs: number;
  readonly heartbeatMs: number;
  /** Whether there are proxies between the nodes. */
  readonly proxied?: boolean;
  /** Extra arguments for every node. `{id}` is replaced by the node's ID. */
  readonly flags?: readonly string[];
  /** The server's executable and leading arguments. Default: this CLI's `serve`. */
  readonly program?: readonly string[];
  /** Identifies the sender of a proxied connection, for servers with a different handshake. */
  readonly identify?: IdentifySender;
  /** Default: the system clock. */
  readonly clock?: Clock;
}

/** A node's addresses, data directory and log file. */
export interface NodeLocation {
  /** The peer address that the node listens on, behind any proxy. */
  readonly peer: Address;
  /** The address for Redis clients. */
  readonly resp: Address;
  readonly http: Address;
  readonly data: string;
  /** The file that receives stdout and stderr. */
  readonly log: string;
}

export class ProcessCluster implements TrialCluster {
  readonly ids: readonly NodeId[];
  readonly clock: Clock;
  /** The proxies between the nodes, if enabled. */
  readonly network: Option<ProxiedNetwork>;
  /** Controls the faults on each link. Has no effect without proxies. */
  readonly links: Links;
  readonly #options: ProcessClusterOptions;
  readonly #ports: Reservation;
  readonly #locations: ReadonlyMap<NodeId, NodeLocation>;
  readonly #processes = new Map<NodeId, NodeProcess>();
  readonly #paused = new Set<NodeId>();
  /** Client connections, by client and node. */
  readonly #clients = new Map<string, RespClient>();

  /** Reserves the nodes' addresses until `close`, without starting the nodes. */
  constructor(options: ProcessClusterOptions) {
    this.#options = options;
    this.clock = options.clock ?? systemClock;
    this.ids = Array.from({ length: options.nodes }, (_, i) => i + 1);
    const { addresses } = this.#ports = reserveAddresses(3 * options.nodes);
    this.#locations = new Map(this.ids.map((id) => {
      const [peer, resp, http] = addresses.slice(3 * (id - 1));
      const data = `${options.folder}/node-${id}`;
      return [id, { peer, resp, http, data, log: `${data}.log` }];
    }));
    const targets = new Map(this.ids.map((id) => [id, this.locationOf(id).peer]));
    const { identify } = options;
    this.network = options.proxied ? O.some(new ProxiedNetwork({ targets, clock: this.clock, identify })) : O.none;
    this.links = O.isSome(this.network) ? this.network.value.links : new Links(() => this.ids);
  }

  locationOf(id: NodeId): NodeLocation {
    const place = this.#locations.get(id);
    if (place === undefined) throw new Error(`Cannot find node ${id}: the cluster has ${this.ids.length} nodes.`);
    return place;
  }

  /** A node's process, or none if it is not running. */
  process(id: NodeId): Option<NodeProcess> {
    const process = this.#processes.get(id);
    return process?.isRunning ? O.some(process) : O.none;
  }

  /** The running nodes, including paused ones. */
  running(): readonly NodeId[] {
    return this.ids.filter((id) => O.isSome(this.process(id)));
  }

  /** The nodes whose processes are paused. */
  paused(): readonly NodeId[] {
    return this.running().filter((id) => this.#paused.has(id));
  }

  unexpectedExits(): readonly string[] {
    const ended = this.ids.filter((id) => this.#processes.get(id)?.endedUnexpectedly);
    return ended.map((id) => `Node ${id} exited unexpectedly. Its output is in ${this.locationOf(id).log}.`);
  }

  /** Starts a node on its existing data and waits until it is ready. */
  async start(id: NodeId): Promise<Either<string, ReadyLine>> {
    const running = this.process(id);
    if (O.isSome(running)) return await running.value.ready;
    const process = new NodeProcess({ command: this.#command(id), log: this.locationOf(id).log });
    this.#processes.set(id, process);
    this.#paused.delete(id);
    return await process.ready;
  }

  /** Starts every stopped node. Returns the first error, if any. */
  startAll(): Promise<Either<string, void>> {
    return startAll(this);
  }

  async kill(...ids: readonly NodeId[]): Promise<void> {
    await this.#each(ids, (process) => process.kill());
  }

  /** Sends SIGTERM to the nodes and waits for them to exit. */
  async stop(...ids: readonly NodeId[]): Promise<void> {
    this.resume(...ids); // a paused process cannot stop
    await this.#each(ids, (process) => process.stop());
  }

  pause(...ids: readonly NodeId[]): void {
    for (const id of ids) {
      const process = this.process(id);
      if (O.isNone(process)) continue;
      process.value.pause();
      this.#paused.add(id);
    }
  }

  /** Resumes paused nodes (SIGCONT). */
  resume(...ids: readonly NodeId[]): void {
    for (const id of ids) {
      const process = this.process(id);
      if (O.isSome(process)) process.value.resume();
      this.#paused.delete(id);
    }
  }

  async connect(id: NodeId, client: number): Promise<Option<Connection>> {
    const name = `${client} ${id}`;
    const open = this.#clients.get(name);
    if (open !== undefined && !open.isClosed) return O.some(respConnection(open));
    const connected = await RespClient.connect(this.locationOf(id).resp, this.clock);
    if (E.isRight(connected)) this.#clients.set(name, connected.right);
    return pipe(connected, O.fromEither, O.map(respConnection));
  }

  /** Waits until one of the nodes in `among` (default: all) reports that it is the leader. */
  leader(
    { timeoutMs, among = this.ids }: { readonly timeoutMs: number; readonly among?: readonly NodeId[] },
  ): Promise<Option<NodeId>> {
    // Leadership changes on the scale of the election timeout, so faster polling gains nothing.
    const everyMs = Math.max(20, this.#options.electionMs / 10);
    return poll(this.clock, { everyMs, timeoutMs }, async () => {
      const leaders = await Promise.all(among.map((id) => this.#leads(id)));
      return leaders.find(O.isSome) ?? O.none;
    });
  }

  /** Closes all connections, kills the remaining processes and stops the proxies. */
  async close(): Promise<void> {
    await Promise.all([...this.#clients.values()].map((client) => client.close()));
    await this.kill(...this.ids);
    if (O.isSome(this.network)) await this.network.value.close();
    this.#ports.release();
  }

  async #each(ids: readonly NodeId[], work: (process: NodeProcess) => Promise<unknown>): Promise<void> {
    await Promise.all(ids.map(async (id) => {
      const process = this.process(id);
      if (O.isSome(process)) await work(process.value);
    }));
  }

  /** Returns `id` if that node considers itself the leader. */
  async #leads(id: NodeId): Promise<Option<NodeId>> {
    if (O.isNone(this.process(id)) || this.#paused.has(id)) return O.none;
    const client = await RespClient.connect(this.locationOf(id).resp, this.clock);
    if (E.isLeft(client)) return O.none;
    const outcome = await client.right.ask(["ROLE"], this.#options.electionMs);
    await client.right.close();
    const role = outcome.type === "Reply" && Array.isArray(outcome.reply) ? outcome.reply[0] : undefined;
    return role === "master" ? O.some(id) : O.none;
  }

  #command(id: NodeId): readonly string[] {
    const { program = [...selfCommand(), "serve"], electionMs, heartbeatMs, flags = [] } = this.#options;
    const { peer, resp, http, data } = this.locationOf(id);
    const { network } = this;
    const listen = O.isSome(network) ? ["--listen", peer, "--advertise", network.value.addressOf(id)] : [];
    return [
      ...program,
      ...["--id", String(id), "--cluster", this.#members(), ...listen, "--data", data, "--resp", resp, "--http", http],
      ...["--election-ms", String(electionMs), "--heartbeat-ms", String(heartbeatMs)],
      ...flags.map((flag) => flag.replaceAll("{id}", `${id}`)),
    ];
  }

  /** The member list, the same for every node. */
  #members(): string {
    const { network } = this;
    return this.ids.map((id) => `${id}=${O.isSome(network) ? network.value.addressOf(id) : this.locationOf(id).peer}`)
      .join(
        ",",
      );
  }
}
