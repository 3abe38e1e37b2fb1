// Key expiry in requests: `ttl` in seconds, or `expires` in Unix milliseconds. Without either, the key does not expire.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { badRequest, type HttpProblem } from "../../runtime/http/http_problem.ts";
import { both, type Parameters, positiveIntParameter } from "../../runtime/http/query_string.ts";
import type { Lifetime } from "../machine/command.ts";
import type { ColumnFamily } from "../store/pair.ts";

export const EXPIRY_PARAMETERS = ["ttl", "expires"] as const;

/** The response header with the key's expiry time. */
export const EXPIRES_HEADER = "raftfold-expires";

/** Upper bounds for `ttl` and `expires` that keep expiry times within safe integers. */
export const MAX_TTL_SECONDS = 100_000_000_000;
export const MAX_EXPIRY_TIME = 999_999_999_999_999;

/** Parses the expiry parameters for a key in column family `cf`. */
export function parseExpiry(parameters: Parameters, cf: ColumnFamily): Either<HttpProblem, Lifetime> {
  const given = both(
    positiveIntParameter(parameters, "ttl", MAX_TTL_SECONDS),
    positiveIntParameter(parameters, "expires", MAX_EXPIRY_TIME),
  );
  if (E.isLeft(given)) return given;
  const [ttl, expires] = given.right;
  if (ttl === undefined && expires === undefined) return NO_EXPIRY;
  return cf === "default" ? expiryOf({ ttl, expires }) : E.left(EXPIRY_UNSUPPORTED);
}

/** Converts `ttl` or `expires` to the state machine's representation. At most one may be set. */
export function expiryOf(
  { ttl, expires }: { readonly ttl?: number; readonly expires?: number },
): Either<HttpProblem, Lifetime> {
  if (ttl !== undefined && expires !== undefined) return E.left(CONFLICTING_EXPIRY);
  if (ttl !== undefined) return E.right({ type: "For", ms: ttl * 1_000 });
  return expires === undefined ? NO_EXPIRY : E.right({ type: "Until", time: expires });
}

const NO_EXPIRY: Either<HttpProblem, Lifetime> = E.right({ type: "Forever" });
const CONFLICTING_EXPIRY = badRequest("Specify either ttl or expires, not both.");
const EXPIRY_UNSUPPORTED = badRequest("ttl and expires are supported only in the default column family.");
