// Checks the runs of a leader job across the processes of a deployment: only one may be active at a time, and its fence
// must not be lower than that of an earlier run.
import type { Process } from "../simulated_host/machine.ts";

export interface JobRun<P extends Process> {
  readonly process: P;
  readonly signal: AbortSignal;
  readonly fence: number;
}

export class JobRuns<P extends Process> {
  readonly #fail: (process: P, message: string) => void;
  readonly #isInSecondCluster: (process: P) => boolean;
  /** The processes whose run has not returned, whether or not it was aborted. */
  readonly #busy = new Set<P>();
  #runs: JobRun<P>[] = [];
  #lastFence = 0;

  /** Runs in a second cluster are exempt, because nothing orders them with those of the first. */
  constructor(fail: (process: P, message: string) => void, isInSecondCluster: (process: P) => boolean = () => false) {
    this.#fail = fail;
    this.#isInSecondCluster = isInSecondCluster;
  }

  /** The runs that count as active. A paused process does not, since it cannot notice that its job has ended. */
  get active(): readonly JobRun<P>[] {
    this.#runs = this.#runs.filter(({ process, signal }) => !signal.aborted && !process.isDead);
    return this.#runs.filter(({ process }) => !process.gate.frozen && !this.#isInSecondCluster(process));
  }

  /** Checks that `run` may start now, and runs its `job`. */
  async run(run: JobRun<P>, job: () => Promise<void>): Promise<void> {
    const { fence, process } = run;
    if (process.isDead) return;
    if (this.#busy.has(process)) this.#fail(process, "its job started before its previous run had returned.");
    if (!this.#isInSecondCluster(process)) {
      if (this.active.length > 0) this.#fail(process, "its job started while another one ran.");
      if (fence < this.#lastFence) this.#fail(process, `the fence ${fence} is below the earlier ${this.#lastFence}.`);
      this.#lastFence = fence;
    }
    this.#runs.push(run);
    this.#busy.add(process);
    try {
      await job();
    } finally {
      this.#busy.delete(process);
    }
  }
}
