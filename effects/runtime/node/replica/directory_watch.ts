// Notices that the open files of a node have lost their names, because its data directory was deleted or moved.
//
// The node keeps running, because those files may be the last copy of its data, but it acknowledges no write. `startJob`
// has a check of its own with the opposite reaction, and `jobs/hold.ts` says why.
import * as E from "fp-ts/lib/Either.js";
import { withoutUncommittedWrites } from "../../../../core/disk/writes.ts";
import type { Entry } from "../../../../core/entry.ts";
import type { Append } from "../../../../core/message.ts";
import { isUnlinked } from "../../../base/disk/unlinked.ts";
import { isStamped, readStamp, type Stamped } from "../../session/stamp.ts";
import type { Alarm } from "../../diagnosis/observation.ts";
import type { Durability } from "../../../machine/state_machine.ts";
import type { NodeContext } from "../state/engine.ts";

interface DirectoryWatchParts extends NodeContext {
  readonly machine: { readonly durability?: Durability };
}

/** How often an idle node checks. It is also the delay of the alarm, in which `startJob` closes its node. */
const IDLE_CHECK_MS = 2_000;

/** How often a node checks while it gets writes. */
const WRITING_CHECK_MS = 100;

const IS_DELETED = "its data directory was deleted or moved, so it may lose its data when it stops";

export class DirectoryWatch {
  readonly #parts: DirectoryWatchParts;
  #checkedAt = -Infinity;
  #lostSince: number | null = null;

  constructor(parts: DirectoryWatchParts) {
    this.#parts = parts;
    parts.journal.poll(() => this.#alarm());
  }

  /** Whether the directory was gone at the last check. */
  get isLost(): boolean {
    return this.#lostSince !== null;
  }

  /** Like `isLost`, after a recent check. */
  refusesWrites(): boolean {
    this.#checkEvery(WRITING_CHECK_MS);
    return this.isLost;
  }

  /** Returns the part of a leader's message that this node may acknowledge. */
  acceptable(append: Append): Append {
    return append.entries.length > 0 && this.refusesWrites() ? withoutUncommittedWrites(append, isWrite) : append;
  }

  #checkEvery(ms: number): void {
    const { clock, machine, storage } = this.#parts;
    const now = clock.now();
    if (now < this.#checkedAt + ms) return;
    this.#checkedAt = now;
    const isLost = isUnlinked(storage) || isUnlinked(machine.durability ?? {});
    this.#lostSince = isLost ? this.#lostSince ?? now : null;
  }

  #alarm(): Alarm | null {
    this.#checkEvery(IDLE_CHECK_MS);
    if (this.#lostSince === null || this.#checkedAt < this.#lostSince + IDLE_CHECK_MS) return null;
    return { type: "Alert", peer: this.#parts.identity.id, code: "DirectoryDeleted", what: IS_DELETED };
  }
}

/** An entry without data, or with only a timestamp, is not a write. Reads wait for such entries. */
function isWrite({ data, type }: Entry): boolean {
  if (type !== "normal" || data.length === 0) return false;
  return !isStamped(data) || E.exists((stamped: Stamped) => stamped.data.length > 0)(readStamp(data));
}
