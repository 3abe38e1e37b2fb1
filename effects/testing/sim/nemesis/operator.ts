// A simulated operator for the membership faults. It makes one change at a time, and retries it until it succeeds.
import { type Configuration, isJoint } from "../../../../core/configuration.ts";
import type { MemberChanges } from "../../../runtime/node/contract/raft_node.ts";
import type { Random } from "../../../base/random/random.ts";
import type { FaultyWorld } from "./faulty_world.ts";

/** The probability that a request goes to any node instead of the leader, which exercises forwarding. */
const FORWARDING_PROBABILITY = 0.3;
/** A requested membership change. */
export interface MembershipJob {
  /** A description for the trace. */
  readonly name: string;
  /** The changes still needed in this configuration, or null if the job is done. */
  readonly changes: (configuration: Configuration) => MemberChanges | null;
  readonly done?: () => void;
}

export class Operator {
  readonly #cluster: FaultyWorld;
  readonly #random: Random;
  readonly #electionMs: number;
  readonly #jobs: MembershipJob[] = [];
  #isWorking = false;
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

  enqueue(job: MembershipJob): void {
    this.#jobs.push(job);
    if (!this.#isWorking) this.#cluster.watch(this.#work());
  }

  async #work(): Promise<void> {
    this.#isWorking = true;
    while (this.#jobs.length > 0) {
      await this.#complete(this.#jobs[0]);
      this.#jobs.shift();
      if (this.#cluster.failed) return;
    }
    this.#isWorking = false;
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
        await this.#request(changes);
      }
      await this.#cluster.sleep(this.#electionMs / 4);
    }
  }

  async #request(changes: MemberChanges): Promise<void> {
    const { leader, up } = this.#cluster;
    const anyHost = up[Math.floor(this.#random.next() * up.length)];
    const target = this.#random.next() < FORWARDING_PROBABILITY ? anyHost : leader;
    const timeoutMs = 4 * this.#electionMs;
    const answer = target && this.#cluster.changeMembers(target, changes, timeoutMs);
    await Promise.race([answer, this.#cluster.sleep(2 * timeoutMs)]); // a crashed node never answers
  }
}
