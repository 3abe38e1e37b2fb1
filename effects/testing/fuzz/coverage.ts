// Collects what the passing runs have exercised and warned about, for the `coverage` of a summary.
import { many } from "../../describe/describe.ts";
import { type Situation, SITUATIONS } from "./directed/director.ts";
import { isDirected } from "./directed/moves.ts";
import { isScripted, SCRIPTED_SIZE } from "./directed/scripts.ts";
import { describeWarning, type Warning } from "./directed/warnings.ts";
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

  add(
    { cluster: { machines, settings: { seed, size } }, reached = new Set(), used = new Set(), warnings = [] }: Run,
  ): void {
    this.#installs += machines.installs;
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
    const parts: readonly (readonly [name: string, isExercised: boolean])[] = [
      ["elections", true],
      ["replication", this.#used.has("proposal")],
      ...FUZZ_FAULTS.filter((fault) => fault !== "snapshots").map((fault) => [fault, this.#used.has(fault)] as const),
      [this.#used.has("snapshots") ? `snapshots (${this.#installs} installed)` : "snapshots", this.#installs > 0],
      ["membership changes", false],
      ["reads", false],
    ];
    const list = (wanted: boolean): string =>
      parts.filter(([, isExercised]) => isExercised === wanted).map(([name]) => name).join(", ");
    return [`Exercised: ${list(true)}.`, `Not exercised: ${list(false)}.`];
  }

  #describeDirected(): readonly string[] {
    if (this.directedRuns === 0) return [];
    const list = (wanted: boolean): string => SITUATIONS.filter((one) => this.#reached.has(one) === wanted).join(", ");
    return [
      `${many(this.directedRuns, "directed schedule")} reached: ${list(true) || "nothing"}.`,
      ...list(false) === "" ? [] : [`Not reached: ${list(false)}.`],
    ];
  }

  #describeScripted(): readonly string[] {
    if (this.#scriptedRuns === 0) return [];
    const reason = this.refusal === null
      ? ""
      : `, because ${REFUSALS[this.refusal]} in a trial with ${SCRIPTED_SIZE} ` +
        `(set nodes to ${SCRIPTED_SIZE} for its report)`;
    return [
      `${many(this.#scriptedRuns, "scripted schedule")} ran with ${this.#scriptedSize} nodes${reason}.`,
      ...this.#partlyChecked === null
        ? []
        : [`Some rules were skipped in seed ${this.#partlyChecked}; run it alone to see why.`],
    ];
  }
}
