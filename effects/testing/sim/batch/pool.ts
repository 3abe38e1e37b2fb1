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
  const hasWorker = WORKER_URL.protocol !== "file:" || existsSync(WORKER_URL);
  const done = new Map<number, SeedResult>();
  let begun = 0;
  let taken = 0;
  let taking = Promise.resolve();
  let broken = false;
  const takeInOrder = async (): Promise<void> => {
    for (let next = done.get(taken); next !== undefined; next = done.get(taken)) {
      done.delete(taken++);
      await take(next);
    }
  };
  const work = async (): Promise<void> => {
    const worker = hasWorker ? new SeedWorker(job) : null;
    try {
      while (!broken && shouldContinue()) {
        const next = seeds.next();
        if (next.done) return;
        const number = begun++;
        done.set(number, await (worker?.run(next.value) ?? runSeed(job, next.value)));
        taking = taking.then(takeInOrder);
        await taking;
      }
    } catch (error) {
      broken = true;
      throw error;
    } finally {
      worker?.close();
    }
  };
  const ends = await Promise.allSettled(Array.from({ length: hasWorker ? workers : 1 }, work));
  for (const end of ends) if (end.status === "rejected") throw end.reason;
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
