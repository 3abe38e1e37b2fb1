// Combines the counters of runs.
import { emptyFaultCounts, FAULT_NAMES } from "../../trials/faults.ts";
import type { Pair, Tally } from "./outcome.ts";

/** A tally with all counters at zero. */
export function emptyTally(): Tally {
  return {
    runs: 0,
    simulatedMs: 0,
    steps: 0,
    elections: 0,
    commits: 0,
    snapshotsRestored: 0,
    requests: { answered: 0, rejected: 0, unknown: 0 },
    faults: emptyFaultCounts(),
    coverage: {},
  };
}

/** The sum of two tallies. */
export function addTallies(a: Tally, b: Tally): Tally {
  const faults = emptyFaultCounts();
  for (const name of FAULT_NAMES) faults[name] = a.faults[name] + b.faults[name];
  const coverage: Partial<Record<Pair, number>> = { ...a.coverage };
  for (const pair of pairsOf(b)) coverage[pair] = (coverage[pair] ?? 0) + (b.coverage[pair] ?? 0);
  return {
    runs: a.runs + b.runs,
    simulatedMs: a.simulatedMs + b.simulatedMs,
    steps: a.steps + b.steps,
    elections: a.elections + b.elections,
    commits: a.commits + b.commits,
    snapshotsRestored: a.snapshotsRestored + b.snapshotsRestored,
    requests: {
      answered: a.requests.answered + b.requests.answered,
      rejected: a.requests.rejected + b.requests.rejected,
      unknown: a.requests.unknown + b.requests.unknown,
    },
    faults,
    coverage,
  };
}

function pairsOf({ coverage }: Tally): readonly Pair[] {
  const isPair = (key: string): key is Pair => key in coverage;
  return Object.keys(coverage).filter(isPair);
}
