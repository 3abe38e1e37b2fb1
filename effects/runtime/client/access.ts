/**
 * The access options of `clientHandler`.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import process from "node:process";
import type { Clock } from "../clock/clock.ts";
import type { AccessRules } from "../http/access_policy.ts";
import { tokenFile } from "../http/token_file.ts";
import { BadInput } from "../input/bad_input.ts";
import type { Logger } from "../logging/logger.ts";
import { orThrow } from "../problem.ts";

/** A token, a file whose first line is the token (reloaded when it changes), or an environment variable. */
export type TokenSource = string | { readonly file: string } | { readonly env: string };

/** Controls which clients a node serves. */
export interface AccessOptions {
  /** The bearer token that clients must send. Default: none, and only clients on this machine are served. */
  readonly token?: TokenSource;
  /** Serves clients on other machines without a token. Default: false. */
  readonly insecure?: boolean;
  /**
   * `Host` names to serve without a token, or `*` for all. The check prevents DNS rebinding. Default: loopback names
   * only, or every name with `insecure`.
   */
  readonly hosts?: readonly string[];
  /** Other origins whose web pages may send requests, such as `https://shop.example`, or `*` for all. Default: none. */
  readonly origins?: readonly string[];
}

/** Applies the defaults and loads the token. Throws if a configured token is missing or empty. */
export function accessRules(options: AccessOptions, clock: Clock, logger: Logger): AccessRules {
  const { hosts = [], insecure = false, origins = [], token } = options;
  return { hosts, insecure, origins, token: loadToken(token, clock, logger) };
}

function loadToken(token: TokenSource | undefined, clock: Clock, logger: Logger): () => Option<string> {
  if (token === undefined) return () => O.none;
  if (typeof token === "object" && "file" in token) return orThrow(tokenFile(token.file, clock, logger));
  const [secret, source] = typeof token === "string"
    ? [token, "`token`"]
    : [process.env[token.env] ?? "", `the environment variable ${token.env}`];
  if (secret === "") throw new BadInput(`Cannot load the token: ${source} must not be empty.`);
  return () => O.some(secret);
}
