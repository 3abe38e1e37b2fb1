// Tests any Raft implementation: measures its pace, runs the seeds, and shrinks the first failure.
import { requireInteger } from "../../replay/cluster/state.ts";
import { many } from "../../replay/common/describe.ts";
import { countSeeds, type SeedRange, seedRanges, type Seeds, seedsIn } from "../sim/plan/seeds.ts";
import type { RunSettings } from "./cluster.ts";
import { type Situation, SITUATIONS } from "./directed/director.ts";
import { DIRECTED_SEEDS, directedSize, isDirected, movesOf } from "./directed/moves.ts";
import { failsBy, failureOf, investigate } from "./failure.ts";
import type { CompactingNode, FuzzedNode, RaftHost, Subject } from "./host.ts";
import { RECOVERY_TIMEOUTS, type Run, runIdle, runSchedule, runTrial } from "./run.ts";
import { FUZZ_FAULTS, scheduleOf } from "./schedule.ts";
import { type Verdict, verdictOn } from "./verdict.ts";

/** @ignore */
export interface FuzzOptions {
  /** A list or a range of seeds, or a count, which also runs a seventh as many directed schedules. Default: 200. */
  readonly seeds?: Seeds;
  /** The number of nodes, from 3 to 9. Default: 3 or 5, by the seed. */
  readonly nodes?: number;
  /** The faults to omit. Default: none. */
  readonly without?: readonly ("loss" | "duplicates" | "delays" | "partitions" | "restarts")[];
  /** The usual duration of an election in milliseconds, which scales all faults. Default: measured. */
  readonly electionMs?: number;
  /** The milliseconds between two calls of `tick`. Default: 10. */
  readonly tickMs?: number;
  /** Whether to simulate the global timers, `Date`, `performance.now` and `Math.random`. Default: false. */
  readonly globals?: boolean;
}

/** @ignore */
export interface StageOptions extends FuzzOptions {
  /** Whether to propose nothing, and to require only a leader after the faults. Default: false. */
  readonly electionsOnly?: boolean;
  /** Whether to call each node's `compact`, leave followers behind and repeat old snapshots. Default: false. */
  readonly exerciseSnapshots?: boolean;
}

/** The options of the command. */
interface SubjectOptions extends Omit<StageOptions, "without"> {
  readonly without?: readonly typeof FUZZ_FAULTS[number][];
}

/** @ignore */
export interface FuzzSummary {
  /** The number of seeds that passed, without the directed schedules that a count adds. */
  readonly seeds: number;
  /** The number of messages that their nodes sent. */
  readonly messages: number;
  /** The stated or measured duration of an election. */
  readonly electionMs: number;
  /** What could not be checked, and how to change that. */
  readonly unchecked: readonly string[];
  /** One line that says which parts of Raft were exercised, and which were not. */
  readonly coverage?: string;
}

/** Also tests snapshots: each node has `compact(index, snapshot)`, and reports a restored one through `apply`. */
export function fuzzRaft(
  createNode: (host: RaftHost) => CompactingNode | Promise<CompactingNode>,
  options: StageOptions & { readonly exerciseSnapshots: boolean },
): Promise<FuzzSummary>;
/** With `electionsOnly`, tests a Raft that does not replicate yet. */
export function fuzzRaft(
  createNode: (host: RaftHost) => FuzzedNode | Promise<FuzzedNode>,
  options: FuzzOptions & { readonly electionsOnly: boolean },
): Promise<FuzzSummary>;
/**
 * Runs your own Raft on simulated time under loss, duplication, delay, partitions and restarts, at random and aimed at
 * the messages that the nodes send. Rejects with a
 * {@linkcode FuzzFailure} if it breaks a safety rule, throws, or does not recover. Warns on the console about anything
 * that it could not check. It needs no permissions.
 *
 * `createNode` is called for each start of a node. It returns `receive(message, from)`, `propose(command)` and
 * optionally `tick()`. The options are `seeds`, `nodes`, `without`, `electionMs`, `tickMs` and `globals`.
 * `docs/guides/replay.md` describes them, and has adapters for messages and for RPCs.
 */
export function fuzzRaft(
  createNode: (host: RaftHost) => FuzzedNode | Promise<FuzzedNode>,
  options?: FuzzOptions,
): Promise<FuzzSummary>;
export async function fuzzRaft(
  createNode: (host: RaftHost) => FuzzedNode | Promise<FuzzedNode>,
  options: StageOptions = {},
): Promise<FuzzSummary> {
  const summary = await fuzzSubject({ create: (host) => createNode(host) }, options);
  for (const gap of summary.unchecked) console.warn(`Partial check: ${gap}`);
  return summary;
}

const DEFAULT_SEEDS = 200;
/** A directed schedule costs more than a seed, and all of them may add at most a quarter to a run. */
const SEEDS_PER_DIRECTED = 7;
const TRIAL_SEEDS = [1, 2, 3];
/** How long a trial waits for progress, unless a stated election timeout allows more. */
const TRIAL_LIMIT_MS = 120_000;
/** A lower bound on the measured election, which keeps the recovery time generous. */
const MIN_ELECTION_MS = 50;

const NO_STORE = "No node was restarted, because none writes to its store.";
const NOTHING_APPLIED =
  "Elections passed every seed. To test only them, use the option electionsOnly, or fuzz --elections-only.";

/** The seeds that the user has asked for, and the directed schedules that a count adds to them. */
interface SeedPlan {
  readonly listed: readonly SeedRange[];
  readonly added: readonly SeedRange[];
}

export function planOf(seeds: Seeds = DEFAULT_SEEDS): SeedPlan {
  const listed = seedRanges(seeds, DIRECTED_SEEDS);
  if (typeof seeds !== "number") return { listed, added: [] };
  const { from } = DIRECTED_SEEDS;
  return { listed, added: [{ from, to: from + Math.ceil(seeds / SEEDS_PER_DIRECTED) - 1 }] };
}

/**
 * Like {@linkcode fuzzRaft}, but prints nothing. After each run, `onRun` gets the number of runs that have passed, and
 * the seed that is being shrunk, if any.
 */
export async function fuzzSubject(
  subject: Subject,
  options: SubjectOptions,
  onRun?: (passed: number, failedSeed?: number) => unknown,
  { added, listed }: SeedPlan = planOf(options.seeds),
): Promise<FuzzSummary> {
  checkOptions(options);
  const { globals = false, nodes, tickMs = 10, without = [] } = options;
  const stage = { electionsOnly: options.electionsOnly === true, snapshots: options.exerciseSnapshots === true };
  const base = { ...stage, subject, globals, tickMs, seed: listed[0].from, size: nodes ?? 3 };
  const { electionMs, trustsResponses, unapplied, usesStore } = await measure(base, options.electionMs);
  const electionsOnly = stage.electionsOnly || unapplied !== null;
  const snapshots = stage.snapshots || subject.wantsSnapshots === true;
  const omitted = new Set<string>(without);
  if (!usesStore) omitted.add("restarts");
  if (!snapshots || electionsOnly) omitted.add("snapshots");
  if (stage.electionsOnly) omitted.add("proposal");
  const check = (run: Run): Verdict => verdictOn(run, trustsResponses);
  const gaps = { listed: [] as string[], added: [] as string[] };
  let messages = 0;
  let installs = 0;
  let passed = 0;
  const scheduled = new Set<string>();
  const reached = new Set<Situation>();
  let directed = 0;
  const seeds = countSeeds(listed);
  for (const seed of seedsIn([...listed, ...added])) {
    const size = nodes ?? (isDirected(seed) ? directedSize(seed) : seed % 3 === 0 ? 5 : 3);
    const settings = { ...base, seed, electionMs, electionsOnly, snapshots, omitted, size };
    const schedule = (isDirected(seed) ? movesOf : scheduleOf)(seed, size, omitted);
    const run = await runSchedule(settings, schedule, failsBy(check));
    const { gap, rule } = check(run);
    if (rule !== null) throw await investigate(run, schedule, check, () => onRun?.(passed, seed));
    if (gap !== null) gaps[passed < seeds ? "listed" : "added"].push(`first in seed ${seed}: ${gap}`);
    if (passed < seeds) messages += run.cluster.network.sent;
    installs += run.cluster.machines.installs;
    for (const type of run.used ?? []) scheduled.add(type);
    for (const situation of run.reached ?? []) reached.add(situation);
    if (isDirected(seed)) directed++;
    passed++;
    await onRun?.(passed);
  }
  if (unapplied !== null) throw failureOf(base.seed, unapplied, check(unapplied), [NOTHING_APPLIED]);
  const unchecked = [
    ...usesStore || without.includes("restarts") ? [] : [NO_STORE],
    ...[
      ...describeGaps(gaps.listed, `${seeds} seeds`),
      ...describeGaps(gaps.added, many(directed, "directed schedule")),
    ]
      .slice(0, 1),
  ];
  const coverage = describeCoverage(scheduled, installs) + describeSituations(directed, reached);
  return { seeds, messages, electionMs, unchecked, coverage };
}

function describeGaps(gaps: readonly string[], runs: string): readonly string[] {
  return gaps.length === 0 ? [] : [`In ${gaps.length} of ${runs}, ${gaps[0]}`];
}

function describeSituations(directed: number, reached: ReadonlySet<Situation>): string {
  if (directed === 0) return "";
  const list = (wanted: boolean): string => SITUATIONS.filter((one) => reached.has(one) === wanted).join(", ");
  const missing = list(false) === "" ? "" : ` Not reached: ${list(false)}.`;
  return ` ${many(directed, "directed schedule")} reached: ${list(true) || "nothing"}.${missing}`;
}

function describeCoverage(scheduled: ReadonlySet<string>, installs: number): string {
  const parts: readonly (readonly [name: string, isExercised: boolean])[] = [
    ["elections", true],
    ["replication", scheduled.has("proposal")],
    ...FUZZ_FAULTS.filter((fault) => fault !== "snapshots").map((fault) => [fault, scheduled.has(fault)] as const),
    [scheduled.has("snapshots") ? `snapshots (${installs} installed)` : "snapshots", installs > 0],
    ["membership changes", false],
    ["reads", false],
  ];
  const list = (wanted: boolean): string =>
    parts.filter(([, isExercised]) => isExercised === wanted).map(([name]) => name).join(", ");
  return `Exercised: ${list(true)}. Not exercised: ${list(false)}.`;
}

function checkOptions({ electionMs = 1, nodes = 3, tickMs = 1, without = [] }: SubjectOptions): void {
  requireInteger("electionMs", electionMs, 1);
  requireInteger("tickMs", tickMs, 1);
  requireInteger("nodes", nodes, 3);
  if (nodes > 9) throw new RangeError(`nodes must be at most 9, got ${nodes}`);
  if (Array.isArray(without) && without.every((fault) => FUZZ_FAULTS.includes(fault))) return;
  throw new RangeError(`without must be a list of ${FUZZ_FAULTS.join(", ")}, got ${JSON.stringify(without)}`);
}

interface Habits {
  readonly electionMs: number;
  readonly trustsResponses: boolean;
  readonly usesStore: boolean;
  /** The trial in which the nodes elected a leader but applied no command. Only their elections were measured. */
  readonly unapplied: Run | null;
}

/** Learns the implementation's habits. The trials have fixed seeds, so a seed runs alone as it does among others. */
async function measure(
  base: Omit<RunSettings, "electionMs">,
  statedMs: number | undefined,
): Promise<Habits> {
  const limitMs = Math.max(TRIAL_LIMIT_MS, RECOVERY_TIMEOUTS * (statedMs ?? 0));
  let trustsResponses = true;
  let usesStore = false;
  const requirePass = (trial: Run): void => {
    const verdict = verdictOn(trial, trustsResponses);
    if (verdict.rule !== null) throw failureOf(base.seed, trial, verdict, ["This run precedes every seed."]);
  };
  // The fastest trial is the one without split votes.
  let startMs = Infinity;
  let failoverMs = Infinity;
  for (const seed of TRIAL_SEEDS) {
    const trial = await runTrial({ ...base, seed, electionMs: statedMs ?? 4 * MIN_ELECTION_MS }, limitMs);
    trustsResponses &&= !trial.cluster.lines.some((line) => trial.cluster.reader.hidesVerdict(line));
    if (seed === TRIAL_SEEDS[0] && onlyElects(trial) && verdictOn(trial, trustsResponses).rule === "no-progress") {
      return { ...await measure({ ...base, electionsOnly: true }, statedMs), unapplied: trial };
    }
    requirePass(trial);
    usesStore ||= trial.cluster.usesStore;
    startMs = Math.min(startMs, trial.startMs);
    failoverMs = Math.min(failoverMs, trial.failoverMs);
  }
  const electionMs = statedMs ?? Math.max(MIN_ELECTION_MS, startMs, failoverMs);
  requirePass(await runIdle({ ...base, seed: TRIAL_SEEDS[0], electionMs }));
  return { electionMs, trustsResponses, usesStore, unapplied: null };
}

function onlyElects({ cluster: { lines, machines, reader, settings } }: Run): boolean {
  return !settings.electionsOnly && !machines.hasAppliedCommand &&
    lines.some((line) => reader.leaderTermIn(line) !== null);
}
