// Answers on the HTTP port while a node waits in discovery, so that `status` and `doctor` can tell an empty node from a
// dead one, and can show what it waits for.
import * as E from "fp-ts/lib/Either.js";
import { createServer, type Server } from "node:http";
import { createServer as createSecureServer } from "node:https";
import type { Clock } from "../clock/clock.ts";
import type { ClientSecurity } from "../http/client_security.ts";
import { isAuthorized, rightsOf } from "../http/token.ts";
import type { Logger } from "../logging/logger.ts";
import type { Address } from "../storage/storage.ts";
import { parseAddress } from "../transport/address.ts";

/** An ordinary start waits less than this, and opens the port only once. */
const DELAY_MS = 3_000;

/** Runs `discover`, which reports each reason for waiting, and frees the port before returning. */
export async function whileServingReason<A>(
  { clock, listen, logger, security }: {
    readonly clock: Clock;
    readonly listen: Address | undefined;
    readonly logger: Logger;
    readonly security: ClientSecurity;
  },
  discover: (onWait: (reason: string, state?: string) => void) => Promise<A>,
): Promise<A> {
  const at = parseAddress(listen ?? "");
  const began = clock.now();
  let [reason, state] = ["", ""];
  let opening: Promise<Server | null> | undefined;
  const open = (hostname: string, port: number): Promise<Server | null> =>
    new Promise((resolve) => {
      const tls = security.tls?.();
      const server = tls === undefined ? createServer() : createSecureServer({ cert: tls.certificate, key: tls.key });
      server.on("request", ({ headers }, response) => {
        const maySee = rightsOf(security, (token) => isAuthorized(headers.authorization ?? null, token)) !== "none";
        const message = `The node is empty and has no id yet. ${
          maySee ? `It waits because ${reason}.${state && ` Its state is ${state}.`}` : "Send the token for details."
        }`;
        response.writeHead(503, { "content-type": "application/json", connection: "close" });
        response.end(JSON.stringify({ error: { type: "Unhealthy", message, executed: "no", discovering: true } }));
      });
      server.on("error", ({ message }) => {
        logger.log("warn", "Cannot answer HTTP requests during discovery.", { listen: listen ?? "", reason: message });
        resolve(null);
      });
      server.listen(port, hostname, () => resolve(server));
    });
  try {
    return await discover((why, name = "") => {
      [reason, state] = [why, name];
      if (E.isRight(at) && at.right.port > 0 && clock.now() - began >= DELAY_MS) {
        opening ??= open(at.right.hostname, at.right.port);
      }
    });
  } finally {
    const server = await opening;
    if (server) await new Promise((resolve) => server.close(resolve).closeAllConnections());
  }
}
