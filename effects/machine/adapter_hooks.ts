// What `stateMachineOf` offers a node besides the public `StateMachine`.
import type { Hashable, MarkKind } from "../../core/marks/mark.ts";
import type { TimeSlice } from "../base/clock/clock.ts";
import type { Switch } from "../../core/releases/rollout.ts";
import { MachineMisuse } from "./machine_misuse.ts";
import { describeMissingVersion } from "./versions/chain.ts";
import type { Codec } from "./state_machine.ts";

/** A symbol cannot collide with a user's field, and survives `{ ...stateMachineOf(machine) }`. Wrappers must pass it on. */
export const ADAPTER_HOOKS: unique symbol = Symbol.for("raftfold.adapterHooks");

export interface AdapterHooks {
  /** How the state is hashed for marks. `hash` captures it before it returns, and resolves with null if it cannot. */
  readonly marking?: {
    readonly state: Hashable["state"];
    readonly hash: (kind: MarkKind, index: number) => Promise<string | null>;
  };
  /** The adapter's own methods. A wrapper that replaces one may leave out a cache, so `marking` and `tick` then do not apply. */
  readonly snapshotMethods?: Readonly<Record<"snapshot" | "restore", unknown>>;
  /** Copies a reply, so that its holders cannot change it for each other. */
  readonly copy: <A>(value: A) => A;
  /** Whether the encoding of this command depends on `hasOldMembers`. */
  readonly dependsOnFormat: (command: unknown) => boolean;
  /** Only for a machine of `defineMachine`. */
  readonly versions?: MachineVersions;
  /** Call once, before the node applies or encodes anything. */
  readonly attach: (node: RunningNodeHooks) => void;
  /** Call at each tick of `ms`. */
  readonly tick: (ms: number) => void;
}

/** The versions of a machine. A method throws if it needs a version that the program lacks. */
export interface MachineVersions {
  /** In ascending order. */
  readonly all: readonly number[];
  /** The version that applies the next command. It is 0 until the log has named one. */
  readonly inForce: number;
  /** Call with 0 before the first entry, and with the version of a snapshot before it is restored. */
  reset(version: number): void;
  /** Migrates the state. No query or command may overlap with this. */
  switchTo(change: Switch & { readonly time: number }): Promise<void>;
  /**
   * Rejects if `migrate` fails on a copy of the state, or is not deterministic. Resolves with the time for which it has passed,
   * which is that of an earlier trial if the state is still the same.
   */
  trySwitch(to: number, time: number): Promise<number>;
  /** The codec with which the version in force decodes commands. */
  codec(): Codec<unknown>;
  /** Whether only the newest version knows this command. */
  isTooNew(command: unknown): boolean;
  /** Lets a simulated node run the release in which `version` was the newest. */
  pretendToBe(version: number): void;
}

/** What a running node offers its adapter. */
export interface RunningNodeHooks {
  /** Whether the cluster is known to admit members of 0.15.0, which read only plain JSON. */
  hasOldMembers(): boolean;
  /** The same as of the applied index, and so equal on all replicas. */
  hasOldMembersInLog(): boolean;
  /** Keeps the state as it is until the returned function is called. Heartbeats, writes to the log and queries continue. */
  holdBatches(): () => void;
  newSlice(): Pick<TimeSlice, "isOver" | "pause">;
  /** Gets a sentence about a value that cannot be kept. */
  report(problem: string): void;
}

/** A user's `Proxy` may throw on an unknown key, or return anything for it. Neither must stop the node. */
export function adapterHooksOf(machine: object): AdapterHooks | undefined {
  try {
    const hooks = Reflect.get(machine, ADAPTER_HOOKS);
    if (typeof hooks !== "object" || typeof hooks?.copy !== "function") return undefined;
    const { snapshotMethods }: AdapterHooks = hooks;
    const isReplaced = Object.entries(snapshotMethods ?? {}).some(([name, own]) => Reflect.get(machine, name) !== own);
    return isReplaced ? { ...hooks, marking: undefined, tick() {} } : hooks;
  } catch {
    return undefined;
  }
}

/** Returns the versions of a machine whose data needs `version`. Throws if it is a machine without versions. */
export function versionsFor(machine: object, version: number): MachineVersions {
  const versions = adapterHooksOf(machine)?.versions;
  if (versions === undefined) throw new MachineMisuse(describeMissingVersion(version, [0]));
  return versions;
}
