// Reports closed connections to simulated nodes, as the TCP transport does. A killed process closes its connections, a
// machine without power closes none, and a proxy may close them late, for some peers only, or for no reason.
import * as E from "fp-ts/lib/Either.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Clock } from "../../../base/clock/clock.ts";
import type { Random } from "../../../base/random/random.ts";
import { connectionAbilities, type ConnectionWatcher } from "../../../runtime/transport/abilities.ts";
import type { Transport } from "../../../runtime/transport/transport.ts";

/** The delay of a late report reaches past the next election and the restart of the process. */
const MAX_LATE_MS = 3_000;
const MAX_PROMPT_MS = 10;

export class ConnectionReports {
  readonly #clock: Clock;
  readonly #random: Random;
  /** The watcher of each open transport, with the id of its node. */
  readonly #watchers = new Map<ConnectionWatcher, NodeId>();

  constructor(clock: Clock, random: Random) {
    this.#clock = clock;
    this.#random = random;
  }

  /** Returns a transport whose node receives reports, and is reported to the others when the transport closes. */
  wrap(transport: Transport): Transport {
    return {
      open: async (local, handler) => {
        const watcher = connectionAbilities(handler).watch();
        const opened = await transport.open(local, handler);
        if (E.isLeft(opened) || watcher === undefined) return opened;
        const close = opened.right.close.bind(opened.right);
        this.#watchers.set(watcher, local.id);
        opened.right.close = () => {
          if (this.#watchers.delete(watcher)) this.report(local.id);
          return close();
        };
        return opened;
      },
    };
  }

  /** Tells the other nodes that node `id` has closed its connections: all at once, or each at any time or never. */
  report(id: NodeId): void {
    const isPrompt = this.#random.next() < 0.5;
    for (const [watcher, watcherId] of this.#watchers) {
      if (watcherId === id || (!isPrompt && this.#random.next() < 0.5)) continue;
      const maxDelayMs = isPrompt ? MAX_PROMPT_MS : MAX_LATE_MS;
      const delayMs = maxDelayMs ** this.#random.next(); // uniform on a logarithmic scale
      this.#clock.after(delayMs, () => {
        if (!this.#watchers.has(watcher)) return;
        watcher.closed(id);
        watcher.exited(id);
      });
    }
  }
}
