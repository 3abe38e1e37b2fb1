// Finds the command in which a node is stuck, from what its last processes were running when they ended.
// docs/maintainers/runaways.md has the terms.

/** The log indexes of the commands that a process is running. */
export interface Running {
  readonly first: number;
  readonly last: number;
  /** Set by the watchdog, for a single command. */
  readonly isHung: boolean;
}

/** How many processes in a row have ended in one of these commands. */
export interface Strikes {
  readonly first: number;
  readonly last: number;
  readonly count: number;
}

export const NO_STRIKES: Strikes = { first: 0, last: 0, count: 0 };

/** One crash may have any cause, such as a power failure. */
const MAX_STRIKES = 2;

/** A process notes only its batch, except that it notes each command that has a strike by itself. */
export function hasStrike({ first, last }: Strikes, index: number): boolean {
  return first <= index && index <= last;
}

/** Call at a start, if the last process has ended while it ran commands. */
export function afterCrash(strikes: Strikes, { first, isHung, last }: Running): Strikes {
  const isRepeated = first === last && hasStrike(strikes, first);
  return { first, last, count: isHung ? MAX_STRIKES : isRepeated ? strikes.count + 1 : 1 };
}

/** A command that has finished clears itself and the earlier ones. */
export function afterFinishing(strikes: Strikes, index: number): Strikes {
  if (!hasStrike(strikes, index)) return strikes;
  return index === strikes.last ? NO_STRIKES : { ...strikes, first: index + 1 };
}

/** The index of the command in which the node is stuck, or 0. */
export function stuckIndex({ count, first }: Strikes): number {
  return count >= MAX_STRIKES ? first : 0;
}
