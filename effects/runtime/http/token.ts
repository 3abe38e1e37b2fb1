// Verifies bearer tokens (RFC 6750).
import { timingSafeEqual } from "node:crypto";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { toHeaderValue } from "./bearer.ts";
import { type HttpProblem, problem } from "./http_problem.ts";

const ENCODER = new TextEncoder();

/**
 * Compares two secrets in constant time. An empty secret never matches, so an accidentally empty token file grants no
 * access.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { isSameSecret } from "./token.ts";
 *
 * assertEquals([isSameSecret("abc", "abc"), isSameSecret("abd", "abc"), isSameSecret("", "")], [true, false, false]);
 * ```
 */
export function isSameSecret(given: string, secret: string): boolean {
  const a = ENCODER.encode(given);
  const b = ENCODER.encode(secret);
  // Timing reveals only the secret's length.
  return a.length === b.length ? timingSafeEqual(a, b) && b.length > 0 : false;
}

/**
 * Whether an `Authorization` header carries the token, which may contain spaces. Non-ASCII characters are accepted in
 * UTF-8 or Latin-1, because clients differ.
 */
export function isAuthorized(header: string | null, token: string): boolean {
  const match = header === null ? null : /^bearer +(.*?) *$/i.exec(header);
  return match !== null && (isSameSecret(match[1], token) || isSameSecret(match[1], toHeaderValue(token)));
}

/** What a client may do. Each level includes the ones before it. */
const RIGHTS = ["none", "read", "write", "admin"] as const;

export type Rights = typeof RIGHTS[number];

/** Getters for the current tokens, which can be rotated. */
export interface Tokens {
  /** Grants all rights, or all but administration if there is an admin token. Without it, every client has them. */
  readonly token: () => Option<string>;
  readonly readToken?: () => Option<string>;
  readonly adminToken?: () => Option<string>;
}

/** The rights of a client. `presents` says whether it has sent a given token. */
export function rightsOf({ adminToken, readToken, token }: Tokens, presents: (token: string) => boolean): Rights {
  const [main, admin] = [token(), adminToken?.() ?? O.none];
  const isPresented = O.exists(presents);
  if (isPresented(admin)) return "admin";
  const ordinary = O.isSome(admin) ? "write" : "admin";
  if (isPresented(main)) return ordinary;
  return isPresented(readToken?.() ?? O.none) ? "read" : O.isNone(main) ? ordinary : "none";
}

export function allows(rights: Rights, needed: Rights): boolean {
  return RIGHTS.indexOf(rights) >= RIGHTS.indexOf(needed);
}

/** Returns a 401 error if the request lacks a token, and a 403 error if its token lacks the rights. */
export function authorize(request: Request, tokens: Tokens, needed: Rights): Option<HttpProblem> {
  if (needed === "none") return O.none;
  const rights = rightsOf(tokens, (token) => isAuthorized(request.headers.get("authorization"), token));
  if (allows(rights, needed)) return O.none;
  return O.some(rights === "none" ? UNAUTHORIZED : problem(403, "Forbidden", `This request ${lackOf(needed)}.`));
}

/** Completes a sentence about a request that its token does not allow. */
export function lackOf(needed: Rights): string {
  return needed === "admin" ? "needs the admin token" : "is not allowed with the read-only token";
}

const UNAUTHORIZED = problem(401, "Unauthorized", "Missing or wrong token. Send `Authorization: Bearer TOKEN`.", {
  headers: { "www-authenticate": 'Bearer realm="raftfold"' },
});
