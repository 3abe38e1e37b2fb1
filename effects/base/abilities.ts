// raftfold's own machines, storages and transports offer a node more than their public interfaces show. Each part declares
// those *abilities* in one object under one key, and the node reads it once, at its start:
//
// | part                              | type                  | in                                |
// | --------------------------------- | --------------------- | --------------------------------- |
// | `StateMachine`, and `Durability`  | `MachineAbilities`    | `machine/abilities.ts`            |
// | `Storage`, and `OpenStorage`      | `StorageAbilities`    | `runtime/storage/abilities.ts`    |
// | the handler that a transport gets | `ConnectionAbilities` | `runtime/transport/abilities.ts`  |
//
// Every member is required, so a new ability does not compile until each part says whether it has it. A user's object
// declares nothing, and gets the defaults.

/**
 * A symbol cannot collide with a user's field, and survives `{ ...stateMachineOf(machine) }`. It is one of the registry,
 * because a part may come from another bundle.
 *
 * @internal
 */
export const ABILITIES: unique symbol = Symbol.for("raftfold.abilities");

/** Returns what `part` declares, or `defaults`. A user's `Proxy` may throw on an unknown key, or return anything for it. */
export function declaredBy<Abilities extends { readonly of: string }>(part: object, defaults: Abilities): Abilities {
  try {
    const declared = Reflect.get(part, ABILITIES);
    return typeof declared === "object" && declared?.of === defaults.of ? declared : defaults;
  } catch {
    return defaults;
  }
}
