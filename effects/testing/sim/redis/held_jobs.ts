// Decides whether the loss of a queued job is excused. A job is an element of a Redis list, and a server that has popped one
// for a client may take it with it when it stops, as docs/reference/redis.md allows.
//
// A server proposes its pops through one session, an entry at a time, and what it puts back goes first. So a job is
// delivered or back in the queue by the second entry after its pop. A later stop does not excuse its loss.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import type { RespReply } from "../../../kv/engine/reply.ts";
import { asLatin1 } from "../../../kv/engine/words.ts";
import type { KvAnswer, KvCommand, KvQuery, KvReply } from "../../../kv/mod.ts";
import type { ProposeError, RaftNode } from "../../../runtime/node/contract/raft_node.ts";

export type KvNode = RaftNode<KvCommand, KvReply, KvQuery, KvAnswer>;

export const JOBS_KEY = "jobs";

const ENTRIES_UNTIL_PUT_BACK = 2;

/** Follows the pops of one server process. */
export class HeldJobs {
  /** The number of pops since the last completed entry whose result this process has not learned. */
  unknownPops = 0;
  /** For each job that this process has popped and not put back, the number of its entry. */
  readonly #popped = new Map<string, number>();
  #completedEntries = 0;

  hasPopped(job: string): boolean {
    return this.#popped.has(job);
  }

  /** Whether the process has had no chance yet to put the job back. */
  holds(job: string): boolean {
    const poppedAt = this.#popped.get(job);
    return poppedAt !== undefined && this.#completedEntries - poppedAt < ENTRIES_UNTIL_PUT_BACK;
  }

  /** Returns the node for the server. It returns the original promises, so observing it does not change the run. */
  observe(node: KvNode): KvNode {
    const openSession: KvNode["openSession"] = (options) => {
      const opened = node.openSession(options);
      void opened.then(E.map((session) => {
        const propose = session.propose.bind(session);
        session.propose = (command, options) => {
          const result = propose(command, options);
          void this.#follow(command, result);
          return result;
        };
      }));
      return opened;
    };
    return { ...node, openSession };
  }

  async #follow(command: KvCommand, proposed: Promise<Either<ProposeError, KvReply>>): Promise<void> {
    const requests = command.type === "Run"
      ? command.calls.map(({ requests: [words] }) => words.map((word) => asLatin1(word)))
      : [];
    const pops = requests.filter((words) => /pop$/i.test(words[0]) && words.includes(JOBS_KEY)).length;
    this.unknownPops += pops;
    const result = await proposed;
    if (E.isLeft(result) && result.left.type === "Rejected") this.unknownPops -= pops;
    if (E.isLeft(result) || result.right.type !== "Ran") return;
    this.unknownPops = 0;
    this.#completedEntries++;
    result.right.replies.forEach((reply, i) => {
      if (reply.type === "Error") return;
      for (const word of requests[i]) this.#popped.delete(word);
      for (const word of wordsIn(reply)) this.#popped.set(word, this.#completedEntries);
    });
  }
}

/** The `lost` jobs that the `stopped` processes, which are among `all`, cannot have taken with them. */
export function unexcusedLosses(
  lost: readonly string[],
  all: readonly HeldJobs[],
  stopped: readonly HeldJobs[],
): readonly string[] {
  const notHeld = lost.filter((job) => !stopped.some((process) => process.holds(job)));
  const knownPopped = notHeld.filter((job) => all.some((process) => process.hasPopped(job)));
  // Each pop whose result a stopped process never learned may have taken one of the other jobs.
  const unknownPops = stopped.reduce((sum, process) => sum + process.unknownPops, 0);
  return notHeld.length - knownPopped.length <= unknownPops ? knownPopped : notHeld;
}

function wordsIn(reply: RespReply): readonly string[] {
  if ("items" in reply) return reply.items.flatMap(wordsIn);
  return "bytes" in reply ? [asLatin1(reply.bytes)] : [];
}
