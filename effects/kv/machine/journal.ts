/**
 * Rollback and resource limits for one request.
 *
 * @module
 */
import { LimitExceeded } from "../engine/errors.ts";
import { mapSteps, type Steps } from "../engine/steps.ts";

const MAX_MIB = 256;
const MAX_ELEMENTS = 2_000_000;

export class Journal {
  /** The actions that revert the writes so far; null when no rollback is possible. */
  undo: (() => void)[] | null = null;
  /** The bytes that the request has read and written. */
  bytes = 0;
  #elements = 0;
  #isLimited = false;

  /** Typed transactions have no limits, because older logs must replay as they first did. */
  begin(isLimited: boolean): void {
    this.undo = [];
    this.#isLimited = isLimited;
    this.bytes = this.#elements = 0;
  }

  /** Counts one value or element of this size. */
  charge(bytes: number): void {
    if (!this.#isLimited) return;
    if ((this.bytes += bytes) > MAX_MIB << 20) {
      throw new LimitExceeded(`the request reads and writes more than ${MAX_MIB} MiB`);
    }
    if (++this.#elements > MAX_ELEMENTS) {
      throw new LimitExceeded(`the request reads and writes more than ${MAX_ELEMENTS} elements`);
    }
  }

  commit(): void {
    this.undo = null;
    this.#isLimited = false;
  }

  *rollBack(): Steps<void> {
    const undo = this.undo ?? [];
    this.commit();
    yield* mapSteps(undo.reverse(), (revert) => revert());
  }
}
