// Decides where an HTTP request comes from, for all of our servers.
//
// A client is local if its connection comes from loopback or a Unix socket, and no proxy says that it forwards the request
// for another machine, or shows itself without naming its client. A client that forges a proxy's headers only locks itself out.
import { isLoopback } from "../transport/address.ts";

/** `unknown` means that the HTTP server has not passed on the address of the connection. */
export type Locality = "local" | "remote" | "unknown";

/** The fields in which `Deno.serve`, `Bun.serve` and hono's Node adapter describe a connection. */
interface ConnectionInfo {
  readonly remoteAddr?: { readonly transport?: string; readonly hostname?: string };
  readonly requestIP?: (request: Request) => { readonly address: string } | null;
  readonly incoming?: { readonly socket?: { readonly remoteAddress?: string } };
}

/** `connection` is the second argument that the HTTP server has passed to its handler. */
export function localityOf(request: Request, connection: unknown): Locality {
  const peer = localityOfPeer(request, connection);
  return peer === "local" && mayBeForRemoteClient(request) ? "remote" : peer;
}

/** Whether a proxy on this machine forwards the request, and says that it has received it over TLS. */
export function isFromLocalTlsProxy(request: Request, connection: unknown): boolean {
  const protocols = [...listIn(request, "x-forwarded-proto"), ...forwardedValues(request, "proto")];
  const isEncrypted = protocols.length > 0 && protocols.every((protocol) => protocol.toLowerCase() === "https");
  return isEncrypted && localityOfPeer(request, connection) === "local";
}

/** Strips the port, IPv6 brackets and a trailing dot, and converts to lower case. */
export function hostnameOf(authority: string): string {
  const match = /^(?:\[(?<ipv6>[^\]]*)\]|(?<name>[^:]*?)\.?)(?::\d*)?$/.exec(authority);
  return (match?.groups?.ipv6 ?? match?.groups?.name ?? authority).toLowerCase();
}

function localityOfPeer(request: Request, connection: unknown): Locality {
  const { incoming, remoteAddr, requestIP }: ConnectionInfo = Object(connection);
  if (remoteAddr?.transport === "unix") return "local";
  const peer = remoteAddr?.hostname ?? requestIP?.call(connection, request)?.address ?? incoming?.socket?.remoteAddress;
  if (peer === undefined) return "unknown";
  return isLocalHost(peer) ? "local" : "remote";
}

/** Proxies add these headers, and local programs have no reason to send them. */
const PROXY_HEADERS: readonly string[] = [
  "via",
  "forwarded",
  "x-forwarded-host",
  "x-forwarded-port",
  "x-forwarded-prefix",
  "x-forwarded-proto",
  "x-forwarded-scheme",
  "x-forwarded-server",
  "x-forwarded-ssl",
  "x-envoy-expected-rq-timeout-ms",
  "x-envoy-external-address",
  "cf-connecting-ip",
  "true-client-ip",
  "x-client-ip",
];

function mayBeForRemoteClient(request: Request): boolean {
  const clients = forwardedClients(request);
  return clients.length > 0 ? !clients.every(isLocalHost) : PROXY_HEADERS.some((name) => request.headers.has(name));
}

/** The hosts for which proxies have forwarded the request. */
function forwardedClients(request: Request): string[] {
  const listed = [...listIn(request, "x-forwarded-for"), ...listIn(request, "x-real-ip")];
  return [...listed, ...forwardedValues(request, "for")].map(hostnameOf);
}

function listIn({ headers }: Request, header: string): string[] {
  return headers.get(header)?.split(",").map((item) => item.trim()) ?? [];
}

/** The values of one parameter of the header `Forwarded` (RFC 7239). */
function forwardedValues(request: Request, parameter: "for" | "proto"): string[] {
  const prefix = `${parameter}=`;
  return listIn(request, "forwarded")
    .flatMap((element) => element.split(";").map((pair) => pair.trim()))
    .filter((pair) => pair.toLowerCase().startsWith(prefix))
    .map((pair) => pair.slice(prefix.length).replaceAll('"', ""));
}

function isLocalHost(host: string): boolean {
  return isLoopback(host.replace(/^::ffff:/, ""));
}
