// An exploration as an assertion, for tests.
import type { Exploration } from "./exploration.ts";

/** Thrown when an exploration fails. The message includes any counterexample. */
export class ExplorationFailure extends Error {
  /** The name of the error. */
  override readonly name = "ExplorationFailure";
  /** The result of the exploration. */
  readonly exploration: Exploration;

  /** Creates the error for a failed `exploration`. */
  constructor(message: string, exploration: Exploration) {
    super(message);
    this.exploration = exploration;
  }
}

/** Expectations for {@linkcode assertExplored}. */
export interface Demands {
  /** The expected number of distinct states. Default: not checked. */
  readonly states?: number;
  /** Whether to accept a search that stopped at a limit. Default: false. */
  readonly partial?: boolean;
}

/**
 * Throws {@linkcode ExplorationFailure} unless every property holds in every state, all states were seen and every goal was
 * reached.
 */
export function assertExplored(exploration: Exploration, { states, partial = false }: Demands = {}): void {
  const why = failureOf(exploration, partial);
  if (why !== null) throw new ExplorationFailure(why, exploration);
  if (states !== undefined && exploration.states !== states) {
    throw new ExplorationFailure(`Expected ${states} distinct states, found ${exploration.states}.`, exploration);
  }
}

/** The failure message for an exploration, or null if it passed. */
export function failureOf({ counterexample, exhausted, states, goals }: Exploration, partial: boolean): string | null {
  if (counterexample !== null) {
    const { check, sentence, story } = counterexample;
    return [`${check}: ${sentence}.`, ...story].join("\n");
  }
  if (!exhausted) return partial ? null : `The search stopped after ${states} states, but these bounds allow more.`;
  const missed = goals.filter(({ trace }) => trace === null).map(({ name }) => name);
  return missed.length === 0 ? null : `Goals not reached: ${missed.join("; ")}.`;
}
