// The lasting phase of a simulation, which follows the fault phase if the plan asks for it. Ordinary faults end soon, so
// they cannot show that a cluster works around a bad node. This phase picks a healthy majority, gives the other voters
// faults that do not end, and requires the healthy nodes to serve meanwhile (`service.ts`).
import type { Random } from "../../../base/random/random.ts";
import type { ClientContext } from "../clients/simulated_nodes.ts";
import type { Clients } from "../clients/workload.ts";
import type { AppHost } from "../simulated_host/host.ts";
import type { World } from "../world.ts";
import { type InjectedFault, LastingFaults } from "./faults.ts";
import { LastingOperator } from "./operator.ts";
import type { Scenario } from "./scenario.ts";
import { boundMs, ServiceCheck, type ServiceTerms } from "./service.ts";
import { LastingLoad } from "./load.ts";

/** The time that a request may take on a healthy node, in election timeouts. */
export const REQUEST_TIMEOUTS = 2;

/** The size of the steady client's commands while a node joins. */
const JOIN_COMMAND_BYTES = 64 * 1024;

/** If every node is slow, a request gets the time of this many slow operations. */
const SLOW_OPERATIONS_PER_REQUEST = 6;

export class LastingPhase<C, R, Q, A> {
  readonly #world: World<C, R, Q, A>;
  readonly #clients: Clients<C, R, Q, A>;
  readonly #scenario: Scenario;
  readonly #faults: LastingFaults;
  /** The longest election timeout of any node. */
  readonly #electionMs: number;

  constructor(world: World<C, R, Q, A>, clients: Clients<C, R, Q, A>, scenario: Scenario) {
    this.#world = world;
    this.#clients = clients;
    this.#scenario = scenario;
    this.#faults = new LastingFaults(world);
    this.#electionMs = Math.max(...world.up.map(({ timeScale }) => timeScale)) * world.plan.electionMs;
  }

  /**
   * Runs the phase on a cluster whose members are all running, and heals the cluster afterwards. `inspect` is called
   * just before that.
   */
  async run(inspect: (faults: readonly InjectedFault[]) => void = () => {}): Promise<void> {
    const world = this.#world;
    const { clients, largeBytes, operation } = this.#scenario;
    const { context } = this.#clients;
    if (clients === "idle") this.#clients.stop();
    const { faulty, healthy } = await this.#chooseMajority();
    this.#injectFaults(faulty, healthy);

    const service = this.createCheck(context, this.#terms());
    for (const host of healthy) service.add(host);
    world.watch(service.run(clients === "idle"));
    const load = new LastingLoad(world, context, service, this.#electionMs, () => this.#terms().requestMs);
    if (clients === "steady") world.watch(load.writeSteadily(operation.type === "join" ? JOIN_COMMAND_BYTES : 0));
    if (largeBytes > 0) world.watch(load.writeLarge(largeBytes));
    const operator = new LastingOperator(world, service, this.#electionMs);
    await operator.run(operation, faulty, this.#faults.injected);
    if (operation.type !== "none") await world.sleep(2 * REQUEST_TIMEOUTS * this.#electionMs);
    while (!service.isProven && !world.failed) await world.sleep(world.plan.heartbeatMs);

    inspect(this.#faults.injected);
    load.stop();
    service.stop();
    world.tell("The lasting faults are over.");
    for (const host of operator.removed) host.retire();
    this.#faults.heal();
  }

  /** Called when the faults have begun. */
  protected createCheck(context: ClientContext<C, R, Q, A>, terms: ServiceTerms): ServiceCheck<C, R, Q, A> {
    return new ServiceCheck(context, terms);
  }

  /** Splits the members, once the lagging follower of the scenario has missed its entries and restarted. */
  async #chooseMajority(): Promise<Record<"faulty" | "healthy", readonly AppHost<C, R, Q, A>[]>> {
    const world = this.#world;
    const { laggingMs } = this.#scenario;
    const { leader } = world;
    const { members = [], voters = [] } = world.configuration ?? {};
    const hosts = shuffled(world.up.filter(({ id }) => members.includes(id)), world.chance("lasting majority"));
    for (const host of hosts) clearPriority(host);
    const followers = hosts.filter((host) => host !== leader && voters.includes(host.id));
    const faulty = chooseFaulty(this.#scenario, leader, followers, voters.length);
    const lagging = followers.findLast((host) => !faulty.includes(host));
    if (laggingMs > 0 && lagging !== undefined && faulty.length > 0) {
      world.fault("crashes", `Node ${lagging.id} loses power for ${laggingMs} ms.`);
      const restart = lagging.holdDown();
      await world.sleep(laggingMs);
      await restart();
      while (lagging.raft === null && !world.failed) await world.sleep(1);
    }
    return { faulty, healthy: hosts.filter((host) => !faulty.includes(host)) };
  }

  #injectFaults(faulty: readonly AppHost<C, R, Q, A>[], healthy: readonly AppHost<C, R, Q, A>[]): void {
    const { everywhere, faults } = this.#scenario;
    const healthyIds = healthy.map(({ id }) => id);
    for (const [i, host] of faulty.entries()) this.#faults.inject(host, faults[i], healthyIds);
    if (everywhere !== undefined) {
      for (const host of healthy) this.#faults.inject(host, everywhere);
    }
    this.#world.hasLastingFaults = faulty.length > 0 || everywhere !== undefined;
  }

  #terms(): ServiceTerms {
    const electionMs = this.#electionMs;
    const { everywhere, faults, largeBytes, operation } = this.#scenario;
    // A request waits for the operation in progress, and then needs its own on the leader and on a follower.
    const slowMs = SLOW_OPERATIONS_PER_REQUEST * slowOperationMs(this.#scenario);
    // Everything on a link waits behind a large command, also the heartbeats that renew a lease.
    const hasLargeCommands = largeBytes > 0 ||
      (operation.type === "join" && faults.some(({ type }) => type === "bandwidth"));
    const requestMs = (hasLargeCommands ? boundMs(electionMs) : REQUEST_TIMEOUTS * electionMs) + slowMs;
    return {
      electionMs,
      requestMs,
      // A lease ends when the wall clock steps forward, which the simulated clocks do every few seconds.
      workPauseMs: hasLargeCommands ? requestMs : electionMs + slowMs,
      faulty: everywhere === undefined ? this.#faults.injected : [],
    };
  }
}

/** One host for each fault of the scenario, but at most a minority of the voters. */
function chooseFaulty<Host>(
  { faults, hitsLeader }: Scenario,
  leader: Host | null,
  followers: readonly Host[],
  voterCount: number,
): readonly Host[] {
  const candidates = hitsLeader && leader !== null ? [leader, ...followers] : followers;
  const largestMinority = Math.floor((voterCount - 1) / 2);
  return candidates.slice(0, Math.min(faults.length, largestMinority));
}

/** A priority asks for elections, and may ask for a faulty leader. */
function clearPriority<C, R, Q, A>(host: AppHost<C, R, Q, A>): void {
  if (host.raft === null) return;
  host.priority = 0;
  host.raft.setLeaderPriority(0);
}

/** How long one operation on a request's path takes, if the scenario slows every node. */
function slowOperationMs({ everywhere, largeBytes }: Scenario): number {
  if (everywhere === undefined || everywhere.type === "slowSnapshots") return 0;
  return everywhere.type === "bandwidth" ? largeBytes / everywhere.bytesPerMs : everywhere.ms;
}

function shuffled<A>(items: readonly A[], random: Random): readonly A[] {
  return items.map((item) => ({ item, key: random.next() })).sort((a, b) => a.key - b.key).map(({ item }) => item);
}
