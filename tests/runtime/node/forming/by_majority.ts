// Makes premature clusters, which only releases up to 0.15.0 could found, but which must still give way.
import type { Transport } from "../../../../effects/runtime/transport/transport.ts";
import { right } from "../../../support/either.ts";

/** Lets a founder on a simulated clock skip its wait, because all other founders seem connected when it starts. */
export function foundingByMajority(transport: Transport): Transport {
  return {
    async open(local, handler) {
      const opened = await transport.open(local, handler);
      const counters = right(opened).counters.bind(right(opened));
      const openedAt = local.clock.now();
      const connected = new Map([1, 2, 3].map((id) => [id, { connected: true }]));
      right(opened).counters = () => local.clock.now() === openedAt ? connected as never : counters();
      return opened;
    },
  };
}
