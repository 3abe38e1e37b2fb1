/**
 * Restores the state machine at startup.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { reasonOf } from "../../problem.ts";
import type { OpenStorage, RepairOptions } from "../../storage/storage.ts";
import { REPLACE_NODE_ADVICE } from "../describe_stop.ts";
import type { Durability, StateMachine } from "../state_machine.ts";
import { restoreMachine } from "./snapshot_stream.ts";
import type { SystemState } from "./system_state.ts";
import { loadMetadata } from "../cluster/metadata.ts";

/**
 * Restores `machine` and `system` and returns the applied index, or an error message. A durable state machine resumes
 * from its own state, any other from the latest snapshot.
 */
export async function recoverMachine<Command, Reply, Query, Answer>(
  machine: StateMachine<Command, Reply, Query, Answer>,
  system: SystemState,
  storage: OpenStorage,
): Promise<Either<string, number>> {
  const { log, snapshot } = storage.found;
  const { durability } = machine;
  if (durability !== undefined && durability.index > 0 && durability.index >= log.snapshot.index) {
    system.restore(durability.records);
    return E.right(durability.index);
  }
  const file = O.isSome(snapshot) ? storage.openSnapshot(snapshot.value) : O.none;
  if (O.isNone(file)) {
    if (log.snapshot.index === 0) return E.right(0);
    return E.left(
      `Cannot start: the log is compacted up to index ${log.snapshot.index}, but the state machine lacks those entries. ` +
        `Start the node with its original store. If that is lost, ${REPLACE_NODE_ADVICE}`,
    );
  }
  try {
    await restoreMachine(file.value, machine, system);
    return E.right(file.value.snapshot.index);
  } catch (error) {
    return E.left(reasonOf(error));
  } finally {
    file.value.close();
  }
}

/** Describes the copies of the data from which a corrupt log or snapshot can be rebuilt. */
export function repairOptions(durability: Durability | undefined): RepairOptions {
  return {
    applied: durability?.index ?? 0,
    isStateLost: durability?.wasCorrupt ?? false,
    hasPeers: (found) =>
      [...loadMetadata({ ...found, hardState: O.none }).peers.keys()].some((id) =>
        id !== O.toNullable(found.identity)?.id
      ),
  };
}
