// Collects what the passing runs have exercised and warned about, for the `coverage` of a summary. `fuzz_raft.ts` explains the
// three kinds of schedule: random, directed and scripted.
import { many } from "../../describe/describe.ts";
import { type Situation, SITUATIONS } from "./directed/director.ts";
import { isDirected } from "./directed/moves.ts";
import { isScripted, SCRIPTED_SIZE } from "./directed/scripts.ts";
import type { Warning } from "./directed/warning.ts";
import { describeWarning } from "./directed/describe_warning.ts";
import type { Run } from "./run.ts";
import { FUZZ_FAULTS } from "./schedule.ts";

const REFUSALS = { error: "a node failed", stall: "some node made no progress" } as const;

export class Coverage {
  /** The first warning with each cause. */
  readonly warnings: { readonly warning: Warning; readonly text: string }[] = [];
  directedRuns = 0;
  /** How the trial with four nodes has ended, if it did not pass. */
  refusal: keyof typeof REFUSALS | null = null;
  readonly #used = new Set<string>();
  readonly #reached = new Set<Situation>();
  #installs = 0;
  #scriptedRuns = 0;
  #scriptedSize = 0;
  #partlyChecked: number | null = null;

  add({ cluster, reached = new Set(), used = new Set(), warnings = [] }: Run): void {
    const { seed, size } = cluster.settings;
    this.#installs += cluster.machines.installs;
    for (const type of used) this.#used.add(type);
    if (isScripted(seed)) {
      this.#scriptedRuns++;
      this.#scriptedSize = size;
    } else if (isDirected(seed)) {
      this.directedRuns++;
      for (const situation of reached) this.#reached.add(situation);
    }
    const causeOf = ({ diagnosis }: Warning): string | undefined => diagnosis.causes.at(0)?.id;
    for (const warning of warnings) {
      if (this.warnings.some((known) => causeOf(known.warning) === causeOf(warning))) continue;
      this.warnings.push({ warning, text: describeWarning(warning, seed, size) });
    }
  }

  /** Notes that some rules were off in a scripted schedule. */
  addPartialCheck(seed: number): void {
    this.#partlyChecked ??= seed;
  }

  describe(): string {
    const summary = [...this.#describeParts(), ...this.#describeDirected(), ...this.#describeScripted()].join(" ");
    return [summary, ...this.warnings.map(({ text }) => text)].join("\n");
  }

  #describeParts(): readonly string[] {
    const snapshots = this.#used.has("snapshots") ? `snapshots (${this.#installs} installed)` : "snapshots";
    const faults = FUZZ_FAULTS.filter((fault) => fault !== "snapshots");
    const parts = [
      { name: "elections", isExercised: true },
      { name: "replication", isExercised: this.#used.has("proposal") },
      ...faults.map((name) => ({ name, isExercised: this.#used.has(name) })),
      { name: snapshots, isExercised: this.#installs > 0 },
      { name: "membership changes", isExercised: false },
      { name: "reads", isExercised: false },
    ];
    const exercised = parts.filter(({ isExercised }) => isExercised).map(({ name }) => name);
    const others = parts.filter(({ isExercised }) => !isExercised).map(({ name }) => name);
    return [`Exercised: ${exercised.join(", ")}.`, `Not exercised: ${others.join(", ")}.`];
  }

  #describeDirected(): readonly string[] {
    if (this.directedRuns === 0) return [];
    const reached = SITUATIONS.filter((situation) => this.#reached.has(situation));
    const missed = SITUATIONS.filter((situation) => !this.#reached.has(situation));
    const sentences = [`${many(this.directedRuns, "directed schedule")} reached: ${reached.join(", ") || "nothing"}.`];
    if (missed.length > 0) sentences.push(`Not reached: ${missed.join(", ")}.`);
    return sentences;
  }

  #describeScripted(): readonly string[] {
    if (this.#scriptedRuns === 0) return [];
    const reason = this.refusal === null
      ? ""
      : `, because ${REFUSALS[this.refusal]} in a trial with ${SCRIPTED_SIZE} ` +
        `(set nodes to ${SCRIPTED_SIZE} for its report)`;
    const ran = `${many(this.#scriptedRuns, "scripted schedule")} ran with ${this.#scriptedSize} nodes${reason}.`;
    if (this.#partlyChecked === null) return [ran];
    return [ran, `Some rules were skipped in seed ${this.#partlyChecked}; run it alone to see why.`];
  }
}
