// Producers and impatient workers of one job queue. Workers block, and often disconnect before their reply.
//
// Every acknowledged job must be delivered exactly once or still be queued. Only the failure of a worker's own node
// excuses a loss.
import type { Random } from "../../../runtime/random/random.ts";
import { ReplyError, type RespClient } from "../../processes/resp_client.ts";

const KEY = "jobs";
const POPS = [["BLPOP", KEY, "0"], ["BRPOP", KEY, "0.3"], ["BLMPOP", "1", "1", KEY, "LEFT"]];
const MAX_PATIENCE_MS = 2_000;

export class Jobs<Node> {
  readonly #acknowledged: string[] = [];
  readonly #delivered: string[] = [];
  /** The node of each pop that got no result. */
  readonly #unanswered: Node[] = [];
  #count = 0;

  async push(connection: RespClient, random: Random, timeoutMs: number): Promise<void> {
    const jobs = Array.from({ length: 1 + Math.floor(3 * random.next()) }, () => `task-${++this.#count}`);
    const outcome = await connection.ask(["RPUSH", KEY, ...jobs], timeoutMs);
    if (outcome.type === "Reply" && typeof outcome.reply === "number") this.#acknowledged.push(...jobs);
  }

  async work(connection: RespClient, node: Node, random: Random): Promise<void> {
    const pop = POPS[Math.floor(POPS.length * random.next())];
    const outcome = await connection.ask(pop, 1 + random.next() ** 3 * MAX_PATIENCE_MS);
    if (outcome.type !== "Reply" || outcome.reply instanceof ReplyError) this.#unanswered.push(node);
  }

  /** Call with what a server writes to a worker. No server can know whether a worker still reads it. */
  sent(text: string): void {
    this.#delivered.push(...text.match(/task-\d+/g) ?? []);
  }

  /** Describes a lost or repeated job, or returns null. */
  async failure(connection: RespClient, hasFailed: (node: Node) => boolean, timeoutMs: number): Promise<string | null> {
    const outcome = await connection.ask(["LRANGE", KEY, "0", "-1"], timeoutMs);
    if (outcome.type !== "Reply" || !Array.isArray(outcome.reply)) return "the job queue cannot be read";
    const found = [...this.#delivered, ...outcome.reply];
    const repeated = found.find((job, i) => found.indexOf(job) !== i);
    if (repeated !== undefined) return `${repeated} was delivered twice, or delivered and kept`;
    const lost = this.#acknowledged.filter((job) => !found.includes(job));
    const excused = this.#unanswered.filter(hasFailed).length;
    return lost.length <= excused ? null : `${lost.join(", ")} neither reached a worker nor stayed in the queue`;
  }
}
