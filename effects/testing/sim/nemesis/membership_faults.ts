// Membership faults: members are added, removed, promoted, demoted or lose their disks.
//
// At most a minority of voters lose their disks at once, because Raft guarantees nothing beyond that.
import { type Configuration, isJoint } from "../../../../core/configuration.ts";
import type { NodeId } from "../../../../core/entry.ts";
import type { MemoryDisk } from "../../../base/disk/memory_disk.ts";
import { addressOf } from "../simulated_host/environment.ts";
import type { FaultyWorld, SimulatedHost } from "./faulty_world.ts";
import { type MembershipJob, Operator } from "./operator.ts";

export class MembershipFaults {
  readonly #cluster: FaultyWorld;
  readonly #operator: Operator;
  /** Hosts that have or may have lost data and are not replaced yet. */
  readonly #losses = new Set<NodeId>();
  readonly #replaced = new Set<NodeId>();
  /**
   * Hosts that may restart with an empty disk. No node joins meanwhile, because a new member might not know their
   * previous data directory IDs.
   */
  readonly #withoutData = new Set<NodeId>();
  #isLocked = false;

  constructor(cluster: FaultyWorld) {
    this.#cluster = cluster;
    this.#operator = new Operator(cluster, cluster.chance("operator"), cluster.plan.electionMs);
  }

  /** Whether all membership changes and replacements have finished. */
  get idle(): boolean {
    return this.#losses.size === 0 && this.#operator.idle && !this.#isLocked;
  }

  /** Runs `work` with all other membership faults suspended. Skips it if one is active or there are fewer than three voters. */
  async exclusively(work: () => Promise<void>): Promise<void> {
    const { configuration, up } = this.#cluster;
    if (!this.idle || configuration === null || configuration.voters.length < 3) return;
    if (up.some(({ node }) => (node?.applied ?? 0) < Math.max(this.#operator.changedAt, 1))) return;
    this.#isLocked = true;
    await work();
    this.#isLocked = false;
  }

  /** Removes members in one change and resolves with an index at which the change is applied. */
  async removeAll(remove: readonly NodeId[]): Promise<number> {
    const changes = ({ members }: Configuration) => members.includes(remove[0]) ? { remove } : null;
    await new Promise<void>((done) => this.#begin({ name: `nodes ${remove.join(", ")} are removed`, changes, done }));
    return this.#operator.changedAt;
  }

  /** Starts new nodes and adds them as voters in one change. */
  addVoters(count: number): Promise<void> {
    const ids = Array.from({ length: count }, () => this.#startNewHost().id);
    const changes = ({ voters }: Configuration) => {
      const add = new Map(ids.filter((id) => !voters.includes(id)).map((id) => [id, addressOf(id)]));
      return add.size === 0 ? null : { add };
    };
    return new Promise((done) => this.#begin({ name: `node ${ids.join(", ")} is added`, changes, done }));
  }

  /** Whether the cluster can survive losing this host's disk, and would refuse the node if it returned empty. */
  async canLose(host: SimulatedHost): Promise<boolean> {
    if (!this.#canSpare(host) || !await this.isDurable(host)) return false;
    return this.#canSpare(host); // another fault may have begun while the disks were read
  }

  /** Whether all other members have stored this host's identity and the last membership change. */
  isDurable({ id }: SimulatedHost): Promise<boolean> {
    return this.#cluster.canDetectWipe(id, this.#operator.changedAt);
  }

  #canSpare({ gone, id, lost }: SimulatedHost): boolean {
    const { configuration } = this.#cluster;
    if (gone || lost || this.#isLocked || configuration === null || isJoint(configuration) || !this.#operator.idle) {
      return false;
    }
    return !this.#losses.has(id) && this.#losses.size + 1 <= Math.floor((configuration.voters.length - 1) / 2);
  }

  /** Counts the host as lost until `keep` is called or the host is replaced. */
  risk({ id }: SimulatedHost): void {
    this.#losses.add(id);
    this.#withoutData.add(id);
  }

  keep({ id }: SimulatedHost): void {
    this.#losses.delete(id);
    this.#withoutData.delete(id);
  }

  /** Wipes the host's disk, or rolls it back to `disk`. The node tries to rejoin after `forMs`, and a new node then replaces it. */
  replace(host: SimulatedHost, forMs: number, disk?: MemoryDisk): void {
    const { id } = host;
    if (this.#replaced.has(id)) return;
    this.#replaced.add(id);
    this.#losses.add(id);
    this.#cluster.watch(this.#replace(id, forMs, disk));
  }

  /** Starts a membership change, unless one is in progress or too few voters would remain. */
  change(host: SimulatedHost, change: "remove" | "demote" | "add" | "swap"): void {
    const { configuration } = this.#cluster;
    if (configuration === null || isJoint(configuration) || !this.idle) return;
    const hasVoterToSpare = configuration.voters.length > Math.max(2, Math.ceil(this.#cluster.plan.nodes / 2));
    const isVoter = configuration.voters.includes(host.id);
    switch (change) {
      case "remove":
        if (hasVoterToSpare && isVoter) this.#remove(host.id);
        return;
      case "demote":
        if (hasVoterToSpare && isVoter) this.#demote(host.id);
        return;
      case "swap":
        if (isVoter) this.#swap(host.id);
        return;
      case "add":
        return this.#add(configuration);
    }
  }

  #remove(id: NodeId): void {
    this.#begin({
      name: `node ${id} is removed`,
      changes: ({ members }) => members.includes(id) ? { remove: [id] } : null,
      done: () => this.#cluster.retire(id),
    });
  }

  #demote(id: NodeId): void {
    this.#begin({
      name: `node ${id} becomes a learner`,
      changes: ({ voters }) => voters.includes(id) ? { learners: new Map([[id, addressOf(id)]]) } : null,
    });
  }

  #add({ learners, voters }: Configuration): void {
    const [learner] = learners;
    if (learner !== undefined) {
      const changes = (now: Configuration) => now.voters.includes(learner) ? null : { promote: [learner] };
      return this.#begin({ name: `node ${learner} becomes a voter`, changes });
    }
    if (voters.length < this.#cluster.plan.nodes) void this.addVoters(1);
  }

  #swap(id: NodeId): void {
    this.#begin({ ...this.#replacementJob(id), done: () => this.#cluster.retire(id) });
  }

  async #replace(id: NodeId, forMs: number, disk?: MemoryDisk): Promise<void> {
    const { electionMs } = this.#cluster.plan;
    this.#withoutData.add(id);
    await this.#cluster.lose(id, forMs, 4 * electionMs, disk);
    this.#withoutData.delete(id);
    while (this.#withoutData.size > 0 && !this.#cluster.failed) await this.#cluster.sleep(electionMs / 4);
    this.#operator.enqueue({ ...this.#replacementJob(id), done: () => void this.#losses.delete(id) });
  }

  /** Starts a new node and returns the job that swaps it for node `id`. */
  #replacementJob(id: NodeId): MembershipJob {
    const newcomer = this.#startNewHost().id;
    return {
      name: `node ${newcomer} takes the place of node ${id}`,
      changes: ({ members, voters }) => {
        const add = new Map([[newcomer, addressOf(newcomer)]]);
        if (members.includes(id)) return { add, remove: [id] };
        return voters.includes(newcomer) ? null : { add };
      },
    };
  }

  #startNewHost(): SimulatedHost {
    const host = this.#cluster.newHost();
    this.#cluster.watch(host.start());
    return host;
  }

  #begin(
    job: MembershipJob,
  ): void {
    this.#cluster.fault("memberChanges", `Operator: ${job.name}.`);
    this.#operator.enqueue(job);
  }
}
