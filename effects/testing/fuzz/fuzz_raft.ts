// Tests any Raft implementation: measures its pace, runs the seeds, and shrinks the first failure.
import type { OptionTable } from "../../base/options/decode.ts";
import { arrayOf, BOOLEAN, oneOf, POSITIVE_INTEGER } from "../../base/options/types.ts";
import { checkedOptions, integerIn, SEEDS } from "../options.ts";
import { many } from "../../describe/describe.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import { countSeeds, type SeedRange, seedRanges, type Seeds, seedsIn } from "../sim/plan/seeds.ts";
import type { RunSettings } from "./cluster.ts";
import { Coverage } from "./coverage.ts";
import { DIRECTED_SEEDS, directedSize, isDirected, movesOf } from "./directed/moves.ts";
import { isScripted, SCRIPT_COUNT, SCRIPTED_SEEDS, SCRIPTED_SIZE, scriptedMoves } from "./directed/scripts.ts";
import type { Warning } from "./directed/warnings.ts";
import { failsBy, failureOf, investigate } from "./failure.ts";
import type { CompactingNode, FuzzedNode, RaftHost, Subject } from "./host.ts";
import { RECOVERY_TIMEOUTS, type Run, runIdle, runSchedule, runTrial, type Schedule, type Trial } from "./run.ts";
import { FUZZ_FAULTS, scheduleOf } from "./schedule.ts";
import { type Verdict, verdictOn } from "./verdict.ts";

/** @ignore */
export interface FuzzOptions {
  /** A list or a range of seeds, or a count, which also runs some directed and scripted schedules. Default: 200. */
  readonly seeds?: Seeds;
  /** The number of nodes, from 3 to 9. Default: 3 or 5, by the seed, and 4 in scripted schedules. */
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

const FUZZ_OPTIONS: OptionTable<StageOptions> = {
  seeds: SEEDS,
  nodes: integerIn({ min: 3, max: 9 }),
  without: arrayOf(oneOf(...FUZZ_FAULTS), `a list of ${FUZZ_FAULTS.join(", ")}`),
  electionMs: POSITIVE_INTEGER,
  tickMs: POSITIVE_INTEGER,
  globals: BOOLEAN,
  electionsOnly: BOOLEAN,
  exerciseSnapshots: BOOLEAN,
};

/** The options of the command. */
interface SubjectOptions extends Omit<StageOptions, "without"> {
  readonly without?: readonly typeof FUZZ_FAULTS[number][];
}

/** @ignore */
export interface FuzzSummary {
  /** The number of seeds that passed, without the schedules that a count adds. */
  readonly seeds: number;
  /** The number of messages that their nodes sent. */
  readonly messages: number;
  /** The stated or measured duration of an election. */
  readonly electionMs: number;
  /** What could not be checked, and how to change that. */
  readonly unchecked: readonly string[];
  /**
   * One line that says which parts of Raft were exercised, and which were not. Any warnings about bugs that only delay
   * progress follow on further lines.
   */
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
 * that it could not check, and about bugs that only delay progress. It needs no permissions.
 *
 * `createNode` is called for each start of a node. It returns `receive(message, from)`, `propose(command)` and
 * optionally `tick()`. The options are `seeds`, `nodes`, `without`, `electionMs`, `tickMs` and `globals`.
 * `docs/reference/fuzzer.md` describes them, and has an adapter for RPCs.
 */
export function fuzzRaft(
  createNode: (host: RaftHost) => FuzzedNode | Promise<FuzzedNode>,
  options?: FuzzOptions,
): Promise<FuzzSummary>;
export async function fuzzRaft(
  createNode: (host: RaftHost) => FuzzedNode | Promise<FuzzedNode>,
  options: StageOptions = {},
): Promise<FuzzSummary> {
  const summary = await fuzzSubject({ create: (host) => createNode(host) }, checkedOptions(options, FUZZ_OPTIONS));
  for (const gap of summary.unchecked) console.warn(`Partial check: ${gap}`);
  for (const { text } of WARNINGS.get(summary) ?? []) console.warn(text);
  return summary;
}

/** The warnings in the `coverage` of each summary. */
export const WARNINGS: WeakMap<FuzzSummary, readonly { readonly warning: Warning; readonly text: string }[]> =
  new WeakMap();

const DEFAULT_SEEDS = 200;
/** A directed schedule costs more than a seed, and all of them may add at most a quarter to a run. */
const SEEDS_PER_DIRECTED = 7;
/** A count runs every script once for this many seeds, which adds a few percent to a default run. */
const SEEDS_PER_SCRIPT_ROUND = 100;
/** A small count gets one script for this many seeds. A count of 1 or 2 gets none, because it has only run three nodes. */
const SEEDS_PER_SCRIPT = 3;
/** In election timeouts: how long four nodes may take to start, and to replace their leader. */
const SIZE_TRIAL_TIMEOUTS = 40;
const TRIAL_SEEDS = [1, 2, 3];
/** How long a trial waits for progress, unless a stated election timeout allows more. */
const TRIAL_LIMIT_MS = 120_000;
/** A lower bound on the measured election, which keeps the recovery time generous. */
const MIN_ELECTION_MS = 50;

const NO_STORE = "No node was restarted, because none writes to its store.";
const NOTHING_APPLIED =
  "Elections passed every seed. To test only them, use the option electionsOnly, or fuzz --elections-only.";

/** The seeds that the user has asked for, and the directed and scripted schedules that a count adds to them. */
interface SeedPlan {
  readonly listed: readonly SeedRange[];
  readonly added: readonly SeedRange[];
}

export function planOf(seeds: Seeds = DEFAULT_SEEDS): SeedPlan {
  const listed = seedRanges(seeds, [DIRECTED_SEEDS, SCRIPTED_SEEDS]);
  if (typeof seeds !== "number") return { listed, added: [] };
  const directed = Math.ceil(seeds / SEEDS_PER_DIRECTED);
  const scripted = Math.min(
    Math.floor(seeds / SEEDS_PER_SCRIPT),
    SCRIPT_COUNT * Math.ceil(seeds / SEEDS_PER_SCRIPT_ROUND),
  );
  const first = (count: number, { from }: SeedRange): SeedRange[] =>
    count === 0 ? [] : [{ from, to: from + count - 1 }];
  return { listed, added: [...first(directed, DIRECTED_SEEDS), ...first(scripted, SCRIPTED_SEEDS)] };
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
  const { globals = false, nodes, tickMs = 10, without = [] } = options;
  const stage = { electionsOnly: options.electionsOnly === true, snapshots: options.exerciseSnapshots === true };
  const base = { ...stage, subject, globals, tickMs, seed: listed[0].from, size: nodes ?? 3 };
  const { electionMs, measuredMs, trustsResponses, unapplied, usesStore } = await measure(base, options.electionMs);
  const electionsOnly = stage.electionsOnly || unapplied !== null;
  const snapshots = stage.snapshots || subject.wantsSnapshots === true;
  const omitted = new Set<string>(without);
  if (!usesStore) omitted.add("restarts");
  if (!snapshots || electionsOnly) omitted.add("snapshots");
  if (stage.electionsOnly) omitted.add("proposal");
  const check = (run: Run): Verdict => verdictOn(run, trustsResponses);
  const gaps = { listed: [] as string[], added: [] as string[] };
  let messages = 0;
  let passed = 0;
  let scriptedSize = nodes;
  const coverage = new Coverage();
  const seeds = countSeeds(listed);
  // A stated duration may be too short for the nodes to react, which a warning would take for a bug.
  const scriptedMs = Math.max(electionMs, measuredMs);
  const settingsOf = async (seed: number): Promise<RunSettings> => {
    const common = { ...base, seed, electionsOnly, snapshots, omitted };
    if (!isScripted(seed)) return { ...common, electionMs, size: nodes ?? oddSizeOf(seed) };
    scriptedSize ??= await chooseScriptedSize({ ...common, electionMs: scriptedMs }, coverage);
    const hasUnrequestedEvenSize = nodes === undefined && scriptedSize === SCRIPTED_SIZE;
    return { ...common, electionMs: scriptedMs, size: scriptedSize, hasUnrequestedEvenSize };
  };
  for (const seed of seedsIn([...listed, ...added])) {
    const settings = await settingsOf(seed);
    const schedule = scheduleFor(seed, settings.size, omitted);
    const run = await runSchedule(settings, schedule, failsBy(check));
    const { gap, rule } = check(run);
    if (rule !== null) {
      await onRun?.(passed, seed);
      throw await investigate(run, schedule, check, () => onRun?.(passed, seed));
    }
    const isListed = passed < seeds;
    // Users' tests assert that `unchecked` is empty, so a schedule that a later release adds must not fill it.
    if (gap !== null && !isListed && isScripted(seed)) coverage.addPartialCheck(seed);
    else if (gap !== null) gaps[isListed ? "listed" : "added"].push(`first in seed ${seed}: ${gap}`);
    if (isListed) messages += run.cluster.network.sent;
    coverage.add(run);
    passed++;
    await onRun?.(passed);
  }
  if (unapplied !== null) throw failureOf(base.seed, unapplied, check(unapplied), [NOTHING_APPLIED]);
  const unchecked = [
    ...usesStore || without.includes("restarts") ? [] : [NO_STORE],
    ...[
      ...describeGaps(gaps.listed, `${seeds} seeds`),
      ...describeGaps(gaps.added, many(coverage.directedRuns, "directed schedule")),
    ]
      .slice(0, 1),
  ];
  const summary = { seeds, messages, electionMs, unchecked, coverage: coverage.describe() };
  WARNINGS.set(summary, coverage.warnings);
  return summary;
}

function oddSizeOf(seed: number): number {
  if (isDirected(seed)) return directedSize(seed);
  return seed % 3 === 0 ? 5 : 3;
}

function scheduleFor(seed: number, size: number, omitted: ReadonlySet<string>): Schedule {
  if (isScripted(seed)) return scriptedMoves(seed, size, omitted);
  return isDirected(seed) ? movesOf(seed, size, omitted) : scheduleOf(seed, size, omitted);
}

/** A Raft may refuse four nodes by throwing, and an adapter may be written for three and five. Both get three. */
async function chooseScriptedSize(settings: RunSettings, coverage: Coverage): Promise<number> {
  const trial = { ...settings, seed: TRIAL_SEEDS[0], size: SCRIPTED_SIZE };
  try {
    const run = await runTrial(trial, SIZE_TRIAL_TIMEOUTS * settings.electionMs);
    const hasFailed = run.cluster.thrown !== null;
    if (!hasFailed && run.stall === null && addressesFormerLeader(run)) return SCRIPTED_SIZE;
    coverage.refusal = hasFailed ? "error" : "stall";
  } catch (error) {
    // A program may state its refusal in place of an answer.
    if (!(error instanceof BadInput)) throw error;
    await settings.subject.reset?.();
    coverage.refusal = "error";
  }
  return SCRIPTED_SIZE - 1;
}

/** Three nodes that do not know of the fourth pass a trial if the fourth is its first leader. */
function addressesFormerLeader({ cluster: { clock, machines }, failoverMs, formerLeader }: Trial): boolean {
  const since = clock.now() - failoverMs / 2;
  return machines.transcript.history.some((event) =>
    event.kind === "send" && event.at >= since && event.envelope.to === formerLeader &&
    event.envelope.from !== formerLeader
  );
}

function describeGaps(gaps: readonly string[], runs: string): readonly string[] {
  return gaps.length === 0 ? [] : [`In ${gaps.length} of ${runs}, ${gaps[0]}`];
}

interface Habits {
  /** The stated duration of an election, or else the measured one. */
  readonly electionMs: number;
  readonly measuredMs: number;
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
    if (verdict.rule !== null) {
      throw failureOf(base.seed, trial, verdict, [
        "This run precedes every seed. It is a trial, which any seed repeats.",
      ]);
    }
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
  const measuredMs = Math.max(MIN_ELECTION_MS, startMs, failoverMs);
  const electionMs = statedMs ?? measuredMs;
  requirePass(await runIdle({ ...base, seed: TRIAL_SEEDS[0], electionMs }));
  return { electionMs, measuredMs, trustsResponses, usesStore, unapplied: null };
}

function onlyElects({ cluster: { lines, machines, reader, settings } }: Run): boolean {
  return !settings.electionsOnly && !machines.hasAppliedCommand &&
    lines.some((line) => reader.leaderTermIn(line) !== null);
}
