/**
 * Merges adjacent queued commands into one log entry, using a hook of the state machine.
 *
 * @module
 */
/**
 * Lets a node merge adjacent proposals into one log entry, which is cheaper to replicate and apply. Commands with an
 * idempotency key or a session are never merged. Watchers see the merged command.
 */
export interface CommandMerging<Command, Reply> {
  /**
   * The command's approximate size in bytes, or null if it must not be merged. A mergeable command is encoded when it is
   * submitted, so callers must not mutate it after `propose`.
   */
  sizeOf(command: Command): number | null;
  /** Returns one command with the same effect as applying two or more `commands` in order. */
  merge(commands: readonly Command[]): Command;
  /** Returns one reply for each of `commands`, given the reply to the merged command. */
  split(reply: Reply, commands: readonly Command[]): readonly Reply[];
}
