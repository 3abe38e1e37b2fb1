// Tests that `fuzzRaft` finds a planted bug, names its cause first, and prints no cause that the bug refutes.
import { assertEquals } from "@std/assert";
import { checkLog } from "../../../effects/logs/public.ts";
import { findingsIn } from "../../../effects/logs/read_log.ts";
import { causeIds } from "../../../effects/checks/diagnosis.ts";
import { CAUSE_IDS, FuzzFailure } from "../../../effects/testing/fuzz/failure.ts";
import { fuzzSubject, type StageOptions, WARNINGS } from "../../../effects/testing/fuzz/fuzz_raft.ts";
import type { FuzzedNode, RaftHost } from "../../../effects/testing/fuzz/host.ts";
import { right } from "../../support/either.ts";
import { releaseTest } from "../../support/tiers.ts";
import { isFullRun } from "../../support/times.ts";

export interface PlantedRow {
  /** Completes "fuzzRaft names the cause if …". */
  readonly name: string;
  readonly create: (host: RaftHost) => FuzzedNode;
  /** A seed or a schedule that shows the bug. Any seed serves for a bug that fails the trials. */
  readonly seed: number;
  readonly options?: Omit<StageOptions, "seeds">;
  /** The id of the cause that must come first. */
  readonly cause: string;
  /** Other causes that could have produced the same messages, and so may follow as possible. The bug refutes all others. */
  readonly consistent?: readonly string[];
  /** Whether the bug only delays progress, so that it must get a warning and no failure. */
  readonly isWarning?: true;
  /** Whether another schedule shows that such a bug is also unsafe, so that a default run must fail. */
  readonly isUnsafe?: true;
  /** Whether the seed's run stalls, and `replay` must name the same cause first from its log alone. */
  readonly isHinted?: true;
}

export interface Outcome {
  readonly failure: FuzzFailure | null;
  /** The report of the failure, or else the coverage with its warnings. */
  readonly text: string;
  /** The ids of the printed causes, in order. */
  readonly causes: readonly string[];
}

/** The failures that a log cannot prove. */
const LIVENESS_RULES = ["no-progress", "unstable-leader", "exception"];

/** Without `seeds`, this is a default run. */
export async function outcomeOf({ create, options }: PlantedRow, seeds?: readonly number[]): Promise<Outcome> {
  try {
    const summary = await fuzzSubject({ create }, { ...options, ...seeds && { seeds } });
    const causes = (WARNINGS.get(summary) ?? []).flatMap(({ warning }) => causeIds(warning.diagnosis));
    return { failure: null, text: summary.coverage ?? "", causes };
  } catch (error) {
    if (!(error instanceof FuzzFailure)) throw error;
    return { failure: error, text: error.message, causes: CAUSE_IDS.get(error) ?? [] };
  }
}

function assertOutcome(
  { cause, consistent = [], isHinted, seed }: PlantedRow,
  fails: boolean,
  { causes, failure, text }: Outcome,
): void {
  const refuted = causes.filter((id) => id !== cause && !consistent.includes(id));
  assertEquals(
    { fails: failure !== null, first: causes.at(0), refuted },
    { fails, first: cause, refuted: [] },
    text,
  );
  if (failure === null) return;
  const proven = right(checkLog(failure.log)).violations.at(0)?.rule;
  assertEquals(proven, LIVENESS_RULES.includes(failure.rule) ? undefined : failure.rule, "replay has another verdict");
  if (!isHinted || failure.seed !== seed) return;
  const [{ diagnosis }] = right(findingsIn(failure.log.split("\n"))).hints;
  assertEquals(diagnosis?.causes.at(0)?.id, cause, "replay has another cause");
}

/** A full run also checks that a default run finds each bug, and applies the row to that report too. */
export function testRows(rows: readonly PlantedRow[]): void {
  for (const row of rows) {
    releaseTest(`fuzzRaft names the cause if ${row.name}`, async () => {
      const first = isFullRun ? await outcomeOf(row) : null;
      if (first !== null) assertOutcome(row, !row.isWarning || row.isUnsafe === true, first);
      if (first?.failure?.seed !== row.seed) assertOutcome(row, !row.isWarning, await outcomeOf(row, [row.seed]));
    });
  }
}
