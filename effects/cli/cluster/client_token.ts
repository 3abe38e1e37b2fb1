// How CLI commands reach a node: with a token from a file or the environment, and with or without TLS.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { fetchTrusting } from "../../runtime/http/server_certificate.ts";
import type { Clock } from "../../base/clock/clock.ts";
import { bearer } from "../../runtime/http/bearer.ts";
import { fetchDirectly, isExposed, isPlainLoopback } from "../../runtime/http/direct_fetch.ts";
import { statusToken } from "../../runtime/http/status_token.ts";
import { tokenFile } from "../../runtime/http/token.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import { readPem } from "../../base/input/text_file.ts";
import { silentLogger } from "../../base/logging/logger.ts";
import { type Problem, reasonOf } from "../../base/problem.ts";

/** The environment variable that is used when no token file is given. */
export const TOKEN_VARIABLE = "RAFTFOLD_TOKEN";

/** The advice for a 401 response. */
export const TOKEN_ADVICE = `Pass the token with --token-file or in ${TOKEN_VARIABLE}, which needs --allow-env.`;

/** Reads the variable, for which Deno may prompt. If Deno refuses, it counts as unset, because a node may need no token. */
export function tokenFromEnvironment(): string | undefined {
  try {
    return Deno.env.get(TOKEN_VARIABLE);
  } catch (error) {
    if (error instanceof Deno.errors.NotCapable) return undefined;
    throw error;
  }
}

/** Reads the token from the file at `path`, or from `token` if no path is given. */
export function clientToken(
  path: string | undefined,
  { clock, token }: { readonly clock: Clock; readonly token: () => string | undefined },
): Either<Problem, Option<string>> {
  if (path === undefined) return E.right(O.fromNullable(token()?.trim() || undefined));
  return pipe(tokenFile(path, clock, silentLogger), E.map((read) => read()));
}

/** How a command connects. Either option selects HTTPS. */
export interface TlsChoice {
  readonly tls?: boolean;
  readonly tlsCa?: string;
}

export function schemeOf({ tls, tlsCa }: TlsChoice): "http" | "https" {
  return tls || tlsCa !== undefined ? "https" : "http";
}

/** Like `fetch`, but with the chosen scheme and CA, and without following redirects, which could leak the token. */
export async function fetchFromNode(choice: TlsChoice, url: string, init: RequestInit): Promise<Response> {
  const ca = choice.tlsCa === undefined ? E.right(undefined) : readPem(choice.tlsCa);
  if (E.isLeft(ca)) throw new BadInput(ca.left);
  const target = url.replace(/^http:/, `${schemeOf(choice)}:`);
  const options: RequestInit = { ...init, redirect: "error" };
  try {
    return await (isPlainLoopback(target) ? fetchDirectly(target, options) : fetchTrusting(ca.right, target, options));
  } catch (error) {
    const why = reasonOf(error instanceof Error ? error.cause ?? error : error);
    const advice = TLS_ADVICE.find(({ symptom }) => symptom.test(why))?.advice;
    throw advice === undefined ? error : new Error(`${why}; ${advice}`);
  }
}

const TLS_ADVICE = [
  { symptom: /UnknownIssuer/i, advice: "pass the CA with --tls-ca" },
  { symptom: /invalid HTTP version/i, advice: "use the node's HTTP port, with --tls or --tls-ca if it serves TLS" },
  { symptom: /corrupt message/i, advice: "the port does not serve TLS" },
];

/** The header for a request to `url` for a node's status. In clear text, it has only the token's hash. */
export function statusHeaders(
  token: Option<string>,
  url: string,
  { insecure }: { readonly insecure?: boolean },
): Readonly<Record<string, string>> {
  return authorizationHeaders(isExposed(url) && !insecure ? O.map(statusToken)(token) : token);
}

/** The authorization header for `token`, if any. */
export function authorizationHeaders(token: Option<string>): Readonly<Record<string, string>> {
  return O.isSome(token) ? { authorization: bearer(token.value) } : {};
}
