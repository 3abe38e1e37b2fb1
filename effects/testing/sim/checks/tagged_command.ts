// Carries an operation number with a decoded command, through the node to `apply` or `watch`. Commands may be
// primitives, so the number cannot be kept in a `WeakMap`.

class TaggedCommand<Command> {
  constructor(readonly command: Command, readonly operation: number, readonly decodeAgain?: () => Command) {}
}

/** Wraps a command. The cast is safe because nodes never look inside a command. */
export function tagCommand<Command>(command: Command, operation: number, decodeAgain?: () => Command): Command {
  return new TaggedCommand(command, operation, decodeAgain) as Command;
}

/** Undoes {@linkcode tagCommand}. A plain command has operation number 0. */
export function untagCommand<Command>(command: Command): TaggedCommand<Command> {
  return command instanceof TaggedCommand ? command : { command, operation: 0 };
}
