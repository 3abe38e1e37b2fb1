// A mutant is a deliberate bug, written as a small source patch, that some check must catch.
import type { Detector } from "./detector.ts";

/** A text replacement in one source file. */
export interface Patch {
  /** The file's path, relative to the project root. */
  readonly file: string;
  /** The text to replace. It must occur exactly once, so that a stale patch fails. */
  readonly find: string;
  readonly replace: string;
}

export interface Mutant extends Patch {
  readonly name: string;
  /** Whether the bug is in the reducer or the shell. */
  readonly area: "protocol" | "shell";
  /** The bug, and any known real occurrence. */
  readonly description: string;
  /** Further patches, for a bug that several guards prevent. */
  readonly also?: readonly Patch[];
  /** Harmless patches needed to expose the bug. The control run has them too. */
  readonly preconditions?: readonly Patch[];
  readonly detector: Detector;
  /**
   * The seed with which the simulator catches the bug, or the number of states within which the model checker does. A
   * detector that names a test needs none. If this is missing or outdated, the mutant's test prints the value to enter.
   */
  readonly caughtAt?: number;
  /** Name prefixes of the checks that may catch the bug. */
  readonly expected: readonly string[];
  /** Why the check that catches the bug costs too much for the landing tier. */
  readonly releaseOnly?: string;
}

/** The detector, restricted to what the mutants have recorded. They must all have the same detector. */
export function recordedDetector(mutants: readonly Mutant[]): Detector {
  const [{ detector }] = mutants;
  const counts = mutants.map(({ caughtAt = 1 }) => caughtAt);
  switch (detector.by) {
    case "simulator":
      return { ...detector, seeds: [...new Set(counts)] };
    case "model checker":
      return { ...detector, limit: Math.max(...counts) };
    case "tests":
      return detector;
  }
}

/** All patches of a mutant. */
export function patchesOf({ also = [], preconditions = [], file, find, replace }: Mutant): readonly Patch[] {
  return [{ file, find, replace }, ...also, ...preconditions];
}
