// Carries an operation number with a decoded command, through the node to `apply` or `watch`. Commands may be
// primitives, so the number cannot be kept in a `WeakMap`.
import { UNTRACKED } from "./sequence.ts";

class TaggedCommand<Command> {
  constructor(
    readonly command: Command,
    readonly operation: number,
    /** Returns a fresh copy of the command, in case the state machine has kept and changed the first. */
    readonly decodeAgain?: () => Command,
  ) {}
}

/** Wraps a command. The cast is safe because nodes never look inside a command. */
export function tagCommand<Command>(command: Command, operation: number, decodeAgain?: () => Command): Command {
  return new TaggedCommand(command, operation, decodeAgain) as Command;
}

/** Undoes {@linkcode tagCommand}. A plain command is `UNTRACKED`. */
export function untagCommand<Command>(command: Command): TaggedCommand<Command> {
  return command instanceof TaggedCommand ? command : { command, operation: UNTRACKED };
}
