// Keeps an embedded HTTP or Redis server from exposing all data to the network without authentication by accident.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { Problem } from "../base/problem.ts";
import { isLoopback, parseAddress } from "../runtime/transport/address.ts";

interface Exposure {
  readonly listen: string;
  readonly insecure?: boolean | undefined;
}

/**
 * Fails for a `listen` address that other machines can reach, unless there is a `secret` or `insecure` is set. `name`
 * is the option that provides the secret.
 */
export function checkExposure(
  { insecure, listen }: Exposure,
  name: "password" | "token",
  secret: (() => O.Option<string>) | undefined,
): E.Either<Problem, void> {
  const address = parseAddress(listen);
  const isExposed = E.isRight(address) && !isLoopback(address.right.hostname);
  if (!isExposed || insecure || O.isSome(secret?.() ?? O.none)) return E.right(undefined);
  return E.left(
    new Problem(
      `Cannot listen on ${listen} without a ${name}: any machine could read and change all data. ` +
        `Set \`${name}\`, listen on a loopback address, or set \`insecure\`.`,
    ),
  );
}
