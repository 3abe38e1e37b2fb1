// Restores the state machine at a start.
import * as O from "fp-ts/lib/Option.js";
import { reasonOf } from "../base/problem.ts";
import { beginAt, stateAbilities } from "../machine/abilities.ts";
import type { Durability, StateMachine } from "../machine/state_machine.ts";
import { hasLostRestoredSnapshot, loadAtStart, rewriteSnapshot } from "./backup/first_load.ts";
import { REPLACE_NODE_ADVICE, StartFailure, withCause } from "./node/contract/failures.ts";
import type { CompleteSettings } from "./node/contract/settings.ts";
import { loadMetadata } from "./node/state/metadata.ts";
import type { SystemState } from "./node/state/system_state.ts";
import { isStateOutdated } from "./storage/outdated_state.ts";
import type { OpenStorage, RepairOptions } from "./storage/storage.ts";

/**
 * Restores `machine` and `system`, and returns the applied index. A durable state machine resumes from its own state, and
 * any other from the latest snapshot. Rejects with a `StartFailure`.
 */
export async function recoverMachine<Command, Reply, Query, Answer>(
  machine: StateMachine<Command, Reply, Query, Answer>,
  system: SystemState,
  storage: OpenStorage,
  { clock, join, logger }: Pick<CompleteSettings<Command, Reply, Query, Answer>, "clock" | "join" | "logger">,
): Promise<number> {
  const { log, snapshot } = storage.found;
  const { durability } = machine;
  if (isStateOutdated(durability?.index ?? 0, storage.found)) return 0; // The node starts it suspended.
  try {
    const hasOwnState = durability !== undefined && durability.index > 0 && durability.index >= log.snapshot.index;
    if (hasOwnState) system.restore(durability.records);
    // A new cluster will ask for an exact copy of `initial`. If that fails, refuse the start instead of stopping later.
    if (log.lastIndex === 0 && !join && !hasOwnState) beginAt(machine, { hasExactInitial: true });
    beginAt(machine, system.cluster);
    if (hasOwnState) return durability.index;
    const parts = { clock, logger, machine, storage, system };
    const at = O.toNullable(snapshot) ?? (hasLostRestoredSnapshot(parts) ? await rewriteSnapshot(parts) : null);
    if (at !== null) {
      const result = await loadAtStart(parts, at);
      if (result.type === "Loaded") return at.index;
      if (result.type === "NoRoom") throw new Error(`${reasonOf(result.error).replace(/\.$/, "")}. ${result.message}`);
    }
  } catch (error) {
    throw withCause(new StartFailure({ type: "StateMachine", message: reasonOf(error) }), error);
  }
  if (log.snapshot.index === 0) return 0;
  const message = `Cannot start: the log is compacted up to index ${log.snapshot.index}, but the state machine lacks ` +
    `those entries. Start the node with its original store. If that is lost, ${REPLACE_NODE_ADVICE}`;
  throw new StartFailure({ type: "StateMachine", message });
}

/** Describes the copies of the data from which a corrupt log or snapshot can be rebuilt. */
export function repairOptions(durability: Durability | undefined): RepairOptions {
  return {
    applied: durability?.index ?? 0,
    isStateLost: durability?.wasCorrupt ?? false,
    isStateReplaceable: stateAbilities(durability).isReplaceable,
    hasPeers: (found) =>
      [...loadMetadata({ ...found, hardState: O.none }).peers.keys()].some((id) =>
        id !== O.toNullable(found.identity)?.id
      ),
  };
}
