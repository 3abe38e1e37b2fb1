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

/** How long a start waits. A `jobGraceMs` above the default extends this. */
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
  /** Set once anything was found busy. The storage and the transport share it. */
  let deadline: number | undefined;

  async function openWhenFree<Failure extends { readonly message: string }, A>(
    open: () => Promise<Either<Failure, A>>,
    whatIsBusy: (failure: Failure) => string | null,
  ): Promise<Either<Failure, A>> {
    for (;;) {
      const opened = await open();
      if (E.isRight(opened)) return opened;
      const busy = whatIsBusy(opened.left);
      if (busy === null || !mayWait(options) || signal?.aborted) return opened;

      if (deadline === undefined) {
        logger.log("error", `Waiting up to ${limit} for a predecessor to stop.`, { busy });
        deadline = clock.now() + limitMs;
      }
      if (clock.now() >= deadline) {
        const message = `${busy} It was not released within ${limit}. ${PREDECESSOR_REMEDY}`;
        return E.left({ ...opened.left, message });
      }
      await wait(PREDECESSOR_POLL_MS, clock, signal);
    }
  }

  return {
    storage: {
      peekIdentity: storage.peekIdentity?.bind(storage),
      open: (repair) =>
        openWhenFree(
          () => storage.open(repair),
          (error) =>
            error.type === "Locked" ? `Cannot open ${error.path}: it is locked, by this process or another.` : null,
        ),
    },
    transport: {
      open: (local, handler) =>
        openWhenFree(
          () => transport.open(local, handler),
          ({ message }) => deadline !== undefined && PORT_IN_USE.test(message) ? message : null,
        ),
    },
  };
}
