// Membership faults: members are added, removed, promoted, demoted or lose their disks.
//
// At most a minority of voters lose their disks at once, because Raft guarantees nothing beyond that.
import { type Configuration, isJoint } from "../../../../core/configuration.ts";
import type { NodeId } from "../../../../core/entry.ts";
import type { MemoryDisk } from "../../../base/disk/memory_disk.ts";
import type { MemberChanges } from "../../../runtime/node/contract/raft_node.ts";
import type { Random } from "../../../base/random/random.ts";
import { addressOf } from "../simulated_host/environment.ts";
import type { FaultyWorld, SimulatedHost } from "./faulty_world.ts";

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
    await new Promise<void>((done) => this.#begin(`nodes ${remove.join(", ")} are removed`, changes, done));
    return this.#operator.changedAt;
  }

  /** Starts new nodes and adds them as voters in one change. */
  addVoters(count: number): Promise<void> {
    const ids = Array.from({ length: count }, () => this.#newcomer().id);
    const changes = ({ voters }: Configuration) => {
      const add = new Map(ids.filter((id) => !voters.includes(id)).map((id) => [id, addressOf(id)]));
      return add.size === 0 ? null : { add };
    };
    return new Promise((done) => this.#begin(`node ${ids.join(", ")} is added`, changes, done));
  }

  /** Whether the cluster can survive losing this host's disk, and would refuse the node if it returned empty. */
  async canLose(host: SimulatedHost): Promise<boolean> {
    return this.#canSpare(host) && await this.isDurable(host) &&
      this.#canSpare(host);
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
    const enough = configuration.voters.length > Math.max(2, Math.ceil(this.#cluster.plan.nodes / 2));
    const isVoter = configuration.voters.includes(host.id);
    switch (change) {
      case "remove":
        if (enough && isVoter) this.#remove(host.id);
        return;
      case "demote":
        if (enough && isVoter) this.#demote(host.id);
        return;
      case "swap":
        if (isVoter) this.#swap(host.id);
        return;
      case "add":
        return this.#add(configuration);
    }
  }

  #remove(id: NodeId): void {
    this.#begin(`node ${id} is removed`, ({ members }) => members.includes(id) ? { remove: [id] } : null, () => {
      this.#cluster.retire(id);
    });
  }

  #demote(id: NodeId): void {
    this.#begin(`node ${id} becomes a learner`, ({ voters }) => {
      return voters.includes(id) ? { learners: new Map([[id, addressOf(id)]]) } : null;
    });
  }

  #add({ learners, voters }: Configuration): void {
    const [learner] = learners;
    if (learner !== undefined) {
      const changes = (now: Configuration) => now.voters.includes(learner) ? null : { promote: [learner] };
      return this.#begin(`node ${learner} becomes a voter`, changes);
    }
    if (voters.length < this.#cluster.plan.nodes) void this.addVoters(1);
  }

  #swap(id: NodeId): void {
    this.#begin(...this.#exchange(id), () => this.#cluster.retire(id));
  }

  async #replace(id: NodeId, forMs: number, disk?: MemoryDisk): Promise<void> {
    const { electionMs } = this.#cluster.plan;
    this.#withoutData.add(id);
    await this.#cluster.lose(id, forMs, 4 * electionMs, disk);
    this.#withoutData.delete(id);
    while (this.#withoutData.size > 0 && !this.#cluster.failed) await this.#cluster.sleep(electionMs / 4);
    const [name, changes] = this.#exchange(id);
    this.#operator.take({ name, changes, done: () => void this.#losses.delete(id) });
  }

  /** Starts a new node and returns the change that swaps it for node `id`. */
  #exchange(id: NodeId): [string, (now: Configuration) => { add?: Map<NodeId, string>; remove?: NodeId[] } | null] {
    const newcomer = this.#newcomer().id;
    return [`node ${newcomer} takes the place of node ${id}`, ({ members, voters }) => {
      if (members.includes(id)) return { add: new Map([[newcomer, addressOf(newcomer)]]), remove: [id] };
      return voters.includes(newcomer) ? null : { add: new Map([[newcomer, addressOf(newcomer)]]) };
    }];
  }

  #newcomer(): SimulatedHost {
    const host = this.#cluster.newHost();
    this.#cluster.watch(host.start());
    return host;
  }

  #begin(
    name: string,
    changes: (now: Configuration) => Parameters<NonNullable<SimulatedHost["raft"]>["changeMembers"]>[0] | null,
    done?: () => void,
  ): void {
    this.#cluster.fault("memberChanges", `Operator: ${name}.`);
    this.#operator.take({ name, changes, done });
  }
}

// ---- Operator ----
// A simulated operator that makes one membership change at a time and retries until it succeeds.

/** A requested membership change. */
interface MembershipJob {
  /** A description for the trace. */
  readonly name: string;
  /** The changes still needed in this configuration, or null if the job is done. */
  readonly changes: (configuration: Configuration) => MemberChanges | null;
  readonly done?: () => void;
}

class Operator {
  readonly #cluster: FaultyWorld;
  readonly #random: Random;
  readonly #electionMs: number;
  readonly #jobs: MembershipJob[] = [];
  #working = false;
  /**
   * The leader's applied index when the last change finished. A node whose durable commit index is lower would restart
   * with the previous configuration.
   */
  changedAt = 0;

  constructor(cluster: FaultyWorld, random: Random, electionMs: number) {
    this.#cluster = cluster;
    this.#random = random;
    this.#electionMs = electionMs;
  }

  get idle(): boolean {
    return this.#jobs.length === 0;
  }

  /** Enqueues a job. */
  take(job: MembershipJob): void {
    this.#jobs.push(job);
    if (!this.#working) this.#cluster.watch(this.#work());
  }

  async #work(): Promise<void> {
    this.#working = true;
    for (let job = this.#jobs[0]; job !== undefined; job = this.#jobs[0]) {
      await this.#complete(job);
      this.#jobs.shift();
      if (this.#cluster.failed) return;
    }
    this.#working = false;
  }

  async #complete(job: MembershipJob): Promise<void> {
    while (!this.#cluster.failed) {
      const { leader } = this.#cluster;
      const configuration = leader?.node?.configuration;
      if (configuration !== undefined && !isJoint(configuration)) {
        const changes = job.changes(configuration);
        if (changes === null) {
          this.#cluster.tell(`Done: ${job.name}; the voters are ${configuration.voters.join(", ")}.`);
          this.changedAt = leader?.node?.applied ?? this.changedAt;
          return job.done?.();
        }
        await this.#ask(changes);
      }
      await this.#cluster.sleep(this.#electionMs / 4);
    }
  }

  // Usually asks the leader, and sometimes another node to exercise forwarding.
  async #ask(changes: MemberChanges): Promise<void> {
    const { leader, up } = this.#cluster;
    const any = up[Math.floor(this.#random.next() * up.length)];
    const asked = this.#random.next() < 0.3 ? any : leader;
    const timeoutMs = 4 * this.#electionMs;
    const answer = asked && this.#cluster.changeMembers(asked, changes, timeoutMs);
    await Promise.race([answer, this.#cluster.sleep(2 * timeoutMs)]); // a crashed node never answers
  }
}
