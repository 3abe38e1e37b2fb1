// Decides when a SQLite store vacuums. SQLite keeps the pages of deleted rows in its file, so without vacuuming, deleting
// keys would never free disk space.
import type { Cancel, Clock } from "../../../base/clock/clock.ts";
import type { DatabaseStatus } from "./worker_messages.ts";

/** The delay after a delete, during which new writes may reuse the space. */
const IDLE_DELAY_MS = 5000;
const STEP_DELAY_MS = 10;
const MIN_FREE_BYTES = 4 << 20;

/**
 * Whether enough of the file is unused to justify moving pages: a quarter of it (at least 4 MiB), or 1/32 of the volume's
 * free space (at least 64 KiB).
 */
function needsVacuum({ fileBytes, freeBytes, scratchBytes }: DatabaseStatus): boolean {
  return freeBytes >= Math.min(Math.max(MIN_FREE_BYTES, fileBytes / 4), scratchBytes / 4);
}

interface VacuumParts {
  readonly clock: Clock;
  readonly status: () => DatabaseStatus;
  readonly requestFlush: () => void;
  /** Releases some free pages. Resolves with false if it has to be retried later. */
  readonly step: () => Promise<boolean>;
}

/** Returns disk space to the file system after deletes, in small background steps. */
export class Vacuum {
  readonly #parts: VacuumParts;
  #cancelFlush: Cancel | null = null;
  #cancelStep: Cancel | null = null;
  #isStopped = false;

  constructor(parts: VacuumParts) {
    this.#parts = parts;
  }

  /** Call after a delete. In an idle store the tombstones would otherwise stay in the memtable indefinitely. */
  deleted(): void {
    if (this.#isStopped) return;
    this.#cancelFlush ??= this.#parts.clock.after(IDLE_DELAY_MS, () => {
      this.#cancelFlush = null;
      this.#parts.requestFlush();
    });
  }

  /** Call after opening the database and after each flush. */
  startIfNeeded(): void {
    if (this.#cancelStep === null && needsVacuum(this.#parts.status())) this.#schedule(STEP_DELAY_MS);
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelFlush?.();
    this.#cancelStep?.();
  }

  #schedule(ms: number): void {
    if (this.#isStopped) return;
    const { clock, status, step } = this.#parts;
    this.#cancelStep = clock.after(ms, async () => {
      const progressed = await step().catch(() => false); // The store's next operation reports a failure.
      this.#cancelStep = null;
      if (status().freeBytes > 0) this.#schedule(progressed ? STEP_DELAY_MS : IDLE_DELAY_MS);
    });
  }
}
