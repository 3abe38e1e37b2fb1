// Derives the cluster size, the pace and the schedule of a fuzz run from its seed. `fuzz_raft.ts` lists the kinds of schedules.
import type { RunSettings } from "./run_settings.ts";
import type { Coverage } from "./coverage.ts";
import { directedSize, isDirected } from "./directed/moves.ts";
import { movesOf } from "./directed/plan.ts";
import { isScripted, SCRIPTED_SIZE, scriptedMoves } from "./directed/scripts.ts";
import type { Schedule } from "./run.ts";
import { scheduleOf } from "./schedule.ts";
import { chooseScriptedSize, type measure } from "./trials.ts";

type Measured = Awaited<ReturnType<typeof measure>>;

/** Chooses the settings of each seed, from the options and from what the trials have measured. */
export class SeedSettings {
  /** The types of events that schedules leave out. */
  readonly omitted: ReadonlySet<string>;
  readonly #common: Omit<RunSettings, "electionMs">;
  readonly #measured: Measured;
  readonly #coverage: Coverage;
  /** The size that the user has asked for, if any. */
  readonly #nodes: number | undefined;
  /** Chosen before the first scripted schedule. */
  #scriptedSize: number | undefined;

  constructor(
    base: Parameters<typeof measure>[0],
    { nodes, without = [] }: { readonly nodes?: number; readonly without?: readonly string[] },
    measured: Measured,
    coverage: Coverage,
  ) {
    const electionsOnly = base.electionsOnly || measured.unapplied !== null;
    const snapshots = base.snapshots || base.subject.wantsSnapshots === true;
    const omitted = new Set(without);
    if (!measured.usesStore) omitted.add("restarts");
    if (!snapshots || electionsOnly) omitted.add("snapshots");
    if (base.electionsOnly) omitted.add("proposal");
    this.omitted = omitted;
    this.#common = { ...base, electionsOnly, snapshots, omitted };
    this.#measured = measured;
    this.#coverage = coverage;
    this.#nodes = nodes;
    this.#scriptedSize = nodes;
  }

  async of(seed: number): Promise<RunSettings> {
    const { electionMs, measuredMs } = this.#measured;
    if (!isScripted(seed)) return { ...this.#common, seed, electionMs, size: this.#nodes ?? oddSizeOf(seed) };
    // A stated duration may be too short for the nodes to react, which a warning would take for a bug.
    const scripted = { ...this.#common, seed, electionMs: Math.max(electionMs, measuredMs) };
    this.#scriptedSize ??= await chooseScriptedSize(scripted, this.#coverage);
    const hasUnrequestedEvenSize = this.#nodes === undefined && this.#scriptedSize === SCRIPTED_SIZE;
    return { ...scripted, size: this.#scriptedSize, hasUnrequestedEvenSize };
  }
}

function oddSizeOf(seed: number): number {
  if (isDirected(seed)) return directedSize(seed);
  return seed % 3 === 0 ? 5 : 3;
}

export function scheduleFor(seed: number, size: number, omitted: ReadonlySet<string>): Schedule {
  if (isScripted(seed)) return scriptedMoves(seed, size, omitted);
  return isDirected(seed) ? movesOf(seed, size, omitted) : scheduleOf(seed, size, omitted);
}
