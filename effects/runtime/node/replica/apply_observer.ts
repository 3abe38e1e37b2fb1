// How the applier (`apply.ts`) calls back into the rest of a node: to report its progress, and to have a replay checked.
import type { ConfigurationIds } from "../../../../core/configuration.ts";
import type { EntryId } from "../../../../core/entry.ts";
import type { Snapshot } from "../../../../core/snapshot.ts";
import type { ApplyBatch, EntryOutcome } from "./apply_batch.ts";
import type { MachineSwitch } from "../state/cluster_record.ts";

/** Receives the applier's progress. `apply_listener.ts` passes it on to the other components. */
export interface ApplyObserver<Command, Reply> {
  /** Called before a batch that changes log time, while the state machine and the sessions are still at the previous index. */
  timeAdvancing?(from: number, to: number): void;
  /** Called after each batch, before `applied` is called for its entries. */
  batchApplied?(batch: ApplyBatch<Command, Reply>): void;
  applied(id: EntryId, outcome: EntryOutcome<Reply>): void;
  /** Called between batches. `bytes` is the size of the entries applied since the last call. */
  appliedUpTo(index: number, bytes: number): void;
  /** Called when applying pauses or has caught up. The callers of the last batches get their replies only afterwards. */
  paused?(): void;
  reconfigured(configuration: ConfigurationIds, index: number): void;
  switching?(index: number, change: MachineSwitch): void;
  /** Called when the machine has migrated its state, before `reconfigured`. */
  switched?(index: number, change: MachineSwitch): void;
  restored(snapshot: Snapshot, isRepair: boolean): void;
}

/** A check of the state at some indexes of the replay after a start. */
export interface ReplayCheck {
  /** In ascending order. All are committed, so the replay reaches them without a peer. */
  readonly indexes: readonly number[];
  /** Called at each index. Applying waits for the result. */
  check(): Promise<void>;
}
