// The real TCP transport on simulated sockets, so that its silence limit and its reports apply. As in an operating
// system, a blocked process keeps its connections, a killed one closes them, and a machine without power does neither.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Clock } from "../../../../effects/base/clock/clock.ts";
import type { Address } from "../../../../effects/runtime/storage/storage.ts";
import { limitsFor } from "../../../../effects/runtime/transport/abilities.ts";
import { OpenTcpTransport } from "../../../../effects/runtime/transport/tcp/open_tcp_transport.ts";
import type { Listener, Network, Socket } from "../../../../effects/runtime/transport/tcp/socket.ts";
import { newContext } from "../../../../effects/runtime/transport/tcp/transport_context.ts";
import type { Transport } from "../../../../effects/runtime/transport/transport.ts";
import type { World } from "../../../../effects/testing/sim/deployment/world.ts";
import { Pipe } from "../../../runtime/transport/pipes.ts";

interface Port {
  /** The clock of the process, whose callbacks wait while it is blocked. */
  readonly clock: Clock;
  readonly ends: Pipe[];
  /** Added to the latency of its connections. */
  delayMs: number;
  /** Connections that were opened before this time deliver nothing. */
  severedAt: number;
  accept?: (socket: Socket) => void;
}

export class Sockets {
  /** Added to the latency of every connection. */
  delayMs = 0;
  readonly #ports = new Map<Address, Port>();

  /** With `readsLast`, a process runs its overdue timers before it reads, as an event loop usually does. */
  constructor(readonly world: World, readonly readsLast: boolean) {}

  transport(address: Address): Transport {
    return {
      open: (local, handler) => {
        const port: Port = { clock: local.clock, ends: [], delayMs: 0, severedAt: -Infinity };
        this.#ports.set(address, port);
        const listener: Listener = {
          address,
          start: (accept) => void (port.accept = accept),
          close: () => Promise.resolve(port.accept = undefined),
        };
        const network: Network = {
          dial: (to) => this.#dial(port, this.#ports.get(to)),
          listen: () => Promise.resolve(E.right(listener)),
          close: () => {},
        };
        const context = { ...newContext(local, handler, limitsFor(handler)), address: O.some(address) };
        return Promise.resolve(E.right(new OpenTcpTransport(context, network, listener, O.none)));
      },
    };
  }

  /** Ends the connections of a process. If it `isSilent`, the other ends never learn of that. */
  drop(address: Address, isSilent: boolean): void {
    for (const end of this.#ports.get(address)?.ends ?? []) {
      if (isSilent) end.transit = () => {};
      end.close();
    }
    this.#ports.delete(address);
  }

  /** Loses all data on a process's connections, and on those of the next `ms`, as a firewall that forgets them does. */
  sever(address: Address, ms = 0): void {
    this.#ports.get(address)!.severedAt = this.world.clock.now() + ms;
  }

  slowDown(address: Address, delayMs: number): void {
    this.#ports.get(address)!.delayMs = delayMs;
  }

  #dial(from: Port, to: Port | undefined): Promise<Socket> {
    if (to?.accept === undefined) {
      return Promise.reject(Object.assign(new Error("connection refused"), { code: "ECONNREFUSED" }));
    }
    const [near, far] = Pipe.pair();
    const latencyMs = 0.2 + 2 * this.world.random.next();
    const openedAt = this.world.clock.now();
    const transitTo = ({ clock }: Port) => (arrive: () => void): void => {
      if (openedAt <= Math.max(from.severedAt, to.severedAt)) return;
      this.world.clock.after(
        latencyMs + this.delayMs + from.delayMs + to.delayMs,
        () => clock.soon(this.readsLast ? () => clock.soon(arrive) : arrive),
      );
    };
    [near.transit, far.transit] = [transitTo(to), transitTo(from)];
    from.ends.push(near);
    to.ends.push(far);
    to.clock.soon(() => to.accept === undefined ? far.close() : to.accept(far));
    return Promise.resolve(near);
  }
}
