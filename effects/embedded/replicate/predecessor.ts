// Waits for a process's predecessor to stop. Process managers and hot reloads start a process while the previous one
// still holds the data directory and the port.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { ABORT_GRACE_MS } from "../../../core/leadership/claim.ts";
import { systemClock, wait } from "../../base/clock/clock.ts";
import { defaultLogger } from "../../base/logging/writers.ts";
import { mayWait } from "../../runtime/start_node.ts";
import type { Storage } from "../../runtime/storage/storage.ts";
import type { Transport } from "../../runtime/transport/transport.ts";
import type { MemberOptions } from "./member_options.ts";

/** With the default `jobGraceMs`. A longer one extends it. */
const MAX_PREDECESSOR_MS = 30_000;
const PREDECESSOR_POLL_MS = 100;

const PREDECESSOR_REMEDY = "Stop the previous process, or call `close` on the previous handle before a hot reload. " +
  "Processes that run side by side each need their own id, address and dataDir.";

/** How Deno, Node and Bun report a port that is taken. */
const PORT_IN_USE = /in use|EADDRINUSE|os error 10048/i;

/**
 * Returns a storage and a transport whose `open` waits. A node releases its directory last, so if that was free, a busy
 * port belongs to another program and the start fails at once.
 */
export function waitingForPredecessor(
  storage: Storage,
  transport: Transport,
  options: Omit<MemberOptions, "id">,
  signal: AbortSignal | undefined,
): { readonly storage: Storage; readonly transport: Transport } {
  const { clock = systemClock, jobGraceMs = 0, logger = defaultLogger } = options;
  const limitMs = MAX_PREDECESSOR_MS + Math.max(0, jobGraceMs - ABORT_GRACE_MS);
  const limit = `${Math.round(limitMs / 1_000)} seconds`;
  let deadline: number | undefined;
  async function whenFree<Failure extends { readonly message: string }, A>(
    open: () => Promise<Either<Failure, A>>,
    whatIsBusy: (failure: Failure) => string | null,
  ): Promise<Either<Failure, A>> {
    for (;; await wait(PREDECESSOR_POLL_MS, clock, signal)) {
      const opened = await open();
      const busy = E.isLeft(opened) ? whatIsBusy(opened.left) : null;
      if (E.isRight(opened) || busy === null || !mayWait(options) || signal?.aborted) return opened;
      if (deadline === undefined) logger.log("error", `Waiting up to ${limit} for a predecessor to stop.`, { busy });
      if (clock.now() >= (deadline ??= clock.now() + limitMs)) {
        return E.left({
          ...opened.left,
          message: `${busy} It was not released within ${limit}. ${PREDECESSOR_REMEDY}`,
        });
      }
    }
  }
  return {
    storage: {
      peekIdentity: storage.peekIdentity?.bind(storage),
      open: (repair) =>
        whenFree(
          () => storage.open(repair),
          (error) =>
            error.type === "Locked" ? `Cannot open ${error.path}: it is locked, by this process or another.` : null,
        ),
    },
    transport: {
      open: (local, handler) =>
        whenFree(
          () => transport.open(local, handler),
          ({ message }) => deadline !== undefined && PORT_IN_USE.test(message) ? message : null,
        ),
    },
  };
}
