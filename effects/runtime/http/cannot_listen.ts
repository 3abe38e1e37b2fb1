// The error for a client server that cannot bind its address.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { BadInput } from "../../base/input/bad_input.ts";
import type { Logger } from "../../base/logging/logger.ts";
import { reasonOf } from "../../base/problem.ts";
import type { Address } from "../storage/storage.ts";

/** Returns the error on the left, and logs it if `logger` is given. */
export function cannotListen(listen: Address, reason: unknown, logger?: Logger): Either<BadInput, never> {
  const problem = new BadInput(`Cannot listen on ${listen}: ${reasonOf(reason)}.`);
  logger?.log("error", problem.message);
  return E.left(problem);
}
