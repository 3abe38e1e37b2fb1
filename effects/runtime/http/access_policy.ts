// Decides which requests are served: the token, Host and Origin checks, and the CORS headers.
//
// Listening on loopback does not keep out a web page that is open on the same machine. The Origin check stops its
// cross-site requests. The Host check stops DNS rebinding, where the page's own host name resolves to this machine.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { isLoopback } from "../transport/address.ts";
import { type HttpProblem, problem, quote } from "./http_problem.ts";
import { authorize, type Rights, type Tokens } from "./token.ts";

export interface AccessRules extends Tokens {
  /** Whether other machines are served without a token. */
  readonly insecure: boolean;
  /** Whether a request counts as remote if a proxy's header says so. Default: false. */
  readonly readsProxyHeaders?: boolean;
  /** Host names that are served without a token, in addition to loopback names. */
  readonly hosts: readonly string[];
  readonly origins: readonly string[];
}

export interface AccessRequest {
  readonly request: Request;
  /** The host and port that the client addressed. */
  readonly authority: string;
  /** The second argument that the HTTP server passed to its handler. */
  readonly connection: unknown;
  readonly needed: Rights;
}

export class AccessPolicy {
  readonly #rules: AccessRules;
  readonly #hosts: ReadonlySet<string>;
  /** Nearly all requests name the same host, so its check is not repeated. */
  #allowedAuthority: string | undefined;

  constructor(rules: AccessRules) {
    this.#rules = rules;
    this.#hosts = new Set(rules.hosts.map(hostnameOf));
  }

  /** Returns the error to respond with, or none if the request is allowed. */
  check({ request, authority, connection, needed }: AccessRequest): Option<HttpProblem> {
    const origin = request.headers.get("origin");
    if (origin !== null && !this.#allowsOrigin(origin, request, authority)) return O.some(forbiddenOrigin(origin));
    const denied = authorize(request, this.#rules, needed);
    // A rebinding page does not know the token, so the Host needs no check.
    if (O.isSome(denied) || O.isSome(this.#rules.token())) return denied;
    const { insecure, readsProxyHeaders } = this.#rules;
    if (!insecure && (isRemote(request, connection) || (readsProxyHeaders && isForwardedFromRemote(request)))) {
      return O.some(FORBIDDEN_CLIENT);
    }
    if (authority === this.#allowedAuthority) return O.none;
    const hostname = hostnameOf(authority);
    if (!this.#allowsHost(hostname)) return O.some(forbiddenHost(hostname));
    this.#allowedAuthority = authority;
    return O.none;
  }

  /** Adds the headers that let a page of an allowed origin read the response. */
  addCorsHeaders(request: Request, authority: string, response: Response): void {
    const origin = request.headers.get("origin");
    if (origin === null) return;
    const { headers } = response;
    headers.set("vary", "origin");
    if (!this.#allowsOrigin(origin, request, authority)) return;
    headers.set("access-control-allow-origin", origin);
    for (const [name, value] of isPreflight(request) ? PREFLIGHT_HEADERS : RESPONSE_HEADERS) headers.set(name, value);
  }

  #allowsOrigin(origin: string, { headers }: Request, authority: string): boolean {
    const { origins } = this.#rules;
    if (origins.includes(origin) || origins.includes("*")) return true;
    // Pages cannot forge Sec-Fetch-Site, and it stays correct behind a proxy that rewrites Host.
    return origin.replace(/^https?:\/\//, "") === authority || headers.get("sec-fetch-site") === "same-origin";
  }

  #allowsHost(hostname: string): boolean {
    if (isLoopback(hostname) || hostname.endsWith(".localhost")) return true;
    if (this.#hosts.has(hostname) || this.#hosts.has("*")) return true;
    // An exposed node cannot know its DNS names unless they are listed. IP addresses cannot be rebound.
    return this.#rules.insecure && (this.#hosts.size === 0 || IP_ADDRESS.test(hostname));
  }
}

/** Whether this is a CORS preflight, which browsers send without the token. */
export function isPreflight(request: Request): boolean {
  return request.method === "OPTIONS" && request.headers.has("origin");
}

const IP_ADDRESS = /^(\d{1,3}(\.\d{1,3}){3}|[\da-f]*:[\da-f:.]+)$/;

const PREFLIGHT_HEADERS = [
  ["access-control-allow-methods", "DELETE, GET, HEAD, POST, PUT"],
  [
    "access-control-allow-headers",
    "authorization, content-type, idempotency-key, if-match, if-none-match, last-event-id, traceparent",
  ],
  ["access-control-max-age", "600"],
] as const;

const RESPONSE_HEADERS = [["access-control-expose-headers", "*"]] as const;

/** Strips the port, IPv6 brackets and a trailing dot, and converts to lower case. */
function hostnameOf(authority: string): string {
  const match = /^(?:\[([^\]]*)\]|([^:]*?)\.?)(?::\d*)?$/.exec(authority);
  return (match?.[1] ?? match?.[2] ?? authority).toLowerCase();
}

/** Where `Deno.serve`, `Bun.serve` and hono's Node adapter put the client's address. */
interface ConnectionInfo {
  readonly remoteAddr?: { readonly hostname?: string };
  readonly requestIP?: (request: Request) => { readonly address: string } | null;
  readonly incoming?: { readonly socket?: { readonly remoteAddress?: string } };
}

function isRemote(request: Request, connection: unknown): boolean {
  const { incoming, remoteAddr, requestIP }: ConnectionInfo = Object(connection);
  const peer = remoteAddr?.hostname ?? requestIP?.call(connection, request)?.address ?? incoming?.socket?.remoteAddress;
  return peer !== undefined && !isLocal(peer);
}

/** A local proxy makes every client look local. A client that forges these headers only locks itself out. */
function isForwardedFromRemote({ headers }: Request): boolean {
  const listed = ["x-forwarded-for", "x-real-ip"].flatMap((name) => headers.get(name)?.split(",") ?? []);
  const forwarded = Array.from(
    (headers.get("forwarded") ?? "").matchAll(/\bfor="?([^";,]+)/gi),
    ([, client]) => client,
  );
  return [...listed, ...forwarded].some((client) => !isLocal(hostnameOf(client.trim())));
}

function isLocal(address: string): boolean {
  return isLoopback(address.replace(/^::ffff:/, ""));
}

function forbiddenOrigin(origin: string): HttpProblem {
  const advice = "Allow it with --cors (`origins` in the library).";
  return problem(403, "Forbidden", `Origin ${quote(origin)} is not allowed. ${advice}`);
}

function forbiddenHost(hostname: string): HttpProblem {
  const advice = "Configure a token, or allow the name with --allow-host (`hosts` in the library).";
  return problem(403, "Forbidden", `Host ${quote(hostname)} is not allowed. ${advice}`);
}

const FORBIDDEN_CLIENT = problem(
  403,
  "Forbidden",
  "This node has no token, so it serves only local clients. Set `token` on the node and its clients, or set `insecure`.",
);
