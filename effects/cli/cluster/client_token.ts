/**
 * Reads the client token for CLI commands, from a file or the environment.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Clock } from "../../runtime/clock/clock.ts";
import { bearer } from "../../runtime/http/bearer.ts";
import { tokenFile } from "../../runtime/http/token_file.ts";
import { silentLogger } from "../../runtime/logging/logger.ts";
import type { Problem } from "../../runtime/problem.ts";

/** The environment variable that is used when no token file is given. */
export const TOKEN_VARIABLE = "RAFTFOLD_TOKEN";

/** The advice for a 401 response. */
export const TOKEN_ADVICE = `Pass the token with --token-file or in ${TOKEN_VARIABLE}.`;

/** Reads the token from the file at `path`, or from `token` if no path is given. */
export function clientToken(
  path: string | undefined,
  { clock, token }: { readonly clock: Clock; readonly token: () => string | undefined },
): Either<Problem, Option<string>> {
  if (path === undefined) return E.right(O.fromNullable(token()?.trim() || undefined));
  return pipe(tokenFile(path, clock, silentLogger), E.map((read) => read()));
}

/** The authorization header for `token`, if any. */
export function authorizationHeaders(token: Option<string>): Readonly<Record<string, string>> {
  return O.isSome(token) ? { authorization: bearer(token.value) } : {};
}
