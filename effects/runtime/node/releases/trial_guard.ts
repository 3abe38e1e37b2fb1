// Keeps a `migrate` that exhausts the heap from crashing its node at every start. No handler runs in such a crash, so a note
// in the node's metadata says that the process is in a trial. The next process finds it, and does not repeat that trial.
import { heapUsage, RAISE_HEAP } from "../../../base/platform/heap.ts";
import type { MachineVersions } from "../../../machine/managed.ts";
import { checksum } from "../../../wire/checksum.ts";
import type { LocalState } from "../peers/local_state.ts";

const CRASHED =
  "The last process of this node ended while it tried `migrate`. If it was killed, or if this process has " +
  `a fix, restart this node once more. Otherwise the trial may have exhausted the heap, so raise its limit, ${RAISE_HEAP}.`;

export class TrialGuard {
  /** Why this process must run no trial, or null. */
  readonly refusal: string | null;
  readonly #local: LocalState;
  readonly #signal: AbortSignal;
  readonly #fingerprint: string;
  #running = 0;
  #isNoted: Promise<void> = Promise.resolve();

  constructor(local: LocalState, { all, migrationSource = "" }: MachineVersions, signal: AbortSignal) {
    const { crashes, starts, trial } = local.metadata;
    this.#local = local;
    this.#signal = signal;
    // Another build, or a larger heap, deserves its own trial.
    const source = checksum(new TextEncoder().encode(migrationSource));
    this.#fingerprint = `${all.at(-1)} ${source} ${heapUsage().limitBytes}`;
    const hasCrashed = crashes.includes(starts) && trial?.start === starts - 1;
    this.refusal = hasCrashed && trial.fingerprint === this.#fingerprint ? CRASHED : null;
  }

  /** Calls `work` once the note is durable. */
  async run<A>(work: () => Promise<A>): Promise<A> {
    if (this.refusal !== null) throw new Error(this.refusal);
    const local = this.#local;
    if (this.#running++ === 0) {
      const trial = { start: local.metadata.starts, fingerprint: this.#fingerprint };
      this.#isNoted = new Promise((resolve) => local.save({ ...local.metadata, trial }, resolve));
    }
    try {
      await this.#isNoted;
      return await work();
    } finally {
      if (--this.#running === 0 && !this.#signal.aborted) local.save({ ...local.metadata, trial: undefined });
    }
  }
}
