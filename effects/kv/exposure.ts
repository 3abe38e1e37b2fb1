// Keeps an embedded server from offering all data to the network by default.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { Problem } from "../base/problem.ts";
import { isLoopback, parseAddress } from "../runtime/transport/address.ts";

interface Exposure {
  readonly listen: string;
  readonly insecure?: boolean | undefined;
}

/** Refuses an address that other machines reach, unless the option `name` gives a `secret`, or `insecure` is set. */
export function checkExposure(
  { insecure, listen }: Exposure,
  name: "password" | "token",
  secret: (() => O.Option<string>) | undefined,
): E.Either<Problem, void> {
  const at = parseAddress(listen);
  const isExposed = E.isRight(at) && !isLoopback(at.right.hostname);
  if (!isExposed || insecure || O.isSome(secret?.() ?? O.none)) return E.right(undefined);
  return E.left(
    new Problem(
      `Cannot listen on ${listen} without a ${name}: any machine could read and change all data. ` +
        `Set \`${name}\`, listen on a loopback address, or set \`insecure\`.`,
    ),
  );
}
