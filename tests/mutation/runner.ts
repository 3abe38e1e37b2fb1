// Decides whether the tests kill a mutant. Stryker's own command runner would start `deno test` for each one.
import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { fileURLToPath, pathToFileURL } from "node:url";
import type { Request, Response } from "./test_host.ts";

const HOST = fileURLToPath(new URL("./test_host.ts", import.meta.url));

/** A mutant is in an endless loop if it is reached this many times as often as the original code. */
const MAX_HITS_FACTOR = 100;

/** The same for loops that do not contain the mutant. The limit is generous, because a timeout counts as a kill. */
const [TIMEOUT_FACTOR, MIN_TIMEOUT_MS] = [3, 10_000];

/** The time limit of the first run, which has no mutant. */
const BASELINE_TIMEOUT_MS = 600_000;

interface Host {
  ask(request: Request): Promise<Response>;
  stop(): void;
}

export class Runner implements Disposable {
  readonly #args: readonly string[];
  #host: Host;
  #baseline: Response = {};
  #timeoutMs = BASELINE_TIMEOUT_MS;

  /** `directory` holds the output of `instrument`. */
  constructor(directory: string, testFiles: readonly string[]) {
    const options = ["-q", "-RE", "--no-prompt", `--import-map=${directory}/import_map.json`];
    this.#args = ["run", ...options, HOST, ...testFiles.map((file) => pathToFileURL(file).href)];
    this.#host = this.#startHost();
  }

  /** Runs all tests without a mutant, to learn which tests reach which mutants. Throws if one fails. */
  async measureCoverage(): Promise<void> {
    const began = performance.now();
    const { failure } = this.#baseline = await this.#host.ask({ tests: [""], wantsCoverage: true });
    if (failure !== undefined) throw new Error(`The tests must pass without a mutant, but failed: ${failure.error}`);
    this.#timeoutMs = MIN_TIMEOUT_MS + TIMEOUT_FACTOR * (performance.now() - began);
  }

  async kills(mutant: string): Promise<boolean> {
    const { coverage, durationsMs = {} } = this.#baseline;
    const covering = Object.entries(coverage?.perTest ?? {}).filter(([, hits]) => mutant in hits);
    const tests = covering.map(([test]) => test).sort((a, b) => durationsMs[a] - durationsMs[b]);
    const hitsOnLoad = coverage?.static[mutant] ?? 0;
    const maxHits = MAX_HITS_FACTOR * covering.reduce((sum, [, hits]) => sum + hits[mutant], hitsOnLoad);
    const { failure } = await this.#host.ask({ mutant, tests, maxHits });
    if (failure === undefined && hitsOnLoad === 0) return false;
    if (failure !== undefined) {
      // A test that also fails without the mutant depends on shared state, so its failure proves nothing.
      if ((await this.#host.ask({ tests: [failure.test] })).failure === undefined) return true;
      this.#host.stop();
      this.#host = this.#startHost();
      await this.#host.ask({ tests: [] });
    }
    // Only a new process is free of such state, and evaluates the constants of modules again.
    const fresh = this.#startHost();
    return (await fresh.ask({ mutant, tests: [""], maxHits }).finally(fresh.stop)).failure !== undefined;
  }

  [Symbol.dispose](): void {
    this.#host.stop();
  }

  #startHost(): Host {
    // With UPDATE, a mutant would rewrite the expected output.
    const env = { ...Deno.env.toObject(), UPDATE: "", RAFTFOLD_LONG: "", RAFTFOLD_TIERS: "quick,landing" };
    const child = spawn(Deno.execPath(), this.#args, { env, stdio: ["pipe", "pipe", "inherit"] });
    const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
    const stop = (): void => void child.kill("SIGKILL");
    child.stdin.on("error", stop);
    const ask = async (request: Request): Promise<Response> => {
      const timer = setTimeout(stop, this.#timeoutMs);
      child.stdin.write(`${JSON.stringify(request)}\n`);
      const { done, value } = await lines.next();
      clearTimeout(timer);
      return done ? { failure: { test: "", error: "the process crashed or timed out" } } : JSON.parse(value);
    };
    return { ask, stop };
  }
}
