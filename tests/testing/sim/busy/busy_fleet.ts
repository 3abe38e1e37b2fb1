// Processes whose job does a step and saves its number, and whose event loops can be blocked.
import { wait } from "../../../../effects/base/clock/clock.ts";
import { reportJson } from "../../../../effects/runtime/monitor/status.ts";
import { reasonOf } from "../../../../effects/base/problem.ts";
import { replicate, type ReplicatedStore } from "../../../../effects/embedded/mod.ts";
import { summarize } from "../../../../effects/runtime/status/summarize.ts";
import { Deployment } from "../../../../effects/testing/sim/deployment/deployment.ts";
import type { Pod, PodProcess } from "../../../../effects/testing/sim/deployment/pod.ts";
import { JobRuns } from "../../../../effects/testing/sim/deployment/job_runs.ts";
import type { ProgramOptions, RunningProgram } from "../../../../effects/testing/sim/deployment/programs.ts";
import { World } from "../../../../effects/testing/sim/deployment/world.ts";
import type { Failure } from "../../../../effects/testing/sim/observe/outcome.ts";
import { describePods } from "../processes/incidents.ts";
import { Sockets } from "./sockets.ts";

export interface BusyOptions {
  readonly size: number;
  readonly electionMs: number;
  readonly heartbeatMs: number;
  readonly leaseEndsOnDisconnect: boolean;
  readonly ephemeralMember: boolean;
  /** See `Sockets`. */
  readonly readsLast: boolean;
}

/** A job whose store holds the number of the last step that was saved. */
export type BusyJob = (signal: AbortSignal, store: ReplicatedStore<number, number>, process: PodProcess) => unknown;

export class BusyFleet {
  readonly world: World;
  readonly deployment: Deployment;
  /** The lengths of the blocks in the job's next steps. Those steps follow each other without a pause. */
  readonly blocksInJob: number[] = [];
  /** What the processes have logged as warnings and errors. */
  readonly warnings: string[] = [];
  aborts = 0;
  /** The highest step whose `dispatch` has resolved. */
  saved = 0;
  /** The pod of the latest run. */
  runner!: Pod;
  /** What later runs do. */
  job: BusyJob = (...run) => this.#doSteps(...run);
  readonly sockets: Sockets;
  readonly #runs: JobRuns<PodProcess>;

  /** `optionsOf` has the settings in which a process differs from the others. */
  constructor(seed: number, readonly options: BusyOptions, readonly optionsOf: (pod: Pod) => object = () => ({})) {
    const world = this.world = new World(seed, { links: {}, hasReports: false });
    this.sockets = new Sockets(world, options.readsLast);
    world.network.transport = ({ address }) => this.sockets.transport(address);
    this.#runs = new JobRuns(({ pod }, sentence) => this.fail("One job runs", `${pod.name}: ${sentence}`));
    this.deployment = new Deployment({
      namespace: "app",
      isShared: false,
      advertises: true,
      isEphemeral: options.ephemeralMember,
      program: (given, process) => this.#startProgram(given, process),
      stopped: ({ pod }, error) => this.fail("Nodes do not stop by themselves", `${pod.name}: ${reasonOf(error)}`),
    }, world);
    this.deployment.size = options.size;
  }

  /** The pods that run. */
  get pods(): readonly Pod[] {
    return this.deployment.pods.filter(({ endpoint }) => endpoint !== null);
  }

  /** The running pods without the job, in a random order. */
  get followers(): readonly Pod[] {
    return [...this.world.shuffled(this.pods.filter((pod) => pod !== this.runner))];
  }

  /** Starts the processes, and runs `scenario` once the job runs. */
  run(scenario: () => Promise<void>): Promise<Failure | null> {
    return this.world.run(async () => {
      this.start(Array.from({ length: this.options.size }, () => this.deployment.add()));
      await this.until("A first start is quick", 5_000, () => this.runner !== undefined);
      await this.world.sleep(2_000);
      await scenario();
    }, 3_600_000);
  }

  start(pods: readonly Pod[]): void {
    for (const pod of pods) this.deployment.start(pod);
  }

  kill(pods: readonly Pod[], { isSilent = false } = {}): void {
    for (const pod of pods) {
      this.sockets.drop(pod.name, isSilent);
      this.deployment.crash(pod);
    }
  }

  async close(pod: Pod, limitMs: number): Promise<void> {
    const fail = (): void => this.fail("A process closes in time", `${pod.name} needs over ${limitMs} ms`);
    const cancel = this.world.clock.after(limitMs, fail);
    await this.deployment.close(pod);
    cancel();
  }

  /** The caller continues before anything that has waited for the process, as the code after a synchronous call does. */
  async block(pod: Pod, ms: number): Promise<void> {
    const { gate } = pod.machine;
    this.deployment.tell(pod, `blocks for ${Math.round(ms)} ms`);
    gate.freeze();
    await this.world.sleep(ms);
    if (gate === pod.machine.gate) gate.thaw();
  }

  /** Demands that the job begins and saves a step within `limitMs`. */
  works(check: string, limitMs: number): Promise<void> {
    const { saved } = this;
    return this.until(check, limitMs, () => this.saved > saved + 1);
  }

  async until(check: string, limitMs: number, condition: () => boolean): Promise<void> {
    const { clock } = this.world;
    for (const began = clock.now(); !condition(); await this.world.sleep(50)) {
      if (clock.now() - began > limitMs) this.fail(check, `not within ${limitMs} ms`);
    }
    this.deployment.check();
  }

  /** What `raftfold status` would list as problems. A blocked process does not answer it. */
  problems(): readonly string[] {
    const reports = this.pods.flatMap(({ machine, node }) =>
      node === null || machine.gate.frozen ? [] : [reportJson({ node, dataDir: undefined, stopped: () => undefined })]
    );
    const unanswered = this.pods.filter(({ machine }) => machine.gate.frozen)
      .map(({ machine: { id }, name }) => ({
        id,
        address: name,
        why: "timed out",
        isRefused: false,
        silence: "mute" as const,
      }));
    return reports.length === 0 ? [] : summarize(reports[0].id, { reports, unanswered }).problems;
  }

  fail(check: string, sentence: string): void {
    this.world.fail(check, `${sentence}; ${describePods(this.pods)}`);
  }

  #startProgram(given: ProgramOptions, process: PodProcess): Promise<RunningProgram> {
    const { readsLast: _, size: __, ...settings } = this.options;
    const log: ProgramOptions["logger"]["log"] = (level, message, fields) => {
      if (process.isDead || level === "debug") return;
      if (level !== "info") this.warnings.push(message);
      this.deployment.tell(process.pod, `${message} ${JSON.stringify(fields ?? {})}`);
    };
    const options = { ...given, ...settings, ...this.optionsOf(process.pod), logger: { log } };
    return replicate(options, (_, step: number) => step, 0, (signal, fence, store) => {
      this.runner = process.pod;
      signal.addEventListener("abort", () => this.aborts++);
      return this.#runs.run({ process, signal, fence }, async () => void await this.job(signal, store, process));
    });
  }

  async #doSteps(...[signal, store, process]: Parameters<BusyJob>): Promise<void> {
    const { pod, settings: { clock } } = process;
    if (store.state < this.saved) this.fail("Lasting Writes", `${pod.name} lacks step ${this.saved}`);
    while (!signal.aborted) {
      const blockMs = this.blocksInJob.at(0);
      if (blockMs !== undefined) await this.block(pod, blockMs).then(() => this.blocksInJob.shift());
      const step = await store.dispatch(store.state + 1);
      // The code of a killed process runs on, but its writes no longer reach the disk, and nobody sees its replies.
      if (!process.isDead) this.saved = step;
      if (this.blocksInJob.length === 0) await wait(500, clock, signal);
    }
  }
}
