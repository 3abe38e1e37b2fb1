/**
 * Verifies bearer tokens (RFC 6750).
 *
 * @module
 */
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

/** Returns a 401 error if a token is required and the request lacks it. */
export function authorize(request: Request, token: Option<string>): Option<HttpProblem> {
  if (O.isNone(token) || isAuthorized(request.headers.get("authorization"), token.value)) return O.none;
  return O.some(UNAUTHORIZED);
}

const UNAUTHORIZED = problem(401, "Unauthorized", "Missing or wrong token. Send `Authorization: Bearer TOKEN`.", {
  headers: { "www-authenticate": 'Bearer realm="raftfold"' },
});
