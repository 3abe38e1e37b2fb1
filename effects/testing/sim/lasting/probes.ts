// The requests and the leader work with which `service.ts` tests whether the healthy nodes serve.
import * as E from "fp-ts/lib/Either.js";
import type { RaftNode } from "../../../runtime/node/contract/raft_node.ts";
import type { ClientContext } from "../clients/simulated_nodes.ts";
import type { Random } from "../../../base/random/random.ts";

/** The kinds of request that a node must serve, by their names in a report. Each resolves with whether it has succeeded. */
export function probesOf<C, R, Q, A>(
  { requests, world }: ClientContext<C, R, Q, A>,
  node: RaftNode<C, R, Q, A>,
  { client, random, timeoutMs }: { readonly client: number; readonly random: Random; readonly timeoutMs: number },
): readonly (readonly [what: string, send: () => Promise<boolean>])[] {
  const read = async (): Promise<boolean> => {
    if (world.app.query === undefined) return true;
    const query = world.app.query(random);
    return requests.isReadPending(node, query) || E.isRight(await requests.read(client, node, query, timeoutMs));
  };
  const write = async (): Promise<boolean> => {
    const command = world.app.command(random);
    return E.isRight(await requests.write(client, node, command, timeoutMs));
  };
  const ready = async (): Promise<boolean> => E.isRight(await node.barrier({ timeoutMs }));
  return [["a read", read], ["a readiness check", ready], ["a write", write]];
}

/** Requests work with `whileLeader` on every node, and notices when any node runs it. */
export class LeaderWork<C, R, Q, A> {
  readonly #world: ClientContext<C, R, Q, A>["world"];
  readonly #signal: AbortSignal;
  readonly #enrolled = new WeakSet<RaftNode<C, R, Q, A>>();
  readonly #working = new Set<RaftNode<C, R, Q, A>>();
  /** When leader work was last seen running, or 0 before the first node is enrolled. */
  #lastWorkAt = 0;

  /** `signal` ends the work on all nodes. */
  constructor(world: ClientContext<C, R, Q, A>["world"], signal: AbortSignal) {
    this.#world = world;
    this.#signal = signal;
  }

  /** Enrolls the nodes that have started since the last call. Returns when work was last seen running. */
  poll(): number {
    const { clock, hosts, watch } = this.#world;
    for (const { raft } of hosts) {
      if (raft === null || this.#enrolled.has(raft)) continue;
      this.#enrolled.add(raft);
      watch(this.#run(raft));
      this.#lastWorkAt ||= clock.now();
    }
    const isRunning = hosts.some(({ frozen, raft }) => raft !== null && !frozen && this.#working.has(raft));
    if (isRunning) this.#lastWorkAt = clock.now();
    return this.#lastWorkAt;
  }

  async #run(node: RaftNode<C, R, Q, A>): Promise<void> {
    const work = async (signal: AbortSignal): Promise<void> => {
      this.#working.add(node);
      if (!signal.aborted) await new Promise((resolve) => signal.addEventListener("abort", resolve));
      this.#working.delete(node);
    };
    while (E.isRight(await node.whileLeader(work, { signal: this.#signal }))) await this.#world.sleep(1);
  }
}
