// Answers on the HTTP port while a process has no node, so that `status` and `doctor` can tell an empty node from a
// dead one, and can show what it waits for.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Clock } from "../../base/clock/clock.ts";
import type { ClientSecurity } from "../http/client_security.ts";
import { localityOf } from "../http/locality.ts";
import type { RequestHandler } from "../http/request_handler.ts";
import { type HttpServer, serveHttp } from "../http/server.ts";
import { maySeeStatus } from "../http/token.ts";
import type { Logger } from "../../base/logging/logger.ts";
import type { Problem } from "../../base/problem.ts";
import { signInPage, waitingPage } from "../status/page.ts";
import type { Address } from "../storage/storage.ts";
import { parseAddress } from "../transport/address.ts";

/** An ordinary start waits less than this, so its port opens only when the node runs. */
const DELAY_MS = 3_000;

/** No node runs when the port closes, so only a download can still be in flight. */
const GRACE_MS = 1_000;

/**
 * A scraper whose machine dies never closes its connection. This outlasts the ten minutes for which some load balancers
 * reuse an idle one.
 */
const IDLE_MS = 11 * 60_000;

const PAGE_URL = /^https?:\/\/[^/]*\/(\?|$)/;
const LIVE_URL = /^https?:\/\/[^/]*\/live(\?|$)/;

interface PortParts {
  readonly clock: Clock;
  /** Whether other machines are served without a token. */
  readonly insecure: boolean | undefined;
  readonly listen: Address | undefined;
  readonly logger: Logger;
  readonly security: ClientSecurity;
}

/** The cluster that a waiting process has met. */
interface MetCluster {
  readonly address: Address;
  readonly clusterId?: string;
  readonly leader?: Address;
}

/** Looks for a cluster, and calls `onWait` each time that it has to wait. */
type Discover<A> = (onWait: (reason: string, state?: string, met?: MetCluster) => void) => Promise<A>;

/** Runs `discover`, which reports each reason for waiting, and frees the port before returning. */
export function whileServingReason<A>(parts: PortParts, discover: Discover<A>): Promise<A> {
  const port = new ProcessPort(parts);
  return port.whileWaiting(discover).finally(() => port.close());
}

/** An HTTP port that stays open while its process waits, runs a node, and starts over. */
export class ProcessPort {
  readonly #parts: PortParts;
  #handler!: RequestHandler;
  #opening: Promise<Either<Problem, HttpServer>> | undefined;
  #closing: Promise<void> | undefined;
  #reloading: { close(): void } | undefined;

  constructor(parts: PortParts) {
    this.#parts = parts;
  }

  /** Runs `discover`, and meanwhile answers every request but `/live` with what it waits for. */
  whileWaiting<A>(discover: Discover<A>): Promise<A> {
    const { clock, listen = "", logger } = this.#parts;
    const address = parseAddress(listen);
    const hasFixedPort = E.isRight(address) && address.right.port > 0;
    const startedAt = clock.now();
    return discover((reason, state = "", met) => {
      const details = describeWait(reason, state, met);
      this.#handler = (request, connection) =>
        Promise.resolve(waitingReply(request, this.#maySeeDetails(request, connection) ? details : null));

      if (this.#opening !== undefined || !hasFixedPort || clock.now() - startedAt < DELAY_MS) return;
      this.#opening = this.#open();
      void this.#opening.then(E.mapLeft(({ message }) => {
        logger.log("warn", "Cannot answer HTTP requests during discovery.", { listen, reason: message });
      }));
    });
  }

  /** Answers with `handler` from now on. Opens the port unless it is open. */
  serve(handler: RequestHandler): Promise<Either<Problem, HttpServer>> {
    this.#handler = handler;
    // If the port could not be opened while the process waited, try again.
    this.#opening = this.#opening?.then((opened) => E.isRight(opened) ? opened : this.#open()) ?? this.#open();
    return this.#opening;
  }

  close(): Promise<void> {
    return this.#closing ??= Promise.resolve(this.#opening).then(async (opened) => {
      this.#reloading?.close();
      if (opened !== undefined && E.isRight(opened)) await opened.right.close({ graceMs: GRACE_MS });
    });
  }

  #maySeeDetails(request: Request, connection: unknown): boolean {
    const { insecure, security } = this.#parts;
    if (O.isNone(security.token())) return insecure === true || localityOf(request, connection) === "local";
    return maySeeStatus(request, security);
  }

  async #open(): Promise<Either<Problem, HttpServer>> {
    const { clock, listen = "", logger, security: { tls, watch } } = this.#parts;
    const handler: RequestHandler = (request, connection) => this.#handler(request, connection);
    const server = serveHttp(handler, { clock, idleMs: IDLE_MS, listen, logger, tls });
    if (E.isLeft(server)) return server;
    const address = await server.right.listening;
    if (E.isLeft(address)) return address;
    this.#reloading = watch(() => server.right.closeIdle());
    return server;
  }
}

function describeWait(reason: string, state: string, met: MetCluster | undefined): string {
  const sentences = [`It waits because ${reason}.`];
  if (state) sentences.push(`Its state is ${state}.`);
  if (met) sentences.push(describeMet(met));
  return sentences.join(" ");
}

function describeMet({ address, clusterId, leader }: MetCluster): string {
  const name = clusterId === undefined ? "a cluster" : `cluster ${clusterId}`;
  return `It has met ${name} at ${address}${leader === undefined ? "" : `, whose leader is at ${leader}`}.`;
}

/** `details` is null for a client that may not see them. */
function waitingReply({ headers, url }: Request, details: string | null): Response {
  if (LIVE_URL.test(url)) return Response.json({ live: true });
  const maySee = details !== null;
  const message = `The node is empty and has no id yet. ${details ?? "Send the token for details."}`;
  if (PAGE_URL.test(url) && headers.get("accept")?.includes("text/html")) {
    const page = maySee ? waitingPage(message) : signInPage();
    if (!maySee) page.headers.set("www-authenticate", "Bearer");
    return new Response(page.body, { status: maySee ? 503 : 401, headers: page.headers });
  }
  return Response.json({ error: { type: "Unhealthy", message, executed: "no", discovering: true } }, { status: 503 });
}
