// The cluster of `simulateReleases`: it deploys each release to three processes, one at a time, and injects faults in
// between. What the processes run and check is left to a `Program`.
import { reasonOf } from "../../../base/problem.ts";
import { type ClusterMember, type MemberOptions, startTieBreaker } from "../../../embedded/mod.ts";
import { Deployment } from "../deployment/deployment.ts";
import type { Pod, PodProcess } from "../deployment/pod.ts";
import type { ProgramOptions } from "../deployment/programs.ts";
import { World } from "../deployment/world.ts";
import type { ReleaseTally } from "./release.ts";

export const PROCESS_IDS = [1, 2, 3];

/** How long the cluster may take to recover once the faults have ended. */
const RECOVERY_MS = 60_000;

/** Snapshots are frequent, so that restarted processes catch up from them. */
const COMPACTION = { entries: 40, keep: 10 };

/** The faults to pick from. Crashes are twice as likely as the others. */
const FAULTS = ["crash", "crash", "crash all", "partition", "pause", "lose messages"] as const;
const LOSSY_NETWORK = { loss: 0.2, duplication: 0.2, reordering: 0.2 };
const RELIABLE_NETWORK = { loss: 0, duplication: 0, reordering: 0 };

/** The pause after each step of a rollout, and the duration of a fault. */
const STEP_PAUSE = { minMs: 500, spreadMs: 2_000 };
const FAULT_DURATION = { minMs: 100, spreadMs: 6_000 };
const PAUSE_AFTER_RELEASE_MS = 5_000;

/** One life of a process. */
export interface Process extends PodProcess {
  readonly id: number;
  /** An index into the releases. */
  readonly release: number;
  member?: ClusterMember;
}

/** The user's program, together with its load and its checks. */
export interface Program {
  start(process: Process, options: MemberOptions): Promise<ClusterMember>;
  /** Checks the cluster after the faults have ended. */
  verify(): Promise<void>;
}

interface ReleaseWorldOptions {
  readonly seed: number;
  /** The counters of all runs, to which this run adds. */
  readonly tally: ReleaseTally;
  /** The process that runs a tie-breaker instead of the program, if any. */
  readonly tieBreaker: number | null;
  readonly createProgram: (world: ReleaseWorld) => Program;
}

/** Three processes with fixed ids, their rollouts and their faults. */
export class ReleaseWorld extends World {
  readonly tally: ReleaseTally;
  /** The deploys and faults so far. */
  readonly history: string[] = [];
  readonly #processes = new Map<number, Process>();
  readonly #deployment: Deployment;
  readonly #program: Program;
  readonly #tieBreaker: number | null;
  /** The release of the process that is starting, and the result of that start. */
  #starting: { readonly release: number; member?: Promise<ClusterMember> } = { release: 0 };

  constructor({ seed, tally, tieBreaker, createProgram }: ReleaseWorldOptions) {
    super(seed, { links: { minDelayMs: 1, maxDelayMs: 10 }, hasReports: false });
    this.tally = tally;
    this.#tieBreaker = tieBreaker;
    this.#program = createProgram(this);
    this.#deployment = new Deployment({
      namespace: "releases",
      isShared: false,
      advertises: false,
      isNumbered: true,
      isPermanent: true,
      program: (options, process) => {
        this.#starting.member = this.#startProgram(options, process);
        return this.#starting.member;
      },
      stopped: ({ pod }, error) => {
        const process = this.#processes.get(pod.machine.id);
        if (process?.member !== undefined) this.failIn(process, reasonOf(error), error);
      },
    }, this);
    PROCESS_IDS.forEach(() => this.#deployment.add());
  }

  /** Deploys each release with `faults` faults in between, and then verifies the program. */
  async rollOut(releases: number, faults: number): Promise<void> {
    for (let release = 0; release < releases; release++) {
      const pending = [...this.shuffled(this.#deployment.pods)];
      // The first release starts everywhere at once. Later ones reach one process in each step.
      const podsPerStep = release === 0 ? pending.length : 1;
      for (let step = 0; step < faults || pending.length > 0; step++) {
        for (const pod of pending.splice(0, podsPerStep)) await this.#deploy(pod, release);
        await this.sleep(STEP_PAUSE.minMs + this.below(STEP_PAUSE.spreadMs));
        if (step < faults) await this.#injectFault();
      }
      await this.sleep(PAUSE_AFTER_RELEASE_MS);
    }
    await this.#withTimeLimit(this.#program.verify(), "The cluster did not recover");
  }

  /** The processes that run the program. */
  get servers(): readonly Process[] {
    return [...this.#processes.values()].filter(({ id }) => id !== this.#tieBreaker);
  }

  /** Fails the run. It may be called from any callback. */
  failIn({ id, release }: Process, message: string, cause?: unknown): void {
    this.abort(new Error(`Process ${id}, running release ${release + 1}: ${message}`, { cause }));
  }

  async #withTimeLimit(work: Promise<unknown> | undefined, timeoutMessage: string): Promise<void> {
    const expire = (): void => this.abort(new Error(`${timeoutMessage} within ${RECOVERY_MS / 1_000} s.`));
    const cancel = this.clock.after(RECOVERY_MS, expire);
    await work;
    cancel();
  }

  async #deploy(pod: Pod, release: number): Promise<void> {
    const { id } = pod.machine;
    this.history.push(`deploy release ${release + 1} to process ${id}`);
    await this.#withTimeLimit(this.#deployment.close(pod), `Process ${id} did not close`);
    await this.#start(pod, release);
  }

  async #start(pod: Pod, release: number): Promise<void> {
    this.#starting = { release };
    this.#deployment.start(pod);
    await this.#withTimeLimit(this.#starting.member, `Process ${pod.machine.id} did not start`);
  }

  async #startProgram(given: ProgramOptions, booted: PodProcess): Promise<ClusterMember> {
    const { id } = booted.pod.machine;
    const process: Process = Object.assign(booted, { id, release: this.#starting.release });
    this.#processes.set(id, process);
    const options = { ...given, id, compaction: COMPACTION };
    process.member = await (id === this.#tieBreaker ? startTieBreaker(options) : this.#program.start(process, options));
    return process.member;
  }

  /** Injects one fault, half of the time into the leader, and resolves when it is over. */
  async #injectFault(): Promise<void> {
    const all = [...this.#processes.values()];
    const leader = all.find(({ member }) => member?.isLeader);
    const victim = leader !== undefined && this.random.next() < 0.5 ? leader : this.pick(all);
    const fault = this.pick(FAULTS);
    const hitsAll = fault === "crash all" || fault === "lose messages";
    this.history.push(hitsAll ? fault : `${fault} process ${victim.id}`);

    let crashed: readonly Process[] = [];
    if (fault === "crash") crashed = [victim];
    if (fault === "crash all") crashed = all;
    for (const { pod } of crashed) this.#deployment.crash(pod);
    this.tally.crashes += crashed.length;
    if (fault === "partition") this.network.isolated = [victim.pod.name];
    if (fault === "pause") victim.gate.freeze();
    if (fault === "lose messages") this.network.conditions.set(LOSSY_NETWORK, {});

    await this.sleep(FAULT_DURATION.minMs + this.below(FAULT_DURATION.spreadMs));

    if (fault === "pause") victim.gate.thaw();
    this.network.isolated = [];
    this.network.conditions.set(RELIABLE_NETWORK, {});
    for (const { pod, release } of crashed) await this.#start(pod, release);
  }
}
