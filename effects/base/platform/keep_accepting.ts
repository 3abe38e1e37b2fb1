// In Deno 2.9, a `node:net` server whose `accept` fails, as it does without a free file descriptor, never polls its
// port again. It emits no event, and the kernel still completes connections, so nothing reveals the failure.
//
// Repeating `listen` on the bound socket resumes the polling, and has no effect on a healthy server. Closing the server
// and listening again would use only documented calls, but each time it would reset the queued connections and could
// lose the port.
import type { Server } from "node:net";
import { clearInterval, setInterval } from "node:timers"; // fake timers in a program's tests replace the global ones
import type { Cancel } from "../clock/clock.ts";

const INTERVAL_MS = 1_000;

/** The default of `node:net`. */
const BACKLOG = 511;

/** Makes `server` recover from a failed `accept`. Cancel this when you close the server. */
export function keepAccepting(server: Server & { readonly _handle?: { listen?(backlog: number): unknown } }): Cancel {
  if (!("Deno" in globalThis)) return () => {};
  const timer = setInterval(() => server._handle?.listen?.(BACKLOG), INTERVAL_MS).unref();
  return () => clearInterval(timer);
}
