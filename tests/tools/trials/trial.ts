// A fault-injection trial: rounds of client load with crashes, pauses and network faults. After each round the cluster
// must recover and the history must be linearizable.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { groupBy } from "../../../effects/base/group_by.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { HistoryRecorder } from "./history_recorder.ts";
import type { Verdict } from "../../../effects/testing/history/linearizable.ts";
import type { Operation } from "../../../effects/testing/history/operation.ts";
import { KvClient } from "./kv_client.ts";
import { startAll } from "./cluster.ts";
import { missingWrites } from "./durability.ts";
import { emptyFaultCounts, FAULT_NAMES } from "../../../effects/testing/trials/faults.ts";
import { deadline } from "./poll.ts";
import { countOperations, emptyOutcomeCounts, type TrialReport } from "./report.ts";
import { type RoundOptions, type RoundResult, runRound } from "./round.ts";
import { isPrivateKey } from "./request_generator.ts";

export interface TrialOptions extends RoundOptions {
  /** The total duration of all fault phases in milliseconds. */
  readonly totalMs: number;
  /** The duration of each round's fault phase in milliseconds. */
  readonly roundMs: number;
}

/** A progress callback for the elapsed fault time and the number of requests. */
export type ProgressCallback = (doneMs: number, requests: number) => Promise<void>;

/** Starts the nodes, runs the trial and returns its report. Leaves the cluster running. */
export async function runTrial(
  options: TrialOptions,
  watch: ProgressCallback = () => Promise.resolve(),
): Promise<TrialReport> {
  const trial = new Trial(options, watch);
  const started = await startAll(options.cluster);
  return E.isRight(started) ? await trial.run() : trial.report([started.left]);
}

class Trial {
  readonly #options: TrialOptions;
  readonly #watch: ProgressCallback;
  readonly #started: number;
  readonly #faults = emptyFaultCounts();
  readonly #operations = emptyOutcomeCounts();
  // Appends to private keys from all rounds, which must survive the later rounds too.
  readonly #own: Operation[] = [];
  #rounds = 0;
  #requests = 0;
  #keys = 0;
  #leaderAfterMs = 0;
  #verdict: Verdict["type"] = "Linearizable";

  constructor(options: TrialOptions, watch: ProgressCallback) {
    this.#options = options;
    this.#watch = watch;
    this.#started = options.cluster.clock.now();
  }

  async run(): Promise<TrialReport> {
    const { totalMs, roundMs } = this.#options;
    for (let doneMs = 0; doneMs < totalMs; doneMs += roundMs) {
      const lastsMs = Math.min(roundMs, totalMs - doneMs);
      const watch: ProgressCallback = (done, requests) => this.#watch(doneMs + done, this.#requests + requests);
      const round = await runRound(this.#options, { number: this.#rounds, lastsMs, watch });
      this.#add(round);
      if (round.failures.length > 0) return this.report(round.failures, round.history);
    }
    return this.report(await findLostWrites(this.#options, this.#own));
  }

  report(failures: readonly string[], history: readonly Operation[] = []): TrialReport {
    const { seed, clients, cluster } = this.#options;
    return {
      seed,
      nodes: cluster.ids.length,
      clients,
      rounds: this.#rounds,
      elapsedMs: cluster.clock.now() - this.#started,
      faults: this.#faults,
      operations: this.#operations,
      leaderAfterMs: this.#leaderAfterMs,
      verdict: this.#verdict,
      keys: this.#keys,
      acknowledged: this.#own.filter(({ ok }) => ok === true).length,
      failures,
      history,
    };
  }

  #add({ history, faults, recovery, verdict }: RoundResult): void {
    this.#rounds++;
    this.#requests += history.length;
    this.#keys += recovery.values.size;
    this.#verdict = verdict.type;
    this.#leaderAfterMs = Math.max(this.#leaderAfterMs, recovery.leaderAfterMs);
    for (const name of FAULT_NAMES) this.#faults[name] += faults[name];
    countOperations(this.#operations, history);
    for (const operation of history) {
      if (operation.op === "append" && isPrivateKey(operation.key)) this.#own.push(operation);
    }
  }
}

/** Rereads the keys of `appends` after the last round and reports lost writes. */
export async function findLostWrites(
  options: RoundOptions,
  appends: readonly Operation[],
): Promise<readonly string[]> {
  const { cluster, electionMs, thinkMs, recoveryMs, clients, seed } = options;
  const { clock } = cluster;
  const history = new HistoryRecorder(clock);
  const random = seededRandom(seed);
  const reader = new KvClient({ client: clients, cluster, timeoutMs: 3 * electionMs, thinkMs, random, history });
  const { signal, clear } = deadline(clock, recoveryMs);
  const problems: string[] = [];
  for (const [key, own] of groupBy(appends, ({ key }) => key)) {
    const outcome = await reader.askUntilDone({ op: "get", key, value: null, expect: null }, signal);
    if (O.isNone(outcome)) problems.push(`${key} could not be read after the last round.`);
    else problems.push(...missingWrites(own, outcome.value.output));
  }
  clear();
  return problems;
}
