// Membership faults: members are added, removed, promoted, demoted or lose their disks.
//
// At most a minority of voters lose their disks at once, because Raft guarantees nothing beyond that.
import { type Configuration, isJoint } from "../../../../core/configuration.ts";
import type { NodeId } from "../../../../core/entry.ts";
import type { MemoryDisk } from "../../../base/disk/memory_disk.ts";
import type { FaultyWorld, SimulatedHost } from "./faulty_world.ts";
import { type MembershipJob, Operator } from "./operator.ts";
import { addition, demotion, promotion, removal, replacement } from "./membership_jobs.ts";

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
  /** Whether `exclusively` is running. */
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
    const hasAppliedLastChange = ({ node }: SimulatedHost): boolean =>
      (node?.applied ?? 0) >= Math.max(this.#operator.changedAt, 1);
    if (!up.every(hasAppliedLastChange)) return;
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
    return new Promise((done) => this.#begin({ ...addition(ids), done }));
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
    if (gone || lost || this.#losses.has(id) || configuration === null) return false;
    const isChanging = this.#isLocked || isJoint(configuration) || !this.#operator.idle;
    const largestMinority = Math.floor((configuration.voters.length - 1) / 2);
    return !isChanging && this.#losses.size < largestMinority;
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

  /**
   * Wipes the host's disk, or rolls it back to `disk`. The node tries to rejoin after `forMs`, and a new node then
   * replaces it.
   */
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
    if (change === "add") return this.#add(configuration);
    const { id } = host;
    if (!configuration.voters.includes(id)) return;
    const done = (): void => this.#cluster.retire(id);
    if (change === "swap") return this.#begin({ ...replacement(id, this.#startNewHost().id), done });
    const minVoters = Math.max(2, Math.ceil(this.#cluster.plan.nodes / 2));
    if (configuration.voters.length > minVoters) {
      this.#begin(change === "remove" ? { ...removal(id), done } : demotion(id));
    }
  }

  /** Promotes a learner, or else adds a new node if the cluster has shrunk. */
  #add({ learners, voters }: Configuration): void {
    if (learners.length > 0) this.#begin(promotion(learners[0]));
    else if (voters.length < this.#cluster.plan.nodes) void this.addVoters(1);
  }

  async #replace(id: NodeId, forMs: number, disk?: MemoryDisk): Promise<void> {
    const { electionMs } = this.#cluster.plan;
    this.#withoutData.add(id);
    await this.#cluster.lose(id, forMs, 4 * electionMs, disk);
    this.#withoutData.delete(id);
    while (this.#withoutData.size > 0 && !this.#cluster.failed) await this.#cluster.sleep(electionMs / 4);
    this.#operator.enqueue({ ...replacement(id, this.#startNewHost().id), done: () => void this.#losses.delete(id) });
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
