// Sends requests straight to a node, although the environment names a proxy.
//
// In Deno and Bun, `fetch` obeys `HTTP_PROXY` even for loopback. The proxy would read the token and the data, and could not
// reach the node. Node's `fetch` and a browser's need no help. Browsers load this module.
import { mayReadVariable } from "../../base/platform/permissions.ts";
import { isLoopback, isWildcard } from "../transport/address.ts";

const PROXY_VARIABLES = ["HTTP_PROXY", "http_proxy", "ALL_PROXY", "all_proxy"];

/** An IPv4 loopback address within IPv6, as `URL` writes it. */
const MAPPED_LOOPBACK = /^::ffff:7f[\da-f]{2}:[\da-f]+$/;

/** Whether a request to `url` would show its contents to a proxy, although it must stay on this machine. */
export function isPlainLoopback(url: string): boolean {
  const { hostname, protocol } = new URL(url);
  const host = hostname.replace(/^\[|\]$/g, "");
  // A server on all interfaces reports a wildcard as its address, and a connection to that stays on this machine too.
  return protocol === "http:" && (isLoopback(host) || isWildcard(host) || MAPPED_LOOPBACK.test(host));
}

/** Whether others on the network could read a request to `url`. */
export function isExposed(url: string): boolean {
  return new URL(url).protocol === "http:" && !isPlainLoopback(url);
}

/** Fetches `http:` URLs without a proxy, and keeps its connections open until `close`. */
export class DirectFetcher {
  /** By host and port. Deno bypasses the proxy only through a client that is bound to one address. */
  readonly #clients = new Map<string, { close(): void }>();
  /** Such a client makes each request slower, so it is used only where it matters. */
  readonly #needsClient = "Deno" in globalThis && PROXY_VARIABLES.some(mayBeSetInDeno);

  fetch(url: string, init: RequestInit): Promise<Response> {
    const direct = this.#needsClient ? { client: this.#clientFor(new URL(url)) } : { proxy: false };
    return fetch(url, { ...init, ...direct } as RequestInit);
  }

  /** Responses that have begun can still be read. */
  close(): void {
    for (const client of this.#clients.values()) client.close();
    this.#clients.clear();
  }

  #clientFor({ host, hostname, port }: URL): { close(): void } {
    let client = this.#clients.get(host);
    if (client === undefined) {
      const proxy = { transport: "tcp", hostname, port: Number(port || 80) } as const;
      client = Deno.createHttpClient({ proxy });
      this.#clients.set(host, client);
    }
    return client;
  }
}

/** Fetches one `http:` URL without a proxy. */
export async function fetchDirectly(url: string, init: RequestInit): Promise<Response> {
  const fetcher = new DirectFetcher();
  try {
    return await fetcher.fetch(url, init);
  } finally {
    fetcher.close();
  }
}

/** Deno obeys the variable even if the program may not read it. */
function mayBeSetInDeno(variable: string): boolean {
  return !mayReadVariable(variable) || Deno.env.get(variable) !== undefined;
}
