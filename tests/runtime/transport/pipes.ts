// In-memory sockets. They run the TCP protocol on a simulated clock, and let a test stall a reader, break a connection
// or script the other end.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { pipe } from "fp-ts/lib/function.js";
import type { Bytes, NodeId } from "../../../core/entry.ts";
import { SimulatedClock } from "../../../effects/base/clock/simulated_clock.ts";
import type { Address } from "../../../effects/runtime/storage/storage.ts";
import { newContext } from "../../../effects/runtime/transport/tcp/transport_context.ts";
import { limitsFor } from "../../../effects/runtime/transport/abilities.ts";
import type { TransportLimits } from "../../../effects/runtime/transport/limits.ts";
import { OpenTcpTransport } from "../../../effects/runtime/transport/tcp/open_tcp_transport.ts";
import { formatAddress, type HostAndPort, parseAddress } from "../../../effects/runtime/transport/address.ts";
import type { Listener, Network, Socket } from "../../../effects/runtime/transport/tcp/socket.ts";
import type { Transport } from "../../../effects/runtime/transport/mod.ts";
import type { World } from "./world.ts";

/** One end of a pipe. */
export class Pipe implements Socket {
  readonly remote = "pipe";
  /** The dialed address. */
  address = "";
  /** The number of writes. */
  writes = 0;
  /** While true, writes block. */
  isHeld = false;
  /** The node named by the peer's certificate, or none without TLS. */
  certificate: Option<NodeId> = O.none;
  /** Carries a write or a close to the other end. */
  transit: (arrive: () => void) => void = (arrive) => arrive();
  #other: Pipe | null = null;
  readonly #chunks: Bytes[] = [];
  #isClosed = false;
  #reading: (() => void) | null = null;
  #released: (() => void)[] = [];

  static pair(): readonly [Pipe, Pipe] {
    const [a, b] = [new Pipe(), new Pipe()];
    a.#other = b;
    b.#other = a;
    return [a, b];
  }

  get closed(): boolean {
    return this.#isClosed;
  }

  /** The number of writes in both directions. */
  get totalWrites(): number {
    return this.writes + (this.#other?.writes ?? 0);
  }

  async read(): Promise<Option<Bytes>> {
    while (this.#chunks.length === 0 && !this.#isClosed) await new Promise<void>((resolve) => this.#reading = resolve);
    return O.fromNullable(this.#chunks.shift());
  }

  async write(bytes: Bytes): Promise<void> {
    this.writes++;
    while (this.isHeld && !this.#isClosed) await new Promise<void>((resolve) => this.#released.push(resolve));
    if (this.#isClosed || this.#other === null) throw new Error("the pipe is broken");
    const [other, chunk] = [this.#other, bytes.slice()];
    this.transit(() => {
      other.#chunks.push(chunk);
      other.#wake();
    });
  }

  /** Blocks the other end's writes. */
  holdOther(): void {
    if (this.#other !== null) this.#other.isHeld = true;
  }

  /** Unblocks writes. */
  release(): void {
    this.isHeld = false;
    for (const resolve of this.#released.splice(0)) resolve();
  }

  /** Closes both ends. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.release();
    this.#wake();
    this.transit(() => this.#other?.close());
  }

  certifies(id: NodeId): boolean {
    return O.isNone(this.certificate) || this.certificate.value === id;
  }

  #wake(): void {
    this.#reading?.();
    this.#reading = null;
  }
}

/** A network of pipes. */
export class PipeNetwork implements Network {
  readonly #clock: SimulatedClock;
  /** Every dial attempt and its time. */
  readonly calls: { readonly address: Address; readonly at: number }[] = [];
  /** The dialing end of each pipe, oldest first. */
  readonly pipes: Pipe[] = [];
  /** The one-way delay of new pipes. */
  latencyMs = 0;
  /** Dialing these addresses hangs. */
  readonly silent = new Set<Address>();
  /** The certificates of both ends of the next connection, or none without TLS. */
  certificates: { readonly caller: Option<NodeId>; readonly target: Option<NodeId> } = {
    caller: O.none,
    target: O.none,
  };
  readonly #listeners = new Map<Address, (socket: Socket) => void>();

  constructor(clock: SimulatedClock) {
    this.#clock = clock;
  }

  dial(address: Address, _id: NodeId, signal: AbortSignal): Promise<Socket> {
    this.calls.push({ address, at: this.#clock.now() });
    if (this.silent.has(address)) {
      return new Promise((_, reject) => signal.addEventListener("abort", () => reject(new Error("aborted"))));
    }
    const accept = this.#listeners.get(address);
    if (accept === undefined) return Promise.reject(new Error("nobody is there"));
    const [near, far] = Pipe.pair();
    near.certificate = this.certificates.target;
    far.certificate = this.certificates.caller;
    near.address = address;
    if (this.latencyMs > 0) near.transit = far.transit = (arrive) => void this.#clock.after(this.latencyMs, arrive);
    this.pipes.push(near);
    accept(far);
    return Promise.resolve(near);
  }

  listen(at: HostAndPort): Promise<Either<string, Listener>> {
    const address = formatAddress(at);
    return Promise.resolve(E.right(this.listenAt(address, () => {})));
  }

  listenAt(address: Address, accept: (socket: Socket) => void): Listener {
    this.#listeners.set(address, accept);
    return {
      address,
      start: (accept) => void this.#listeners.set(address, accept),
      close: () => Promise.resolve(void this.#listeners.delete(address)),
    };
  }

  close(): void {}
}

/** A test environment on in-memory pipes. */
export interface PipeWorld extends World {
  readonly network: PipeNetwork;
  readonly clock: SimulatedClock;
}

/** Runs the real TCP transport with simulated sockets and time. */
export function pipeWorld(limits: Partial<TransportLimits> = {}): PipeWorld {
  const clock = new SimulatedClock();
  const network = new PipeNetwork(clock);
  return {
    clock,
    network,
    transport: (id) => pipeTransport(network, limits, `node-${id}:1`),
    wait: (promise) => clock.waitFor(promise),
    async until(condition) {
      if (!await clock.runUntil(condition, 300_000)) throw new Error("What was waited for does not happen.");
    },
  };
}

function pipeTransport(network: PipeNetwork, limits: Partial<TransportLimits>, address: Address): Transport {
  return {
    open: (local, handler) => {
      const own = O.isSome(local.address) ? local.address : O.some(address);
      const context = { ...newContext(local, handler, limitsFor(handler, limits)), address: own };
      const listener = network.listenAt(address, () => {});
      const former = pipe(
        O.fromNullable(local.formerAddress),
        O.filter((at) => at !== address),
        O.chain((at) => O.fromEither(parseAddress(at))),
      );
      return Promise.resolve(E.right(new OpenTcpTransport(context, network, listener, former)));
    },
  };
}
