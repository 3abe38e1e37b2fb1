/**
 * Picks ports in advance, because nodes need each other's addresses at startup.
 *
 * @module
 */
import type { Address } from "../../runtime/storage/storage.ts";

/** Below the ephemeral ports, so that no connection takes one while its node is down. */
const FIRST_PORT = 10_000;
const PORT_COUNT = 20_000;

/** Returns `count` free loopback addresses. Another program may take one before it is used. */
export function freeAddresses(count: number): readonly Address[] {
  // Keep the listeners open until all are found, so that no port is returned twice.
  const listeners: Deno.TcpListener[] = [];
  while (listeners.length < count) listeners.push(...tryListen(FIRST_PORT + ephemeralPort() % PORT_COUNT));
  const addresses = listeners.map(({ addr }) => `127.0.0.1:${addr.port}`);
  for (const listener of listeners) listener.close();
  return addresses;
}

/** Listens on `port`. Returns an empty array if the port is in use. */
function tryListen(port: number): readonly Deno.TcpListener[] {
  try {
    return [Deno.listen({ hostname: "127.0.0.1", port })];
  } catch (error) {
    if (error instanceof Deno.errors.AddrInUse) return [];
    throw error;
  }
}

/** An ephemeral port number, used as a source of randomness. */
function ephemeralPort(): number {
  using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  return listener.addr.port;
}
