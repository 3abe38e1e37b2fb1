// A fake cluster on simulated time whose nodes share one log. Bugs can be planted in it for trials to find
// deterministically.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { OwnedCluster } from "../../tools/commands/torture.ts";
import type { SimulatedClock } from "../../../effects/base/clock/simulated_clock.ts";
import { type Random, seededRandom } from "../../../effects/base/random/random.ts";
import type { OperationOutcome, OperationRequest } from "../../../effects/testing/history/operation.ts";
import type { Connection } from "../../tools/trials/cluster.ts";
import { Links } from "../../../effects/testing/trials/links.ts";
import { wait } from "../../../effects/base/clock/clock.ts";
import { poll } from "../../tools/trials/poll.ts";
import { Store } from "../history/store.ts";

/** The bugs that can be planted. Write bugs affect every 20th write on a node. */
export type Mistake =
  | "reads are stale"
  | "writes are lost"
  | "writes are applied twice"
  | "nodes end by themselves"
  | "everything is refused"
  | "nodes do not start"
  | "nodes do not start again"
  | "nobody leads";

interface Node {
  isUp: boolean;
  isPaused: boolean;
  hasExited: boolean;
  starts: number;
  store: Store;
  applied: number;
  writes: number;
}

const FAILED: OperationOutcome = { ok: false, output: null };
const UNKNOWN: OperationOutcome = { ok: null, output: null };

export class MemoryCluster implements OwnedCluster {
  readonly clock: SimulatedClock;
  readonly ids: readonly NodeId[];
  readonly links: Links = new Links(() => this.ids);
  isClosed = false;
  readonly #mistake: Mistake | null;
  readonly #log: OperationRequest[] = [];
  readonly #nodes: ReadonlyMap<NodeId, Node>;
  readonly #random: Random = seededRandom(1);
  #leader: NodeId | null = null;

  constructor(clock: SimulatedClock, nodes: number, mistake: Mistake | null = null) {
    this.clock = clock;
    this.#mistake = mistake;
    this.ids = Array.from({ length: nodes }, (_, i) => i + 1);
    this.#nodes = new Map(this.ids.map((id) => [id, {
      ...{ isUp: false, isPaused: false, hasExited: false, starts: 0, applied: 0, writes: 0 },
      store: new Store(),
    }]));
  }

  /** The running nodes. */
  get running(): readonly NodeId[] {
    return this.ids.filter((id) => this.#node(id).isUp);
  }

  start(id: NodeId): Promise<Either<string, void>> {
    const node = this.#node(id);
    if (node.isUp) return Promise.resolve(E.right(undefined));
    const fails = this.#mistake === "nodes do not start" ||
      (this.#mistake === "nodes do not start again" && node.starts > 0);
    if (fails) return Promise.resolve(E.left("Cannot start a node: injected failure."));
    Object.assign(node, { isUp: true, isPaused: false, hasExited: false, store: new Store(), applied: 0 });
    node.starts++;
    return Promise.resolve(E.right(undefined));
  }

  kill(...ids: readonly NodeId[]): Promise<void> {
    for (const id of ids) this.#end(id, false);
    return Promise.resolve();
  }

  pause(...ids: readonly NodeId[]): void {
    for (const id of ids) this.#node(id).isPaused = this.#node(id).isUp;
  }

  resume(...ids: readonly NodeId[]): void {
    for (const id of ids) this.#node(id).isPaused = false;
  }

  leader(
    { timeoutMs, among = this.ids }: { readonly timeoutMs: number; readonly among?: readonly NodeId[] },
  ): Promise<Option<NodeId>> {
    return poll(this.clock, { everyMs: 20, timeoutMs }, () => {
      const able = among.filter((id) => this.#node(id).isUp && !this.#node(id).isPaused);
      const leader = able.find((id) => this.#leader === null || this.#leader === id);
      return leader !== undefined && this.#mistake !== "nobody leads" ? O.some(this.#leader = leader) : O.none;
    });
  }

  connect(id: NodeId): Promise<Option<Connection>> {
    const node = this.#node(id);
    const start = node.starts;
    if (!node.isUp) return Promise.resolve(O.none);
    const isOver = (): boolean => !node.isUp || node.starts !== start;
    const reached = async (timeoutMs: number): Promise<boolean> => {
      const deadline = this.clock.now() + timeoutMs;
      await wait(1 + this.#random.next() * 4, this.clock);
      while (node.isPaused && !isOver() && this.clock.now() < deadline) await wait(5, this.clock);
      return !isOver() && this.clock.now() < deadline;
    };
    return Promise.resolve(O.some({
      invoke: async (request, timeoutMs) => await reached(timeoutMs) ? this.#invoke(id, request) : UNKNOWN,
      localValues: async (keys, timeoutMs) => {
        if (!await reached(timeoutMs)) return O.none;
        if (this.#mistake !== "reads are stale") this.#catchUp(node);
        return O.some(keys.map((key) => node.store.get(key)));
      },
    }));
  }

  unexpectedExits(): readonly string[] {
    return this.ids.filter((id) => this.#node(id).hasExited).map((id) => `Node ${id} ended by itself.`);
  }

  async close(): Promise<void> {
    await this.kill(...this.ids);
    this.isClosed = true;
  }

  #invoke(id: NodeId, request: OperationRequest): OperationOutcome {
    if (this.#mistake === "everything is refused") return FAILED;
    const node = this.#node(id);
    if (this.#mistake !== "reads are stale" || request.op !== "get") this.#catchUp(node);
    const output = node.store.apply(request);
    if (request.op === "get") return { ok: true, output };
    const isWrong = ++node.writes % 20 === 0;
    if (isWrong && this.#mistake === "nodes end by themselves") {
      this.#end(id, true);
      return UNKNOWN;
    }
    if (isWrong && this.#mistake === "writes are lost") {
      Object.assign(node, { store: new Store(), applied: 0 });
      return { ok: true, output };
    }
    node.applied = this.#log.push(request);
    if (isWrong && this.#mistake === "writes are applied twice") this.#log.push(request);
    return { ok: true, output };
  }

  #catchUp(node: Node): void {
    for (; node.applied < this.#log.length; node.applied++) node.store.apply(this.#log[node.applied]);
  }

  #end(id: NodeId, hasExited: boolean): void {
    const node = this.#node(id);
    if (!node.isUp) return;
    Object.assign(node, { isUp: false, hasExited });
    if (this.#leader === id) this.#leader = null;
  }

  #node(id: NodeId): Node {
    const node = this.#nodes.get(id);
    if (node === undefined) throw new Error(`There is no node ${id}.`);
    return node;
  }
}

/** Advances simulated time until `work` finishes. `work` may also use the real file system. */
export async function onSimulatedTime<A>(clock: SimulatedClock, work: Promise<A>): Promise<A> {
  let isDone = false;
  const done = (): void => void (isDone = true);
  work.then(done, done);
  while (!isDone) {
    await clock.runUntil(() => isDone, 100);
    await new Promise((resolve) => setTimeout(resolve, 0));
  }
  return await work;
}
