/**
 * A simulated operator that makes one membership change at a time and retries until it succeeds.
 *
 * @module
 */
import { type Configuration, isJoint } from "../../../../core/configuration.ts";
import type { MemberChanges } from "../../../runtime/node/raft_node.ts";
import type { Random } from "../../../runtime/random/random.ts";
import type { FaultyWorld } from "./faulty_world.ts";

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
    const answer = asked?.raft?.changeMembers(changes, { timeoutMs });
    await Promise.race([answer, this.#cluster.sleep(2 * timeoutMs)]); // a crashed node never answers
  }
}
