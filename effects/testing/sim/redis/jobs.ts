// Producers and workers of one job queue, a Redis list. Workers block on a pop, and often disconnect before its reply.
//
// Every acknowledged job must be delivered exactly once or still be queued. Only the failure of a worker's own node
// excuses a loss. In raftfold's own ("strict") runs, that node must also have held the job when it stopped.
import type { Random } from "../../../base/random/random.ts";
import type { RespClient } from "../../processes/resp_client.ts";
import { ReplyError } from "../../processes/resp_reply.ts";
import { HeldJobs, JOBS_KEY, type KvNode, unexcusedLosses } from "./held_jobs.ts";

const POPS = [["BLPOP", JOBS_KEY, "0"], ["BRPOP", JOBS_KEY, "0.3"], ["BLMPOP", "1", "1", JOBS_KEY, "LEFT"]];
const MAX_WORKER_WAIT_MS = 2_000;

const MAX_JOBS_PER_PUSH = 3;
export class Jobs {
  counted: { readonly acknowledged: number; readonly lost: number } = { acknowledged: 0, lost: 0 };
  readonly #acknowledged: string[] = [];
  readonly #delivered: string[] = [];
  /** The node of each pop that got no result. */
  readonly #unanswered: KvNode[] = [];
  readonly #held = new Map<KvNode, HeldJobs>();
  readonly #isStrict: boolean;
  #lastJobNumber = 0;

  constructor(isStrict: boolean) {
    this.#isStrict = isStrict;
  }

  /** Returns the node for a process's server. */
  observe(node: KvNode): KvNode {
    if (!this.#isStrict) return node;
    const held = new HeldJobs();
    this.#held.set(node, held);
    return held.observe(node);
  }

  async push(connection: RespClient, random: Random, timeoutMs: number): Promise<void> {
    const jobs = Array.from(
      { length: 1 + Math.floor(MAX_JOBS_PER_PUSH * random.next()) },
      () => `task-${++this.#lastJobNumber}`,
    );
    const outcome = await connection.ask(["RPUSH", JOBS_KEY, ...jobs], timeoutMs);
    if (outcome.type === "Reply" && typeof outcome.reply === "number") this.#acknowledged.push(...jobs);
  }

  /** Pops once. Cubing makes most timeouts short, so that the worker often leaves just as a job arrives. */
  async work(connection: RespClient, node: KvNode, random: Random): Promise<void> {
    const pop = POPS[Math.floor(POPS.length * random.next())];
    const outcome = await connection.ask(pop, 1 + random.next() ** 3 * MAX_WORKER_WAIT_MS);
    if (outcome.type !== "Reply" || outcome.reply instanceof ReplyError) this.#unanswered.push(node);
  }

  /** Call with what a server writes to a worker. No server can know whether a worker still reads it. */
  sent(text: string): void {
    this.#delivered.push(...text.match(/task-\d+/g) ?? []);
  }

  /** Describes a lost or repeated job, or returns null. */
  async failure(
    connection: RespClient,
    hasFailed: (node: KvNode) => boolean,
    timeoutMs: number,
  ): Promise<string | null> {
    const outcome = await connection.ask(["LRANGE", JOBS_KEY, "0", "-1"], timeoutMs);
    if (outcome.type !== "Reply" || !Array.isArray(outcome.reply)) return "the job queue cannot be read";
    const found = [...this.#delivered, ...outcome.reply];
    const repeated = found.find((job, i) => found.indexOf(job) !== i);
    if (repeated !== undefined) return `${repeated} was delivered twice, or delivered and kept`;
    const lost = this.#acknowledged.filter((job) => !found.includes(job));
    this.counted = { acknowledged: this.#acknowledged.length, lost: lost.length };
    const unexcused = this.#unexcused(lost, hasFailed);
    return unexcused.length === 0 ? null : `${unexcused.join(", ")} neither reached a worker nor stayed in the queue`;
  }

  #unexcused(lost: readonly string[], hasFailed: (node: KvNode) => boolean): readonly string[] {
    if (lost.length > this.#unanswered.filter(hasFailed).length) return lost;
    const stopped = [...this.#held].flatMap(([node, held]) => hasFailed(node) ? [held] : []);
    return this.#isStrict ? unexcusedLosses(lost, [...this.#held.values()], stopped) : [];
  }
}
