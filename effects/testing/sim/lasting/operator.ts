// The simulated operator of the lasting phase (`phase.ts`). While some nodes keep their faults, it adds and removes members
// through a healthy node, and fails the run if a change does not complete in time.
import * as E from "fp-ts/lib/Either.js";
import type { Configuration } from "../../../../core/configuration.ts";
import type { MemberChanges } from "../../../runtime/node/contract/raft_node.ts";
import { addressOf } from "../simulated_host/environment.ts";
import type { AppHost } from "../simulated_host/host.ts";
import type { World } from "../world.ts";
import type { InjectedFault } from "./faults.ts";
import type { Operation } from "./scenario.ts";
import { boundMs, type ServiceCheck } from "./service.ts";

export const CHANGES_COMPLETE = "Members can be changed";

/** The assumed size of a snapshot. It only has to make the transfer take about the intended time. */
const SNAPSHOT_BYTES = 20_000;

export class LastingOperator<C, R, Q, A> {
  readonly #world: World<C, R, Q, A>;
  readonly #service: ServiceCheck<C, R, Q, A>;
  readonly #electionMs: number;
  /** The removed nodes keep running until the phase ends, as forgotten machines do. */
  readonly removed: AppHost<C, R, Q, A>[] = [];

  constructor(world: World<C, R, Q, A>, service: ServiceCheck<C, R, Q, A>, electionMs: number) {
    this.#world = world;
    this.#service = service;
    this.#electionMs = electionMs;
  }

  async run(
    operation: Operation,
    faulty: readonly AppHost<C, R, Q, A>[],
    faults: readonly InjectedFault[],
  ): Promise<void> {
    const world = this.#world;
    if (operation.type === "none") return;
    const random = world.chance("lasting operator");
    await world.sleep(random.next() * boundMs(this.#electionMs));
    // A leader learns that its snapshots are too slow only by making one, and another may be in progress before that.
    const leaderFault = faults.find(({ node }) => node === world.leader?.id)?.fault;
    const makingMs = leaderFault?.type === "slowSnapshots" ? 2 * leaderFault.ms : 0;
    if (operation.type === "join") return await this.#join(operation, makingMs);
    for (const host of faulty) {
      if (operation.type === "replaceFaulty") await this.#add(world.newHost(), makingMs);
      await this.#remove(host);
    }
    while (operation.type === "shrinkToOne" && this.#service.healthy.length > 1 && !world.failed) {
      const voters = world.configuration?.voters ?? [];
      const removable = this.#service.healthy.filter(({ id }) => voters.length > 1 || !voters.includes(id));
      const { id } = removable[Math.floor(random.next() * removable.length)];
      await this.#remove(world.hosts[id - 1]);
    }
  }

  /** Adds a node that needs a snapshot. A large state is slow to save on every node, not only on the leader. */
  async #join({ ms, stage }: Operation & { readonly type: "join" }, makingMs: number): Promise<void> {
    const { clock, network, up } = this.#world;
    await Promise.all(this.#service.healthy.map(({ raft }) => raft?.compact()));
    const host = this.#world.newHost();
    switch (stage) {
      case "making":
        for (const { faults } of up) faults.making.slow(ms, clock);
        break;
      case "sending":
        network.set({ snapshotBytesPerMs: SNAPSHOT_BYTES / ms }, { to: host.id });
        break;
      case "loading":
        host.faults.loading.slow(ms, clock);
        break;
    }
    // A snapshot that is in progress does not list the new member, and a new leader has to start again.
    await this.#add(host, 3 * ms + makingMs);
  }

  /** Makes `host` a voter. The change may take `snapshotMs` longer than others. */
  async #add(host: AppHost<C, R, Q, A>, snapshotMs: number): Promise<void> {
    const { id } = host;
    await host.start();
    const isVoter = ({ voters }: Configuration): boolean =>
      voters.includes(id) && host.node !== null && host.node.configuration.voters.includes(id);
    await this.#change(`add node ${id}`, { add: new Map([[id, addressOf(id)]]) }, isVoter, snapshotMs);
    // The node has applied its promotion, but may still lack the entries that were written while it loaded its snapshot.
    const timeoutMs = boundMs(this.#electionMs);
    const ready = await host.raft?.barrier({ timeoutMs });
    if (ready === undefined || E.isLeft(ready)) {
      this.#world.fail(CHANGES_COMPLETE, `node ${id} has not caught up ${timeoutMs} ms after it became a voter`);
    }
    this.#service.add(host);
  }

  async #remove(host: AppHost<C, R, Q, A>): Promise<void> {
    const { id } = host;
    this.#service.remove(host);
    this.removed.push(host);
    const removal = this.#change(`remove node ${id}`, { remove: [id] }, ({ members }) => !members.includes(id));
    await Promise.all([removal, this.#readDuring(removal)]);
  }

  /** Keeps a read pending on the leader, so that one is in flight at the moment when the quorum changes. */
  async #readDuring(change: Promise<void>): Promise<void> {
    const world = this.#world;
    let isOver = false;
    world.watch(change.then(() => isOver = true));
    while (!isOver) {
      const { leader } = world;
      const isHealthy = leader !== null && this.#service.healthy.includes(leader);
      if (isHealthy) await leader.raft?.barrier({ timeoutMs: this.#electionMs });
      await world.sleep(isHealthy ? 1 : world.plan.heartbeatMs);
    }
  }

  /** Repeats a request until every healthy node has applied the change. */
  async #change(
    name: string,
    changes: MemberChanges,
    isDone: (configuration: Configuration) => boolean,
    extraMs = 0,
  ): Promise<void> {
    const world = this.#world;
    const timeoutMs = 2 * this.#electionMs;
    // The request may come just as the faults begin, so the first bound can pass without a leader.
    const allowedMs = 2 * boundMs(this.#electionMs) + extraMs;
    const deadline = world.clock.now() + allowedMs;
    world.fault("memberChanges", `Operator: ${name}.`);
    const isDoneEverywhere = (): boolean =>
      this.#service.healthy.every(({ node }) => node !== null && isDone(node.configuration));
    while (!world.failed && !isDoneEverywhere()) {
      if (world.clock.now() > deadline) return world.fail(CHANGES_COMPLETE, `could not ${name} in ${allowedMs} ms`);
      await world.changeMembers(world.hosts[this.#service.healthy[0].id - 1], changes, timeoutMs);
      await world.sleep(world.plan.heartbeatMs);
    }
    world.tell(`Done: ${name}.`);
  }
}
