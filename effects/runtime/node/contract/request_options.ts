// The options of the requests of a node, a session and a client.
import { decodeRequestOptions, type OptionTable } from "../../../base/options/decode.ts";
import { BOOLEAN, NON_NEGATIVE_INTEGER, oneOf, type OptionType, SIGNAL } from "../../../base/options/types.ts";
import type { ReadOptions, RequestOptions, WatchOptions } from "./raft_node.ts";

/** Distinct malformed keys could encode to the same bytes. */
export const IDEMPOTENCY_KEY: OptionType = {
  name: "a well-formed string of 1 to 128 characters",
  is: (key) => typeof key === "string" && key !== "" && key.length <= 128 && key.isWellFormed(),
};

/** Every request accepts all of these names, so that a program can pass one object to several requests. */
export const REQUEST_OPTIONS: OptionTable<RequestOptions & ReadOptions & WatchOptions> = {
  // The rest of a deadline that has passed is negative, and times the request out.
  timeoutMs: { name: "a number of milliseconds", is: (ms) => typeof ms === "number" && !Number.isNaN(ms) },
  signal: SIGNAL,
  idempotencyKey: IDEMPOTENCY_KEY,
  consistency: oneOf("linearizable", "stale"),
  after: NON_NEGATIVE_INTEGER,
  epoch: NON_NEGATIVE_INTEGER,
  snapshot: BOOLEAN,
  failOnStall: BOOLEAN,
};

/** The default argument of a request, which needs no check. */
export const NO_OPTIONS: Readonly<Record<never, never>> = Object.freeze({});

/** Returns the options as a plain object. Throws a `TypeError` if one is invalid. */
export function requestOptions<Options extends object>(given: Options, table: OptionTable = REQUEST_OPTIONS): Options {
  return given === NO_OPTIONS ? given : decodeRequestOptions(given, table);
}
