// What a machine offers its node beyond `StateMachine` and `Durability` (`base/abilities.ts`). A new kind of machine declares
// its abilities here, as `adapter/state_machine_of.ts`, `sqlite/machine.ts` and `kv/machine/kv_state_machine.ts` do.
import type { DiskUse } from "../../core/disk/writes.ts";
import { declaredBy } from "../base/abilities.ts";
import type { SpaceLimit } from "../base/input/no_space.ts";
import type { MachineVersions, ManagedMachine, Origin } from "./managed.ts";
import { missingVersion } from "./versions/chain.ts";

/** @internal */
export interface MachineAbilities {
  readonly of: "machine";
  /** The part through which the node hashes the state and switches its version. Null unless raftfold runs a user's rules. */
  readonly managed: ManagedMachine | null;
  /** Whether the rules are raftfold's own. They never change, so a replica that differs is damaged, and may be overwritten. */
  readonly hasFixedRules: boolean;
  /** Whether raftfold computes the `digest`, so that a user's mistake in it cannot be the cause of a difference. */
  readonly hasOwnDigest: boolean;
  /** Whether a query gets the present log time, instead of that of the last entry. */
  readonly queriesAtPresent: boolean;
  /** What a command needs from the disk, if `mayGrow` has returned false for it. */
  diskUseOf(command: unknown): DiskUse;
}

/** Those of a handwritten machine. */
export const PLAIN_MACHINE: MachineAbilities = {
  of: "machine",
  managed: null,
  hasFixedRules: false,
  hasOwnDigest: false,
  queriesAtPresent: false,
  diskUseOf: () => "nothing",
};

export function machineAbilities(machine: object): MachineAbilities {
  return declaredBy(machine, PLAIN_MACHINE);
}

export function managedOf(machine: object): ManagedMachine | null {
  return machineAbilities(machine).managed;
}

/** Calls `begin`. A handwritten machine needs no call, but cannot continue the data of a version. */
export function beginAt(machine: object, origin: Origin): void {
  const { machineVersion = 0 } = origin;
  if (machineVersion > 0) versionsFor(machine, machineVersion);
  managedOf(machine)?.begin(origin);
}

/** Returns the versions of a machine whose data needs `version`. Throws if it is a machine without versions. */
export function versionsFor(machine: object, version: number): MachineVersions {
  const versions = managedOf(machine)?.versions ?? null;
  if (versions === null) throw missingVersion(version, [0]);
  return versions;
}

/**
 * The abilities of a stored state. Its `Durability` declares them, because a program may give RaftKV's machine a store of
 * its own.
 */
export interface StateAbilities {
  readonly of: "state";
  /** Whether a node that finds the state missing, or too old for its log, gets one from its peers. Otherwise it cannot start. */
  readonly isReplaceable: boolean;
  /** Whether the next start is known not to find the database. */
  isUnlinked(): boolean;
  obstacle(): Obstacle | null;
  /** The most disk space that work in progress may return. */
  borrowedBytes(): number;
  /** The state is compared with the log during a start, so an older copy of it must stay until that start has succeeded. */
  onStart(phase: StartPhase): void;
  /**
   * Deletes the state to make room for a snapshot, or is null. Until a snapshot has been restored, the machine must then open
   * with `wasCorrupt`. It must also stay usable after `restore` has run out of space.
   */
  readonly discard: (() => Promise<void>) | null;
}

export type StartPhase = "begun" | "succeeded";

/** A lack of space, another program's connection to the database, or a snapshot that the node itself is reading. */
export type ObstacleCause = SpaceLimit | "connection" | "snapshot";

/** What keeps a machine from writing its database, or from freeing its write-ahead log (WAL). */
export interface Obstacle {
  readonly cause: ObstacleCause;
  /** Whether writes are waiting. Otherwise only the WAL grows. */
  readonly blocksWrites: boolean;
  readonly walPath: string;
  readonly walBytes: number;
  /** The free space without which the waiting writes cannot be stored, if it is known. */
  readonly neededBytes?: number;
}

/** Those of a state in memory, and of a handwritten `Durability`. */
export const PLAIN_STATE: StateAbilities = {
  of: "state",
  isReplaceable: false,
  isUnlinked: () => false,
  obstacle: () => null,
  borrowedBytes: () => 0,
  onStart: () => {},
  discard: null,
};

export function stateAbilities(durability: object | undefined): StateAbilities {
  return durability === undefined ? PLAIN_STATE : declaredBy(durability, PLAIN_STATE);
}
