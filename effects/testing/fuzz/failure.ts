// Shrinks a failed run, and writes its report.
import { partsOf } from "../../base/collections/minimize.ts";
import { recognizeAcrossCopies } from "../../base/problem.ts";
import type { Cluster } from "./cluster.ts";
import { Hang } from "./host.ts";
import { readable, storyOf } from "./readable.ts";
import { type Run, runSchedule, type Schedule } from "./run.ts";
import type { Verdict } from "./verdict.ts";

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

/** Finds out whether a failed run repeats, and removes the events that its broken rule does not need. Calls `onTry` before each attempt. */
export async function investigate(
  failed: Run,
  schedule: Schedule,
  check: (run: Run) => Verdict,
  onTry: () => unknown,
): Promise<FuzzFailure> {
  const { lines, settings } = failed.cluster;
  const hangs = ({ cluster }: Run): boolean => cluster.thrown?.error instanceof Hang;
  const original = { run: failed, verdict: check(failed), schedule };
  let best = original;
  if (hangs(failed)) return failureOf(settings.seed, failed, best.verdict, []);
  const again = await runSchedule(settings, schedule, failsBy(check), SHRINK_RECOVERY_TIMEOUTS);
  const repeats = again.cluster.lines.every((line, i) => line === lines[i]);
  const remarks = repeats ? [] : [NOT_REPEATABLE];
  const stepCost = settings.subject.pending === undefined ? 1 : PROGRAM_STEP_COST;
  let steps = 0;
  const tryInstead = async (candidate: Schedule): Promise<boolean> => {
    await onTry();
    const run = await runSchedule(settings, candidate, failsBy(check), SHRINK_RECOVERY_TIMEOUTS);
    const verdict = check(run);
    const isSame = verdict.rule === best.verdict.rule;
    if (isSame) best = { run, verdict, schedule: candidate };
    steps += hangs(run) ? Infinity : stepCost * run.cluster.steps;
    return isSame;
  };
  const tryWithout = async (isRemoved: (part: Schedule[number], at: number) => boolean): Promise<void> => {
    const candidate = best.schedule.filter((part, at) => !isRemoved(part, at));
    if (candidate.length < best.schedule.length && steps < MAX_SHRINK_STEPS) await tryInstead(candidate);
  };
  const tryWithoutRest = (): Promise<void> =>
    tryWithout((_, at) => (best.run.starts?.[at] ?? Infinity) >= (best.verdict.line ?? Infinity));
  // Each of these tries can remove many parts, and a report that mentions a kind without need points at the wrong code.
  await tryWithoutRest();
  for (const kind of new Set(["snapshots", "restarts", ...schedule.map(kindOf)])) {
    await tryWithout((part) => kindOf(part) === kind);
  }
  await tryWithoutRest();
  for (let before = Infinity; best.schedule.length < before;) {
    before = best.schedule.length;
    const parts = partsOf(best.schedule);
    for (let part = parts.next(); !part.done && steps < MAX_SHRINK_STEPS;) {
      part = parts.next(await tryInstead(part.value) ? part.value : null);
    }
  }
  if (best !== original && best.verdict.rule === "no-progress") {
    const run = await runSchedule(settings, best.schedule, failsBy(check));
    const verdict = check(run);
    best = verdict.rule === null ? original : { ...best, run, verdict };
  }
  // If the same schedule can pass by chance, a pass without compaction shows nothing.
  const failsAgain = check(again).rule === original.verdict.rule;
  const { compactions, transcript } = best.run.cluster.machines;
  const explanation = best.verdict.explain();
  // A compaction is often only the first step that reads the entries which an append has truncated.
  const mayNeedCompaction = !COUNTING_RULES.includes(best.verdict.rule) &&
    explanation.causeIds[0] !== "truncation-without-conflict";
  if (failsAgain && compactions > 0 && !transcript.isOwn && mayNeedCompaction) {
    const uncompacted = best.schedule.filter(({ type }) => type !== "snapshots" && type !== "compact");
    if (check(await runSchedule(settings, uncompacted, failsBy(check))).rule === null) remarks.push(NEEDS_COMPACTION);
  }
  const shrunk = best.schedule.length === schedule.length
    ? "The schedule could not be shrunk, so most of its faults may be irrelevant."
    : `The schedule was shrunk from ${schedule.length} events to ${best.schedule.length}.`;
  const failure = failureOf(settings.seed, best.run, { ...best.verdict, explain: () => explanation }, [
    shrunk,
    ...remarks,
  ]);
  if (!repeats) UNREPEATABLE.add(failure);
  return failure;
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
