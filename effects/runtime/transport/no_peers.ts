// The transport of a cluster that never has a second member. It opens no port.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { connectionAbilities } from "./abilities.ts";
import type { Transport } from "./transport.ts";

/** Nothing listens here. It is stored as the member's address. */
export const NO_ADDRESS = "localhost:0";

export const noPeers: Transport = {
  open(_local, handler) {
    connectionAbilities(handler).watch(); // so that the node campaigns without waiting for its election timeout
    return Promise.resolve(E.right({
      address: NO_ADDRESS,
      setPeers: () => {},
      send: () => {},
      flush: () => {},
      request: () => Promise.resolve(O.none),
      sendSnapshot: () => Promise.resolve(false),
      counters: () => new Map(),
      violations: () => 0,
      close: () => Promise.resolve(),
    }));
  },
};
