// Investigates a failed fuzz run: checks that it repeats, shrinks its schedule, and builds the `FuzzFailure` that reports it.
import { partsOf } from "../../base/collections/minimize.ts";
import { recognizeAcrossCopies } from "../../base/problem.ts";
import type { Cluster } from "./cluster.ts";
import { Hang } from "./host.ts";
import { readable, storyOf } from "./readable.ts";
import { type Run, runSchedule, type Schedule } from "./run.ts";
import type { Verdict } from "./verdict.ts";
import type { Explanation } from "./explain_failure.ts";

/** Shrinking is limited by the nodes' steps and not by time, so that its result repeats. */
const MAX_SHRINK_STEPS = 80_000;
/** A step of a program is a round trip, which costs about this many steps within the process. */
const PROGRAM_STEP_COST = 4;
/** Most of the steps of a run that stalls come after its faults, so candidates get less time to recover. */
const SHRINK_RECOVERY_TIMEOUTS = 15;

const NOT_REPEATABLE =
  "This seed may not repeat, so keep the log: the nodes have randomness, time or shared state of their own.";

/** The proofs of these rules show a wrong term or a wrong count, with or without compaction. */
const COUNTING_RULES: readonly unknown[] = [
  "two-votes",
  "two-leaders",
  "leader-without-majority",
  "commit-without-majority",
  "commit-of-older-term",
  "figure-2",
];
const NEEDS_COMPACTION =
  "This schedule passes without compaction, possibly by chance. If no cause above applies, check the code for snapshots: the offset of log indexes, the entries that are kept, and what is saved and restored.";

/** The first run of {@linkcode fuzzRaft} that failed. Its message is the whole report. */
export class FuzzFailure extends Error {
  /** The name of the class. */
  override name: string = "FuzzFailure";
  /** The seed that repeats the failure. */
  readonly seed: number;
  /** The name of a safety rule, `no-progress`, `unstable-leader` or `exception`. */
  readonly rule: string;
  readonly #log: string;

  /** Creates a failure from its report. */
  constructor(message: string, { log, rule, seed }: { seed: number; rule: string; log: string }) {
    super(message);
    this.seed = seed;
    this.rule = rule;
    this.#log = log;
  }

  /** The message log that the report quotes, for `replay` and `view`. As a getter, it stays out of a test's output. */
  get log(): string {
    return this.#log;
  }
}
recognizeAcrossCopies(FuzzFailure, "FuzzFailure");

/** What the program printed during the run of each failure. */
export const PROGRAM_OUTPUTS: WeakMap<FuzzFailure, string> = new WeakMap();

/** The ids of the causes that the report of each failure prints, in order. */
export const CAUSE_IDS: WeakMap<FuzzFailure, readonly string[]> = new WeakMap();

/** The failures whose run differed when their seed was run again. */
export const UNREPEATABLE: WeakSet<FuzzFailure> = new WeakSet();

/** Applies a check to a run that is still in progress. */
export function failsBy(check: (run: Run) => Verdict): (cluster: Cluster) => boolean {
  return (cluster) => check({ cluster, stall: null }).rule !== null;
}

/**
 * Finds out whether a failed run repeats, and removes the events that its broken rule does not need. Calls `onTry`
 * before each attempt.
 */
export async function investigate(
  failed: Run,
  schedule: Schedule,
  check: (run: Run) => Verdict,
  onTry: () => unknown,
): Promise<FuzzFailure> {
  const { lines, settings } = failed.cluster;
  const original: Attempt = { run: failed, verdict: check(failed), schedule };
  if (hangs(failed)) return failureOf(settings.seed, failed, original.verdict, []);

  const again = await runSchedule(settings, schedule, failsBy(check), SHRINK_RECOVERY_TIMEOUTS);
  const repeats = again.cluster.lines.every((line, i) => line === lines[i]);
  const best = await new ScheduleShrinker(original, check, onTry).shrink();
  const explanation = best.verdict.explain();

  const remarks = [describeShrinking(schedule, best.schedule)];
  if (!repeats) remarks.push(NOT_REPEATABLE);
  // If the same schedule can pass by chance, a pass without compaction shows nothing.
  const failsAgain = check(again).rule === original.verdict.rule;
  if (failsAgain && await needsCompaction(best, explanation, check)) remarks.push(NEEDS_COMPACTION);

  const failure = failureOf(settings.seed, best.run, { ...best.verdict, explain: () => explanation }, remarks);
  if (!repeats) UNREPEATABLE.add(failure);
  return failure;
}

/** A schedule, its run, and the verdict on that run. */
interface Attempt {
  readonly schedule: Schedule;
  readonly run: Run;
  readonly verdict: Verdict;
}

/** Removes the parts of a schedule without which the same rule is still broken. */
class ScheduleShrinker {
  #best: Attempt;
  #steps = 0;

  constructor(readonly original: Attempt, readonly check: (run: Run) => Verdict, readonly onTry: () => unknown) {
    this.#best = original;
  }

  async shrink(): Promise<Attempt> {
    // These tries can each remove many parts, and a report that mentions a kind without need points at the wrong code.
    await this.#dropPartsAfterViolation();
    for (const kind of new Set(["snapshots", "restarts", ...this.original.schedule.map(kindOf)])) {
      await this.#tryWithout((part) => kindOf(part) === kind);
    }
    await this.#dropPartsAfterViolation();
    await this.#deltaDebug();
    return await this.#confirmed();
  }

  async #deltaDebug(): Promise<void> {
    for (let before = Infinity; this.#best.schedule.length < before;) {
      before = this.#best.schedule.length;
      const candidates = partsOf(this.#best.schedule);
      for (let next = candidates.next(); !next.done && this.#steps < MAX_SHRINK_STEPS;) {
        next = candidates.next(await this.#try(next.value) ? next.value : null);
      }
    }
  }

  /** The tries have had less time to recover, so a stall must be confirmed with the full time. */
  async #confirmed(): Promise<Attempt> {
    const best = this.#best;
    if (best === this.original || best.verdict.rule !== "no-progress") return best;
    const run = await runSchedule(best.run.cluster.settings, best.schedule, failsBy(this.check));
    const verdict = this.check(run);
    return verdict.rule === null ? this.original : { ...best, run, verdict };
  }

  #dropPartsAfterViolation(): Promise<void> {
    const { run, verdict } = this.#best;
    return this.#tryWithout((_, i) => (run.starts?.[i] ?? Infinity) >= (verdict.line ?? Infinity));
  }

  async #tryWithout(isRemoved: (part: Schedule[number], index: number) => boolean): Promise<void> {
    const { schedule } = this.#best;
    const candidate = schedule.filter((part, i) => !isRemoved(part, i));
    if (candidate.length < schedule.length && this.#steps < MAX_SHRINK_STEPS) await this.#try(candidate);
  }

  /** Runs `schedule`, and keeps it if it breaks the same rule. */
  async #try(schedule: Schedule): Promise<boolean> {
    const { settings } = this.original.run.cluster;
    await this.onTry();
    const run = await runSchedule(settings, schedule, failsBy(this.check), SHRINK_RECOVERY_TIMEOUTS);
    const verdict = this.check(run);
    const isSame = verdict.rule === this.#best.verdict.rule;
    if (isSame) this.#best = { run, verdict, schedule };

    const stepCost = settings.subject.pending === undefined ? 1 : PROGRAM_STEP_COST;
    this.#steps += hangs(run) ? Infinity : stepCost * run.cluster.steps;
    return isSame;
  }
}

function hangs({ cluster }: Run): boolean {
  return cluster.thrown?.error instanceof Hang;
}

/** Whether the failure may lie in the code for snapshots, because its schedule passes without compaction. */
async function needsCompaction(
  { run, schedule, verdict }: Attempt,
  { causeIds }: Explanation,
  check: (run: Run) => Verdict,
): Promise<boolean> {
  const { machines: { compactions, transcript }, settings } = run.cluster;
  if (compactions === 0 || transcript.isOwn || COUNTING_RULES.includes(verdict.rule)) return false;
  // A compaction is often only the first step that reads the entries which an append has truncated.
  if (causeIds[0] === "truncation-without-conflict") return false;
  const uncompacted = schedule.filter(({ type }) => type !== "snapshots" && type !== "compact");
  return check(await runSchedule(settings, uncompacted, failsBy(check))).rule === null;
}

function describeShrinking(original: Schedule, shrunk: Schedule): string {
  return shrunk.length === original.length
    ? "The schedule could not be shrunk, so most of its faults may be irrelevant."
    : `The schedule was shrunk from ${original.length} events to ${shrunk.length}.`;
}

/** The parts of one kind exercise the same code. */
function kindOf(part: Schedule[number]): string {
  if (part.type === "late") return part.kind;
  if (part.type === "compact" || part.type === "staleSnapshots") return "snapshots";
  return part.type === "restart" ? "restarts" : part.type;
}

export function failureOf(
  seed: number,
  { cluster, output = "" }: Run,
  { explain, gap, line, rule }: Verdict,
  remarks: readonly string[],
): FuzzFailure {
  const { causeIds, lines } = explain();
  const report = [
    `Seed ${seed} fails with ${cluster.ids.length} nodes (${rule}).`,
    ...lines.map(readable),
    "Schedule:",
    ...storyOf(cluster, line).map((event) => `  ${event}`),
    ...remarks,
    ...gap === null || cluster.network.sent === 0 ? [] : [`Partial check: ${gap}`],
  ];
  const failure = new FuzzFailure(report.join("\n"), {
    seed,
    rule: String(rule),
    log: `${cluster.lines.join("\n")}\n`,
  });
  PROGRAM_OUTPUTS.set(failure, output);
  CAUSE_IDS.set(failure, causeIds);
  return failure;
}
