// Resolves host names and connects to one of their addresses. Resolving is a separate step, because a slow name server
// must not use up the handshake timeout, and because discovery needs every address of a name.
import * as E from "fp-ts/lib/Either.js";
import { lookup } from "node:dns/promises";
import type { NodeId } from "../../../../core/entry.ts";
import { type Clock, wait } from "../../../base/clock/clock.ts";
import type { Logger } from "../../../base/logging/logger.ts";
import type { Address } from "../../storage/storage.ts";
import { formatAddress, isHostName, parseAddress } from "../address.ts";
import { HandshakeFailure, type Network, type Socket } from "./socket.ts";

/** Returns the IP addresses of a host name. */
export type Lookup = (hostname: string) => Promise<readonly string[]>;

/** A lookup that takes longer is answered from the previous result, if there is one. */
const SLOW_LOOKUP_MS = 500;

/** The head start of each address over the next one (RFC 8305). */
const ATTEMPT_DELAY_MS = 250;

/** Resolves names with at most one lookup in flight per name, since each blocks a thread and cannot be cancelled. */
export function resolver(clock: Clock, find: Lookup = systemLookup, log?: Logger): NonNullable<Network["resolve"]> {
  const pending = new Map<string, Promise<readonly string[]>>();
  const previous = new Map<string, readonly string[]>();

  async function refresh(hostname: string): Promise<readonly string[]> {
    try {
      const found = [...new Set(await find(hostname))];
      previous.set(hostname, found);
      return found;
    } catch (error) {
      // An outage of the name servers is no news about the name.
      const known = Object(error).code === "EAI_AGAIN" ? previous.get(hostname) : undefined;
      if (known !== undefined) {
        log?.log("warn", "DNS does not answer; keeping the previous addresses. A new process has none.", { hostname });
        return known;
      }
      previous.delete(hostname);
      throw error;
    }
  }

  return async (address, signal) => {
    const parsed = parseAddress(address);
    if (E.isLeft(parsed) || !isHostName(address)) return [address];
    const { hostname, port } = parsed.right;
    const fresh = pending.get(hostname) ?? refresh(hostname).finally(() => pending.delete(hostname));
    pending.set(hostname, fresh);
    const found = await freshOrKnown(fresh, previous.get(hostname), clock, signal);
    return found.map((hostname) => formatAddress({ hostname, port }));
  };
}

/** Waits for the lookup `fresh`, but answers with `known` if it is slow. Rejects on abort. */
function freshOrKnown(
  fresh: Promise<readonly string[]>,
  known: readonly string[] | undefined,
  clock: Clock,
  signal: AbortSignal,
): Promise<readonly string[]> {
  let stopWaiting = (): void => {};
  const fallback = new Promise<readonly string[]>((resolve, reject) => {
    const abort = (): void => reject(new Error("the name lookup was aborted"));
    const cancel = known && clock.after(SLOW_LOOKUP_MS, () => resolve(known));
    stopWaiting = () => {
      cancel?.();
      signal.removeEventListener("abort", abort);
    };
    if (signal.aborted) abort();
    else signal.addEventListener("abort", abort);
  });
  return Promise.race([fresh, fallback]).finally(stopWaiting);
}

async function systemLookup(hostname: string): Promise<readonly string[]> {
  // `--allow-net=NAME` does not cover the name's addresses, so such a process must connect by name.
  if ("Deno" in globalThis && Deno.permissions.querySync({ name: "net" }).state !== "granted") return [hostname];
  return (await lookup(hostname, { all: true })).map(({ address }) => address);
}

/** Connects to node `id` at the first of `addresses` that accepts. A dead address only delays the next one briefly. */
export function dialFirst(
  network: Pick<Network, "dial">,
  { addresses, id }: { readonly addresses: readonly Address[]; readonly id: NodeId },
  clock: Clock,
  signal: AbortSignal,
): Promise<Socket> {
  return addresses.length === 1 ? network.dial(addresses[0], id, signal) : race();

  async function race(): Promise<Socket> {
    const attempts: AbortController[] = [];
    const errors: unknown[] = [];
    const pending: Promise<void>[] = [];
    const abortAll = (): void => attempts.forEach((attempt) => attempt.abort());
    let winner: Socket | undefined;
    signal.addEventListener("abort", abortAll);
    for (const address of addresses) {
      if (winner !== undefined || signal.aborted) break;
      const attempt = new AbortController();
      attempts.push(attempt);
      pending.push(
        network.dial(address, id, attempt.signal).then((socket) => {
          if (winner !== undefined) return socket.close();
          winner = socket;
          abortAll();
        }, (error) => {
          errors.push(error);
          attempt.abort();
        }),
      );
      await wait(ATTEMPT_DELAY_MS, clock, attempt.signal);
    }
    await Promise.all(pending);
    signal.removeEventListener("abort", abortAll);
    if (winner !== undefined) return winner;
    throw errors.find((error) => error instanceof HandshakeFailure) ?? new AggregateError(errors);
  }
}
