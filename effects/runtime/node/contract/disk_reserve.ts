// What state machines and storages contribute to the disk rules of `core/disk/`.
import { withReserve } from "../../../../core/disk/reserve.ts";
import type { DiskUse } from "../../../../core/disk/writes.ts";
import type { OpenStorage } from "../../storage/storage.ts";
import type { DiskStatus } from "./raft_node.ts";
import type { Durability } from "../../../machine/state_machine.ts";

/** The key of a state machine's method that refines `mayGrow`. A symbol cannot collide with a user's field. */
export const DISK_USE: unique symbol = Symbol("diskUse");

export interface WithDiskUse<Command> {
  mayGrow?(command: Command): boolean;
  [DISK_USE]?(command: Command): DiskUse;
}

/** What `command` needs from a disk, according to its state machine. */
export function diskUseIn<Command>(machine: WithDiskUse<Command>, command: Command): DiskUse {
  if (machine.mayGrow?.(command) !== false) return "data";
  const use = machine[DISK_USE]?.(command) ?? "nothing";
  return use === "data" ? "metadata" : use; // A wrapper may have replaced `mayGrow`.
}

/**
 * The key of a method of `Durability` that deletes the state to make room for a snapshot. Until a snapshot has been
 * restored, the state machine must open with `wasCorrupt`. It must also stay usable after `restore` has run out of
 * space.
 */
export const DISCARD_STATE: unique symbol = Symbol("discardState");

export interface DiscardableDurability extends Durability {
  readonly [DISCARD_STATE]?: () => Promise<void>;
}

/** The method that deletes a durable state, if it has one. */
export function discardOf(durability: DiscardableDurability | undefined): (() => Promise<void>) | undefined {
  return durability?.[DISCARD_STATE];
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
