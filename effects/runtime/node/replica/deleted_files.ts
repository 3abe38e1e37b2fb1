// Stores the state again if another program deletes a snapshot or an old log segment, as a cleaner of old files does.
//
// The running node has the whole state, but its next start could not rebuild that from the remaining files. A new snapshot
// covers every entry that the deleted files held. `directory_watch.ts` handles the loss of the whole directory.
import * as O from "fp-ts/lib/Option.js";
import type { Durability } from "../../../machine/state_machine.ts";
import { snapshotName } from "../../storage/snapshots/snapshot_format.ts";
import { stopReason } from "../contract/failures.ts";
import type { NodeContext } from "../state/engine.ts";
import type { AnyMachineSnapshots } from "./snapshots.ts";

interface DeletedFilesParts extends NodeContext {
  readonly machine: { readonly durability?: Durability };
  readonly snapshots: Pick<
    AnyMachineSnapshots,
    "failed" | "isReady" | "make" | "withdrawIfDeleted"
  >;
}

const CHECK_INTERVAL_MS = 2_000;

export class DeletedFiles {
  readonly #parts: DeletedFilesParts;
  #checkAt = 0;
  /** Whether the last check has missed a file. */
  #wasMissing = false;
  /** The missing files whose contents have been stored again. A segment counts as missing until it is compacted. */
  #replaced: readonly string[] = [];
  #replacing: Promise<void> | undefined;

  constructor(parts: DeletedFilesParts) {
    this.#parts = parts;
  }

  tick(now: number): void {
    if (now < this.#checkAt || this.#replacing !== undefined) return;
    this.#checkAt = now + CHECK_INTERVAL_MS;
    const missing = this.#findMissing();
    // The whole directory may be in the middle of its deletion. Writing to it would then fail, and stop the node.
    if (missing.length > 0 && this.#wasMissing && this.#parts.snapshots.isReady) void this.#replace(missing);
    this.#wasMissing = missing.length > 0;
  }

  /** Call before a graceful close. Returns no promise if there is nothing to do. */
  beforeClose(): Promise<void> | undefined {
    const missing = this.#parts.signal.aborted ? [] : this.#findMissing();
    return missing.length === 0 ? this.#replacing : this.#replace(missing);
  }

  /** Returns all missing files, unless each of them has been replaced. */
  #findMissing(): readonly string[] {
    try {
      const missing = this.#parts.abilities.storage.missingFiles();
      return missing.every((name) => this.#replaced.includes(name)) ? [] : missing;
    } catch (error) {
      this.#parts.engine.stop(stopReason(error, "Failed"));
      return [];
    }
  }

  #replace(missing: readonly string[]): Promise<void> {
    const { logger, snapshots } = this.#parts;
    logger.log("error", "Another program has deleted files of the data directory, so the state is stored again", {
      files: missing.join(", "),
    });
    this.#replacing = this.#storeState(missing)
      .catch((error) => snapshots.failed(error))
      .finally(() => this.#replacing = undefined);
    return this.#replacing;
  }

  async #storeState(missing: readonly string[]): Promise<void> {
    const { machine: { durability }, snapshots } = this.#parts;
    snapshots.withdrawIfDeleted();
    if (durability !== undefined) await durability.sync();
    else if (O.isNone(await snapshots.make())) return;
    // A snapshot at the same index has the same name, and may be deleted again.
    this.#replaced = missing.filter((name) => durability !== undefined || snapshotName(name) === null);
  }
}
