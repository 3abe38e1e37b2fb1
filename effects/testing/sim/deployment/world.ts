// The shared state of a simulation of whole processes: its clock, random source and network, and its first failure. A
// scenario, such as `run_deployment.ts`, creates deployments in a world and plays the operator and the faults.
import { wait } from "../../../base/clock/clock.ts";
import { SimulatedClock } from "../../../base/clock/simulated_clock.ts";
import { reasonOf } from "../../../base/problem.ts";
import { type Random, seededRandom } from "../../../base/random/random.ts";
import type { Machine } from "../simulated_host/machine.ts";
import type { Observer } from "../observe/observer.ts";
import type { Failure } from "../observe/outcome.ts";
import { Trace } from "../observe/trace.ts";
import { type NetworkOptions, PodNetwork } from "./pod_network.ts";

export interface FormedCluster {
  /** The deployment in which it was first seen. */
  readonly namespace: string;
  readonly hosts: Machine[];
  readonly observer: Observer;
  /** Whether it has acknowledged a write, or began with the data of another cluster. */
  hasWrites: boolean;
}

export class World {
  readonly clock: SimulatedClock = new SimulatedClock();
  readonly trace: Trace = new Trace(this.clock, false);
  readonly random: Random;
  readonly network: PodNetwork;
  /** Every cluster that has formed, by id. */
  readonly clusters: Map<string, FormedCluster> = new Map();
  /** The exception behind the failure, if there is one. */
  thrown: unknown;
  #failure: Failure | null = null;
  #isOver = false;

  constructor(seed: number, network: NetworkOptions) {
    this.random = seededRandom(seed);
    this.network = new PodNetwork(this.clock, this.random, network);
  }

  /** Advances the clock until `scenario` returns or a check fails. */
  async run(scenario: () => Promise<void>, limitMs: number): Promise<Failure | null> {
    this.spawn(scenario().then(() => this.#isOver = true));
    await this.clock.runUntil(() => this.#isOver, limitMs).catch((error) => this.abort(error));
    this.fail("The run ends", "the operator is still waiting");
    return this.#failure;
  }

  /** Lets `work` continue in the background. The run fails if it rejects. */
  spawn(work: Promise<unknown>): void {
    work.catch((error) => this.abort(error));
  }

  /** Ends the run, unless it is over. It may be called from any callback. */
  fail(check: string, sentence: string): void {
    if (!this.#isOver) this.#failure = { check, sentence, at: this.clock.now(), story: this.trace.lines };
    this.#isOver = true;
  }

  /** Fails the run with an exception. */
  abort(error: unknown): void {
    if (!this.#isOver) this.thrown = error;
    this.fail("No unexpected exceptions", reasonOf(error));
  }

  /** Never resolves once the run is over, because the clock stops. */
  sleep(ms: number): Promise<void> {
    return wait(ms, this.clock);
  }

  /** Draws an integer from 0 up to `limit`, exclusive. */
  below(limit: number): number {
    return Math.floor(this.random.next() * limit);
  }

  pick<A>(options: readonly A[]): A {
    return options[this.below(options.length)];
  }

  /** Yields `items` in a random order. */
  *shuffled<A>(items: readonly A[]): Iterable<A> {
    const rest = [...items];
    while (rest.length > 0) yield rest.splice(this.below(rest.length), 1)[0];
  }
}
