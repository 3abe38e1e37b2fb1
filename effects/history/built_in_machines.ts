// Recognizes the snapshots and commands of raftfold's own state machines by their first bytes. `checkMachine` cannot
// run those machines, so `readHistory` refuses their data and says what it has found.
import type { Bytes } from "../../core/entry.ts";
import { isStoreSnapshot } from "../embedded/mod.ts";
import { OF_RAFTKV, unreadable } from "./locate.ts";

export const OF_REPLICATE = "it holds the data of replicate or runOnLeader, whose log has no commands of a machine.";

/** Enough of a snapshot or a command to recognize those of the built-in machines. */
const OPENING_BYTES = 64;

function openingOf(data: Bytes): string {
  return new TextDecoder().decode(data.subarray(0, OPENING_BYTES));
}

/** Whether a snapshot or a command belongs to the built-in machine that hands out the fences of `runOnLeader`. */
export function isFenceData(data: Bytes): boolean {
  return /^fence base \d+$/.test(openingOf(data));
}

/** Throws if the snapshot belongs to one of raftfold's own machines, which `checkMachine` cannot run. */
export function refuseOtherMachines(firstChunk: Bytes, path: string): void {
  const opening = openingOf(firstChunk);
  if (opening.startsWith("RFKV")) throw unreadable(path, OF_RAFTKV);
  const isReplicateSnapshot = isStoreSnapshot(opening) && /"store":\[\d+\]\}/.test(opening);
  if (isReplicateSnapshot || isFenceData(firstChunk)) throw unreadable(path, OF_REPLICATE);
}
