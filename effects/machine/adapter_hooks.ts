// What `stateMachineOf` offers a node besides the public `StateMachine`.

/** A symbol cannot collide with a user's field, and survives `{ ...stateMachineOf(machine) }`. Wrappers must pass it on. */
export const ADAPTER_HOOKS: unique symbol = Symbol.for("raftfold.adapterHooks");

export interface AdapterHooks {
  /**
   * Hashes the state at `index`, or returns null if that is impossible. Absent if the machine has a `stateCodec`, which may
   * leave out caches that differ between nodes.
   */
  readonly hashState?: (kind: "sample" | "whole", index: number) => string | null;
  /** The adapter's own methods. A wrapper that replaces one may leave out a cache, so `hashState` then does not apply. */
  readonly snapshotMethods?: Readonly<Record<"snapshot" | "restore", unknown>>;
  /** Copies a reply, so that its holders cannot change it for each other. */
  readonly copy: <A>(value: A) => A;
}

/** A user's `Proxy` may throw on an unknown key, or return anything for it. Neither must stop the node. */
export function adapterHooksOf(machine: object): AdapterHooks | undefined {
  try {
    const hooks = Reflect.get(machine, ADAPTER_HOOKS);
    if (typeof hooks !== "object" || typeof hooks?.copy !== "function") return undefined;
    const { copy, hashState, snapshotMethods }: AdapterHooks = hooks;
    const isReplaced = Object.entries(snapshotMethods ?? {}).some(([name, own]) => Reflect.get(machine, name) !== own);
    return { copy, hashState: isReplaced ? undefined : hashState };
  } catch {
    return undefined;
  }
}
