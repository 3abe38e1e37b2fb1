/** Tells the node which command of a batch has thrown `cause`, so that its error can name the entry. */
export class CommandThrew extends Error {
  readonly index: number;

  constructor(index: number, cause: unknown) {
    super(`The command at index ${index} has thrown.`, { cause });
    this.index = index;
  }
}
