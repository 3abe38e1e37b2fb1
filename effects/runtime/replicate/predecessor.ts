// Waits for a process's predecessor to stop. Process managers and hot reloads start a process while the previous one
// still holds the data directory and the port.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { systemClock, wait } from "../clock/clock.ts";
import { adaptStorage } from "../node/contract/later_members.ts";
import { errorLogger } from "../logging/writers.ts";
import { mayWait } from "../start_node.ts";
import type { Storage } from "../storage/storage.ts";
import type { Transport } from "../transport/transport.ts";
import type { MemberOptions } from "./member_options.ts";

const MAX_PREDECESSOR_MS = 30_000;
const PREDECESSOR_POLL_MS = 100;

const PREDECESSOR_REMEDY = "It was not released within 30 seconds. Stop the previous process, or call `close` on the " +
  "previous handle before a hot reload. Processes that run side by side each need their own id, address and dataDir.";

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
  const { clock = systemClock, logger = errorLogger } = options;
  let deadline: number | undefined;
  async function whenFree<Failure extends { readonly message: string }, A>(
    open: () => Promise<Either<Failure, A>>,
    whatIsBusy: (failure: Failure) => string | null,
  ): Promise<Either<Failure, A>> {
    for (;; await wait(PREDECESSOR_POLL_MS, clock, signal)) {
      const opened = await open();
      const busy = E.isLeft(opened) ? whatIsBusy(opened.left) : null;
      if (E.isRight(opened) || busy === null || !mayWait(options) || signal?.aborted) return opened;
      if (deadline === undefined) logger.log("error", "Waiting up to 30 seconds for a predecessor to stop.", { busy });
      if (clock.now() >= (deadline ??= clock.now() + MAX_PREDECESSOR_MS)) {
        return E.left({ ...opened.left, message: `${busy} ${PREDECESSOR_REMEDY}` });
      }
    }
  }
  return {
    storage: {
      peekIdentity: adaptStorage(storage).peekIdentity?.bind(storage),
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
