// Picks ports in advance, because nodes need each other's addresses at startup.
//
// A port is unbound until its node starts, and again while the node is down. To keep concurrent test runs from picking
// it meanwhile, its owner listens on a second port that serves as its lock.
import { type Random, systemRandom } from "../../../effects/base/random/random.ts";
import type { Address } from "../../../effects/runtime/storage/storage.ts";

/** The ports, followed by their locks, lie below the ephemeral ports, so that no connection takes one. */
const FIRST_PORT = 10_000;
const PORT_COUNT = 11_000;

/** The one port in that range to which `fetch` and browsers refuse to connect. */
const BLOCKED_PORT = 10_080;

/** Loopback addresses that this module gives to nobody else, in any process, until they are released. */
export interface Reservation {
  readonly addresses: readonly Address[];
  release(): void;
}

/** Reserves `count` free loopback addresses. An unrelated program may still take one. */
export function reserveAddresses(count: number, random: Pick<Random, "next"> = systemRandom): Reservation {
  const locks: Deno.TcpListener[] = [];
  while (locks.length < count) {
    const port = FIRST_PORT + Math.floor(random.next() * PORT_COUNT);
    if (port === BLOCKED_PORT) continue;
    // Lock first, because probing a reserved port could keep its node from starting.
    const lock = tryListen(port + PORT_COUNT);
    if (lock === null) continue;
    using probe = tryListen(port);
    if (probe === null) lock.close();
    else locks.push(lock);
  }
  return {
    addresses: locks.map(({ addr }) => `127.0.0.1:${addr.port - PORT_COUNT}`),
    release: () => locks.splice(0).forEach((lock) => lock.close()),
  };
}

/** Listens on `port`. Returns null if the port is in use. */
function tryListen(port: number): Deno.TcpListener | null {
  try {
    return Deno.listen({ hostname: "127.0.0.1", port });
  } catch (error) {
    if (error instanceof Deno.errors.AddrInUse) return null;
    throw error;
  }
}
