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
export async function runSeeds(batch: SeedBatch): Promise<void> {
  // Bundles and compiled executables may lack the worker's file. Seeds then run on this thread, one at a time.
  const canUseWorkers = WORKER_URL.protocol !== "file:" || existsSync(WORKER_URL);
  const queue = new SeedQueue(batch);
  const loops = canUseWorkers
    ? Array.from({ length: batch.workers }, () => runOnWorker(queue, batch.job))
    : [queue.drain((seed) => runSeed(batch.job, seed))];
  for (const outcome of await Promise.allSettled(loops)) {
    if (outcome.status === "rejected") throw outcome.reason;
  }
}

async function runOnWorker(queue: SeedQueue, job: Job): Promise<void> {
  const worker = new SeedWorker(job);
  try {
    await queue.drain((seed) => worker.run(seed));
  } finally {
    worker.close();
  }
}

/** The seeds that have not started yet. Several loops may drain it at once. */
class SeedQueue {
  readonly #batch: SeedBatch;
  readonly #results: OrderedResults;
  #startedSeeds = 0;
  /** After an error in one loop, the others start no more seeds. */
  #hasFailed = false;

  constructor(batch: SeedBatch) {
    this.#batch = batch;
    this.#results = new OrderedResults(batch.take);
  }

  /** Runs one seed after another with `run`. */
  async drain(run: (seed: number) => Promise<SeedResult>): Promise<void> {
    const { seeds, shouldContinue } = this.#batch;
    try {
      while (!this.#hasFailed && shouldContinue()) {
        const next = seeds.next();
        if (next.done) return;
        const position = this.#startedSeeds;
        this.#startedSeeds++;
        await this.#results.add(position, await run(next.value));
      }
    } catch (error) {
      this.#hasFailed = true;
      throw error;
    }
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
      this.#waiting.delete(this.#nextPosition);
      this.#nextPosition++;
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
