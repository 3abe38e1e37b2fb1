// `fuzzRaft`, which tests any Raft implementation. It measures the implementation's pace in a few trials (`trials.ts`), runs
// one schedule per seed, and shrinks the first failure. The seed's range selects the kind of schedule:
//
// - random: independent faults at random times (`schedule.ts`)
// - directed: random moves that react to the nodes' messages (`directed/moves.ts`)
// - scripted: fixed moves that set up one rare situation (`directed/scripts.ts`)
import type { OptionTable } from "../../base/options/decode.ts";
import { arrayOf, BOOLEAN, oneOf, POSITIVE_INTEGER } from "../../base/options/types.ts";
import { checkedOptions, integerIn, SEEDS } from "../options.ts";
import { countSeeds, type SeedRange, seedRanges, type Seeds, seedsIn } from "../sim/plan/seeds.ts";
import { DIRECTED_SEEDS } from "./directed/moves.ts";
import { SCRIPT_COUNT, SCRIPTED_SEEDS } from "./directed/scripts.ts";
import type { Warning } from "./directed/warning.ts";
import { failsBy, failureOf, investigate } from "./failure.ts";
import type { CompactingNode, FuzzedNode, RaftHost, Subject } from "./host.ts";
import { type Run, runSchedule } from "./run.ts";
import { FUZZ_FAULTS } from "./schedule.ts";
import { type Verdict, verdictOn } from "./verdict.ts";
import { measure } from "./trials.ts";
import { PassedRuns } from "./passed_runs.ts";
import { scheduleFor, SeedSettings } from "./seed_settings.ts";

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
  const measured = await measure(base, options.electionMs);
  const { electionMs, trustsResponses, unapplied, usesStore } = measured;
  const check = (run: Run): Verdict => verdictOn(run, trustsResponses);
  const results = new PassedRuns(countSeeds(listed));
  const settings = new SeedSettings(base, options, measured, results.coverage);

  for (const seed of seedsIn([...listed, ...added])) {
    const ofSeed = await settings.of(seed);
    const schedule = scheduleFor(seed, ofSeed.size, settings.omitted);
    const run = await runSchedule(ofSeed, schedule, failsBy(check));
    const { gap, rule } = check(run);
    if (rule !== null) {
      await onRun?.(results.count, seed);
      throw await investigate(run, schedule, check, () => onRun?.(results.count, seed));
    }
    results.add(seed, run, gap);
    await onRun?.(results.count);
  }

  if (unapplied !== null) throw failureOf(base.seed, unapplied, check(unapplied), [NOTHING_APPLIED]);
  const { coverage, messages, seeds } = results;
  const unchecked = usesStore || without.includes("restarts") ? [] : [NO_STORE];
  const firstGap = results.describeFirstGap();
  if (firstGap !== null) unchecked.push(firstGap);
  const summary = { seeds, messages, electionMs, unchecked, coverage: coverage.describe() };
  WARNINGS.set(summary, coverage.warnings);
  return summary;
}
