// Notices that the open files of a node have lost their names, because its data directory was deleted or moved.
//
// The node keeps running, because those files may be the last copy of its data, but it acknowledges no write. `startJob`
// has a check of its own with the opposite reaction, and `jobs/hold.ts` says why.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import {
  type Activity,
  type DirectoryChecks,
  isCheckDue,
  raisesAlarm,
  UNCHECKED,
  withCheck,
} from "../../../../core/disk/directory.ts";
import { withoutUncommittedWrites } from "../../../../core/disk/writes.ts";
import type { Proposal } from "../../../../core/entry.ts";
import type { Append } from "../../../../core/message.ts";
import { isStamped, readStamp, type Stamped } from "../../session/stamp.ts";
import type { Alarm } from "../../diagnosis/observation.ts";
import type { NodeContext } from "../state/engine.ts";

interface DirectoryWatchParts extends NodeContext {
}

const IS_DELETED = "its data directory was deleted or moved, so it may lose its data when it stops";

export class DirectoryWatch {
  readonly #parts: DirectoryWatchParts;
  #checks: DirectoryChecks = UNCHECKED;

  constructor(parts: DirectoryWatchParts) {
    this.#parts = parts;
    parts.journal.poll(() => this.#alarm());
  }

  /** Whether the directory was gone at the last check. */
  get isLost(): boolean {
    return O.isSome(this.#checks.lostSince);
  }

  /** Like `isLost`, after a recent check. */
  refusesWrites(): boolean {
    this.#checkIfDue("writing");
    return this.isLost;
  }

  /**
   * Whether a batch has a write that this node must not append. The log is checked for each batch, so no write that
   * arrives after its deletion is acknowledged. A durable state needs no such check, because the log has the write too.
   */
  refusesBatch(entries: readonly Proposal[]): boolean {
    if (entries.length === 0) return false;
    const { abilities: { storage }, clock } = this.#parts;
    if (!this.refusesWrites() && storage.isUnlinked(true)) this.#checks = withCheck(this.#checks, true, clock.now());
    return this.isLost && entries.some(isWrite);
  }

  /** Returns the part of a leader's message that this node may acknowledge. */
  acceptable(append: Append): Append {
    return this.refusesBatch(append.entries) ? withoutUncommittedWrites(append, isWrite) : append;
  }

  #checkIfDue(activity: Activity): void {
    const { abilities: { state, storage }, clock } = this.#parts;
    const now = clock.now();
    if (!isCheckDue(this.#checks, activity, now)) return;
    this.#checks = withCheck(this.#checks, storage.isUnlinked() || state.isUnlinked(), now);
  }

  #alarm(): Alarm | null {
    this.#checkIfDue("idle");
    if (!raisesAlarm(this.#checks)) return null;
    return { type: "Alert", peer: this.#parts.identity.id, code: "DirectoryDeleted", what: IS_DELETED };
  }
}

/** An entry without data, or with only a timestamp, is not a write. Reads wait for such entries. */
function isWrite({ data, type }: Proposal): boolean {
  if (type !== "normal" || data.length === 0) return false;
  return !isStamped(data) || E.exists((stamped: Stamped) => stamped.data.length > 0)(readStamp(data));
}
