// Decides which requests are served: the token, address, Host and Origin checks, and the CORS headers.
//
// Without a token, only local clients are served (`locality.ts`).
//
// Listening on loopback does not keep out a web page that is open on the same machine. The Origin check stops its
// cross-site requests. The Host check stops DNS rebinding, where the page's own host name resolves to this machine.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { isLoopback } from "../transport/address.ts";
import { type HttpProblem, problem, quote } from "./http_problem.ts";
import { hostnameOf, isFromLocalTlsProxy, localityOf } from "./locality.ts";
import { authorize, type Need, type Tokens } from "./token.ts";

/** The header with which a client accepts that a confidential response crosses the network without TLS. */
export const PLAINTEXT_HEADER = "raftfold-allow-plaintext";

export interface AccessRules extends Tokens {
  /** Whether other machines are served without a token, and get confidential responses without TLS. */
  readonly insecure: boolean;
  /** Whether the server is known to listen only on loopback, so that no other Host name can be right. */
  readonly isLoopbackOnly: boolean;
  readonly hasTls: boolean;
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
  readonly needed: Need;
  /** Whether the response must not cross the network without TLS. */
  readonly isConfidential: boolean;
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
  check(access: AccessRequest): Option<HttpProblem> {
    const { authority, needed, request } = access;
    const origin = request.headers.get("origin");
    if (origin !== null && !this.#allowsOrigin(origin, request, authority)) return O.some(forbiddenOrigin(origin));
    const denied = authorize(request, this.#rules, needed);
    if (O.isSome(denied)) return denied;
    // A rebinding page does not know the token, so with one, the Host needs no check.
    if (O.isNone(this.#rules.token())) {
      const forbidden = this.#checkClient(access) ?? this.#checkHost(authority);
      if (forbidden !== null) return O.some(forbidden);
    }
    return access.isConfidential && !this.#allowsConfidential(access) ? O.some(FORBIDDEN_PLAINTEXT) : O.none;
  }

  #checkClient({ connection, needed, request }: AccessRequest): HttpProblem | null {
    if (this.#rules.insecure || needed === "none") return null;
    const locality = localityOf(request, connection);
    if (locality === "local") return null;
    return locality === "remote" ? FORBIDDEN_CLIENT : UNKNOWN_CLIENT;
  }

  #checkHost(authority: string): HttpProblem | null {
    if (authority === this.#allowedAuthority) return null;
    const hostname = hostnameOf(authority);
    if (!this.#allowsHost(hostname)) return forbiddenHost(hostname);
    this.#allowedAuthority = authority;
    return null;
  }

  #allowsConfidential({ connection, request }: AccessRequest): boolean {
    const { hasTls, insecure } = this.#rules;
    if (insecure || request.headers.get(PLAINTEXT_HEADER) === "true") return true;
    return hasTls || localityOf(request, connection) === "local" || isFromLocalTlsProxy(request, connection);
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
    const isExposed = this.#rules.insecure && !this.#rules.isLoopbackOnly;
    return isExposed && (this.#hosts.size === 0 || IP_ADDRESS.test(hostname));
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

const UNKNOWN_CLIENT = problem(
  403,
  "Forbidden",
  "This node has no token, so it serves only local clients, but its handler was not given the client's address. " +
    "Call `handler(request, info)` with both arguments of the HTTP server, set `token`, or set `insecure`.",
);

const FORBIDDEN_PLAINTEXT = problem(
  403,
  "Forbidden",
  "Another machine may take a backup or change the cluster only over TLS. Give the HTTP port a certificate " +
    "(`tls` in `monitor`, or --client-tls-cert), send the request over loopback, or pass --insecure to the command.",
);
