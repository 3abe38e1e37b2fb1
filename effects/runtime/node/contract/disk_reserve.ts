// What state machines and storages contribute to the disk rules of `core/disk/`.
import { withReserve } from "../../../../core/disk/reserve.ts";
import type { DiskUse } from "../../../../core/disk/writes.ts";
import type { MachineAbilities } from "../../../machine/abilities.ts";
import type { OpenStorage } from "../../storage/storage.ts";
import type { DiskStatus } from "./raft_node.ts";

/** What `command` needs from a disk, according to its state machine. */
export function diskUseIn<Command>(
  machine: { mayGrow?(command: Command): boolean },
  { diskUseOf }: MachineAbilities,
  command: Command,
): DiskUse {
  if (machine.mayGrow?.(command) !== false) return "data";
  const use = diskUseOf(command);
  return use === "data" ? "metadata" : use; // A wrapper may have replaced `mayGrow`.
}

/** The key in a node's status of the disk with the least room among those that limit writes. */
export const TIGHTEST_DISK: unique symbol = Symbol("tightestDisk");

/** The key beside it of the size of a durable state. */
export const DURABLE_BYTES: unique symbol = Symbol("durableBytes");

export interface WithTightestDisk {
  readonly [TIGHTEST_DISK]?: DiskStatus;
  readonly [DURABLE_BYTES]?: number;
}

/** Measures a storage's volume. Returns undefined if its size is unknown. */
export function diskOf(storage: Pick<OpenStorage, "space">, stateBytes: number): DiskStatus | undefined {
  const space = storage.space?.() ?? null;
  return space === null ? undefined : withReserve(space, stateBytes);
}
