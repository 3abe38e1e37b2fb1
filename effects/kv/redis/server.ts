// Starts the Redis server.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { containerMemory } from "../../runtime/node/memory_budget.ts";
import type { Problem } from "../../runtime/problem.ts";
import { parseAddress } from "../../runtime/transport/address.ts";
import { cannotListen } from "../cannot_listen.ts";
import { Acceptor } from "./acceptor.ts";
import { NodeListener } from "./node_listener.ts";
import type { RespServer, RespServerOptions } from "./options.ts";

/**
 * Starts a Redis protocol server for a node. The requests of a connection are answered in order, and each sees the
 * effects of earlier ones.
 */
export function respServer(options: RespServerOptions): Either<Problem, RespServer> {
  const { listen, tls } = options;
  const at = parseAddress(listen);
  if (E.isLeft(at)) return cannotListen(listen, at.left);
  try {
    const listener = "Deno" in globalThis && tls === undefined
      ? Deno.listen(at.right)
      : new NodeListener(at.right, tls);
    return E.right(new Acceptor(listener, { ...options, memoryBytes: options.memoryBytes ?? containerMemory() }));
  } catch (cause) {
    return cannotListen(listen, cause);
  }
}
