// Simulated connections whose two ends can be reset separately, as a proxy between two nodes can.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Clock } from "../../../../effects/base/clock/clock.ts";
import type { Listener, Network, Socket } from "../../../../effects/runtime/transport/tcp/socket.ts";
import type { Transport } from "../../../../effects/runtime/transport/transport.ts";
import { Pipe } from "../../../runtime/transport/pipes.ts";
import type { Build } from "./build.ts";

/** One connection, and each node's end of it. */
interface Wire {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly ends: ReadonlyMap<NodeId, Pipe>;
}

export function addressOf(id: NodeId): string {
  return `node-${id}:1`;
}

export class Wires {
  readonly #wires = new Set<Wire>();
  readonly #listeners = new Map<NodeId, (socket: Socket) => void>();
  /** Until when dials fail, and with which code, by dialer and target. */
  readonly #blocks = new Map<string, { readonly until: number; readonly code: string }>();

  /** `latencyMs` draws the one-way delay of a new connection. */
  constructor(readonly clock: Clock, readonly latencyMs: () => number) {}

  /** The TCP transport of `build` for node `id`. */
  transport(id: NodeId, { DEFAULT_LIMITS, newContext, OpenTcpTransport }: Build): Transport {
    const listener: Listener = {
      address: addressOf(id),
      start: (accept) => void this.#listeners.set(id, accept),
      close: () => Promise.resolve(void this.#listeners.delete(id)),
    };
    const network: Network = {
      dial: (address) => this.#dial(id, Number(/\d+/.exec(address))),
      listen: () => Promise.resolve(E.right(listener)),
      close: () => {},
    };
    return {
      open: (local, handler) => {
        const context = { ...newContext(local, handler, DEFAULT_LIMITS), address: O.some(listener.address) };
        return Promise.resolve(E.right(new OpenTcpTransport(context, network, listener, O.none)));
      },
    };
  }

  /**
   * Breaks the connection that `from` has dialed to `to`, and fails new ones with `code` for `ms`. The nodes in `seenBy` see it
   * close now, and the others after that time. What is in flight to those still arrives.
   */
  reset(from: NodeId, to: NodeId, seenBy: readonly NodeId[], ms: number, code = "ECONNREFUSED"): void {
    this.#blocks.set(`${from} ${to}`, { until: this.clock.now() + ms, code });
    for (const wire of this.#wires) {
      if (wire.from !== from || wire.to !== to) continue;
      this.#wires.delete(wire);
      for (const [id, end] of wire.ends) {
        end.transit = () => {};
        if (seenBy.includes(id)) end.close();
        else this.clock.after(ms, () => end.close());
      }
    }
  }

  /** Whether each of the nodes has an open connection to each other one. */
  isComplete(ids: readonly NodeId[]): boolean {
    const open = [...this.#wires].filter(({ ends }) => [...ends.values()].every(({ closed }) => !closed));
    return ids.every((a) => ids.every((b) => a === b || open.some(({ from, to }) => from === a && to === b)));
  }

  #dial(from: NodeId, to: NodeId): Promise<Socket> {
    const accept = this.#listeners.get(to);
    const block = this.#blocks.get(`${from} ${to}`);
    const fail = (code: string): Promise<never> => Promise.reject(Object.assign(new Error(code), { code }));
    if (block !== undefined && this.clock.now() < block.until) return fail(block.code);
    if (accept === undefined) return fail("ECONNREFUSED");
    const [near, far] = Pipe.pair();
    const latencyMs = this.latencyMs();
    near.transit = far.transit = (arrive) => void this.clock.after(latencyMs, arrive);
    this.#wires.add({ from, to, ends: new Map([[from, near], [to, far]]) });
    accept(far);
    return Promise.resolve(near);
  }
}
