// A cluster of separate processes that a test steps by hand, each with a `recordLog` of its own.
import { bootstrap, DEFAULT_OPTIONS, type Message, type Node, type NodeId, proposal } from "../../core/mod.ts";
import { forEachSent, isFromPeer } from "../../core/message_origin.ts";
import { recordLog } from "../../effects/logs/public.ts";
import { right } from "../support/either.ts";
import type { Files } from "./recorded_runs.ts";

/** Three nodes with instant disks. Each process appends to the file that it is started with. */
export class Processes {
  readonly files = new Map<string, string>();
  readonly #nodes = new Map<NodeId, { state: Node; readonly step: ReturnType<typeof recordLog>["step"] }>();
  #network: Message[] = [];
  #now = 0;

  constructor(prefix = "") {
    for (const id of [1, 2, 3]) this.start(id, `${prefix}n${id}`, emptyNode(id));
  }

  /** The clock of each node is an hour behind that of the previous one. */
  start(id: NodeId, file: string, state: Node): void {
    const write = (line: string): void => void this.files.set(file, `${this.files.get(file) ?? ""}${line}\n`);
    const now = (): number => Date.UTC(2026, 0, 1) - id * 3_600_000 + this.#now++;
    this.#nodes.set(id, { state, step: recordLog({ now, write }).step });
  }

  restart(id: NodeId, file: string, change: Partial<Pick<Node, "vote">> = {}): void {
    const { commit, log, term, vote } = this.#nodes.get(id)!.state;
    this.start(id, file, { ...emptyNode(id), commit, log, term, vote, stable: log.lastIndex, ...change });
  }

  give(id: NodeId, message: Message): this {
    const node = this.#nodes.get(id)!;
    const [state, outbox] = node.step(node.state, message);
    node.state = state;
    forEachSent(outbox, (sent) => isFromPeer(sent) ? this.#network.push(sent) : this.give(id, sent));
    return this;
  }

  deliver(from: NodeId, to: NodeId): void {
    const at = this.#network.findIndex((one) => isFromPeer(one) && one.from === from && one.to === to);
    this.give(to, this.#network.splice(at, 1)[0]);
  }

  settle(): this {
    for (let next; (next = this.#network.shift()) !== undefined;) if (isFromPeer(next)) this.give(next.to, next);
    return this;
  }

  lead(id: NodeId, ...commands: readonly string[]): this {
    this.give(id, { type: "Campaign" }).settle();
    for (const command of commands) {
      this.give(id, { type: "Propose", ticket: 1, entries: [proposal(new TextEncoder().encode(command))] }).settle();
    }
    return this;
  }
}

export function emptyNode(id: NodeId): Node {
  return right(bootstrap({ id, options: DEFAULT_OPTIONS }, [1, 2, 3]));
}

/** Node 3 votes for node 1, restarts, and votes for node 2 in the same term. */
export function doubleVote(restart: (cluster: Processes) => void): Files {
  const cluster = new Processes().give(1, { type: "Campaign" }).give(2, { type: "Campaign" });
  cluster.deliver(1, 3);
  cluster.deliver(3, 1);
  restart(cluster);
  cluster.deliver(2, 3);
  return cluster.settle().files;
}
