// Distributes seeds over worker threads.
import { existsSync } from "node:fs";
import type { Job, SeedResult, WorkerReply } from "./job.ts";
import { runSeed } from "./run_seed.ts";

const WORKER_URL = new URL("./seed_worker.ts", import.meta.url);

/** A batch of seeds and the consumer of their results. */
export interface SeedBatch {
  readonly workers: number;
  readonly job: Job;
  /** Each seed runs once; seeds start in this order. */
  readonly seeds: Iterator<number>;
  /** Receives the results in seed order, regardless of which worker finishes first. */
  readonly take: (result: SeedResult) => Promise<void>;
  /** Whether to start another seed. */
  readonly shouldContinue: () => boolean;
}

/** Runs the seeds, and resolves when every started seed has been passed to `take`. */
export async function runSeeds({ workers, job, seeds, take, shouldContinue }: SeedBatch): Promise<void> {
  // Bundles and compiled executables may lack the worker's file. Seeds then run on this thread, one at a time.
  const canUseWorkers = WORKER_URL.protocol !== "file:" || existsSync(WORKER_URL);
  const results = new OrderedResults(take);
  let startedSeeds = 0;
  let hasFailed = false;

  async function runOneAfterAnother(): Promise<void> {
    const worker = canUseWorkers ? new SeedWorker(job) : null;
    try {
      while (!hasFailed && shouldContinue()) {
        const next = seeds.next();
        if (next.done) return;
        const position = startedSeeds++;
        const result = await (worker?.run(next.value) ?? runSeed(job, next.value));
        await results.add(position, result);
      }
    } catch (error) {
      hasFailed = true;
      throw error;
    } finally {
      worker?.close();
    }
  }

  const loops = Array.from({ length: canUseWorkers ? workers : 1 }, runOneAfterAnother);
  for (const outcome of await Promise.allSettled(loops)) {
    if (outcome.status === "rejected") throw outcome.reason;
  }
}

/** Passes results on one at a time, in the order in which their seeds were started. */
class OrderedResults {
  readonly #take: SeedBatch["take"];
  readonly #waiting = new Map<number, SeedResult>();
  #nextPosition = 0;
  #draining = Promise.resolve();

  constructor(take: SeedBatch["take"]) {
    this.#take = take;
  }

  /** Resolves when every result that no earlier seed holds back has been passed on. */
  add(position: number, result: SeedResult): Promise<void> {
    this.#waiting.set(position, result);
    this.#draining = this.#draining.then(() => this.#drain());
    return this.#draining;
  }

  async #drain(): Promise<void> {
    while (true) {
      const result = this.#waiting.get(this.#nextPosition);
      if (result === undefined) return;
      this.#waiting.delete(this.#nextPosition++);
      await this.#take(result);
    }
  }
}

class SeedWorker {
  readonly #worker: Worker;

  constructor(job: Job) {
    this.#worker = new Worker(WORKER_URL, { type: "module" });
    this.#worker.postMessage(job);
  }

  /** Runs a seed; rejects if the worker fails. */
  run(seed: number): Promise<SeedResult> {
    const { promise, resolve, reject } = Promise.withResolvers<SeedResult>();
    this.#worker.onmessage = ({ data }: MessageEvent<WorkerReply>) =>
      data.type === "Ran" ? resolve(data.result) : reject(new Error(`Cannot run seed ${seed}: ${data.message}`));
    this.#worker.onerror = (event) => {
      event.preventDefault();
      reject(new Error(`Cannot run seed ${seed}: ${event.message}`));
    };
    this.#worker.postMessage(seed);
    return promise;
  }

  close(): void {
    this.#worker.terminate();
  }
}
