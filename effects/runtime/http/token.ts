// Bearer tokens (RFC 6750): checks a request's token, derives the client's rights from it, and loads tokens from a
// string, an environment variable or a file. A file is reloaded when it changes, so that tokens can be rotated.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
import { timingSafeEqual } from "node:crypto";
import { statSync } from "node:fs";
import process from "node:process";
import type { Clock } from "../../base/clock/clock.ts";
import type { TokenSource } from "../node/contract/monitor_options.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import { describeFileError } from "../../base/input/file_error.ts";
import { readText } from "../../base/input/text_file.ts";
import type { Logger } from "../../base/logging/logger.ts";
import type { Problem } from "../../base/problem.ts";
import { toHeaderValue } from "./bearer.ts";
import { type HttpProblem, problem } from "./http_problem.ts";
import { statusToken } from "./status_token.ts";

/** How often the file is checked for changes. */
const POLL_MS = 1_000;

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
  const main = token();
  const admin = adminToken?.() ?? O.none;
  const isPresented = O.exists(presents);
  if (isPresented(admin)) return "admin";
  const mainRights = O.isSome(admin) ? "write" : "admin";
  if (isPresented(main)) return mainRights;
  if (isPresented(readToken?.() ?? O.none)) return "read";
  return O.isNone(main) ? mainRights : "none";
}

export function allows(rights: Rights, needed: Rights): boolean {
  return RIGHTS.indexOf(rights) >= RIGHTS.indexOf(needed);
}

/** What a request needs. Any token permits `status`, and so does its hash (`status_token.ts`). */
export type Need = Rights | "status";

export function maySeeStatus({ headers }: Request, tokens: Tokens): boolean {
  const header = headers.get("authorization");
  const presents = (token: string): boolean => isAuthorized(header, token) || isAuthorized(header, statusToken(token));
  return rightsOf(tokens, presents) !== "none";
}

/** Returns a 401 error if the request lacks a token, and a 403 error if its token lacks the rights. */
export function authorize(request: Request, tokens: Tokens, needed: Need): Option<HttpProblem> {
  if (needed === "none") return O.none;
  if (needed === "status") return maySeeStatus(request, tokens) ? O.none : O.some(UNAUTHORIZED);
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

/**
 * Returns a getter for the token in the first line of `path`, or a `Left` if the first read fails. If the file later
 * becomes unreadable or empty, the previous token stays in effect.
 */
export function tokenFile(path: string, clock: Clock, logger: Logger): Either<Problem, () => Option<string>> {
  const first = readToken(path);
  if (E.isLeft(first)) return first;
  let current = first.right;
  let checkedAt = clock.now();

  const reload = (): void => {
    // An unchanged file is not read again, because it may be a pipe.
    const latest = E.flatMap(
      modificationTime(path),
      (time) => time === current.time ? E.right(current) : readToken(path),
    );
    if (E.isLeft(latest)) {
      logger.log("warn", "Cannot reload the token file; keeping the previous token", { error: latest.left.message });
    } else if (latest.right !== current) {
      current = latest.right;
      logger.log("info", "Reloaded the token file");
    }
  };

  return E.right(() => {
    if (clock.now() - checkedAt >= POLL_MS) {
      checkedAt = clock.now();
      reload();
    }
    return O.some(current.secret);
  });
}

interface Token {
  readonly secret: string;
  /** The file's modification time in Unix milliseconds. */
  readonly time: number;
}

function readToken(path: string): Either<BadInput, Token> {
  const text = readText(path);
  if (E.isLeft(text)) return E.left(new BadInput(text.left.replace("Cannot read ", "Cannot read the token file ")));
  const secret = text.right.split("\n")[0].trim();
  if (secret === "") return E.left(new BadInput(`Cannot use the token file ${path}: its first line is empty.`));
  const time = modificationTime(path);
  return E.isLeft(time) ? time : E.right({ secret, time: time.right });
}

function modificationTime(path: string): Either<BadInput, number> {
  return E.tryCatch(
    () => statSync(path).mtimeMs,
    (error) => new BadInput(`Cannot read the token file ${path}: ${describeFileError(error)}.`),
  );
}

/** Returns a getter for the token, or a `Left` if it is missing or empty. `option` names it in that error. */
export function loadToken(
  token: TokenSource | undefined,
  clock: Clock,
  logger: Logger,
  option = "token",
): Either<Problem, () => Option<string>> {
  if (token === undefined) return E.right(() => O.none);
  if (typeof token === "object" && "file" in token) return tokenFile(token.file, clock, logger);
  // An unusual name may be the token itself.
  const quote = (name: string): string => /^[A-Z_]+\d?$/.test(name) ? name : "that `env` names";
  const [text, source] = typeof token === "string"
    ? [token, `\`${option}\``]
    : [process.env[token.env] ?? "", `the environment variable ${quote(token.env)}`];
  // No header can carry a line end or outer spaces, which `echo` and `readFileSync` leave.
  const secret = text.trim();
  if (secret === "") return E.left(new BadInput(`Cannot load the token: ${source} must not be empty.`));
  return E.right(() => O.some(secret));
}
