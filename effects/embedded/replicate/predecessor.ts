// Waits for a process's predecessor to stop. Process managers and hot reloads start a process while the previous one
// still holds the data directory and the port.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { ABORT_GRACE_MS } from "../../../core/leadership/claim.ts";
import { systemClock, wait } from "../../base/clock/clock.ts";
import { defaultLogger } from "../../base/logging/writers.ts";
import { mayWait } from "../../runtime/start_node.ts";
import type { Storage, StorageError } from "../../runtime/storage/storage.ts";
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
  const predecessor = new PredecessorWait(options, signal);
  const busyPort = ({ message }: { readonly message: string }): string | null =>
    predecessor.hasBegun && PORT_IN_USE.test(message) ? message : null;
  return {
    storage: {
      peekIdentity: storage.peekIdentity?.bind(storage),
      open: (repair) => predecessor.openWhenFree(() => storage.open(repair), busyDirectory),
    },
    transport: {
      open: (local, handler) => predecessor.openWhenFree(() => transport.open(local, handler), busyPort),
    },
  };
}

function busyDirectory(error: StorageError): string | null {
  return error.type === "Locked" ? `Cannot open ${error.path}: it is locked, by this process or another.` : null;
}

/** One wait for a predecessor. The directory and the port share its time limit. */
class PredecessorWait {
  readonly #options: Omit<MemberOptions, "id">;
  readonly #signal: AbortSignal | undefined;
  /** Set once anything was found busy. */
  #deadline: number | undefined;

  constructor(options: Omit<MemberOptions, "id">, signal: AbortSignal | undefined) {
    this.#options = options;
    this.#signal = signal;
  }

  get hasBegun(): boolean {
    return this.#deadline !== undefined;
  }

  /** Repeats `open` while `whatIsBusy` describes its failure as something that the predecessor still holds. */
  async openWhenFree<Failure extends { readonly message: string }, A>(
    open: () => Promise<Either<Failure, A>>,
    whatIsBusy: (failure: Failure) => string | null,
  ): Promise<Either<Failure, A>> {
    const { clock = systemClock, jobGraceMs = 0, logger = defaultLogger } = this.#options;
    const limitMs = MAX_PREDECESSOR_MS + Math.max(0, jobGraceMs - ABORT_GRACE_MS);
    const limit = `${Math.round(limitMs / 1_000)} seconds`;
    for (;;) {
      const opened = await open();
      if (E.isRight(opened)) return opened;
      const busy = whatIsBusy(opened.left);
      if (busy === null || !mayWait(this.#options) || this.#signal?.aborted) return opened;

      if (this.#deadline === undefined) {
        logger.log("error", `Waiting up to ${limit} for a predecessor to stop.`, { busy });
        this.#deadline = clock.now() + limitMs;
      }
      if (clock.now() >= this.#deadline) {
        const message = `${busy} It was not released within ${limit}. ${PREDECESSOR_REMEDY}`;
        return E.left({ ...opened.left, message });
      }
      await wait(PREDECESSOR_POLL_MS, clock, this.#signal);
    }
  }
}
