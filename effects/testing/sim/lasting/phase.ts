// The lasting phase of a simulation, which follows the fault phase if the plan asks for it. Ordinary faults end soon, so
// they cannot show that a cluster works around a bad node. This phase picks a healthy majority, gives the other voters
// faults that do not end, and requires the healthy nodes to serve meanwhile (`service.ts`).
import * as E from "fp-ts/lib/Either.js";
import type { Random } from "../../../base/random/random.ts";
import type { ClientContext } from "../clients/simulated_nodes.ts";
import type { Clients } from "../clients/workload.ts";
import type { AppHost } from "../simulated_host/host.ts";
import type { World } from "../world.ts";
import { type InjectedFault, LastingFaults } from "./faults.ts";
import { LastingOperator } from "./operator.ts";
import type { Scenario } from "./scenario.ts";
import { boundMs, ServiceCheck, type ServiceTerms } from "./service.ts";

/** The time that a request may take on a healthy node, in election timeouts. */
export const REQUEST_TIMEOUTS = 2;

/** The writes of the steady client in each election timeout. */
const STEADY_WRITES = 5;

/** Each write with an unknown outcome doubles the work of a linearizability check, so few may be pending. */
const MAX_PENDING_WRITES = 3;
/** The size of the steady client's commands while a node joins. */
const JOIN_COMMAND_BYTES = 64 * 1024;

/** Large commands stop at this total, which bounds the CPU time of a run. */
const MAX_LARGE_TOTAL_BYTES = 12 * 1024 * 1024;

const MAX_LARGE_COMMANDS_PER_BURST = 20;

/** If every node is slow, a request gets the time of this many slow operations. */
const SLOW_OPERATIONS_PER_REQUEST = 6;
/** The client numbers of the steady and the large writes. */
const STEADY_CLIENT = 998;
const LARGE_CLIENT = 999;

export class LastingPhase<C, R, Q, A> {
  readonly #world: World<C, R, Q, A>;
  readonly #clients: Clients<C, R, Q, A>;
  readonly #scenario: Scenario;
  readonly #faults: LastingFaults;
  /** The longest election timeout of any node. */
  readonly #electionMs: number;
  #isOver = false;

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
    const { clients, everywhere, largeBytes, operation } = this.#scenario;
    const { context } = this.#clients;
    if (clients === "idle") this.#clients.stop();
    const { faulty, healthy } = await this.#chooseMajority();
    const healthyIds = healthy.map(({ id }) => id);
    faulty.forEach((host, i) => this.#faults.inject(host, this.#scenario.faults[i], healthyIds));
    if (everywhere !== undefined) { for (const host of healthy) this.#faults.inject(host, everywhere); }
    world.hasLastingFaults = faulty.length > 0 || everywhere !== undefined;

    const service = this.createCheck(context, this.#terms());
    for (const host of healthy) service.add(host);
    world.watch(service.run(clients === "idle"));
    if (clients === "steady") world.watch(this.#writeSteadily(context, service));
    if (largeBytes > 0) world.watch(this.#writeLarge(context, service));
    const operator = new LastingOperator(world, service, this.#electionMs);
    await operator.run(operation, faulty, this.#faults.injected);
    if (operation.type !== "none") await world.sleep(2 * REQUEST_TIMEOUTS * this.#electionMs);
    while (!service.isProven && !world.failed) await world.sleep(world.plan.heartbeatMs);

    inspect(this.#faults.injected);
    this.#isOver = true;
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
    const { faults, hitsLeader, laggingMs } = this.#scenario;
    const { leader } = world;
    const { members = [], voters = [] } = world.configuration ?? {};
    const hosts = shuffled(world.up.filter(({ id }) => members.includes(id)), world.chance("lasting majority"));
    // A priority asks for elections, and may ask for a faulty leader.
    for (const host of hosts) {
      if (host.raft === null) continue;
      host.priority = 0;
      host.raft.setLeaderPriority(0);
    }
    const followers = hosts.filter((host) => host !== leader && voters.includes(host.id));
    const candidates = hitsLeader && leader !== null ? [leader, ...followers] : followers;
    const largestMinority = Math.floor((voters.length - 1) / 2);
    const faulty = candidates.slice(0, Math.min(faults.length, largestMinority));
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

  /** Writes at a fixed rate, whether or not earlier writes have been answered. */
  async #writeSteadily(context: ClientContext<C, R, Q, A>, service: ServiceCheck<C, R, Q, A>): Promise<void> {
    const world = this.#world;
    const random = world.chance("steady client");
    const bytes = this.#scenario.operation.type === "join" ? JOIN_COMMAND_BYTES : 0;
    let pending = 0;
    while (!this.#isOver && !world.failed) {
      if (pending < MAX_PENDING_WRITES) {
        pending++;
        world.watch(this.#write(context, service, { client: STEADY_CLIENT, bytes, random }).then(() => pending--));
      }
      await world.sleep(this.#electionMs / STEADY_WRITES);
    }
  }

  /** Sends one half of the large commands when the faults begin, and the other half when service is due. */
  async #writeLarge(context: ClientContext<C, R, Q, A>, service: ServiceCheck<C, R, Q, A>): Promise<void> {
    const world = this.#world;
    const bytes = this.#scenario.largeBytes;
    const random = world.chance("large client");
    const dueAt = world.clock.now() + boundMs(this.#electionMs);
    const burstBytes = Math.min(MAX_LARGE_TOTAL_BYTES / 2, MAX_LARGE_COMMANDS_PER_BURST * bytes);
    for (const startAt of [0, dueAt]) {
      await world.sleep(startAt - world.clock.now());
      for (let sent = 0; sent < burstBytes && !this.#isOver; sent += bytes) {
        if (!await this.#write(context, service, { client: LARGE_CLIENT, bytes, random })) break;
      }
    }
  }

  /** Writes one padded command on a healthy node, and returns whether that succeeded. */
  async #write(
    { requests }: ClientContext<C, R, Q, A>,
    { healthy }: ServiceCheck<C, R, Q, A>,
    { bytes, client, random }: { readonly bytes: number; readonly client: number; readonly random: Random },
  ): Promise<boolean> {
    const { id } = healthy[Math.floor(random.next() * healthy.length)];
    const { faults, raft } = this.#world.hosts[id - 1];
    if (raft === null) return false;
    faults.paddingBytes = bytes;
    const written = requests.write(client, raft, this.#world.app.command(random), this.#terms().requestMs);
    faults.paddingBytes = 0; // the node has encoded the command
    return E.isRight(await written);
  }
}

/** How long one operation on a request's path takes, if the scenario slows every node. */
function slowOperationMs({ everywhere, largeBytes }: Scenario): number {
  if (everywhere === undefined || everywhere.type === "slowSnapshots") return 0;
  return everywhere.type === "bandwidth" ? largeBytes / everywhere.bytesPerMs : everywhere.ms;
}

function shuffled<A>(items: readonly A[], random: Random): readonly A[] {
  return items.map((item) => ({ item, key: random.next() })).sort((a, b) => a.key - b.key).map(({ item }) => item);
}
