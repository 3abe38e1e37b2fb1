// The limits that docs/reference/forming.md states, as rules about the injected faults. Nothing else excuses a state or
// a move. These rules do not see the logs, so what the cluster did and which voters it chose cannot satisfy them.

export const LIMITS = {
  lostMajority: "Half of the processes lost their data at once",
  blockedLeaver: "A process closed while it was cut off, or beside a faulty permanent member or a faulty half",
  oldCopy: "An old copy of a sole voter serves until a peer reaches it",
} as const;

export type Limit = keyof typeof LIMITS;

/** The faults since the last time at which all processes ran together, each as an established member. */
export interface Faults {
  /** How many processes held the state before these faults, or were to found the cluster. */
  readonly size: number;
  /** How many directories were emptied, discarded or replaced by an old copy. */
  readonly lost: number;
  /** How many more went with the young processes of a bad release. */
  readonly lostYoung: number;
  readonly closed: number;
  /** How many processes were killed, isolated or slow. That matters only beside ephemeral members. */
  readonly interrupted: number;
}

export const NO_FAULTS = { lost: 0, lostYoung: 0, closed: 0, interrupted: 0 };

/** Ends a move that leads beyond a limit. */
export class BeyondLimit {
  constructor(readonly limit: Limit) {}
}

/** The processes that stay. Those beyond `expect` count only while they answer. */
function staying({ closed, interrupted, size }: Faults, expect: number): number {
  return Math.max(size - interrupted, Math.min(size, expect)) - closed;
}

export function mayLoseMajority(faults: Faults, expect: number): boolean {
  const isProtected = faults.lost === 0 && expect >= 3 && faults.size - faults.closed - faults.interrupted >= expect;
  const lost = faults.lost + (isProtected ? 0 : faults.lostYoung);
  return lost > 0 && 2 * lost >= staying(faults, expect);
}

/** For a leaver that is not cut off itself. It is still part of the majority that removes it. */
export function mayBlockLeaver(faults: Faults, hasFaultyPermanent: boolean): boolean {
  const faulty = faults.lost + faults.lostYoung + faults.interrupted;
  return faulty > 0 && 2 * faulty >= faults.size - faults.closed + (hasFaultyPermanent ? 0 : 1);
}
