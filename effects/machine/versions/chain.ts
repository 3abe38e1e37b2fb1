// The versions of a machine, as `defineMachine` has linked them.
import type { HostMachine } from "../machine_types.ts";
import { MachineMisuse } from "../machine_misuse.ts";

/**
 * A symbol of the registry, because a machine without a version may have its own field `version` or `previous`.
 *
 * @internal
 */
export const RELEASE: unique symbol = Symbol.for("raftfold.release");

/**
 * Requires nothing, but infers the types of a version's own `query`, and the names of its `Own` functions.
 *
 * @internal
 */
export interface Defining<Query, Answer, Own extends string> {
  /** Only `defineMachine` sets it. */
  readonly [RELEASE]?:
    & { readonly query?: (state: never, query: Query) => Answer }
    & { readonly [Name in Own]?: unknown };
}

export interface AnyMachine extends HostMachine<unknown, unknown, unknown> {
  /** In a chain of versions, these replace the options of `stateMachineOf` while the machine is in force. */
  readonly query?: (state: unknown, query: unknown) => unknown;
  readonly withTime?: (command: unknown, time: number) => unknown;
}

export interface Release {
  readonly version: number;
  readonly previous?: AnyMachine;
  readonly migrate?: (old: unknown, time: number) => unknown;
}

/** One version of a machine. */
export interface Link extends Release {
  readonly machine: AnyMachine;
}

export function hasVersion(machine: object): boolean {
  return RELEASE in machine;
}

/** The oldest version first. A machine without a version has version 0. */
export function chainOf(machine: AnyMachine): readonly Link[] {
  const release: Release = hasVersion(machine) ? Reflect.get(machine, RELEASE) : { version: 0 };
  return [...release.previous === undefined ? [] : chainOf(release.previous), { ...release, machine }];
}

/** The data needs a version that is newer than all that the program has. */
export class RollbackTooLate extends MachineMisuse {}

/** The error if stored data or a peer's data needs a `version` that is not among the program's `versions`. */
export function missingVersion(version: number, versions: readonly number[]): MachineMisuse {
  const name = (one: number): string => one === 0 ? "the machine without a version" : `version ${one} of the machine`;
  const own = versions.length === 1 ? name(versions[0]) : `versions ${versions.join(", ")}`;
  const isTooLate = version > Math.max(...versions);
  const advice = isTooLate
    ? "The cluster has already switched, so it is too late for a rollback. Start the release that has this version."
    : "Put it back into the chain of `previous`, and keep it until `status().machine.oldestNeeded` is higher.";
  const message = `The data needs ${name(version)}, but this program has only ${own}. ${advice}`;
  return isTooLate ? new RollbackTooLate(message) : new MachineMisuse(message);
}
