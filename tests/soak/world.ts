// What a scenario works with: members on real files and sockets, and the ports of faulty peers and clients.
import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import {
  fileStorage,
  type LogFields,
  type Logger,
  replicate,
  type ReplicatedStore,
  type ReplicateOptions,
  type StoreJob,
  tcpTransport,
  type TlsFiles,
} from "../../mod.ts";
import { waitFor } from "../support/wait.ts";
import { MARKED_LIMITS, SoakClock } from "./soak_clock.ts";

/** What the parent process prepares for one run. */
export interface Setup {
  readonly scenario: string;
  /** The number of repetitions in a round. */
  readonly repetitions: number;
  readonly directory: string;
  /** Free loopback addresses. */
  readonly addresses: readonly string[];
  /** A port that never accepts, so that connecting hangs once its short queue is full. */
  readonly blackHole: string;
  /** The cluster's certificate, and one from another CA. */
  readonly tls?: { readonly own: TlsFiles; readonly foreign: TlsFiles };
}

export interface Scenario {
  /** The number of repetitions in a round of the short form. */
  readonly repetitions: number;
  /** The same for the long form. Default: 20 times as many. */
  readonly longRepetitions?: number;
  /** Whether the fault has little to do with the transport. The short form then runs it only with TLS. */
  readonly isAboveTransport?: boolean;
  /** Sets the scene, and returns a function that causes the fault once. That function throws if it had no effect. */
  start(world: World): Promise<() => Promise<void>>;
}

export type Counter = ReplicatedStore<number, number>;

export type CounterOptions = Partial<ReplicateOptions<number>>;

export class World implements Logger {
  readonly clock = new SoakClock();
  /** Never aborts, like the shutdown signal that a program passes to every request. */
  readonly signal = new AbortController().signal;
  /** The latest fields of each log message. */
  readonly #log = new Map<string, string>();

  constructor(readonly setup: Setup) {}

  get logText(): string {
    return [...this.#log].map((line) => line.join(" ")).join("\n");
  }

  log(_level: string, message: string, fields?: LogFields): void {
    this.#log.set(`${message.replace(/\d+/g, "N")} ${fields?.address ?? ""}`, JSON.stringify(fields));
  }

  /** The options of a node. Its log is compacted so early that disk use levels off during the warm-up. */
  options(id: number, listen: string, tls: TlsFiles | undefined = this.setup.tls?.own) {
    return {
      id,
      storage: fileStorage(`${this.setup.directory}/${id}`, { segmentBytes: 2_048 }),
      transport: tcpTransport({ listen, tls, limits: MARKED_LIMITS }),
      compaction: { entries: 16 },
      requestTimeoutMs: 90_000,
      clock: this.clock,
      logger: this,
    };
  }

  member(
    id: number,
    cluster: readonly string[],
    options: CounterOptions = {},
    job?: StoreJob<number, number>,
  ): Promise<Counter> {
    const all = { ...this.options(id, cluster[id - 1]), cluster, ...options };
    return replicate(all, (sum: number, add: number) => sum + add, 0, job);
  }

  /** Starts all members, and waits until each has committed a write. */
  async members(cluster: readonly string[], options: CounterOptions = {}): Promise<readonly Counter[]> {
    const members = await Promise.all(cluster.map((_, i) => this.member(i + 1, cluster, options)));
    for (const member of members) await member.dispatch(1);
    return members;
  }

  /** Lets time pass quickly until `condition` holds. Heartbeats still have time to arrive. */
  async fastForward(what: string, condition: () => boolean): Promise<void> {
    await waitFor(what, async () => {
      for (let steps = 0; steps < 20 && !condition(); steps++) {
        this.clock.skip(350);
        await new Promise<void>((resolve) => this.clock.soon(resolve));
      }
      return condition();
    });
  }

  /** Connects to a port of a node, with TLS if the cluster uses it. */
  async client(address: string): Promise<Socket> {
    const socket = await tcpClient(address);
    if (this.setup.tls === undefined) return socket;
    const secure = connectTls({ ...this.setup.tls.own, socket, servername: "member.raftfold" }).on("error", ignore);
    await once(secure, "secureConnect");
    return secure;
  }
}

export function dial(address: string): Socket {
  return connect(portOf(address), "127.0.0.1").setNoDelay().on("error", ignore);
}

export async function tcpClient(address: string): Promise<Socket> {
  const socket = dial(address);
  await once(socket, "connect");
  return socket;
}

export async function tcpServer(address: string, serve: (socket: Socket) => void): Promise<void> {
  const server = createServer((socket) => serve(socket.setNoDelay().on("error", ignore)));
  await once(server.listen(portOf(address), "127.0.0.1"), "listening");
}

/** Sends `request`, and returns the first bytes of the reply. */
export async function exchange(socket: Socket, request: string): Promise<string> {
  socket.write(request);
  return String((await once(socket, "data"))[0]);
}

function portOf(address: string): number {
  return Number(address.split(":")[1]);
}

function ignore(): void {}
