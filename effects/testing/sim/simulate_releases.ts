// Tests a program that uses `replicate` or `runOnLeader`: deploys its releases to three simulated processes, under load,
// crashes, pauses and partitions.
import { wait } from "../../base/clock/clock.ts";
import { reasonOf } from "../../base/problem.ts";
import { isInstance } from "../../base/realm.ts";
import {
  type ClusterMember,
  type DispatchOptions,
  type MemberOptions,
  replicate,
  type ReplicatedStore,
  runOnLeader,
  startTieBreaker,
  StoreError,
} from "../../embedded/mod.ts";
import { Deployment, type Pod, type PodProcess } from "./deployment/deployment.ts";
import { JobRuns } from "./deployment/job_runs.ts";
import type { ProgramOptions } from "./deployment/programs.ts";
import { World } from "./deployment/world.ts";
import { withSimulatedDate } from "./simulated_host/simulated_date.ts";
import type { Failure } from "./observe/outcome.ts";
import type { OptionTable } from "../../base/options/decode.ts";
import { NON_NEGATIVE_INTEGER } from "../../base/options/types.ts";
import { checkedOptions, SEEDS } from "../options.ts";
import { seedRanges, type Seeds, seedsIn } from "./plan/seeds.ts";

/** One release of a program that uses `replicate`. */
// deno-lint-ignore no-explicit-any
export interface StoreRelease<State = any, Action = any> {
  /** The reducer. It may refuse an action by throwing, but a `TypeError` or `ReferenceError` fails the test. */
  readonly reducer: (state: State, action: Action) => State;
  /** The initial state. */
  readonly initialState: State;
  /** Returns an action to dispatch, given a source of numbers from 0 to 1 and the process's possibly stale state. */
  readonly action: (random: () => number, state: State) => Action;
  /** Checks each state that a process of this release sees. Returning false or throwing fails the test. */
  readonly invariant?: (state: State) => boolean | void;
  /** The `appVersion` option of `replicate`. */
  readonly appVersion?: number;
  /** The `migrate` option of `replicate`. */
  // deno-lint-ignore no-explicit-any
  readonly migrate?: (state: any, from: number) => State;
  /**
   * The `job` argument of `replicate`, with `sleep` and the rules of a {@linkcode JobRelease}. It may also throw a
   * `StoreError` that a fault or a rollout has caused.
   */
  readonly storeJob?: (
    signal: AbortSignal,
    fence: number,
    store: ReplicatedStore<State, Action>,
    sleep: (ms: number) => Promise<void>,
  ) => unknown;
}

/** One release of a program that uses `runOnLeader`. */
export interface JobRelease {
  /**
   * The job. It must wait with `sleep`, which runs on simulated time and resolves early when `signal` aborts. The test fails
   * if the job throws anything but the abort, or still runs five seconds after it.
   */
  readonly job: (signal: AbortSignal, fence: number, sleep: (ms: number) => Promise<void>) => unknown;
}

/** Options of {@linkcode simulateReleases}. */
export interface ReleaseOptions {
  /** The seeds to run: a count, a list or a range. Default: 3. */
  readonly seeds?: Seeds;
  /** The number of faults during and after the rollout of each release. Default: 6. */
  readonly faults?: number;
  /**
   * The time at which each run starts, as a `Date` or in Unix milliseconds. With it, `Date.now()` and `new Date()` return
   * simulated time in the callbacks of a release. It does not replace timers, `performance.now`, `Temporal.Now` or a
   * `Date.now` that was saved earlier. Default: the callbacks see the real clock.
   */
  readonly simulatedStartTime?: Date | number;
}

const RELEASE_OPTIONS: OptionTable<ReleaseOptions> = {
  seeds: SEEDS,
  faults: NON_NEGATIVE_INTEGER,
  simulatedStartTime: { name: "a valid Date or Unix milliseconds", is: (value) => Number.isFinite(value?.valueOf()) },
};

/** What happened in all runs of {@linkcode simulateReleases}. */
export interface ReleaseTally {
  /** The number of actions that `dispatch` acknowledged. */
  acknowledged: number;
  /** The number of actions that a reducer refused. */
  refused: number;
  /** How often a job was started. */
  jobStarts: number;
  /** The number of simulated power failures. */
  crashes: number;
}

/**
 * Deploys `releases` in order, one process at a time, under load and faults. It runs on simulated time and needs no
 * permissions. Rejects, naming the seed, if one of Raft's invariants breaks, an action is lost or applied twice, a read is stale, the processes disagree, a process starves,
 * a fence does not grow, a job's change arrives after the next run has started, the cluster does not recover, every action is refused, or a release fails its own checks.
 *
 * ```ts
 * import { simulateReleases } from "@raftfold/raftfold/sim";
 *
 * const counter = { reducer: (sum: number, add: number) => sum + add, initialState: 0, action: () => 1 };
 * await simulateReleases([{ ...counter, invariant: (sum) => sum >= 0 }], { seeds: 1, faults: 2 });
 * ```
 */
export function simulateReleases(
  releases: readonly StoreRelease[] | readonly JobRelease[],
  options: ReleaseOptions = {},
): Promise<ReleaseTally> {
  return simulateCluster(releases, options, "three processes");
}

/** `simulateReleases` for either kind of cluster. A program sees no difference, so only raftfold's tests need both. */
export async function simulateCluster(
  releases: readonly StoreRelease[] | readonly JobRelease[],
  options: ReleaseOptions,
  kind: "three processes" | "two and a tie-breaker",
): Promise<ReleaseTally> {
  if (!Array.isArray(releases) || releases.length === 0) throw new RangeError("releases must be a non-empty array.");
  const { faults = 6, seeds = 3, simulatedStartTime } = checkedOptions(options, RELEASE_OPTIONS);
  const startMs = simulatedStartTime?.valueOf();
  const tally = { acknowledged: 0, refused: 0, jobStarts: 0, crashes: 0 };
  for (const seed of seedsIn(seedRanges(seeds))) {
    const world = new ReleaseWorld(seed, tally, releases, kind === "three processes" ? null : IDS[seed % IDS.length]);
    const run = (): Promise<Failure | null> => world.run(() => world.rollOut(releases.length, faults), Infinity);
    const failure = startMs === undefined
      ? await run()
      : await withSimulatedDate(() => Math.floor(startMs + world.clock.now()), run);
    if (failure === null) continue;
    const cause = world.thrown ?? new Error(`${failure.check}: ${failure.sentence}`);
    const history = world.history.slice(-8).join("; ");
    throw new Error(`${reasonOf(cause)}\nLast events: ${history}.\nTo repeat it, pass { seeds: [${seed}] }.`, {
      cause,
    });
  }
  return tally;
}

const IDS = [1, 2, 3];

/** How long the cluster may take to recover once the faults have ended. */
const RECOVERY_MS = 60_000;

/** One life of a process. */
interface Process extends PodProcess {
  readonly id: number;
  /** An index into the releases. */
  readonly release: number;
  member?: ClusterMember;
}

interface Program {
  start(process: Process, options: MemberOptions): Promise<ClusterMember>;
  /** Checks the cluster after the faults have ended. */
  verify(): Promise<void>;
}

/** Three processes with fixed ids, their rollouts and their faults. */
class ReleaseWorld extends World {
  readonly tally: ReleaseTally;
  readonly history: string[] = [];
  readonly #processes = new Map<number, Process>();
  readonly #deployment: Deployment;
  readonly #program: Program;
  readonly #tieBreaker: number | null;
  /** The release of the process that is starting, and the result of that start. */
  #starting: { readonly release: number; member?: Promise<ClusterMember> } = { release: 0 };

  constructor(
    seed: number,
    tally: ReleaseTally,
    releases: readonly StoreRelease[] | readonly JobRelease[],
    tieBreaker: number | null,
  ) {
    super(seed, { links: { minDelayMs: 1, maxDelayMs: 10 }, hasReports: false });
    this.tally = tally;
    this.#tieBreaker = tieBreaker;
    this.#program = "job" in releases[0]
      ? new JobProgram(this, releases as readonly JobRelease[])
      : new StoreProgram(this, releases as readonly StoreRelease[]);
    this.#deployment = new Deployment({
      namespace: "releases",
      isShared: false,
      advertises: false,
      isNumbered: true,
      isPermanent: true,
      program: (options, process) => this.#starting.member = this.#startProgram(options, process),
      stopped: ({ pod }, error) => {
        const process = this.#processes.get(pod.machine.id);
        if (process?.member !== undefined) this.failIn(process, reasonOf(error), error);
      },
    }, this);
    IDS.forEach(() => this.#deployment.add());
  }

  async rollOut(releases: number, faults: number): Promise<void> {
    for (let release = 0; release < releases; release++) {
      const pending = [...this.shuffled(this.#deployment.pods)];
      for (let step = 0; step < faults || pending.length > 0; step++) {
        for (const pod of pending.splice(0, release === 0 ? pending.length : 1)) await this.#deploy(pod, release);
        await this.sleep(500 + this.below(2_000));
        if (step < faults) await this.#injectFault();
      }
      await this.sleep(5_000);
    }
    await this.#finish(this.#program.verify(), "The cluster did not recover");
  }

  /** The processes that run the program. */
  get servers(): readonly Process[] {
    return [...this.#processes.values()].filter(({ id }) => id !== this.#tieBreaker);
  }

  /** Fails the run. It may be called from any callback. */
  failIn({ id, release }: Process, message: string, cause?: unknown): void {
    this.abort(new Error(`Process ${id}, running release ${release + 1}: ${message}`, { cause }));
  }

  async #finish(work: Promise<unknown> | undefined, timeoutMessage: string): Promise<void> {
    const expire = (): void => this.abort(new Error(`${timeoutMessage} within ${RECOVERY_MS / 1_000} s.`));
    const cancel = this.clock.after(RECOVERY_MS, expire);
    await work;
    cancel();
  }

  async #deploy(pod: Pod, release: number): Promise<void> {
    const { id } = pod.machine;
    this.history.push(`deploy release ${release + 1} to process ${id}`);
    await this.#finish(this.#deployment.close(pod), `Process ${id} did not close`);
    await this.#start(pod, release);
  }

  async #start(pod: Pod, release: number): Promise<void> {
    this.#starting = { release };
    this.#deployment.start(pod);
    await this.#finish(this.#starting.member, `Process ${pod.machine.id} did not start`);
  }

  async #startProgram(given: ProgramOptions, booted: PodProcess): Promise<ClusterMember> {
    const { id } = booted.pod.machine;
    const process: Process = Object.assign(booted, { id, release: this.#starting.release });
    this.#processes.set(id, process);
    // Frequent snapshots, so that restarted processes catch up from them.
    const options = { ...given, id, compaction: { entries: 40, keep: 10 } };
    process.member = await (id === this.#tieBreaker ? startTieBreaker(options) : this.#program.start(process, options));
    return process.member;
  }

  async #injectFault(): Promise<void> {
    const all = [...this.#processes.values()];
    const leader = all.find(({ member }) => member?.isLeader);
    const victim = leader !== undefined && this.random.next() < 0.5 ? leader : this.pick(all);
    const fault = this.pick(["crash", "crash", "crash all", "partition", "pause", "lose messages"] as const);
    const crashed = fault === "crash all" ? all : fault === "crash" ? [victim] : [];
    this.history.push(fault === "crash all" || fault === "lose messages" ? fault : `${fault} process ${victim.id}`);
    for (const { pod } of crashed) this.#deployment.crash(pod);
    this.tally.crashes += crashed.length;
    if (fault === "partition") this.network.isolated = [victim.pod.name];
    if (fault === "pause") victim.gate.freeze();
    if (fault === "lose messages") this.network.conditions.set({ loss: 0.2, duplication: 0.2, reordering: 0.2 }, {});
    await this.sleep(100 + this.below(6_000));
    if (fault === "pause") victim.gate.thaw();
    this.network.isolated = [];
    this.network.conditions.set({ loss: 0, duplication: 0, reordering: 0 }, {});
    for (const { pod, release } of crashed) await this.#start(pod, release);
  }
}

/** The replicated state: the user's, and the id of every applied action in order. */
interface Tracked {
  readonly user: unknown;
  readonly ids: readonly number[];
}

interface TrackedAction {
  readonly id: number;
  readonly action: unknown;
}

type TrackedStore = ReplicatedStore<Tracked, TrackedAction>;

type UserDispatchOptions = DispatchOptions & { readonly result?: (state: unknown, previous: unknown) => unknown };

const CLIENTS_PER_PROCESS = 2;
const MAX_THINK_MS = 600;

/** At the start of each period, clients do not pause. Only then do the processes keep their places in the queue of turns. */
const RUSH_PERIOD_MS = 8_000;
const RUSH_MS = 500;

/** While one process completes this many dispatches in a row, each of the others must complete a quarter as many. */
const FAIRNESS_DISPATCHES = 16;

class StoreProgram implements Program {
  readonly #world: ReleaseWorld;
  readonly #releases: readonly StoreRelease[];
  /** The position that `dispatch` reported for each action, or -1 if it reported no effect. */
  readonly #positions = new Map<number, number>();
  /** The JSON of the state that an `appVersion` saw after a number of actions. */
  readonly #states = new Map<string, string>();
  /** Actions with an idempotency key and an unknown outcome, by release. Any process of the release repeats them. */
  readonly #unresolved: TrackedAction[][];
  /** What `migrate` has thrown. Unlike an error of the reducer, it is never a refusal. */
  readonly #migrationErrors = new Set<unknown>();
  readonly #runs: ReleaseJobs;
  /** For each run of the job in order, the number of actions in the state with which it started. */
  readonly #startLengths: number[] = [];
  /** For each action of the job, the run that dispatched it last, as an index into `#startLengths`. */
  readonly #runOfAction = new Map<number, number>();
  /** A repeated key must come with the same action, and so with the same id. */
  readonly #idOfKey = new Map<string, number>();
  #acknowledgedLength = 0;
  #lastRefusal = "";
  #lastId = 0;
  #isEnding = false;

  constructor(world: ReleaseWorld, releases: readonly StoreRelease[]) {
    this.#world = world;
    this.#releases = releases;
    this.#unresolved = releases.map(() => []);
    this.#runs = new ReleaseJobs(world);
  }

  async start(process: Process, options: MemberOptions): Promise<ClusterMember> {
    const { appVersion, initialState, migrate, reducer, storeJob } = this.#releases[process.release];
    const migrateTracked = (state: Tracked, from: number): Tracked => {
      try {
        const user = migrate?.(state.user, from);
        return user === state.user ? state : { ...state, user };
      } catch (error) {
        this.#migrationErrors.add(error);
        throw error;
      }
    };
    const store = await replicate<Tracked, TrackedAction>(
      { ...options, appVersion, migrate: migrate && migrateTracked },
      ({ ids, user }, { action, id }) => ({ user: reducer(user, action), ids: [...ids, id] }),
      { user: initialState, ids: [] },
      storeJob &&
        ((signal, fence, store) =>
          this.#runs.run(process, signal, fence, (sleep) => storeJob(signal, fence, this.#storeOfRun(store), sleep))),
    );
    store.subscribe((state) => this.#check(process, state));
    for (let i = 0; i < CLIENTS_PER_PROCESS; i++) {
      this.#runClient(process, store).catch((error) => this.#world.failIn(process, describe(error), error));
    }
    return store;
  }

  async verify(): Promise<void> {
    if (this.#releases.at(-1)?.storeJob !== undefined) await this.#runs.untilRunning();
    this.#isEnding = true;
    await this.#checkFairness();
    for (const process of this.#world.servers) {
      const store = process.member as TrackedStore;
      const { ids } = await this.#read(process, store);
      if (new Set(ids).size < ids.length) this.#world.failIn(process, "an action was applied twice.");
      for (const [id, position] of this.#positions) {
        const actual = store.state.ids.indexOf(id);
        if (actual === position || position >= store.state.ids.length) continue;
        this.#world.failIn(
          process,
          position < 0 ? "a rejected action was applied." : "an acknowledged action was lost.",
        );
      }
      for (const [id, run] of this.#runOfAction) {
        if (ids.indexOf(id) < (this.#startLengths[run + 1] ?? Infinity)) continue;
        this.#world.failIn(process, "an action of the job was applied after the next run had started.");
      }
      if (ids.length === 0 && this.#acknowledgedLength === 0) {
        this.#world.failIn(process, `the reducer refused every action, most recently with: ${this.#lastRefusal}`);
      }
    }
  }

  async #checkFairness(): Promise<void> {
    const { servers } = this.#world;
    const counts = servers.map(() => 0);
    await Promise.all(servers.map(async (process, i) => {
      const store = process.member as TrackedStore;
      for (; Math.max(...counts) < FAIRNESS_DISPATCHES; counts[i]++) {
        // A refusal proves as well as a change that the process can commit.
        await this.#dispatch(process, store, this.#newAction(process, store)).catch((error) => {
          this.#world.failIn(process, `dispatch still fails: ${reasonOf(error)}`, error);
        });
      }
      if (4 * counts[i] >= FAIRNESS_DISPATCHES) return;
      this.#world.failIn(process, `it starves: the processes completed ${counts.join(", ")} dispatches.`);
    }));
  }

  /** Records the start of a run, and returns its store with the user's states and actions instead of tracked ones. */
  #storeOfRun(store: TrackedStore): ReplicatedStore<unknown, unknown> {
    const run = this.#startLengths.push(store.state.ids.length) - 1;
    const dispatch = async (action: unknown, options: UserDispatchOptions = {}): Promise<unknown> => {
      const { idempotencyKey: key, result } = options;
      const id = (key === undefined ? undefined : this.#idOfKey.get(key)) ?? ++this.#lastId;
      if (key !== undefined) this.#idOfKey.set(key, id);
      this.#runOfAction.set(id, run);
      // The keys of the simulated clients are numbers.
      const tracked = { ...options, idempotencyKey: key && `job ${key}` };
      const outcome = result === undefined
        ? (await store.dispatch({ id, action }, tracked))?.user
        : await store.dispatch({ id, action }, {
          ...tracked,
          result: (state, previous) => result(state.user, previous.user),
        });
      if (!this.#positions.has(id)) this.#world.tally.acknowledged++;
      this.#positions.set(id, store.state.ids.indexOf(id));
      return outcome;
    };
    const untracked: Pick<ReplicatedStore<unknown, unknown>, "dispatch" | "read" | "state" | "subscribe"> = {
      get state() {
        return store.state.user;
      },
      dispatch,
      read: async (options) => (await store.read(options)).user,
      subscribe: (listener) => store.subscribe(({ user }) => listener(user)),
    };
    return Object.setPrototypeOf(untracked, store);
  }

  async #runClient(process: Process, store: TrackedStore): Promise<void> {
    const { clock, random } = this.#world;
    for (;;) {
      const isRush = clock.now() % RUSH_PERIOD_MS < RUSH_MS;
      await wait(isRush ? 1 : random.next() * MAX_THINK_MS, process.settings.clock);
      if (process.isDead || this.#isEnding) return;
      try {
        if (random.next() < 0.2) await this.#read(process, store);
        else {
          const action = this.#unresolved[process.release].shift() ?? this.#newAction(process, store);
          await this.#dispatch(process, store, action, 1_000 + random.next() * 8_000);
        }
      } catch (error) {
        if (!(error instanceof StoreError) || !UNAVAILABLE.includes(error.reason)) throw error;
      }
    }
  }

  #newAction(process: Process, store: TrackedStore): TrackedAction {
    const action = this.#releases[process.release].action(() => this.#world.random.next(), store.state.user);
    return { id: ++this.#lastId, action };
  }

  async #read(process: Process, store: TrackedStore): Promise<Tracked> {
    const required = this.#acknowledgedLength;
    const state = await store.read();
    if (state.ids.length < required) this.#world.failIn(process, "a read lacks an acknowledged action.");
    this.#check(process, state);
    return state;
  }

  async #dispatch(process: Process, store: TrackedStore, action: TrackedAction, timeoutMs?: number): Promise<void> {
    const { id } = action;
    const { tally } = this.#world;
    const idempotencyKey = id % 2 === 0 ? `${id}` : undefined;
    const unresolved = this.#unresolved[process.release];
    // Queued before the outcome is known, as by a client whose server may crash or be slow.
    if (idempotencyKey !== undefined && this.#world.random.next() < 0.5) unresolved.push(action);
    try {
      // A repetition returns no state, but the store has the action by then.
      const state = await store.dispatch(action, { idempotencyKey, timeoutMs }) ?? store.state;
      if (process.isDead) return;
      const position = state.ids.indexOf(id);
      if (position < 0) this.#world.failIn(process, "dispatch returned a state without its action.");
      if (!this.#positions.has(id)) tally.acknowledged++;
      this.#positions.set(id, position);
      this.#acknowledgedLength = Math.max(this.#acknowledgedLength, state.ids.length);
      this.#check(process, state);
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      if (error.reason !== "OutcomeUnknown" && idempotencyKey === undefined) this.#positions.set(id, -1);
      if (UNAVAILABLE.includes(error.reason)) throw error;
      if (!isRefusal(error) || this.#migrationErrors.has(error.cause)) {
        return this.#world.failIn(
          process,
          `the action ${JSON.stringify(action.action)} failed: ${describe(error)}`,
          error,
        );
      }
      tally.refused++;
      this.#lastRefusal = error.message;
    }
  }

  #check(process: Process, { ids, user }: Tracked): void {
    if (process.isDead || ids.length === 0) return;
    const { appVersion = 0, invariant, migrate } = this.#releases[process.release];
    const key = `${appVersion} ${ids.length}`;
    const json = JSON.stringify(user);
    if (!isDeeplyFrozen(user)) return this.#world.failIn(process, "it was given a state that is not frozen.");
    const earlier = this.#states.get(key) ?? json;
    this.#states.set(key, json);
    if (earlier !== json) {
      const hint = migrate === undefined ? "" : "migrate must be pure, but ";
      return this.#world.failIn(process, `${hint}the same actions gave two states: ${contrast(earlier, json)}`);
    }
    try {
      if (invariant?.(user) === false) throw new Error("the invariant returned false");
    } catch (error) {
      this.#world.failIn(process, `${reasonOf(error)}, for the state ${abbreviate(json)}`, error);
    }
  }
}

/** The errors that faults and rollouts may cause. */
const UNAVAILABLE: readonly StoreError["reason"][] = [
  "OutcomeUnknown",
  "Timeout",
  "NoLeader",
  "Aborted",
  "Replaced",
  "SteppedDown",
  "TransferInProgress",
];

function isDeeplyFrozen(value: unknown): boolean {
  if (typeof value !== "object" || value === null) return true;
  return Object.isFrozen(value) && Object.values(value).every(isDeeplyFrozen);
}

function isRefusal({ cause, reason }: StoreError): boolean {
  const isBug = isInstance(cause, TypeError) || isInstance(cause, ReferenceError);
  return reason === "ReducerThrew" && !isBug;
}

/** The error's message, with paths into the user's state instead of the `Tracked` one. */
function describe(error: unknown): string {
  const hasPath = error instanceof StoreError && error.reason === "NotSerializable";
  // deno-lint-ignore sentences/no-reading -- this shortens a path for display, and decides nothing
  return hasPath ? error.message.replace(": state.user", ": state") : reasonOf(error);
}

/** Shows two different texts from shortly before their first difference. */
function contrast(a: string, b: string): string {
  let common = 0;
  while (a[common] === b[common]) common++;
  const start = Math.max(0, common - 60);
  return [a, b].map((text) => (start > 0 ? "…" : "") + abbreviate(text.slice(start))).join(" and ");
}

function abbreviate(json: string): string {
  return json.length <= 300 ? json : `${json.slice(0, 300)}…`;
}

/** As long as `close` waits for a job. */
const MAX_CLEANUP_MS = 5_000;

class JobProgram implements Program {
  readonly #releases: readonly JobRelease[];
  readonly #runs: ReleaseJobs;

  constructor(world: ReleaseWorld, releases: readonly JobRelease[]) {
    this.#releases = releases;
    this.#runs = new ReleaseJobs(world);
  }

  start(process: Process, options: MemberOptions): Promise<ClusterMember> {
    const release = this.#releases[process.release];
    return runOnLeader(
      options,
      (signal, fence) => this.#runs.run(process, signal, fence, (sleep) => release.job(signal, fence, sleep)),
    );
  }

  verify(): Promise<void> {
    return this.#runs.untilRunning();
  }
}

type SleepingJob = (sleep: (ms: number) => Promise<void>) => unknown;

/** Runs the job of a release, and checks that it keeps the rules of a `JobRelease`. */
class ReleaseJobs {
  readonly #world: ReleaseWorld;
  readonly #runs: JobRuns<Process>;

  constructor(world: ReleaseWorld) {
    this.#world = world;
    this.#runs = new JobRuns((process, sentence) => world.failIn(process, sentence));
  }

  async untilRunning(): Promise<void> {
    while (this.#runs.active.length === 0) await this.#world.sleep(100);
  }

  run(process: Process, signal: AbortSignal, fence: number, job: SleepingJob): Promise<void> {
    return this.#runs.run({ process, signal, fence }, () => this.#supervise(process, signal, job));
  }

  async #supervise(process: Process, signal: AbortSignal, job: SleepingJob): Promise<void> {
    const world = this.#world;
    world.tally.jobStarts++;
    let isRunning = true;
    const checkStopped = () => isRunning && world.failIn(process, "the job still runs five seconds after its abort.");
    signal.addEventListener("abort", () => process.settings.clock.after(MAX_CLEANUP_MS, checkStopped));
    // After the abort a sleep takes its full time, so that a job which ignores the signal cannot freeze the test.
    const sleep = (ms: number): Promise<void> => wait(ms, process.settings.clock, signal.aborted ? undefined : signal);
    try {
      await job(sleep);
    } catch (error) {
      if (error instanceof StoreError && UNAVAILABLE.includes(error.reason)) throw error; // restarts the job
      const isAbort = signal.aborted && isInstance(error, Error) && error.name === "AbortError";
      if (!isAbort) world.failIn(process, `the job threw: ${reasonOf(error)}`, error);
    } finally {
      isRunning = false;
    }
  }
}
