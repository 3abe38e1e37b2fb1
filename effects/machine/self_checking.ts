// Lets `checkMachine` test a machine in SQLite without importing SQLite: the definition brings its own check.

/**
 * A symbol of the registry, because a definition and `checkMachine` may come from different bundles.
 *
 * @internal
 */
export const CHECK_ITSELF: unique symbol = Symbol.for("raftfold.checkItself");

/** @internal */
export interface SelfChecking<Command, Reply> {
  /** Takes the options of `checkMachine`. */
  readonly [CHECK_ITSELF]: (options: { readonly commands?: Iterable<Command> }) => CheckedCommands<Reply>;
}

/** @internal */
export interface CheckedCommands<Reply> {
  /** The number of commands that were applied, including those of a history. */
  readonly commands: number;
  /** The replies to the given `commands` that have not thrown, in order. */
  readonly replies: readonly Reply[];
  /** The given `commands` that have thrown, by their position. */
  readonly failures: readonly { readonly position: number; readonly code: string; readonly message: string }[];
}

export function isSelfChecking(machine: unknown): machine is SelfChecking<unknown, unknown> {
  return typeof machine === "object" && machine !== null && CHECK_ITSELF in machine;
}
